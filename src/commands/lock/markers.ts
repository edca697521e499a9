/**
 * The names of the empty Pulumi stacks that form a lock (lock.ts), and how others see that its
 * command has ended. Each holder of a temporary cluster, such as a pull request, has one lock.
 *
 *   dev.lock.HASH     the lock. HASH stands for the holder
 *   dev.run.HASH.ID   the marker of one command, with its heartbeat
 */
import { randomBytes } from "node:crypto";
import { z } from "zod";
import { sha256 } from "../../base/hash";
import { cancelledError, pause } from "../../base/wait";
import { LOCK_MARKER } from "../../contract/lockStacks";
import { fromJson } from "../../contract/json";
import type { TaggedStackBackend } from "./backend";

export const HEARTBEAT_TAG = "pulumi-microvm:heartbeat";
/**
 * A command without a heartbeat for this long has ended: its watchdog kills it after 90 seconds.
 * The margin lets the plugins of a killed `pulumi` end. It is also the default of all releases.
 */
export const SILENCE_SECONDS = 120;
const LOOK_MS = 3_000;

/** `silenceSeconds`: if the tag stays the same for this long, its command has ended. */
const heartbeat = z.object({ count: z.int(), silenceSeconds: z.number().nonnegative() });

/** The name of the holder's lock. A holder can be any text, so the name has its hash. */
export const holderLockName = (base: string, holder: string): string =>
  `${base}.lock.${sha256(holder).slice(0, 16)}`;

export const isHolderLockStack = (base: string, stack: string): boolean =>
  stack.startsWith(`${base}.lock.`);

/** A unique name for the marker of this command, which tells others its lock. */
export function newLockMarker(lock: string): string {
  const id = randomBytes(6).toString("hex");
  return `${lock.replace(/\.lock\.(\w+)$/, ".run.$1")}.${id}`;
}

/** The lock that a marker belongs to. Undefined for other stacks. */
export function lockOfMarker(stack: string): string | undefined {
  return LOCK_MARKER.test(stack) ? stack.replace(LOCK_MARKER, "$<base>.lock.$<hash>") : undefined;
}

/**
 * Watches the heartbeats of the markers. True if none changes for the whole time of silence: their
 * commands have then ended, and their lock can be taken over. False as soon as one changes or
 * disappears.
 */
export async function staySilent(
  backend: Pick<TaggedStackBackend, "base" | "tags">,
  markers: readonly string[],
  signal: AbortSignal,
): Promise<boolean> {
  // For each marker: empty before its first heartbeat, and undefined if it is gone.
  const heartbeats = async (): Promise<(string | undefined)[]> => {
    const all = await Promise.all(markers.map((marker) => backend.tags(marker)));
    return all.map((tags) => tags && (tags[HEARTBEAT_TAG] ?? ""));
  };
  const first = await heartbeats();
  if (first.includes(undefined)) return false;
  const seconds = first.map((tag) => fromJson(heartbeat, tag)?.silenceSeconds ?? SILENCE_SECONDS);
  const end = performance.now() + Math.max(...seconds) * 1000;
  for (;;) {
    await pause(LOOK_MS, signal);
    if (signal.aborted) throw cancelledError(backend.base);
    // Only a read that starts after the end proves the silence.
    const isLast = performance.now() >= end;
    const now = await heartbeats();
    if (now.some((tag, index) => tag !== first[index])) return false;
    if (isLast) return true;
  }
}
