/** Waits for the apps after a command, and reports what differs from before. */
import { isUnanswered } from "../../base/errors";
import { retry } from "../../base/wait";
import { explainUnappliedChanges } from "../../clients/apps/changed";
import { readSubstitutionMask } from "../../clients/apps/secretValues";
import { describeUnreadyWorkload, explainUnreadyApps } from "../../clients/apps/unready";
import type { UnreadyWorkload } from "../../clients/apps/unready";
import { ApiFailure } from "../../clients/kube/failure";
import type { ObjectApi } from "../../clients/kube/objectClient";
import { comparePvcs } from "./compare";
import type { JudgedApp, PlannedEffects } from "./compare";
import type { RunFinding } from "./finding";
import type { ClusterSnapshot } from "./snapshot";
import { awaitApps } from "./watch";
import type { AppWait } from "./watch";

const ERROR_PAUSE_MS = 2_000;
/** Of a read that fails, also when there is nothing to wait for. */
const MIN_ATTEMPTS = 3;

export interface ComparedCluster {
  /** What is worse than before. */
  regressions: RunFinding[];
  /** The other apps that are not ready. */
  notes: RunFinding[];
  /** Those of all apps that are not ready. */
  namespaces: string[];
}

/** Rejects if the cluster is not read. */
export async function awaitAndCompare(
  wait: AppWait,
  before: ClusterSnapshot | undefined,
  planned: PlannedEffects,
): Promise<ComparedCluster> {
  const { api, signal } = wait;
  const { unapplied: changes, after, apps } = await awaitApps(wait, before, planned);
  signal.throwIfAborted();

  const unapplied = await explainUnappliedChanges(api(), changes);
  const unready = await explainUnreadyApps(api(), apps);
  const ofApps = unready.map((one, index) => asFinding(one, apps[index]));
  const ofPvcs = before ? comparePvcs(before, after, planned) : [];
  return {
    regressions: [
      ...(await hideSecretNames(api(), ofPvcs)),
      ...ofApps.filter(({ severity }) => severity === "fault"),
    ],
    notes: [
      ...unapplied.map((one) => asFinding(one)),
      ...ofApps.filter(({ severity }) => severity === "note"),
    ],
    namespaces: [...unapplied, ...unready].map(({ namespace }) => namespace),
  };
}

const asFinding = (unready: UnreadyWorkload, app?: JudgedApp): RunFinding => ({
  object: unready.workload,
  topic: "app",
  severity: app?.duty === "required" ? "fault" : "note",
  what: describeUnreadyWorkload(unready),
  remedy: app?.remedy ?? "",
});

/** The name of a PVC can contain a secret variable of Flux. */
async function hideSecretNames(
  objects: ObjectApi,
  findings: readonly RunFinding[],
): Promise<RunFinding[]> {
  if (findings.length === 0) return [];
  const titles = findings.map(({ object }) => object);
  const mask = await readSubstitutionMask(objects, titles);
  return findings.map((one) => ({
    ...one,
    object: mask(one.object),
    what: mask(one.what),
    remedy: mask(one.remedy),
  }));
}

/** Repeats a failed read until `deadline`, because a change can disturb the API for a moment. */
export function repeatAfterErrors<T>(
  read: () => Promise<T>,
  deadline: number,
  signal: AbortSignal,
): Promise<T> {
  let failures = 0;
  const isTransient = (error: unknown): error is Error =>
    (error instanceof ApiFailure || isUnanswered(error)) &&
    (++failures < MIN_ATTEMPTS || Date.now() < deadline);
  return retry({ signal, pauseMs: ERROR_PAUSE_MS }, read, isTransient);
}
