/** Runs OpenSSH as a control master that ends with this process. */
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createConnection, createServer } from "node:net";
import type { Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Duplex } from "node:stream";
import { z } from "zod";
import { startProgram } from "../../base/process";
import { withoutPulumiConfig } from "../../base/programs";
import { sshHostAlias } from "./sshConfig";

/**
 * The standard input of this shell ends when we close it, or when we are killed. The shell then
 * ends its process group, which has `ssh` and its proxies, and removes their files.
 */
const SUPERVISOR = `files=$1 sockets=$2; shift 2
ssh "$@" &
exec >/dev/null 2>&1
read -r _
trap '' TERM
kill -s TERM -- -$$
wait
rm -rf "$files" "$sockets"`;

const READY = "pulumi-microvm-ready";
/** OpenSSH runs this command after the login, when its socket listens. */
const REPORT_READY = ["-o", "PermitLocalCommand=yes", "-o", `LocalCommand=echo ${READY}`];
const LOG_LENGTH = 64 * 1024;
/** The last lines of the log. A daemon that a proxy has started can keep the pipe open. */
const LOG_GRACE_MS = 2_000;
/** The path of a socket has at most 104 bytes, and OpenSSH expands tokens in it. */
const FITS_SOCKET = /^[\w./-]{1,50}$/;

export interface ControlMasterOptions {
  /** Has the file `config`. */
  directory: string;
  /** A ProxyCommand needs the user's shell. That of a service account may run nothing. */
  needsUserShell: boolean;
  /** Gets all that `ssh -v` has printed so far. */
  onLog: (log: string) => void;
  /** Ends the login. */
  signal: AbortSignal;
}

/** Logs in, and returns the control socket, whose end ends the master. Undefined on failure. */
export async function startMaster(options: ControlMasterOptions): Promise<Socket | undefined> {
  const { directory, needsUserShell, onLog, signal } = options;
  if (signal.aborted) return undefined;
  const sockets = mkdtempSync(join(FITS_SOCKET.test(tmpdir()) ? tmpdir() : "/tmp", "microvm-ssh-"));
  const path = join(sockets, "master");
  const ssh = ["-F", join(directory, "config"), "-vMNS", path, ...REPORT_READY, sshHostAlias(0)];
  const env = {
    ...withoutPulumiConfig(process.env),
    ...(!needsUserShell && { SHELL: "/bin/sh" }),
  };
  const words = ["-c", SUPERVISOR, "sh", directory, sockets, ...ssh];
  const detached = { env, output: "duplex", errorLength: 1, isDetached: true } as const;
  const { child, finished } = startProgram("/bin/sh", words, detached);
  const stop = (): void => {
    child.stdin?.end();
    setTimeout(() => child.stderr?.destroy(), LOG_GRACE_MS).unref();
  };
  let log = "";
  let printed = "";
  const keep = (text: string): void => onLog((log = `${log}${text}`.slice(-LOG_LENGTH)));
  child.stderr?.on("data", keep);
  signal.addEventListener("abort", stop);
  try {
    const isReady = await new Promise<boolean>((resolve, reject) => {
      child.stdout?.setEncoding("utf8").on("end", stop);
      child.stdout?.on("data", (text: string) => {
        if (!(printed += text).includes(READY)) return;
        child.stdout?.off("end", stop);
        resolve(true);
      });
      finished.then(() => resolve(false), reject);
    });
    if (!isReady) return undefined;
    const socket = createConnection(path).once("close", stop);
    await once(socket, "connect").catch(() => undefined);
    // The log of the login has arrived by the next turn of the event loop.
    await new Promise(setImmediate);
    return socket.destroyed ? undefined : socket;
  } finally {
    signal.removeEventListener("abort", stop);
    child.stderr?.off("data", keep);
    // Without its name, no other program can use the master.
    rmSync(sockets, { recursive: true, force: true });
  }
}

/** Lets OpenSSH reach a tunnel of another master: a port of loopback, for one connection. */
export async function openTunnelPort(tunnel: Duplex): Promise<number> {
  const server = createServer({ noDelay: true }, (socket) => {
    server.close();
    socket.on("error", () => undefined).on("close", () => tunnel.destroy());
    if (tunnel.destroyed) socket.destroy();
    tunnel.on("close", () => socket.destroySoon());
    socket.pipe(tunnel).pipe(socket);
  });
  await once(server.listen(0, "127.0.0.1").unref(), "listening");
  const { port } = z.object({ port: z.number() }).parse(server.address());
  if (tunnel.destroyed) server.close();
  tunnel.once("close", () => server.close());
  return port;
}
