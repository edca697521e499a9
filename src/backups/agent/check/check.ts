/**
 * The daily check of the backups. It asks the bucket itself:
 * 1. Does the cluster, and each PVC that should have one, have a fresh and complete backup?
 * 2. Is today's share of the data intact? The share advances only then, so damage stays reported.
 * 3. Does a second cluster write to the same repositories?
 * It also asks the cluster whether a member is down, because a dead host may miss no backup, and
 * whether a worker's disk fills up.
 * It calls the owner's URL only if it has found no fault, and records the result for `status`.
 *
 * A read that fails ends its part of the check. That is a fault which names the part, and the other
 * parts still run.
 */
import { takeReading } from "../../../base/reading";
import { DAY_MS } from "../../../base/wait";
import { CHECK_RESULT_API, readCheckResult, readClusterUpload } from "../../clients/check";
import type { BackupCheckFault, BackupCheckResult, CheckedRepository } from "../../clients/check";
import { isBackupFromFuture } from "../../rules/history";
import { readRepositoryIds } from "../../clients/installation";
import type { InstalledBackups } from "../../clients/installation";
import { judgePvcBackups, judgeClusterBackup } from "../../rules/judge";
import { compareBackups } from "../../rules/receipts";
import type { StoredSnapshot } from "../../rules/receipts";
import type { Restic } from "../../clients/restic";
import { choosePvcSnapshotsToForget, chooseClusterSnapshotsToForget } from "../../rules/retention";
import { ONE_PAGE } from "../../../clients/kube/objectClient";
import type { KubeRestClient } from "../../../clients/kube/objectClient";
import {
  listPersistentVolumes,
  listPvcs,
  patchObject,
  pvcTitle,
} from "../../../clients/kube/volumes";
import { listOwedData } from "../../../pvcs/clients/owed/records";
import { CLUSTER_REPOSITORY_END, SITE_REPOSITORY_END } from "../../contract/backups";
import type { BackupRetention } from "../../contract/backups";
import { CLUSTER_RESTORED_ANNOTATION } from "../../../recovery/contract/vmMarks";
import { isPvcsDamage } from "./damage";
import { findDiskFaults } from "./disks";
import { findMissedMembers } from "./members";
import { callMonitor } from "./monitor";
import { findDamage, pruneRepository } from "./repository";

/** A little less than a week, because the checks do not take the same time each day. */
const PRUNE_PAUSE_MS = 6.5 * DAY_MS;
/** The result must fit into a ConfigMap. */
const MAX_FAULTS = 1000;
const MAX_CAUSE_LENGTH = 400;
/** After these faults, today's share may not be read. */
const REPEATS_SHARE = ["store", "damaged", "broken"];

export interface DailyCheckInput {
  objects: KubeRestClient;
  /** For the repository of the PVCs. */
  restic: Restic;
  settings: InstalledBackups;
  pingUrl: string | undefined;
  /** Gets what the check does now. */
  status: (doing: string) => void;
}

interface Check extends DailyCheckInput {
  /** It begins with what the last check has left, and each part adds to it. */
  result: BackupCheckResult;
  /** It has read today's share of the PVCs' backups, or has found damage there. */
  hasReadPvcs: boolean;
}

const PARTS: Record<string, (check: Check) => Promise<void>> = {
  "the cluster's backups": checkClusterBackups,
  "the PVCs' backups": checkPvcBackups,
  "the site's backups": checkSiteBackups,
  "the members": checkMembers,
  "your URL": async ({ pingUrl, result }) => {
    if (pingUrl && result.faults.length === 0) Object.assign(result, await callMonitor(pingUrl));
  },
};

