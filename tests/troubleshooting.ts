/** The likely mistakes of a user, and what their messages say. Tests produce each of them. */

/** Excerpts of the messages, by mistake. `...` stands for any text. */
export const MISTAKES: Readonly<Record<string, readonly string[]>> = {
  "wrong key": ["unknown key; did you mean ...? known: ..."],
  "duplicate address": ["is already used by ...; give each"],
  "wrong subnet": ["is not a host address of the network ...; use an address of that network"],
  "no site file": ["has no site file: ... does not exist"],
  "packages not installed": [
    "It looks like the Pulumi SDK has not been installed",
    "pulumi-microvm is not installed in ...; run 'npm ci' there",
  ],
  "old Pulumi": ["does not satisfy the version range"],
  "old Node": ["Node ... is too old; install Node 22 or newer"],
  "proxy for Pulumi itself": ["UNAVAILABLE: No connection established"],
  "no passphrase": [
    "passphrase must be set with PULUMI_CONFIG_PASSPHRASE or PULUMI_CONFIG_PASSPHRASE_FILE",
  ],
  "locked stack": ["the stack is currently locked by ... lock(s)"],
  "flake not found": ["has no flake.nix; correct", "Nix sees only files of the repository"],
  "no revision": ["Nix gives a commit none while the input"],
  "slow previews": ["so any change of ... repeats the evaluation"],
  "host unreachable": ["cannot be reached: ..."],
  "wrong host key": ["the host showed the key ..., but the stack pins ..."],
  "key not accepted": ["the host refused every key for user", "the SSH agent has no usable key"],
  "address blocked": ["it closed the connection before the SSH greeting"],
  "no KVM": ["kvm: the CPU shows neither vmx nor svm", "kvm: /dev/kvm is missing"],
  "wrong NIC": ["bridge: ... is not a port of ... (its ports: ...)"],
  "no Nix on the host": ["nix: nix cannot be run"],
  "disk full": [
    "disk: the volumes need ... MiB on the file system at ..., which has room for ... MiB",
    "No space left on device",
  ],
  "two stacks on one host": ["this host belongs to urn:pulumi:"],
  "VM exists already": ["exists, but no stack has a record of it; nothing was changed"],
  "blocked drain": ["the drain did not end in ... s: ..."],
  "refused replacement": [
    "because they might not come back: the API server refuses new pods of ...",
  ],
  "deleted PVC": ["the PVC ... is being deleted, and goes when its pod on ... ends"],
  "lost quorum": [
    "etcd has no quorum: ... of ... controllers healthy",
    "no controller of the cluster answers",
  ],
  "diverged branch": ["have diverged; nothing was pushed"],
  "missing commit": ["Flux runs the commit ..., which is not in the history of ..."],
  "damaged secret": ["it cannot decrypt ...: an entry was renamed, added or edited without sops"],
  "left-out file": ["needs ..., which is excluded by"],
  "lost data": ["The data of ... is gone"],
  "failed backup": ["The last backup of ... has failed"],
  "overdue backup": ["The backup of ... is overdue"],
  "silent check": ["No check of the backups has ended since"],
  "move without its key": ["also set movedFrom"],
  "unfinished move": ["The move of ... has not ended"],
  "replaced image": ["still writes to the previous file"],
  "locked cluster": ["the cluster of ... is locked by"],
  "lost lock": ["it lost the lock of the cluster to"],
};

/** What users must see: the nth excerpt of this mistake. */
export function documented(name: string, nth = 0): RegExp {
  const excerpt = MISTAKES[name]?.[nth];
  if (excerpt === undefined) throw new Error(`MISTAKES does not have: ${name}`);
  return new RegExp(excerpt.split("...").map(escaped).join("[^]*?"));
}

const escaped = (text: string): string => text.replace(/[.*+?^${}()|[\]\\]/g, "\\$&");
