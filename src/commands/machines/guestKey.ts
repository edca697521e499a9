/**
 * `pulumi-microvm guest-key`: keeps the SSH host key of each VM as a secret of the stack, and
 * prints its age recipient. It changes no host.
 */
import { randomBytes } from "node:crypto";
import { ownCommand, pulumiCommand } from "../../contract/commands";
import { GuestHostKey, KEY_FORMAT, SEED_BYTES, guestKeySecretName } from "../../contract/guestKey";
import { DOCS } from "../../contract/manual";
import type { VmModel } from "../../site/model";
import { didYouMean } from "../../site/parse/issues";
import { siteTraits } from "../../site/traits";
import { stackSecrets, setStackSecret } from "../pulumi/config";
import { pulumiStdout } from "../pulumi/runner";
import { findVmHostKey } from "../stack/guestKeys";
import type { ExistingVmHostKey } from "../stack/guestKeys";
import { loadSiteModel, hostsConfig } from "../stack/site";
import { withHostPool } from "../stack/stackHosts";
import { readStackState } from "../stack/state";
import { CliError, EXIT, errorText } from "../terminal/errors";
import { runInterruptibly } from "../terminal/interrupt";
import type { StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";

export interface GuestKeyFlags extends StackFlags {
  /** The key on the hypervisor replaces another one in the stack. */
  fromHost: boolean;
  /** Prints the public SSH key instead of the recipient. */
  ssh: boolean;
}

/**
 * Stores and prints the keys of the VMs. It decides for all VMs before it stores the first key, and
 * prints a key only after it is stored.
 */
export async function guestKeyCommand(
  terminal: Terminal,
  names: readonly string[],
  flags: GuestKeyFlags,
): Promise<void> {
  const model = await loadSiteModel(terminal, flags);
  const vms = [...new Set(names.map((name) => vmNamed(model.vms, name)))];
  const secrets = await stackSecrets(flags);
  const state = await readStackState(terminal, flags);
  const config = await hostsConfig(flags, model);
  // Without machines, a VM of this name on the hypervisor would belong to another site.
  const { hasMachines } = siteTraits(model);
  const choices: Choice[] = [];
  const failures: string[] = [];
  await withHostPool(config, (pool) =>
    runInterruptibly(async (signal) => {
      for (const vm of vms) {
        try {
          const find = (): Promise<ExistingVmHostKey> => findVmHostKey(pool, state, vm, signal);
          const found = hasMachines ? await terminal.during(`reading ${vm.hypervisor}`, find) : {};
          choices.push(choose(vm, secrets, found, flags.fromHost));
        } catch (error) {
          if (signal.aborted) throw error;
          failures.push(errorText(error));
        }
      }
    }),
  );
  if (failures.length > 0) throw new CliError([...new Set(failures)].join("\n"), EXIT.failed);

  for (const { vm, key, isNew, outdated, notes } of choices) {
    if (isNew) await setStackSecret(flags, guestKeySecretName(vm), key.privateText(vm));
    if (outdated) await pulumiStdout(flags, ["config", "rm", outdated]);
    for (const note of notes) terminal.note(note);
    const text = flags.ssh ? key.publicKey : key.recipient;
    terminal.print(names.length === 1 ? text : `${vm} ${text}`);
  }
  if (choices.some(({ isNew }) => isNew)) {
    terminal.note("Commit the stack's Pulumi.STACK.yaml: an up without it creates other keys.");
  }
}

function vmNamed(vms: readonly VmModel[], name: string): VmModel {
  const vm = vms.find((one) => one.name === name || one.nameInSite === name);
  if (vm !== undefined) return vm;
  const known = vms.map((one) => one.name);
  throw new CliError(`the site has no VM ${name}; ${didYouMean(name, known)}`, EXIT.usage);
}

interface Choice {
  vm: string;
  key: GuestHostKey;
  /** The stack does not have this key under the name of the VM. */
  isNew: boolean;
  /** The secret under the former name of the VM. */
  outdated: string | undefined;
  notes: string[];
}

/** The key that the guest has or will have. Throws if that is not certain. */
function choose(
  vm: VmModel,
  secrets: ReadonlyMap<string, string>,
  found: ExistingVmHostKey,
  fromHost: boolean,
): Choice {
  const { nameInSite: name = vm.name, renamedFrom = name } = vm;
  const own = guestKeySecretName(name);
  const former = guestKeySecretName(renamedFrom);
  const secret = secrets.has(own) ? own : former;
  const text = secrets.get(secret);
  const stored = text === undefined ? undefined : GuestHostKey.parse(text);
  const isReplaced = fromHost && found.key !== undefined;
  if (text !== undefined && stored === undefined && !isReplaced) {
    throw new Error(
      `the secret ${secret} is not ${KEY_FORMAT}\n  Run: ${pulumiCommand("config rm", secret)}`,
    );
  }
  const key =
    (isReplaced ? found.key : stored) ?? found.key ?? new GuestHostKey(randomBytes(SEED_BYTES));
  requireSame(name, key, found);
  const isNew = secret !== own || key.publicKey !== stored?.publicKey;
  const origin =
    key === stored ? `the secret ${secret}` : found.key ? "its present key" : "a new key";
  const notes = [
    ...(isNew ? [`${name}: ${origin} is now the secret ${own}`] : []),
    ...(found.unread === undefined ? [] : [`warning: ${unchecked(name, found.unread)}`]),
  ];
  return { vm: name, key, isNew, outdated: secret !== own && text ? secret : undefined, notes };
}

const unchecked = (vm: string, why: string): string =>
  `the hypervisor of ${vm} was not read. If it has another key for ${vm}, the preview refuses ` +
  `the VM. ${why}`;

function requireSame(vm: string, { publicKey }: GuestHostKey, found: ExistingVmHostKey): void {
  if ((found.publicKey ?? publicKey) === publicKey) return;
  if (found.unread !== undefined) {
    throw new Error(`${vm} has a key already, which cannot be read: ${found.unread}`);
  }
  throw new Error(
    `${vm} has another SSH host key than the stack's secret; nothing was changed\n` +
      `  To keep the key of the VM, run: ${ownCommand(`guest-key --from-host ${vm}`)}\n` +
      `  To give it the secret, see ${DOCS}/operations.md#replace-the-ssh-host-key-of-a-vm.`,
  );
}
