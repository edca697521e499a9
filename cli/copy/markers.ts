/**
 * The stacks of a holder's lock (lock.ts), and how others see that a command has ended.
 *
 *   dev.lock.HASH             the lock. HASH stands for the holder
 *   dev.run.HASH.ID.MACHINE   the marker of one command, with its heartbeat. MACHINE stands for the
 *                             host name, because Pulumi's own locks have that name
 */
import { randomBytes } from "node:crypto";
import { hostname } from "node:os";
import { z } from "zod";
import { sha256 } from "../../base/hash";
import { cancelled, pause } from "../../base/wait";
import { parseAs } from "../../contract/json";
import type { Backend } from "./backend";

export const HEARTBEAT_TAG = "pulumi-microvm:heartbeat";
/** The margin lets the plugins of a killed `pulumi` end. It is also the default of all releases. */
export const SILENCE_SECONDS = 120;
const LOOK_MS = 3_000;

/** `silenceSeconds`: if the tag stays the same for this long, its command has ended. */
const heartbeat = z.object({ count: z.int(), silenceSeconds: z.number().nonnegative() });

const MARKER = /^(?<base>.+)\.run\.(?<hash>[\da-f]{16})\.[\da-f]{12}(\.(?<machine>[\da-f]{8}))?$/;

const machineOf = (hostName: string): string => sha256(hostName).slice(0, 8);

export const lockOf = (base: string, holder: string): string =>
  `${base}.lock.${sha256(holder).slice(0, 16)}`;

export const isLock = (base: string, stack: string): boolean => stack.startsWith(`${base}.lock.`);

/** A name for the marker of this command. */
export function newMarker(lock: string): string {
  const id = randomBytes(6).toString("hex");
  return `${lock.replace(/\.lock\.(\w+)$/, ".run.$1")}.${id}.${machineOf(hostname())}`;
}

/** The lock that a marker belongs to. Undefined for other stacks. */
export function lockOfMarker(stack: string): string | undefined {
  return MARKER.test(stack) ? stack.replace(MARKER, "$<base>.lock.$<hash>") : undefined;
}

/** Whether the command of the marker may have run on this machine. Older markers name none. */
export function mayHaveRunOn(marker: string, hostName: string): boolean {
  const machine = MARKER.exec(marker)?.groups?.["machine"];
  return machine === undefined || machine === machineOf(hostName);
}

/** Watches the markers until their commands must have ended. False if one changes or disappears. */
export async function staySilent(
  backend: Pick<Backend, "base" | "tags">,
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
  const seconds = first.map((tag) => parseAs(heartbeat, tag)?.silenceSeconds ?? SILENCE_SECONDS);
  const end = performance.now() + Math.max(...seconds) * 1000;
  for (;;) {
    await pause(LOOK_MS, signal);
    if (signal.aborted) throw cancelled(backend.base);
    // Only a read that starts after the end proves the silence.
    const isLast = performance.now() >= end;
    const now = await heartbeats();
    if (now.some((tag, index) => tag !== first[index])) return false;
    if (isLast) return true;
  }
}
