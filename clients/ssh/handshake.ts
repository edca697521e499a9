/** The key exchange and the login on one connection. */
import { Duplex } from "node:stream";
import { Client } from "ssh2";
import type { AuthHandlerMiddleware, ConnectConfig, ServerHostKeyAlgorithm } from "ssh2";
import type { Wait } from "../../base/wait";
import type { Keyring } from "./authentication";
import { fingerprint, keyBlob } from "./hostKey";
import { loginError } from "./loginErrors";
import type { Advice, Progress, Stage } from "./loginErrors";
import type { Route } from "./routes";
import { methodFor, signWith } from "./userAuth";

/** The agent may wait until its user enters a PIN or touches a hardware key. */
export const LOGIN_TIMEOUT_MS = 30_000;
const KEEPALIVE_MS = 5_000;
const GREETING_BYTES = 1_024;

export interface Peer {
  name: string;
  hostKey: string;
  route: Route;
  advice: Advice;
  /** Until the host has proved its key. */
  timeoutMs: number;
  /** Opens a stream to its SSH server. Undefined: TCP from this machine. */
  open: (() => Promise<Duplex>) | undefined;
}

const users = new WeakMap<Client, string>();

/** The user who is logged in. It can come from the user's configuration. */
export const userOf = (client: Client): string | undefined => users.get(client);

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

/** sshd ends a connection after MaxAuthTries keys. The other keys get a new connection. */
export async function handshake(peer: Peer, keys: Keyring, wait: Wait): Promise<Client> {
  for (;;) {
    const sock = await peer.open?.();
    const progress: Progress = {
      stage: sock === undefined ? "connecting" : "connected",
      shown: undefined,
      refused: false,
      keys,
    };
    const offered = keys.count;
    try {
      return await handshakeOnce(peer, keys, progress, wait, sock);
    } catch (error) {
      sock?.destroy();
      const isCut = progress.hasTooManyKeys === true && keys.count > offered;
      if (!isCut || !(await keys.hasNext(wait.signal))) throw error;
    }
  }
}

function handshakeOnce(
  { name, hostKey, route, advice, timeoutMs }: Peer,
  keys: Keyring,
  progress: Progress,
  wait: Wait,
  sock: Duplex | undefined,
): Promise<Client> {
  const { address, port, user } = route;
  const where = `${address}:${port}`;
  wait.doing = () => `${DOING[progress.stage]} ${where}`;
  return new Promise((resolve, reject) => {
    const client = new Client();
    const ended = new AbortController();
    const limit = (milliseconds: number): NodeJS.Timeout =>
      setTimeout(() => {
        const error = new Error(`timed out while ${wait.doing()}`);
        fail(Object.assign(error, { level: "client-timeout" }));
      }, milliseconds);
    let timer = limit(timeoutMs);
    const end = (): void => {
      clearTimeout(timer);
      wait.signal.removeEventListener("abort", abort);
      ended.abort();
    };
    const fail = (error: Error): void => {
      if (ended.signal.aborted) return; // A later loss of the connection closes its channels.
      progress.hasTooManyKeys = /too many authentication failures/i.test(error.message);
      reject(loginError(`${name} (${where})`, { user, hostKey }, error, progress, advice));
      end();
      client.destroy();
    };
    const abort = (): void => {
      end();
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
      end();
      users.set(client, user);
      resolve(client);
    });
    client.on("error", fail);
    client.on("close", () => fail(new Error("the host closed the connection")));
    // `left`: the methods that the host allows. It is null until the host has rejected a request.
    const authHandler: AuthHandlerMiddleware = (left: string[] | null, _, offer) => {
      progress.refused = left !== null;
      if (left !== null && !left.includes("publickey")) progress.demanded = left;
      const next = progress.demanded ? Promise.resolve(undefined) : keys.next(ended.signal);
      next
        .then((identity) => {
          if (ended.signal.aborted) return;
          if (identity !== undefined) offer(methodFor(user, identity.key));
          else fail(Object.assign(new Error("no key is left"), { level: "client-authentication" }));
        })
        .catch(fail);
    };
    client.connect({
      host: address,
      port,
      username: user,
      readyTimeout: 0, // `timer` has the time limit.
      keepaliveInterval: KEEPALIVE_MS,
      authHandler,
      ...(sock === undefined ? {} : { sock }),
      ...pinned({ hostKey }, (shown, right) => {
        if (!right) progress.shown = fingerprint(shown);
      }),
    });
    signWith(client, keys, ended.signal);
    keepGreeting(client, progress);
  });
}

/** ssh2 drops what a server sends in place of a greeting. Only its own socket shows it. */
function keepGreeting(client: Client, progress: Progress): void {
  const socket: unknown = Reflect.get(client, "_sock");
  if (!(socket instanceof Duplex)) return;
  const keep = (chunk: Buffer): void => {
    progress.greeting = `${progress.greeting ?? ""}${chunk.toString("latin1", 0, GREETING_BYTES)}`;
    if (progress.greeting.length >= GREETING_BYTES) socket.off("data", keep);
  };
  // Unlike `on`, this does not start the flow before ssh2 listens.
  socket.prependListener("data", keep);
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
