/** One verified SSH connection to a host, through its jump hosts. */
import type { Duplex } from "node:stream";
import { Client } from "ssh2";
import type { ConnectConfig, ServerHostKeyAlgorithm } from "ssh2";
import { ProviderError, isSilence } from "../../base/errors";
import { authMethods } from "./authentication";
import type { ProviderConfig } from "../../base/configSchema";
import type { SshHop } from "../../../contract/resources/config";
import { fingerprint, keyBlob } from "./hostKey";
import { HOST_ADVICE, loginError } from "./loginErrors";
import type { Advice, Progress, Stage } from "./loginErrors";
import { NotYet, Wait, poll } from "../../base/wait";
import type { Attempt } from "../../base/wait";

/** Until the host has proved its key. */
const CONNECT_TIMEOUT_MS = 10_000;
/** The agent may wait until its user enters a PIN or touches a hardware key. */
const LOGIN_TIMEOUT_MS = 30_000;
const KEEPALIVE_MS = 5_000;
const CONNECT_ATTEMPTS = 3;
/**
 * For an sshd that closes connections before its greeting, because it has too many (MaxStartups)
 * or has refused logins from this address (PerSourcePenalties).
 */
const BUSY_ATTEMPTS = 10;
const LONGEST_PAUSE_MS = 2_000;
/** RFC 4254, section 5.1. A closed port has another reason. */
const ADMINISTRATIVELY_PROHIBITED = 1;

/** The hops whose last login used the secret key or an identity file. */
const ownKeyAccepted = new WeakSet<SshHop>();

/** Whether OpenSSH can log in to this hop without the agent. */
export const acceptsOwnKey = (hop: SshHop): boolean => ownKeyAccepted.has(hop);

/** Connects to `hop`. Retries transient errors, never a rejected key or a wrong host key. */
export async function connect(
  name: string,
  hop: SshHop,
  config: ProviderConfig,
  wait: Wait,
): Promise<Client> {
  return poll({ signal: wait.signal, pauseMs: jitter, endsInPause: true }, ({ count }) =>
    connectOnce(name, hop, config, wait).catch((error: unknown) => {
      if (!(error instanceof ProviderError) || count >= attemptsFor(error)) throw error;
      wait.failed("waiting to connect again", error);
      return new NotYet(error);
    }),
  );
}

function attemptsFor(error: ProviderError): number {
  if (error.reason === "busy") return BUSY_ATTEMPTS;
  return error.reason === "unreachable" ? CONNECT_ATTEMPTS : 1;
}

/** 0.5 s to 1 s, doubled each time up to a limit. Random, so that hosts do not retry together. */
function jitter({ count }: Attempt): number {
  return Math.min(LONGEST_PAUSE_MS, (250 + Math.random() * 250) * 2 ** count);
}

async function connectOnce(
  name: string,
  hop: SshHop,
  config: ProviderConfig,
  wait: Wait,
): Promise<Client> {
  if (hop.jump === undefined) return handshake(name, hop, config, wait, undefined);
  const via = `${name} (jump host)`;
  const jump = await connectOnce(via, hop.jump, config, wait);
  try {
    const sock = await tunnel(name, hop, via, jump, wait);
    const client = await handshake(name, hop, config, wait, sock);
    client.on("close", () => jump.end());
    return client;
  } catch (error) {
    jump.end();
    throw error;
  }
}

/** A host that is down drops packets, so the jump host would wait for minutes. */
async function tunnel(
  name: string,
  { address, port }: SshHop,
  via: string,
  jump: Client,
  wait: Wait,
): Promise<Duplex> {
  const deadline = Date.now() + Math.min(CONNECT_TIMEOUT_MS, wait.millisecondsLeft());
  const limited = new Wait(via, { deadline, signal: wait.signal });
  wait.doing = () => limited.now();
  try {
    return await forward(via, jump, address, port, limited);
  } catch (error) {
    if (wait.signal.aborted) throw wait.over();
    if (!isSilence(error)) throw error;
    throw new ProviderError(
      "unreachable",
      `${name} (${address}:${port}): cannot be reached: ${error.what}`,
      HOST_ADVICE.unreachable,
    );
  }
}

/** A stream to `address:port`, opened by the remote end of `client`, the machine `via`. */
export function forward(
  via: string,
  client: Client,
  address: string,
  port: number,
  wait: Wait,
): Promise<Duplex> {
  wait.doing = () => `opening a tunnel to ${address}:${port}`;
  const opened = new Promise<Duplex>((resolve, reject) => {
    client.forwardOut("127.0.0.1", 0, address, port, (error, stream) => {
      if (error) reject(notForwarded(via, `${address}:${port}`, error));
      else if (wait.signal.aborted) stream.destroy();
      else resolve(stream);
    });
  });
  return wait.until(opened);
}

