/** The errors of a connection and its login, each with its remedy. Pure. */
import { ProviderError, isLoginRejected } from "../../base/errors";
import { NEW_HOST_KEY_REMEDY, silentHostRemedy } from "../../base/remedies";
import type { Keyring } from "./authentication";
import { sshFingerprint, sshKeyBlob } from "./hostKey";
import type { SshLoginProgress } from "./loginLog";
import type { Route } from "./routes";
import { printable } from "../../base/printable";

export interface SshLoginFailure extends SshLoginProgress {
  /** What the login waited for, if its time has run out. */
  timedOutWhile: string | undefined;
}

type Keys = Pick<Keyring, "skipped" | "count" | "usesAgent" | "agentError">;

/** The remedies of login errors, and the origin of the pinned key. */
export interface LoginRemedies {
  /** Where the pinned key comes from, for example `the stack`. */
  pinnedBy: string;
  wrongKey: string;
  /** In place of `wrongKey`, if the whole key of the host could be read. */
  newKey?: (key: string) => string;
  refused: string;
  /** No connection was made. */
  network: Record<NetworkFault, string>;
  /** Something accepts connections, but does not talk like an SSH server. */
  notSsh: string;
  /** An SSH server has answered, and then the connection failed. */
  broken: string;
}

const NETWORK = "Check the address and the network.";
const READ_KEY = "cat /etc/ssh/ssh_host_ed25519_key.pub";

/** For any machine of the site. A hypervisor gets `hypervisorLoginRemedies`. */
export const HOST_ADVICE: LoginRemedies = {
  // The pin comes from the site, or from the state that the last `up` has written.
  pinnedBy: "the stack",
  wrongKey: `Find out why. Then set hostKey in the site to the key on its console: ${READ_KEY}`,
  refused:
    "Add your public key to the authorized keys of that user on the host. If it is there, add " +
    "the private key to the SSH agent, or its file to ssh.identityFiles in the site.",
  network: {
    name:
      "Correct the address in the site, or make the name known: in DNS, or as a Host with a " +
      "HostName in your SSH configuration.",
    refused: "Start sshd on the host, or correct the port in the site.",
    route: NETWORK,
    timeout: NETWORK,
  },
  notSsh:
    "Check that the address and the port in the site are those of its SSH server. If they are, " +
    "check on its console whether the host is overloaded.",
  broken: "Run up again. If it persists, read sshd's log on the host: journalctl -u sshd",
};

/** Each remedy also says how to go on if the hypervisor is lost. */
export function hypervisorLoginRemedies(host: string): LoginRemedies {
  const { network, wrongKey, notSsh } = HOST_ADVICE;
  const orLost = (remedy: string): string => `${remedy}\n  ${silentHostRemedy(host)}`;
  return {
    ...HOST_ADVICE,
    wrongKey: `${wrongKey}\n  ${NEW_HOST_KEY_REMEDY}`,
    newKey: (key) =>
      [
        `Another machine may answer there. Compare this key on the host's console: ${READ_KEY}`,
        `If it is the same, set it in the site, in hypervisors.${host}.ssh:`,
        `hostKey: "${key}"`,
        NEW_HOST_KEY_REMEDY,
      ].join("\n  "),
    network: {
      name: orLost(network.name),
      refused: orLost(network.refused),
      route: orLost(network.route),
      timeout: orLost(network.timeout),
    },
    notSsh: orLost(notSsh),
  };
}

export const TCP_FORWARDING_REMEDY =
  "Set AllowTcpForwarding yes in its sshd_config (NixOS: services.openssh.settings). Also check " +
  "DisableForwarding and PermitOpen there, and the options of your key in authorized_keys.";

/** The remedy for a connection that was not made. `text`: why. */
export function networkErrorRemedy(text: string, advice: LoginRemedies): string {
  return advice.network[networkFault(text) ?? "route"];
}

/** The fingerprint of the key that the host has shown, if that is not the pinned key. */
export function wrongKeyIn({ shown }: SshLoginProgress, hostKey: string): string | undefined {
  return shown === sshFingerprint(sshKeyBlob(hostKey)) ? undefined : shown;
}

