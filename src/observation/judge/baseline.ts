/** Reads the apps and the PVCs before a run changes anything. */
import { takeReading } from "../../base/reading";
import type { Reading } from "../../base/reading";
import { within } from "../../base/wait";
import type { Limits } from "../../base/wait";
import type { ObjectApiSource } from "../../clients/readiness/gate";
import { buildSnapshot, startSnapshotReads } from "./snapshot";
import type { ClusterSnapshot } from "./snapshot";

/** The run may be the repair of an API that hangs, so it must not wait long for it. */
const BASELINE_SECONDS = 20;
const SMALL_READ_SECONDS = 10;

export const BASELINE_PART = "the apps and PVCs before the change";

export interface Baseline {
  snapshot: Reading<ClusterSnapshot>;
  /** The API has answered no request at all, not even a small one. */
  wasApiDown: boolean;
}

/** Rejects only if it is cancelled, because a run must be able to repair an unreadable site. */
export async function readBaseline(cluster: ObjectApiSource, call: Limits): Promise<Baseline> {
  const first = await readOnce(cluster, call);
  if (first.snapshot.isRead || first.wasApiDown) return first;
  // The API may have returned during the reads. It has answered, so a second failure is no outage.
  return { snapshot: (await readOnce(cluster, call)).snapshot, wasApiDown: false };
}

async function readOnce(cluster: ObjectApiSource, call: Limits): Promise<Baseline> {
  const reads = startSnapshotReads(cluster.objects(within(call, BASELINE_SECONDS)));
  const [snapshot, results] = await Promise.all([
    takeReading(BASELINE_PART, Promise.all(reads).then(buildSnapshot)),
    Promise.allSettled(reads),
  ]);
  const wasApiDown =
    results.every(({ status }) => status === "rejected") &&
    !(await answersSmallRead(cluster, call));
  call.signal.throwIfAborted();
  return { snapshot, wasApiDown };
}

/** Over a slow link, each list can miss its time limit although the API works. */
async function answersSmallRead(cluster: ObjectApiSource, call: Limits): Promise<boolean> {
  const objects = cluster.objects(within(call, SMALL_READ_SECONDS));
  return (await takeReading(BASELINE_PART, objects.get("/api/v1/namespaces/default"))).isRead;
}