/** Rejects only if it cannot read or write its result. The last one then becomes overdue. */
export async function runDailyCheck(input: DailyCheckInput): Promise<BackupCheckResult> {
  const { objects, settings, status } = input;
  const last = await readCheckResult(objects);
  const { nextShare = 1, lastBackups, pruned = {} } = last ?? {};
  const result: BackupCheckResult = {
    time: "",
    faults: [],
    isUrlCalled: false,
    isCallConfirmed: false,
    nextShare: nextShare > settings.checkDays ? 1 : nextShare,
    lastBackups,
    pruned,
  };
  const check: Check = { ...input, result, hasReadPvcs: false };
  for (const [part, run] of Object.entries(PARTS)) {
    status(`checking ${part}`);
    const done = await takeReading(part, run(check));
    if (done.isRead) continue;
    result.faults.push({ kind: "broken", cause: `it has not checked ${part}: ${done.reason}` });
  }
  if (!result.faults.some(({ kind }) => REPEATS_SHARE.includes(kind))) result.nextShare += 1;
  // The backups rely on this fault, so an outage of the bucket must not clear it.
  if (!check.hasReadPvcs) {
    result.faults.unshift(...(last?.faults.filter(isPvcsDamage) ?? []));
  }
  result.faults = result.faults.slice(0, MAX_FAULTS).map(shortenCause);
  result.time = new Date().toISOString();
  await patchObject(objects, CHECK_RESULT_API, { data: { result: JSON.stringify(result) } });
  return result;
}

const shortenCause = (fault: BackupCheckFault): BackupCheckFault =>
  "cause" in fault && fault.cause
    ? { ...fault, cause: fault.cause.slice(0, MAX_CAUSE_LENGTH) }
    : fault;

async function checkPvcBackups(check: Check): Promise<void> {
  const { objects, restic, settings, result } = check;
  if (!(await openRepository(check, restic))) return;
  // The snapshots come first. Otherwise, a volume that is restored meanwhile has a second writer.
  const snapshots = await restic.listSnapshots();
  const pvcs = await listPvcs(objects);
  const volumes = await listPersistentVolumes(objects);
  const { faults = [] } = judgePvcBackups({ settings, pvcs, volumes, snapshots }, Date.now());
  const owed = (await listOwedData(objects)).map(({ claim }) => pvcTitle(claim));
  result.faults.push(
    ...owed.map((claim) => ({ kind: "unbound", claim }) as const),
    ...faults.filter((one) => !("claim" in one && owed.includes(one.claim))),
  );
  const isIntact = await readBack(check, "claims", restic, shareWords(check));
  check.hasReadPvcs = true;
  // The other cluster may be the real one, and its backups are not for this one to thin out.
  if (!isIntact || faults.some(({ kind }) => kind === "writer")) return;
  const bound = new Set(pvcs.map(({ spec }) => spec.volumeName));
  await pruneIfDue(check, "claims", restic, (all, retention) =>
    choosePvcSnapshotsToForget(all, bound, retention, Date.now()),
  );
}

async function checkClusterBackups(check: Check): Promise<void> {
  const { objects, settings, result } = check;
  if (settings.clusterSchedule === "none") return;
  const restic = check.restic.beside(CLUSTER_REPOSITORY_END);
  if (!(await openRepository(check, restic))) return;
  const identity = await readClusterIdentity(objects);
  const failure = (await readClusterUpload(objects))?.fault;
  const now = Date.now();
  const all = (await restic.listSnapshots()).sort(compareBackups);
  reportSecondCluster(result, all, identity);

  const newest = all.findLast(
    ({ hostname, time }) => hostname === identity && !isBackupFromFuture(time, now),
  );
  result.faults.push(...judgeClusterBackup(settings, { newest: newest?.time, failure }, now));
  if (newest === undefined) return;
  // A recovery would use this one, and it is replaced before its share comes.
  if (!(await readBack(check, "cluster", restic, ["dump", newest.id, "/"]))) return;
  if (!(await readBack(check, "cluster", restic, shareWords(check)))) return;
  await pruneIfDue(check, "cluster", restic, (all, retention) =>
    chooseClusterSnapshotsToForget(all, identity, retention, Date.now()),
  );
}

