/** The errors of a connection and its login, each with its remedy. Pure. */
import { ProviderError, isTurnedAway } from "../../base/errors";
import type { Keyring } from "./authentication";
import type { SshHop } from "../../../contract/resources/config";
import { fingerprint, keyBlob } from "./hostKey";
import { ProxyEnded } from "./proxy";
import { printable } from "../../base/printable";

/** How far a connection has come. It determines what an error means. */
export type Stage = "connecting" | "connected" | "authenticating";

export interface Progress {
  stage: Stage;
  /** The fingerprint of the key that the host presented, if it is not the pinned key. */
  shown: string | undefined;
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
  unreachable: string;
}

export const HOST_ADVICE: Advice = {
  pinnedBy: "the site",
  wrongKey:
    "Find out why. If the host was reinstalled, or the pin is wrong, set hostKey in the site to " +
    "the key on its console: cat /etc/ssh/ssh_host_ed25519_key.pub",
  refused:
    "Add your public key to the authorized keys of that user on the host. If it is there, add " +
    "the private key to the SSH agent, or its file to ssh.identityFiles in the site.",
  unreachable: "Check the address and the network, or set maintenance: true on the hypervisor.",
};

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
      "Start the agent at SSH_AUTH_SOCK or IdentityAgent, or set ssh.agent: false in the site.",
    );
  }
  if (error.level === "client-timeout" && progress.stage === "authenticating") {
    const what = `${where}: the login timed out`;
    if (!usesAgent) return new ProviderError("unreachable", what, advice.unreachable);
    return new ProviderError(
      "unreachable",
      `${what}; the SSH agent may be waiting for a PIN or a touch`,
      "Run up again, and enter the PIN or touch the key when the agent asks for it. " +
        `Otherwise: ${advice.unreachable}`,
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
    return new ProviderError(
      "authentication",
      [what, ...reason, ...skipped].join("; "),
      advice.refused,
    );
  }
  if (closedBeforeGreeting(error, progress)) {
    return new ProviderError(
      "busy",
      `${where}: cannot be reached: it closed the connection before the SSH greeting`,
      "After several refused logins, sshd blocks their address for up to 10 minutes " +
        "(PerSourcePenalties): correct the key, wait, and run up again. With many logins at " +
        "once, increase MaxStartups. sshd's log names the cause: journalctl -u sshd",
    );
  }
  const text = /no matching.*host key/i.test(error.message)
    ? `the host has no key of the pinned type (${hop.hostKey.split(" ")[0] ?? ""})`
    : printable(error.message);
  return new ProviderError(
    "unreachable",
    `${where}: cannot be reached: ${text}`,
    advice.unreachable,
  );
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
  return new ProviderError(
    "unreachable",
    what,
    `Check this setting in your SSH configuration. Otherwise: ${HOST_ADVICE.unreachable}`,
  );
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
