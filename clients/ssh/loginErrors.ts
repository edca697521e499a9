/** The errors of a connection and its login, each with its remedy. Pure. */
import { ProviderError, isTurnedAway } from "../../base/errors";
import type { Keyring } from "./authentication";
import type { SshHop } from "../../contract/resources/config";
import { fingerprint, keyBlob } from "./hostKey";
import { networkFault, textOf, withMeaning } from "./networkErrors";
import type { NetworkFault } from "./networkErrors";
import { ProxyEnded } from "./proxy";
import { printable } from "../../base/printable";

/** How far a connection has come. It determines what an error means. */
export type Stage = "connecting" | "connected" | "authenticating";

export interface Progress {
  stage: Stage;
  /** The fingerprint of the key that the host presented, if it is not the pinned key. */
  shown: string | undefined;
  /** The first bytes that the server has sent. */
  greeting?: string;
  /** The host has rejected at least one of the operator's keys. */
  refused: boolean;
  /** The host has ended the connection because of MaxAuthTries. */
  hasTooManyKeys?: boolean;
  /** The methods that the host asks for, if a key is not among them. */
  demanded?: string[];
  keys: Pick<Keyring, "skipped" | "count" | "usesAgent" | "agentError">;
}

/** The remedies of login errors, and the origin of the pinned key. */
export interface Advice {
  /** Where the pinned key comes from, for example `the site`. */
  pinnedBy: string;
  wrongKey: string;
  refused: string;
  /** No connection was made. */
  network: Record<NetworkFault, string>;
  /** Something accepts connections, but does not talk like an SSH server. */
  notSsh: string;
  /** An SSH server has answered, and then the connection failed. */
  broken: string;
}

const NETWORK =
  "Check the address and the network. If the host is down, set maintenance: true on the " +
  "hypervisor.";

export const HOST_ADVICE: Advice = {
  pinnedBy: "the site",
  wrongKey:
    "Find out why. If the host was reinstalled, or the pin is wrong, set hostKey in the site to " +
    "the key on its console: cat /etc/ssh/ssh_host_ed25519_key.pub",
  refused:
    "Add your public key to the authorized keys of that user on the host. If it is there, add " +
    "the private key to the SSH agent, or its file to ssh.identityFiles in the site.",
  network: {
    name:
      "Correct the address in the site, or make the name known: in DNS, or as a Host with a " +
      "HostName in your SSH configuration.",
    refused:
      "Start sshd on the host, or correct the port in the site. If the host is not usable, set " +
      "maintenance: true on the hypervisor.",
    route: NETWORK,
    timeout: NETWORK,
  },
  notSsh:
    "Check that the address and the port in the site are those of its SSH server. If they are, " +
    "check on its console whether the host is overloaded.",
  broken: "Run up again. If it persists, read sshd's log on the host: journalctl -u sshd",
};

export const ALLOW_FORWARDING =
  "Set AllowTcpForwarding yes in its sshd_config (NixOS: services.openssh.settings). Also check " +
  "DisableForwarding and PermitOpen there, and the options of your key in authorized_keys.";

/** The remedy for a connection that was not made. `text`: why. */
export function remedyFor(text: string, advice: Advice): string {
  return advice.network[networkFault(text) ?? "route"];
}

/** The error that the caller sees. `progress` tells what an error of ssh2 means. */
export function loginError(
  where: string,
  hop: Pick<SshHop, "user" | "hostKey">,
  error: Error & { level?: string; code?: unknown },
  progress: Progress,
  advice: Advice,
): ProviderError {
  if (progress.shown !== undefined) {
    const expected = fingerprint(keyBlob(hop.hostKey));
    return new ProviderError(
      "host-key",
      `${where}: the host showed the key ${progress.shown}, ` +
        `but ${advice.pinnedBy} pins ${expected}`,
      advice.wrongKey,
    );
  }
  if (error instanceof ProxyEnded && !progress.refused) return proxyError(where, error.message);
  const { skipped, count, usesAgent, agentError } = progress.keys;
  if (progress.demanded !== undefined) {
    return new ProviderError(
      "authentication",
      `${where}: the host requires ${printable(progress.demanded.join(" or "))} for user ` +
        `${hop.user}, but only keys and certificates are supported`,
      "Let a key suffice for this user: PubkeyAuthentication and AuthenticationMethods of sshd.",
    );
  }
  if (error.level === "client-authentication" && agentError !== undefined) {
    const what = `${where}: the SSH agent cannot be used: ${printable(agentError)}`;
    const refused = count === 0 ? [] : [`the host refused every key for user ${hop.user}`];
    return new ProviderError(
      "authentication",
      [what, ...refused, ...skipped].join("; "),
      "Start the agent at SSH_AUTH_SOCK or IdentityAgent, or add a key file to " +
        "ssh.identityFiles in the site.",
    );
  }
  if (error.level === "client-timeout" && progress.stage === "authenticating") {
    const what = `${where}: the login timed out`;
    if (!usesAgent) return new ProviderError("unreachable", what, advice.broken);
    return new ProviderError(
      "unreachable",
      `${what}; the SSH agent may be waiting for a PIN or a touch`,
      "Run up again, and enter the PIN or touch the key when the agent asks for it. " +
        `Otherwise: ${advice.broken}`,
    );
  }
  if (error.level === "client-authentication" && count === 0) {
    const what = `${where}: the SSH agent has no usable key`;
    return new ProviderError(
      "authentication",
      [what, ...skipped].join("; "),
      "Add a key to the agent with ssh-add, or a key file to ssh.identityFiles in the site.",
    );
  }
  if (error.level === "client-authentication" || isRejected(error, progress)) {
    // For example: Too many authentication failures.
    const reason = typeof error.code === "number" ? [printable(error.message)] : [];
    const what = `${where}: the host refused every key for user ${hop.user}`;
    const hasExpired = skipped.some((note) => note.includes(" expired at "));
    return new ProviderError(
      "authentication",
      [what, ...reason, ...skipped].join("; "),
      hasExpired ? `Renew the certificate. Otherwise: ${advice.refused}` : advice.refused,
    );
  }
  return connectionError(where, hop.hostKey, error, progress, advice);
}