/** A cluster's first check only takes stock: the backups until then may be of its predecessors. */
function reportSecondCluster(
  result: BackupCheckResult,
  oldestFirst: readonly StoredSnapshot[],
  identity: string,
): void {
  const known = result.lastBackups ?? {};
  const last = [...new Map(oldestFirst.map((one) => [one.hostname, one])).values()];
  const other = last.find(({ hostname, id }) => hostname !== identity && known[hostname] !== id);
  if (other && identity in known) result.faults.push({ kind: "twin", time: other.time });
  result.lastBackups = {
    [identity]: "",
    ...Object.fromEntries(last.map(({ hostname, id }) => [hostname, id])),
  };
}

/** No member can open this repository, so `up` reads it back. A temporary cluster has none. */
async function checkSiteBackups({ objects, restic, result }: Check): Promise<void> {
  if (!(restic.repository + CLUSTER_REPOSITORY_END in (await readRepositoryIds(objects)))) return;
  const found = await restic.beside(SITE_REPOSITORY_END).probe();
  if (found.state === "missing") result.faults.push({ kind: "site" });
  if (found.state === "rejected" || found.state === "unreachable") addBucketFault(result, found);
}

async function checkMembers({ objects, settings, result }: Check): Promise<void> {
  const nodes = await objects.listRequired("/api/v1/nodes", ONE_PAGE);
  const now = Date.now();
  result.faults.push(...findDiskFaults(nodes, settings.watchedWorkers ?? [], now));
  result.faults.push(...(await findMissedMembers(objects, nodes, settings.stoppedMembers, now)));
}

/** The identity is the host name of a cluster's snapshots: UID, or UID.SECONDS after a restore. */
async function readClusterIdentity(objects: KubeRestClient): Promise<string> {
  const namespace = await objects.get("/api/v1/namespaces/kube-system");
  if (!namespace?.metadata.uid) throw new Error("the namespace kube-system was not read");
  const { uid, annotations } = namespace.metadata;
  const restored = annotations[CLUSTER_RESTORED_ANNOTATION];
  return restored ? `${uid}.${restored}` : uid;
}

/** False after a fault. If a wiped repository is created again, only its ID shows that. */
async function openRepository(check: Check, restic: Restic): Promise<boolean> {
  const recorded = (await readRepositoryIds(check.objects))[restic.repository];
  const found = await restic.probe();
  if (found.state === "open" && found.id === (recorded ?? found.id)) return true;
  if ("cause" in found) addBucketFault(check.result, found);
  else check.result.faults.push({ kind: "wiped", address: restic.repository });
  return false;
}

/** All repositories are in one bucket, so one fault is enough. */
function addBucketFault({ faults }: BackupCheckResult, { cause }: { cause: string }): void {
  if (!faults.some(({ kind }) => kind === "store")) faults.push({ kind: "store", cause });
}

const shareWords = ({ result, settings }: Check): string[] => [
  "check",
  `--read-data-subset=${result.nextShare}/${settings.checkDays}`,
];

/** False if the data is damaged. A pruning could then make it worse. */
async function readBack(
  { result }: Check,
  repository: CheckedRepository,
  restic: Restic,
  words: readonly string[],
): Promise<boolean> {
  const cause = await findDamage(restic, words);
  if (cause !== undefined) result.faults.push({ kind: "damaged", repository, cause });
  return cause === undefined;
}

async function pruneIfDue(
  { settings: { retention }, result, status }: Check,
  repository: CheckedRepository,
  restic: Restic,
  choose: (snapshots: StoredSnapshot[], retention: BackupRetention) => string[],
): Promise<void> {
  const last = Date.parse(result.pruned[repository] ?? "");
  if (retention === undefined || Math.abs(Date.now() - last) < PRUNE_PAUSE_MS) return;
  status(`pruning ${restic.repository}`);
  const pruning = pruneRepository(restic, (snapshots) => choose(snapshots, retention));
  const outcome = await takeReading(repository, pruning);
  if (!outcome.isRead) result.faults.push({ kind: "prune", cause: outcome.reason });
  else if (outcome.value === "pruned") result.pruned[repository] = new Date().toISOString();
}
