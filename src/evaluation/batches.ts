/**
 * Evaluates a list of systems with several Nix processes, within a limit of memory. The systems of
 * one process share the work for nixpkgs, so a process continues until the memory is used up. A
 * new process then takes the rest of its list.
 */
import { existsSync } from "node:fs";
import { availableParallelism } from "node:os";
import { dirname } from "node:path";
import { plural } from "../contract/plural";
import { NixEvalBatch } from "./batch";
import type { NixEvalResult, EvaluatedSystem, NixosSystemName } from "./batch";
import type { NixFlakeRefs, RunShell } from "./nix";
import { systemDerivations } from "./output";

export const NIX_MEMORY_VARIABLE = "PULUMI_MICROVM_EVALUATION_MIB";
const DEFAULT_MIB = 3072;
/**
 * With half of this, a process collects garbage for each system and restarts after three. Two such
 * processes are no faster than one: dev/bench/README.md.
 */
const PROCESS_MIB = 3072;
/** What a process can add between two measurements. */
const MARGIN_MIB = 96;
const MEASURE_MS = 100;
/** Each process evaluates nixpkgs again, which is not worth it for fewer systems. */
const SYSTEMS_PER_PROCESS = 3;

export interface NixLimits {
  /** For all Nix processes together. Only a single system that needs more exceeds it. */
  memoryMiB: number;
  cores: number;
}

/** Reads how much memory and how many cores Nix may use. Throws if the variable is not a size. */
export function readNixLimits(environment: NodeJS.ProcessEnv = process.env): NixLimits {
  const text = environment[NIX_MEMORY_VARIABLE] ?? "";
  if (!/^([1-9]\d*)?$/.test(text)) {
    throw new Error(
      `${NIX_MEMORY_VARIABLE} is ${JSON.stringify(text)}; set it to a number of MiB, such as 8192`,
    );
  }
  return { memoryMiB: text === "" ? DEFAULT_MIB : Number(text), cores: availableParallelism() };
}

/**
 * Divides the systems into one list for each process that the limits allow. Neighbors stay
 * together, because similar systems share the most work.
 */
export function batchSystems<T>(systems: readonly T[], { memoryMiB, cores }: NixLimits): T[][] {
  const worthwhile = Math.ceil(systems.length / SYSTEMS_PER_PROCESS);
  const count = Math.max(1, Math.min(cores, Math.floor(memoryMiB / PROCESS_MIB), worthwhile));
  const border = (index: number): number => Math.ceil((index * systems.length) / count);
  return Array.from({ length: count }, (_, i) => systems.slice(border(i), border(i + 1)));
}

/**
 * Calls `onDone` once for each of the systems that the flake offers, as soon as it is evaluated.
 * Resolves to the outline, which lists those systems. The first failure ends all processes and
 * rejects with Nix's message, because a fault in a shared module would only repeat itself.
 */
export async function evaluateSystems(
  run: RunShell,
  references: NixFlakeRefs,
  systems: readonly NixosSystemName[],
  onDone: (system: EvaluatedSystem) => void,
  limits: NixLimits = readNixLimits(),
): Promise<NixEvalResult> {
  const queue = batchSystems(systems, limits);
  const running = new Set<NixEvalBatch>();
  const failures: Failure[] = [];
  let processes = queue.length;
  let outline: NixEvalResult | undefined;

  // Runs one process after another, until the queue is empty.
  const work = async (): Promise<void> => {
    while (running.size < processes && failures.length === 0) {
      const next = queue.shift();
      if (next === undefined) return;
      const unwritten: EvaluatedSystem[] = [];
      const batch = new NixEvalBatch(references, next, (one) =>
        isWritten(one) ? onDone(one) : unwritten.push(one),
      );
      running.add(batch);
      const message = await batch.evaluate(run, heapOf(limits.memoryMiB / processes));
      running.delete(batch);
      outline ??= batch.outline;
      const wasCut = batch.isStopped || (message !== undefined && batch.pending.length > 0);
      for (const system of unwritten) {
        if (wasCut && !isWritten(system)) queue.push([system]);
        else onDone(system);
      }
      if (message !== undefined) {
        const system = batch.outline === undefined ? undefined : batch.pending.shift();
        failures.push({ message, system });
      }
      // Its first system did not fit beside the other processes.
      if (batch.isStopped && batch.done === 0) processes = Math.max(1, processes - 1);
      if (batch.pending.length > 0) queue.push(batch.pending);
    }
    if (failures.length === 0) return;
    for (const batch of running) batch.stop();
  };

  const workers = Array.from({ length: processes }, work);
  await supervise(Promise.all(workers), running, limits);
  const [failure] = failures;
  if (failure !== undefined) throw errorOf(failure, queue.flat().length);
  if (outline === undefined) throw new FlakeOutlineError("Nix did not list the systems");
  return outline;
}

