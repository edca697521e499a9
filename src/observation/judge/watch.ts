/**
 * Waits until the apps are ready, and reads little meanwhile.
 *
 * For example, one of 600 Deployments is not ready. A look at the whole cluster finds it. Then only
 * this Deployment and its pods are read, with a growing pause, until it is ready or its time is
 * over. The result always comes from a new look at the whole cluster. Nothing that needs a stuck
 * pod is awaited.
 */
import { pause } from "../../base/wait";
import { isStillUnapplied, listUnappliedChanges } from "../../clients/apps/changed";
import { followHeldObjects } from "../../clients/apps/held";
import type { Trouble } from "../../clients/flux/health";
import { ImagePullWatcher } from "../../clients/kube/imagePulls";
import type { ObjectApi } from "../../clients/kube/objectClient";
import { PodWaitLimit, describeStuckPod } from "../../clients/kube/podWaitLimit";
import { findStuckPod } from "../../clients/readiness/stuck";
import { compareApps } from "./compare";
import type { JudgedApp, PlannedEffects } from "./compare";
import { takeSnapshot, takeSnapshotOfApp } from "./snapshot";
import type { ClusterSnapshot } from "./snapshot";

/** Flux looks at a dependency every 30 seconds. */
export const AWAITED_SECONDS = 90;
/** A required app that misses this limit changes the exit code, so it gets longer. */
const REQUIRED_SECONDS = 300;
/** Most commands end with this wait, which is often over within a second. */
const MIN_PAUSE_MS = 500;
const MAX_PAUSE_MS = 5_000;
/** The pause as a share of the time that the wait has taken so far. */
const PAUSE_SHARE = 1 / 8;
/** A pod may be stuck since the run, but a shorter wait needs no look for that. */
const FIRST_POD_LOOK_MS = 2_000;
/** When this many objects have become ready, most others have too. */
const MAX_WATCHED = 10;

export interface AppWait {
  /** Makes a client with a new time limit. */
  api: () => ObjectApi;
  signal: AbortSignal;
  /** When the wait began. Undefined: look once, and wait for nothing. */
  since: number | undefined;
  onWaiting: (app: string) => void;
}

export interface LastLook {
  unapplied: Trouble[];
  after: ClusterSnapshot;
  apps: JudgedApp[];
}

/** Looks until the apps are ready or their time is over. Rejects if the cluster is not read. */
export async function awaitApps(
  wait: AppWait,
  before: ClusterSnapshot | undefined,
  planned: PlannedEffects,
): Promise<LastLook> {
  const { api, signal, since = -Infinity, onWaiting } = wait;
  const pulls = new ImagePullWatcher("the cluster", api);
  const limits = { signal, deadline: Infinity };
  const pods = new PodWaitLimit(limits, pulls, REQUIRED_SECONDS, FIRST_POD_LOOK_MS);
  const readHeld = followHeldObjects(pods);
  const hasTime = (seconds: number): boolean => Date.now() < since + seconds * 1000;
  const isAwaited = ({ duty, object }: JudgedApp): boolean =>
    duty !== "known" &&
    hasTime(duty === "required" ? REQUIRED_SECONDS : AWAITED_SECONDS) &&
    findStuckPod(object, pods.stuck) === undefined;
  const withDeadEnd = (app: JudgedApp): JudgedApp => {
    const stuck = findStuckPod(app.object, pods.stuck);
    return stuck ? { ...app, cause: describeStuckPod(stuck), remedy: stuck.deadEnd.remedy } : app;
  };
  const isChangePending = async (change: Trouble): Promise<boolean> => {
    await pods.look();
    if (!hasTime(AWAITED_SECONDS) || (await readHeld(api())).has(change.title)) return false;
    return isStillUnapplied(api(), change);
  };
  const isAppPending = async (app: JudgedApp): Promise<boolean> => {
    await pods.look();
    if (!isAwaited(app)) return false;
    const now = await takeSnapshotOfApp(api(), app.object);
    return compareApps(before, now, planned).some(
      (one) => one.title === app.title && isAwaited(one),
    );
  };

  for (;;) {
    const changes = await listUnappliedChanges(api(), planned.changed ?? []);
    const held = changes.length > 0 ? await readHeld(api()) : undefined;
    const unapplied = changes.filter(({ title }) => held?.has(title) !== true);
    if (unapplied.length > 0 && hasTime(AWAITED_SECONDS)) {
      await watchWhilePending(wait, unapplied, isChangePending);
      continue;
    }
    const after = await takeSnapshot(api());
    const apps = compareApps(before, after, planned);
    const awaited = apps.filter(isAwaited);
    if (awaited.length === 0) return { unapplied, after, apps: apps.map(withDeadEnd) };
    // The titles can contain secret values, and are not masked yet.
    onWaiting(awaited.length > 1 ? `${awaited.length} apps` : "the apps");
    await watchWhilePending(wait, awaited, isAppPending);
  }
}

/** Waits for some of the objects, in turn. Controllers tend to reach the last ones last. */
async function watchWhilePending<T>(
  { signal, since = 0 }: AppWait,
  objects: readonly T[],
  isPending: (object: T) => Promise<boolean>,
): Promise<void> {
  const rest = async (): Promise<void> => {
    const share = (Date.now() - since) * PAUSE_SHARE;
    await pause(Math.min(Math.max(share, MIN_PAUSE_MS), MAX_PAUSE_MS), signal);
    signal.throwIfAborted();
  };
  await rest();
  for (const object of objects.slice(-MAX_WATCHED)) {
    while (await isPending(object)) await rest();
  }
}