/** Turns a failed login into an error with its cause and its remedy. */
export function loginError(
  where: string,
  { user, hostKey, proxy }: Pick<Route, "user" | "proxy"> & { hostKey: string },
  failure: SshLoginFailure,
  keys: Keys,
  advice: LoginRemedies,
): ProviderError {
  const { stage, messages, methods, farewell, offered, timedOutWhile } = failure;
  const shown = wrongKeyIn(failure, hostKey);
  if (shown !== undefined) {
    const pin = `${advice.pinnedBy} pins ${sshFingerprint(sshKeyBlob(hostKey))}`;
    const what = `${where}: the host showed the key ${shown}, but ${pin}`;
    const withKey = failure.shownKey && advice.newKey?.(failure.shownKey);
    return new ProviderError("host-key", what, withKey ?? advice.wrongKey);
  }
  if (proxy !== undefined && stage === "connecting" && failure.banner === undefined) {
    const printed = messages.filter((line) => !line.startsWith("kex_exchange")).join("; ");
    return proxyError(where, `${proxy.setting} failed: ${printed || "it printed nothing"}`, advice);
  }
  if (stage === "authenticating" && timedOutWhile !== undefined) {
    const what = `${where}: the login timed out`;
    if (!keys.usesAgent) return new ProviderError("unreachable", what, advice.broken);
    return new ProviderError(
      "unreachable",
      `${what}; the SSH agent may be waiting for a PIN or a touch`,
      "Run up again, and enter the PIN or touch the key when the agent asks for it. " +
        `Otherwise: ${advice.broken}`,
    );
  }
  // A host also refuses by closing the connection, with a message or after a rejected key.
  const isCut = stage === "authenticating" && (farewell !== undefined || offered.length > 1);
  if (methods !== undefined || isCut) return refusal(where, user, failure, keys, advice);
  return connectionError(where, hostKey, failure, advice);
}

/** Such a login is not retried. */
function refusal(
  where: string,
  user: string,
  { methods, farewell }: SshLoginFailure,
  { skipped, count, agentError }: Keys,
  advice: LoginRemedies,
): ProviderError {
  const error = (causes: string[], remedy: string): ProviderError =>
    new ProviderError("authentication", `${where}: ${causes.join("; ")}`, remedy);
  if (methods?.includes("publickey") === false) {
    return error(
      [`the host requires ${methods.join(" or ")} for user ${user}, but Pulumi never prompts`],
      "Let a key suffice for this user: PubkeyAuthentication and AuthenticationMethods of sshd.",
    );
  }
  const refused = count === 0 ? [] : [`the host refused every key for user ${user}`];
  if (agentError !== undefined) {
    return error(
      [`the SSH agent cannot be used: ${printable(agentError)}`, ...refused, ...skipped],
      "Start the agent at SSH_AUTH_SOCK or IdentityAgent, or add a key file to " +
        "ssh.identityFiles in the site.",
    );
  }
  if (count === 0) {
    return error(
      ["the SSH agent has no usable key", ...skipped],
      "Add a key to the agent with ssh-add, or a key file to ssh.identityFiles in the site.",
    );
  }
  const hasExpired = skipped.some((note) => note.includes(" expired at "));
  return error(
    [...refused, ...(farewell === undefined ? [] : [farewell]), ...skipped],
    hasExpired ? `Renew the certificate. Otherwise: ${advice.refused}` : advice.refused,
  );
}

/** What sshd prints in place of its greeting when it drops a connection. */
const DROPPED = /^(Exceeded MaxStartups|Not allowed at this time)/;

/** Why OpenSSH has ended. The address is left out: that of a tunnel is on this machine. */
export function sshFailureCause({ messages, timedOutWhile }: SshLoginFailure): string {
  if (timedOutWhile !== undefined) return `timed out while ${timedOutWhile}`;
  const last = messages.at(-1) ?? "";
  if (/^(Disconnected from|Connection closed by|$)/.test(last)) return "it closed the connection";
  return last.replace(/^ssh: /, "").replace(/ (to host|to|by|with|from) \S+ port \d+/, "");
}

