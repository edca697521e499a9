/**
 * Private directories for files that another program reads, for example a secret key. They are
 * removed when the work ends, or when this process exits or gets a signal that ends it. After
 * SIGKILL, they are removed when the next provider is configured.
 */
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { unlessThrown } from "../contract/errors";
import { isProcessAlive, processStartTicks } from "./processStatus";

const PREFIX = "pulumi-microvm-copy";
const NAME = new RegExp(`^${PREFIX}-(\\d+)-(\\d+)-(\\d+)-[A-Za-z0-9]+$`);
const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;
const live = new Set<string>();

/** Runs the work with a directory that only this user can enter. */
export async function withPrivateDirectory<T>(
  work: (path: string) => Promise<T>,
  parent = base(),
): Promise<T> {
  const path = makePrivateDirectory(parent);
  try {
    return await work(path);
  } finally {
    removePrivateDirectory(path);
  }
}

/** Creates a directory below `parent` that only this user can enter. */
export function makePrivateDirectory(parent: string): string {
  const { pid } = process;
  const name = `${PREFIX}-${pid}-${processStartTicks(pid) ?? 0}-${pidNamespace()}-`;
  const path = fs.mkdtempSync(join(parent, name));
  // Neither process.exit nor a signal runs `finally` blocks.
  if (live.size === 0) {
    process.once("exit", removeLive);
    for (const signal of SIGNALS) process.prependListener(signal, endBySignal);
  }
  live.add(path);
  return path;
}

export function removePrivateDirectory(path: string): void {
  unlessThrown(() => remove(path));
  forget(path);
}

function forget(path: string): void {
  live.delete(path);
  if (live.size > 0) return;
  process.off("exit", removeLive);
  for (const signal of SIGNALS) process.off(signal, endBySignal);
}

function removeLive(): void {
  for (const path of live) {
    removeIfUnused(path);
    forget(path);
  }
}

/** Cleans up, and lets the signal end this process, unless other code handles that signal. */
function endBySignal(signal: NodeJS.Signals): void {
  if (hasSignalHandler(signal)) return;
  removeLive();
  process.kill(process.pid, signal);
}

/** Whether code outside this file handles the signal. */
function hasSignalHandler(signal: NodeJS.Signals): boolean {
  return process.listeners(signal).some((listener) => listener !== endBySignal);
}

/**
 * Removes a directory, unless it is the TMPDIR of a provider that still runs, because Pulumi has
 * outlived our command. A later sweep removes what stays.
 */
function removeIfUnused(path: string): void {
  if (listPrivateDirectories([path]).some(({ isLive }) => isLive)) return;
  unlessThrown(() => remove(path));
}

/** The plugins of a killed Pulumi may still write, so it tries again. */
function remove(path: string): void {
  fs.rmSync(path, { recursive: true, force: true, maxRetries: 3 });
}

/** Removes directories of ended processes of this user. Skips those it cannot remove. */
export function sweepPrivateDirectories(): void {
  for (const { path } of listPrivateDirectories().filter(({ isLive }) => !isLive)) {
    removeIfUnused(path);
  }
}

/** The private directories of this user. `isLive`: the process that created it still runs. */
export function listPrivateDirectories(
  parents: readonly string[] = [base(), tmpdir()],
): { path: string; isLive: boolean }[] {
  const here = pidNamespace();
  return [...new Set(parents)].flatMap((parent) =>
    (unlessThrown(() => fs.readdirSync(parent)) ?? []).flatMap((name) => {
      const [, pid = "", start = "", namespace] = NAME.exec(name) ?? [];
      const path = join(parent, name);
      // The processes of another container are not visible here.
      if (namespace !== here || !isOwn(path)) return [];
      return [{ path, isLive: isProcessAlive(Number(pid), start) }];
    }),
  );
}

/** Directories in /tmp can belong to another user. */
function isOwn(path: string): boolean {
  return fs.lstatSync(path, { throwIfNoEntry: false })?.uid === process.getuid?.();
}

/**
 * A path that stays one word in a command. Nix splits NIX_SSHOPTS at blanks, and for ProxyJump,
 * OpenSSH gives the path of its configuration to a shell without quotes.
 */
const ONE_WORD = /^[\p{L}\p{N}_./@+-]+$/u;

/** The parent of the directories. XDG_RUNTIME_DIR is in memory and is removed at logout. */
function base(): string {
  const runtime = process.env["XDG_RUNTIME_DIR"] ?? "";
  if (ONE_WORD.test(runtime) && fs.existsSync(runtime)) return runtime;
  return ONE_WORD.test(tmpdir()) ? tmpdir() : "/tmp";
}

function pidNamespace(): string {
  return unlessThrown(() => /\d+/.exec(fs.readlinkSync("/proc/self/ns/pid"))?.[0]) ?? "0";
}
