/** Evaluates systems with the recorder. Where it cannot be sure, they depend on more. */
import type { EvaluatedSystem } from "./batch";
import { FlakeOutlineError, evaluateSystems } from "./batches";
import type { EvaluationCache } from "./cache";
import { hashJson } from "./files";
import type { SystemEvaluator } from "./pass";
import { FILE_READ_KINDS } from "./reads";
import { writeRecorderFlake } from "./recorder";
import type { NixRecorderJob, NixRecorderOptions } from "./recorder";

/**
 * Returns the evaluation whose results can be cached. If a flake fails before its first system, it
 * may have joined several calls of mkSite, so it gets a second attempt with the whole site.
 */
export function recordingEvaluator(job: NixRecorderJob, cache: EvaluationCache): SystemEvaluator {
  return async (...request) => {
    const isProved = await cache.seesAllReads(() => proveReads(job));
    if (!isProved) return withRecorder(job, { mode: "all" })(...request);
    return checkingCuts(job, "parts", ...request).catch((error: unknown) => {
      if (!(error instanceof FlakeOutlineError)) throw error;
      return checkingCuts(job, "site", ...request);
    });
  };
}

function withRecorder(job: NixRecorderJob, options: NixRecorderOptions): SystemEvaluator {
  return async (systems, onDone) =>
    evaluateSystems(job.run, await writeRecorderFlake(job, options), systems, onDone);
}

/** Whether this Nix reports each kind of read. The first run only fills its fetcher cache. */
async function proveReads(job: NixRecorderJob): Promise<boolean> {
  const evaluate = withRecorder({ ...job, run: job.inspect }, { mode: "proof" });
  await evaluate([], () => undefined);
  const { recording } = await evaluate([], () => undefined);
  const isSeen = (kind: string) => recording?.reads.some((one) => one.kind === kind);
  return [...FILE_READ_KINDS, "snapshot"].every(isSeen) && recording?.derivations.length !== 0;
}

/**
 * Evaluates the systems, and those again that have cut the hash in the repository's store path, as
 * `lib.hasPrefix` does. If a cut of another hash gives the same system, the cut is no dependency.
 */
async function checkingCuts(
  job: NixRecorderJob,
  mode: NixRecorderOptions["mode"],
  ...[systems, onDone]: Parameters<SystemEvaluator>
): ReturnType<SystemEvaluator> {
  const digestOf = ({ kind, name, value }: EvaluatedSystem): string =>
    hashJson([kind, name, value]);
  const cutting = new Map<string, EvaluatedSystem>();
  const outline = await withRecorder(job, { mode })(systems, (one) => {
    onDone(one);
    const hasCut = one.recording?.reads.some(({ name }) => name === "builtins.substring");
    if (hasCut === true) cutting.set(digestOf(one), one);
  });
  if (cutting.size === 0) return outline;
  const again = withRecorder(job, { mode, cutsOtherHash: true })([...cutting.values()], (one) => {
    if (cutting.has(digestOf(one))) onDone(one);
  });
  // A system that fails with the other hash depends on it, as its first result says.
  await again.catch(() => undefined);
  return outline;
}
