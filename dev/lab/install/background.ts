/** Starts queue.ts in the background, and waits for its programs. */
import { spawn } from "node:child_process";
import { closeSync, existsSync, openSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { step, waitFor } from "../../support/progress";
import {
  ADD_ONS,
  addOnDirectory,
  ensureAddOn,
  ensureK0s,
  k0sDirectory,
} from "../kubernetes/ensure";
import type { AddOn } from "../kubernetes/ensure";
import type { Edition } from "../kubernetes/programs";
import { recordProcess, runningProcess, stopProcess } from "../machines/state";
import { checkout, stateDirectory } from "../paths";
import { ensureEngine, hasEngine } from "./engine";
import { setSessionPriority } from "./priority";

const PROCESS = "k0s build";
const LIMIT_SECONDS = 4 * 3600;
const log = join(stateDirectory, "build.log");

export const hasK0s = (edition: Edition): boolean => existsSync(k0sDirectory(edition));
export const hasAddOn = (addOn: AddOn): boolean => existsSync(addOnDirectory(addOn));

/** Starts the queue if a program is missing. It continues after this command has ended. */
export function beginBuilds(edition: Edition): void {
  const hasAll = hasEngine() && hasK0s(edition) && ADD_ONS.every(hasAddOn);
  if (hasAll || runningProcess(PROCESS) !== undefined) return;
  const output = openSync(log, "w", 0o600);
  const queue = spawn(process.execPath, [join(checkout, "bin/dev/lab/install/queue.js"), edition], {
    detached: true,
    stdio: ["ignore", output, output],
  });
  closeSync(output);
  queue.unref();
  recordProcess(PROCESS, queue.pid);
}

export const stopBuilds = (): Promise<void> => stopProcess(PROCESS, 10);

/** Waits for Pulumi. If the queue has failed, this builds it again, so the user sees the error. */
export async function awaitEngine(): Promise<void> {
  await awaitQueue("Pulumi", hasEngine);
  await ensureEngine();
}

/** The same for k0s and Kubernetes. */
export async function awaitK0s(edition: Edition = "required"): Promise<void> {
  await awaitQueue("Kubernetes", () => hasK0s(edition));
  await ensureK0s(edition);
}

/** The same for an add-on. Returns its directory. */
export async function awaitAddOn(addOn: AddOn): Promise<string> {
  await awaitQueue(addOn, () => hasAddOn(addOn));
  return ensureAddOn(addOn);
}

async function awaitQueue(what: string, isMade: () => boolean): Promise<void> {
  const isPending = (): boolean => !isMade() && runningProcess(PROCESS) !== undefined;
  const queue = runningProcess(PROCESS);
  if (queue === undefined || isMade()) return;
  const ask = (): Promise<string | undefined> =>
    Promise.resolve(isPending() ? lastLine() : undefined);
  // Otherwise, any busy program on this machine would keep the user waiting.
  setSessionPriority(queue.pid, "normal");
  await step(
    `waiting for ${what}`,
    () => waitFor(`the builds of ${log}`, LIMIT_SECONDS, ask),
    () => `: ${lastLine()}`,
  );
  setSessionPriority(queue.pid, "lowest");
}

const lastLine = (): string => readFileSync(log, "utf8").trim().split("\n").pop()?.trim() ?? "";
