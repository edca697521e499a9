/** The key exchange and the login on one route. */
import type { Duplex } from "node:stream";
import { ProviderError } from "../../base/errors";
import { withPrivateDirectory } from "../../base/privateDirectory";
import { findProgram } from "../../base/programs";
import type { Wait } from "../../base/wait";
import type { LoginKey, Keyring } from "./authentication";
import { Client } from "./client";
import { sshFingerprint, sshKeyBlob } from "./hostKey";
import { loginError, wrongKeyIn } from "./loginErrors";
import type { LoginRemedies, SshLoginFailure } from "./loginErrors";
import { PRINT_HOST_KEY, isHostKeyProved, parseSshLoginLog } from "./loginLog";
import type { SshLoginStage } from "./loginLog";
import { openTunnelPort, startMaster } from "./master";
import type { Route } from "./routes";
import { masterFiles, writeSshFiles } from "./sshConfig";

/** The agent may wait until its user enters a PIN or touches a hardware key. */
export const LOGIN_TIMEOUT_MS = 30_000;

export interface SshServer {
  hostKey: string;
  route: Route;
  /** Until the host has greeted. */
  timeoutMs: number;
  /** Opens a stream to its SSH server. Undefined: OpenSSH connects by itself. */
  open: (() => Promise<Duplex>) | undefined;
}

export interface SshPeer extends SshServer {
  name: string;
  advice: LoginRemedies;
}

const DOING: Record<SshLoginStage, string> = {
  connecting: "connecting to",
  connected: "waiting for an SSH server's greeting from",
  greeted: "exchanging keys with",
  authenticating: "logging in to",
};

/** Logs in on one route. After sshd's MaxAuthTries, the other keys get a new connection. */
export async function sshHandshake(peer: SshPeer, keys: Keyring, wait: Wait): Promise<Client> {
  const { name, hostKey, route, advice } = peer;
  for (let offer = await keys.next(wait.signal); ;) {
    const { client, progress } = await attemptSshLogin(peer, offer, wait);
    keys.record(offer, progress);
    if (client !== undefined) return client;
    const isCut = /too many authentication failures/i.test(progress.farewell ?? "");
    const isRefused = progress.offered.length > 0 || route.proxy === undefined;
    const goesOn = isCut || (isRefused && progress.methods?.includes("publickey") === true);
    offer = goesOn ? await keys.next(wait.signal) : [];
    if (offer.length > 0) continue;
    const where = `${name} (${route.address}:${route.port})`;
    const shown = advice.newKey && wrongKeyIn(progress, hostKey);
    const shownKey = shown && (await readShownKey(peer, shown, wait));
    throw loginError(where, { ...route, hostKey }, { ...progress, shownKey }, keys, advice);
  }
}

/** By fingerprint. */
const shownKeys = new Map<string, string>();

/**
 * The key with this fingerprint, for the remedy. It takes a second key exchange, without a login,
 * so that ordinary logins start no further process.
 */
async function readShownKey(
  peer: SshPeer,
  fingerprint: string,
  wait: Wait,
): Promise<string | undefined> {
  if (shownKeys.has(fingerprint)) return shownKeys.get(fingerprint);
  const route = { ...peer.route, options: [PRINT_HOST_KEY, ...(peer.route.options ?? [])] };
  const attempt = await attemptSshLogin({ ...peer, route }, [], wait).catch(() => undefined);
  attempt?.client?.end();
  const key = attempt?.progress.shownKey;
  if (key !== undefined) shownKeys.set(sshFingerprint(sshKeyBlob(key)), key);
  return shownKeys.get(fingerprint);
}

/** One run of OpenSSH. Without a client, it has failed. `isProved`: only for an empty offer. */
export async function attemptSshLogin(
  server: SshServer,
  offer: LoginKey[],
  wait: Wait,
): Promise<{ client: Client | undefined; progress: SshLoginFailure; isProved: boolean }> {
  if (findProgram("ssh") === undefined) {
    throw new ProviderError("checks", "ssh is not on PATH", "Install OpenSSH on this machine.");
  }
  const { route } = server;
  const tunnel = await server.open?.();
  const late = new AbortController();
  const timer = setTimeout(() => late.abort(), Math.max(LOGIN_TIMEOUT_MS, 2 * server.timeoutMs));
  let loginTimer: NodeJS.Timeout | undefined;
  let progress = parseSshLoginLog("");
  let isProved = false;
  const see = (log: string, directory: string): void => {
    [progress, isProved] = [parseSshLoginLog(log), isHostKeyProved(log, directory)];
    if (progress.stage !== "authenticating") return;
    clearTimeout(timer);
    loginTimer ??= setTimeout(() => late.abort(), LOGIN_TIMEOUT_MS);
  };
  wait.doing = () => `${DOING[progress.stage]} ${route.address}:${route.port}`;
  let socket: Duplex | undefined;
  try {
    const near = tunnel && { ...route, address: "127.0.0.1", port: await openTunnelPort(tunnel) };
    socket = await withPrivateDirectory((directory) => {
      writeSshFiles(directory, masterFiles(directory, { ...server, route: near ?? route }, offer));
      const signal = AbortSignal.any([wait.signal, late.signal]);
      const onLog = (log: string): void => see(log, directory);
      return startMaster({ directory, needsUserShell: route.proxy !== undefined, onLog, signal });
    });
    if (wait.signal.aborted) throw wait.over();
    const isLate = late.signal.aborted || /timed out/.test(progress.messages.at(-1) ?? "");
    const failure = { ...progress, timedOutWhile: isLate ? wait.doing() : undefined };
    return { client: socket && new Client(socket, route.user), progress: failure, isProved };
  } finally {
    clearTimeout(timer);
    clearTimeout(loginTimer);
    if (socket === undefined || wait.signal.aborted) (socket ?? tunnel)?.destroy();
  }
}