function notForwarded(via: string, to: string, error: Error): ProviderError {
  if (!("reason" in error) || error.reason !== ADMINISTRATIVELY_PROHIBITED) {
    return new ProviderError("unreachable", `${to}: ${error.message}`);
  }
  return new ProviderError(
    "checks",
    `${via}: its SSH server forbids TCP forwarding, which is required to reach ${to}`,
    "Set AllowTcpForwarding yes in its sshd_config (NixOS: services.openssh.settings).",
  );
}

/** The options that pin a host: the algorithm of its key, and a synchronous verifier. */
export function pinned(
  hop: { hostKey: string },
  onKey: (blob: Buffer, right: boolean) => void,
): Pick<ConnectConfig, "hostVerifier" | "algorithms"> {
  const expected = keyBlob(hop.hostKey);
  return {
    algorithms: { serverHostKey: serverHostKeyAlgorithms(hop.hostKey) },
    hostVerifier: (shown: Buffer): boolean => {
      const right = shown.equals(expected);
      onKey(shown, right);
      return right;
    },
  };
}

const DOING: Record<Stage, string> = {
  connecting: "connecting to",
  connected: "waiting for an SSH server's greeting from",
  authenticating: "logging in to",
};

/** Logs in over an existing stream, for example to a guest through its hypervisor. */
export function login(
  name: string,
  hop: SshHop,
  config: ProviderConfig,
  wait: Wait,
  sock: Duplex,
  advice: Advice,
): Promise<Client> {
  return handshake(name, hop, config, wait, sock, LOGIN_TIMEOUT_MS, advice);
}

function handshake(
  name: string,
  hop: SshHop,
  config: ProviderConfig,
  wait: Wait,
  sock: Duplex | undefined,
  timeoutMs = CONNECT_TIMEOUT_MS,
  advice = HOST_ADVICE,
): Promise<Client> {
  const methods = authMethods(hop.user, config);
  const where = `${hop.address}:${hop.port}`;
  const progress: Progress = {
    stage: sock === undefined ? "connecting" : "connected",
    shown: undefined,
    refused: false,
    methods,
  };
  wait.doing = () => `${DOING[progress.stage]} ${where}`;
  return new Promise((resolve, reject) => {
    const client = new Client();
    const limit = (milliseconds: number): NodeJS.Timeout =>
      setTimeout(() => {
        const error = new Error(`timed out while ${wait.doing()}`);
        fail(Object.assign(error, { level: "client-timeout" }));
      }, milliseconds);
    let timer = limit(timeoutMs);
    const fail = (error: Error): void => {
      clearTimeout(timer);
      wait.signal.removeEventListener("abort", abort);
      client.destroy();
      reject(loginError(`${name} (${where})`, hop, error, progress, advice));
    };
    const abort = (): void => {
      clearTimeout(timer);
      client.destroy();
      reject(wait.over());
    };
    wait.signal.addEventListener("abort", abort, { once: true });
    if (wait.signal.aborted) {
      abort();
      return;
    }
    client.on("connect", () => (progress.stage = "connected"));
    // Not `on`: a connection exchanges its keys again later.
    client.once("handshake", () => {
      progress.stage = "authenticating";
      clearTimeout(timer);
      timer = limit(LOGIN_TIMEOUT_MS);
    });
    client.on("ready", () => {
      clearTimeout(timer);
      wait.signal.removeEventListener("abort", abort);
      client.removeListener("error", fail);
      if (methods.usesAgent) ownKeyAccepted.delete(hop);
      else ownKeyAccepted.add(hop);
      client.on("error", () => undefined); // A later loss of the connection closes its channels.
      resolve(client);
    });
    client.on("error", fail);
    client.on("close", () => fail(new Error("the host closed the connection")));
    client.connect({
      host: hop.address,
      port: hop.port,
      username: hop.user,
      readyTimeout: 0, // `timer` has the time limit.
      keepaliveInterval: KEEPALIVE_MS,
      // ssh2 asks for the next method only after the host has rejected the previous method.
      authHandler: () => {
        progress.refused ||= methods.tried > 0;
        return methods.next();
      },
      ...(sock === undefined ? {} : { sock }),
      ...pinned(hop, (shown, right) => {
        if (!right) progress.shown = fingerprint(shown);
      }),
    });
  });
}

function serverHostKeyAlgorithms(hostKey: string): ServerHostKeyAlgorithm[] {
  const type = hostKey.split(" ")[0];
  switch (type) {
    case "ssh-rsa":
      return ["rsa-sha2-512", "rsa-sha2-256"];
    case "ecdsa-sha2-nistp256":
    case "ecdsa-sha2-nistp384":
    case "ecdsa-sha2-nistp521":
      return [type];
    default:
      return ["ssh-ed25519"];
  }
}