/** An error before the login. */
function connectionError(
  where: string,
  hostKey: string,
  failure: SshLoginFailure,
  advice: LoginRemedies,
): ProviderError {
  const unreachable = (cause: string, remedy: string): ProviderError =>
    new ProviderError("unreachable", `${where}: cannot be reached: ${cause}`, remedy);
  const text = sshFailureCause(failure);
  const { stage, banner, timedOutWhile } = failure;
  const isSsh = stage === "authenticating" || stage === "greeted";
  if (!isSsh && banner !== undefined && !DROPPED.test(banner)) {
    return unreachable(`this is not an SSH server: it answered "${banner}"`, advice.notSsh);
  }
  if (stage === "connecting" && banner === undefined) {
    return unreachable(withMeaning(text), networkErrorRemedy(text, advice));
  }
  if (!isSsh && timedOutWhile === undefined) {
    return new ProviderError(
      "busy",
      `${where}: cannot be reached: it closed the connection before the SSH greeting`,
      "After several refused logins, sshd blocks their address for up to 10 minutes " +
        "(PerSourcePenalties): correct the key, wait, and run up again. With many logins at " +
        "once, increase MaxStartups. sshd's log names the cause: journalctl -u sshd. If the " +
        "log has nothing, another program has this port.",
    );
  }
  if (/no matching host key/i.test(text)) {
    const type = hostKey.split(" ")[0] ?? "";
    return unreachable(`the host has no key of the pinned type (${type})`, advice.wrongKey);
  }
  if (/no matching/i.test(text)) {
    return unreachable(
      text,
      "Update OpenSSH on this machine, or allow one of these algorithms in your SSH " +
        "configuration: KexAlgorithms, Ciphers or MACs.",
    );
  }
  return unreachable(text, isSsh ? advice.broken : advice.notSsh);
}

function proxyError(where: string, cause: string, advice: LoginRemedies): ProviderError {
  const what = `${where}: cannot be reached: ${cause}`;
  if (cause.includes("Host key verification failed")) {
    return new ProviderError(
      "host-key",
      what,
      "The jump host of your SSH configuration must be in your known_hosts: log in to it once " +
        "with ssh, and compare its key. Or pin it in ssh.jumpHosts of the site.",
    );
  }
  if (cause.includes("Permission denied (")) {
    return new ProviderError(
      "authentication",
      what,
      "The jump host of your SSH configuration must accept a key without a prompt: add the key " +
        "to the agent with ssh-add.",
    );
  }
  if (cause.includes("administratively prohibited")) {
    return new ProviderError("unreachable", what, `On the jump host: ${TCP_FORWARDING_REMEDY}`);
  }
  const fault = networkFault(cause);
  const otherwise = fault === undefined ? "" : ` Otherwise: ${advice.network[fault]}`;
  const remedy = `Check this setting in your SSH configuration.${otherwise}`;
  return new ProviderError("unreachable", what, remedy);
}

/** One error for all routes to a host. A host that answered says more than one that did not. */
export function routesError(errors: ProviderError[], notes: string[]): ProviderError {
  const main = errors.find(isLoginRejected) ?? errors[0];
  if (main === undefined) throw new Error("no route was tried");
  const all = new Set([main.what, ...errors.map(({ what }) => what), ...notes]);
  return new ProviderError(main.reason, [...all].join("; "), main.remedy);
}

/** Why a TCP connection failed, by the words of OpenSSH or of an SSH server. */
type NetworkFault = "name" | "refused" | "route" | "timeout";

const FAULTS: readonly [NetworkFault, RegExp][] = [
  ["name", /not known|name resolution|not resolve|No address associated/i],
  ["refused", /Connection refused/i],
  ["route", /No route to host|(Host|Network) is (unreachable|down)/i],
  ["timeout", /timed out/i],
];

function networkFault(text: string): NetworkFault | undefined {
  return FAULTS.find(([, words]) => words.test(text))?.[0];
}

const MEANINGS: Partial<Record<NetworkFault, string>> = {
  name: "the name does not resolve",
  refused: "nothing listens on this port",
  route: "there is no route to this address",
};

/** The text after its meaning: `nothing listens on this port (Connection refused)`. */
function withMeaning(text: string): string {
  const fault = networkFault(text);
  const meaning = fault && MEANINGS[fault];
  return meaning === undefined ? text : `${meaning} (${text})`;
}
