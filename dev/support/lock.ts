/** Locks between processes on this machine. Each ends with the process that holds it. */
import { spawn } from "node:child_process";
import { once } from "node:events";

/** Runs the work while it holds the lock of a file, which is made if it is missing. */
export async function withLock<T>(file: string, work: () => Promise<T>): Promise<T> {
  // The shell says that it has the lock, and keeps it until its standard input ends.
  const holder = spawn("flock", [file, "sh", "-c", "echo; exec cat >&2"], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  const ended = once(holder, "close");
  try {
    const said: unknown[] = await Promise.race([once(holder.stdout, "data"), ended]);
    if (!Buffer.isBuffer(said[0])) throw new Error(`flock cannot lock ${file}`);
    return await work();
  } finally {
    holder.stdin.end();
    await ended;
  }
}
