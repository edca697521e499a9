/** Who holds the lock of a cluster: for the message to a second caller, and to detect its death. */
import { randomUUID } from "node:crypto";
import { readlinkSync } from "node:fs";
import { hostname, userInfo } from "node:os";
import { z } from "zod";
import { tryReadFile } from "../../base/files";
import { printable } from "../../base/printable";
import { isProcessAlive, processStartTicks } from "../../base/processStatus";
import { unlessThrown } from "../../contract/errors";
import { fromJson } from "../../contract/json";

const holderSchema = z.object({
  id: z.string(),
  command: z.string(),
  user: z.string(),
  since: z.string(),
  /** Processes with the same text can see each other. Absent without /proc. */
  processTable: z.string().optional(),
  pid: z.int(),
  startTicks: z.string().optional(),
});

/** This process as a holder, on one line. */
export function newLockHolder(command: string): string {
  return JSON.stringify({
    id: randomUUID(),
    command,
    user: `${unlessThrown(() => userInfo().username) ?? "a user"}@${hostname()}`,
    since: `${new Date().toISOString().slice(0, 16).replace("T", " ")} UTC`,
    processTable: ownProcessTable(),
    pid: process.pid,
    startTicks: processStartTicks(process.pid),
  } satisfies z.infer<typeof holderSchema>);
}

/** It has the user, because /proc can hide the processes of others. */
function ownProcessTable(): string | undefined {
  const boot = tryReadFile("/proc/sys/kernel/random/boot_id")?.trim();
  const namespace = unlessThrown(() => readlinkSync("/proc/self/ns/pid"));
  return boot && namespace && [boot, namespace, process.getuid?.()].join(" ");
}

/** Whether its process runs. Undefined for a process that this one cannot see. */
export function isLockHolderAlive(text: string): boolean | undefined {
  const holder = fromJson(holderSchema, text);
  if (!holder?.processTable || holder.processTable !== ownProcessTable()) return undefined;
  return isProcessAlive(holder.pid, holder.startTicks);
}

/** `restart kw2 (root@laptop, process 4242, since 2027-01-01 09:30 UTC)`. */
export function describeLockHolder(text: string): string {
  const holder = fromJson(holderSchema, text);
  if (holder === undefined) return "another run";
  const { command, user, pid, since } = holder;
  return printable(`${command} (${user}, process ${pid}, since ${since})`);
}
