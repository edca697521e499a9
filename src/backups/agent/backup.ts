/** Backs up the PVCs of this worker, one namespace after another. */
import { createHash } from "node:crypto";
import { mkdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { BackupRunRequest, PvcOutcome } from "../clients/agent";
import { findNextSerial, readNotedGeneration } from "../rules/generations";
import { placePvcs } from "../clients/placement";
import { groupByPvc } from "../rules/receipts";
import { followPvcRenames } from "../rules/renames";
import { pvcTitle } from "../../clients/kube/volumes";
import { getOrCreate, sum } from "../../contract/collections";
import { unlessThrown } from "../../contract/errors";
import { CLUSTER_RESTORED_ANNOTATION } from "../../recovery/contract/vmMarks";
import { backUpTogether } from "./attempt";
import type { PvcToBackUp } from "./attempt";
import { withWorkerLock } from "./lock";
import type { ifWorkerLockIsFree } from "./lock";
import type { Worker } from "./worker";

/**
 * Takes each namespace that has a selected PVC on this worker. `withLock` decides what happens to
 * one whose earlier backup still runs.
 */
export async function backUpWorkerPvcs(
  worker: Worker,
  { key, time }: BackupRunRequest,
  select: (candidate: PvcToBackUp) => boolean,
  withLock: typeof ifWorkerLockIsFree = withWorkerLock,
): Promise<PvcOutcome[]> {
  const outcomes: PvcOutcome[] = [];
  const cluster = await identifyCluster(worker);
  for (const { name, own, count } of await listNamespaces(worker)) {
    if (!own.some(select)) continue;
    const run = createHash("sha256").update(`${cluster} ${key} ${name}`).digest("hex").slice(0, 8);
    const ofRun = { run, runTime: time, runPvcs: String(count) };
    let work = (): Promise<PvcOutcome[] | undefined> =>
      whileMarked(markOf(worker, name), () => backUpTogether(worker, own, ofRun));
    // All tasks take the locks in the same order.
    for (const volume of own.map((one) => one.volume.metadata.name).sort()) {
      const inner = work;
      work = () => withLock(worker, volume, inner);
    }
    outcomes.push(...((await work()) ?? []));
  }
  return outcomes;
}

/** Two clusters with one bucket have the same schedule, and must not share a run. */
async function identifyCluster({ objects }: Worker): Promise<string> {
  const { uid, annotations } =
    (await objects.get("/api/v1/namespaces/kube-system"))?.metadata ?? {};
  return `${uid ?? ""}.${annotations?.[CLUSTER_RESTORED_ANNOTATION] ?? ""}`;
}

interface NamespaceToBackUp {
  name: string;
  /** Its PVCs on this worker. */
  own: PvcToBackUp[];
  /** The number of its PVCs on all workers. */
  count: number;
}

/** In the order of their backups. */
async function listNamespaces(worker: Worker): Promise<NamespaceToBackUp[]> {
  const [placed, all] = await Promise.all([
    placePvcs(worker.objects, worker.settings),
    worker.restic.listSnapshots(),
  ]);
  const volumes = placed.map(({ volume }) => volume);
  const snapshots = groupByPvc(all);
  const histories = followPvcRenames(all, volumes);
  const serial = findNextSerial(all, volumes.map(readNotedGeneration));
  const namespaces = new Map<string, NamespaceToBackUp>();
  for (const one of placed.filter(({ volume }) => volume.spec.volumeMode !== "Block")) {
    const name = one.pvc.metadata.namespace;
    const count = one.owedSiblings;
    const namespace = getOrCreate(namespaces, name, () => ({ name, own: [], count }));
    namespace.count += 1;
    const title = pvcTitle(one.pvc.metadata);
    const listed = snapshots.get(title) ?? [];
    const attempts = histories.get(title)?.attempts ?? [];
    if (one.node === worker.node) namespace.own.push({ ...one, listed, attempts, serial });
  }
  // What has got the agent killed comes last, and before it what is most likely to: many files.
  const ranked = [...namespaces.values()].map((namespace) => ({
    namespace,
    killedAt: statSync(markOf(worker, namespace.name), { throwIfNoEntry: false })?.mtimeMs ?? 0,
    files: sum(namespace.own.map(countFiles)),
  }));
  return ranked
    .sort((a, b) => a.killedAt - b.killedAt || a.files - b.files)
    .map(({ namespace }) => namespace);
}

/** A first backup can take days, so it counts as the largest. */
const countFiles = ({ listed }: PvcToBackUp): number =>
  listed.length === 0
    ? Number.MAX_SAFE_INTEGER
    : listed.reduce((most, { content }) => Math.max(most, content?.files ?? 0), 0);

/** This file exists while the namespace is backed up, and so stays if the agent is killed. */
const markOf = ({ diskDirectory }: Worker, namespace: string): string =>
  join(diskDirectory, "unfinished-backups", namespace);

async function whileMarked<T>(mark: string, work: () => Promise<T>): Promise<T> {
  // A full disk must not prevent a backup.
  unlessThrown(() => {
    mkdirSync(dirname(mark), { recursive: true, mode: 0o700 });
    writeFileSync(mark, "");
  });
  try {
    return await work();
  } finally {
    rmSync(mark, { force: true });
  }
}