/**
 * Whether the derivations of a system are in the store. Determinate Nix writes them in the
 * background, so a process that is killed can lose some. True if the store is not visible here.
 */
function isWritten(system: EvaluatedSystem): boolean {
  return (systemDerivations(system) ?? []).every(
    (one) => existsSync(one) || !existsSync(dirname(one)),
  );
}

/**
 * Sizes the heap that a process fills before it first collects garbage, which is slow. A fifth of
 * its share of the memory is left for other uses.
 */
function heapOf(shareMiB: number): number {
  return Math.floor(Math.min(shareMiB, 2 * PROCESS_MIB) * 0.8);
}

/** Waits for the work. Meanwhile reports finished systems, and enforces the limit of memory. */
async function supervise(
  work: Promise<unknown>,
  running: Set<NixEvalBatch>,
  limits: NixLimits,
): Promise<void> {
  const ended = work.then(() => true);
  let timer: NodeJS.Timeout | undefined;
  const pause = () => new Promise<false>((wake) => (timer = setTimeout(wake, MEASURE_MS, false)));
  try {
    while (!(await Promise.race([ended, pause()]))) {
      const batches = [...running].filter(({ isStopped }) => !isStopped);
      for (const batch of batches) batch.readLog();
      batches.find(({ isAmbiguous }) => isAmbiguous)?.stop();
      const uses = batches.map(async (batch) => ({ batch, memoryMiB: await batch.memoryMiB() }));
      pickNixBatchToStop(await Promise.all(uses), limits.memoryMiB)?.stop();
    }
  } finally {
    clearTimeout(timer);
    for (const batch of running) batch.stop();
  }
}

/**
 * The batch to stop if the memory is nearly used up: the largest one that has finished a system.
 * Otherwise the smallest one, which loses the least work, but never the only one.
 */
export function pickNixBatchToStop<T extends { done: number }>(
  uses: readonly { batch: T; memoryMiB: number }[],
  limitMiB: number,
): T | undefined {
  const usedMiB = uses.reduce((sum, { memoryMiB }) => sum + memoryMiB + MARGIN_MIB, 0);
  if (usedMiB <= limitMiB) return undefined;
  const bySize = [...uses].sort((a, b) => b.memoryMiB - a.memoryMiB).map(({ batch }) => batch);
  return bySize.find(({ done }) => done > 0) ?? (bySize.length > 1 ? bySize.at(-1) : undefined);
}

/** Nix has failed before it could list the systems. */
export class FlakeOutlineError extends Error {}

interface Failure {
  message: string;
  /** Undefined if the flake itself has failed. */
  system: NixosSystemName | undefined;
}

/** The error for the user: the system, Nix's message, and how many systems were not tried. */
function errorOf({ message, system }: Failure, skipped: number): Error {
  if (system === undefined) return new FlakeOutlineError(message);
  const rest = skipped > 0 ? `\nNot evaluated: ${plural(skipped, "system")}.` : "";
  return new Error(`${system.kind}.${system.name}: ${message}${rest}`);
}