/** What sshd prints in place of its greeting when it drops a connection. */
const DROPPED = /^(Exceeded MaxStartups|Not allowed at this time)/;

/** An error before the login. */
function connectionError(
  where: string,
  hostKey: string,
  error: Error & { level?: string },
  progress: Progress,
  advice: Advice,
): ProviderError {
  const unreachable = (cause: string, remedy: string): ProviderError =>
    new ProviderError("unreachable", `${where}: cannot be reached: ${cause}`, remedy);
  const text = printable(textOf(error));
  const { stage, greeting = "" } = progress;
  if (stage === "connecting") return unreachable(withMeaning(text), remedyFor(text, advice));
  const isSsh = stage === "authenticating" || /^SSH-/m.test(greeting);
  if (!isSsh && greeting !== "" && !DROPPED.test(greeting)) {
    const line = printable(greeting.trim().split(/\r?\n/)[0]?.slice(0, 60) ?? "");
    return unreachable(`this is not an SSH server: it answered "${line}"`, advice.notSsh);
  }
  if (closedBeforeGreeting(error, progress)) {
    return new ProviderError(
      "busy",
      `${where}: cannot be reached: it closed the connection before the SSH greeting`,
      "After several refused logins, sshd blocks their address for up to 10 minutes " +
        "(PerSourcePenalties): correct the key, wait, and run up again. With many logins at " +
        "once, increase MaxStartups. sshd's log names the cause: journalctl -u sshd. If the " +
        "log has nothing, another program has this port.",
    );
  }
  if (/no matching.*host key/i.test(text)) {
    const type = hostKey.split(" ")[0] ?? "";
    return unreachable(`the host has no key of the pinned type (${type})`, advice.wrongKey);
  }
  if (/no matching/i.test(text)) {
    return unreachable(
      text,
      "Allow common algorithms in its sshd: curve25519-sha256 in KexAlgorithms, and " +
        "aes256-gcm@openssh.com in Ciphers.",
    );
  }
  return unreachable(text, isSsh ? advice.broken : advice.notSsh);
}

function proxyError(where: string, cause: string): ProviderError {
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
    return new ProviderError("unreachable", what, `On the jump host: ${ALLOW_FORWARDING}`);
  }
  const fault = networkFault(cause);
  const otherwise = fault === undefined ? "" : ` Otherwise: ${HOST_ADVICE.network[fault]}`;
  const remedy = `Check this setting in your SSH configuration.${otherwise}`;
  return new ProviderError("unreachable", what, remedy);
}

/** One error for all routes to a host. A host that answered says more than one that did not. */
export function routesError(errors: ProviderError[], notes: string[]): ProviderError {
  const main = errors.find(isTurnedAway) ?? errors[0];
  if (main === undefined) throw new Error("no route was tried");
  const all = new Set([main.what, ...errors.map(({ what }) => what), ...notes]);
  return new ProviderError(main.reason, [...all].join("; "), main.remedy);
}

/**
 * The host has rejected the login if it closed the connection after a rejected key or with a
 * message. Such a login is not retried.
 */
function isRejected(error: Error & { code?: unknown }, progress: Progress): boolean {
  return (
    progress.stage === "authenticating" && (progress.refused || typeof error.code === "number")
  );
}

function closedBeforeGreeting(error: Error & { level?: string }, progress: Progress): boolean {
  return (
    progress.stage === "connected" &&
    error.level !== "client-timeout" &&
    error.level !== "handshake"
  );
}
