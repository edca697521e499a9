/** Observes the volumes, the disks and the backups of the PVCs. Changes nothing. */
import { z } from "zod";
import type { VolumeDirectory } from "../../../pvcs/clients/directories";
import { helmReleaseNames } from "../../../clients/helm/helmReleases";
import { isVolumeBound, pvcTitle } from "../../../clients/kube/volumes";
import type { PersistentVolume } from "../../../clients/kube/volumes";
import { dueVolume } from "../../../pvcs/contract/owedData";
import type { OwedData } from "../../../pvcs/contract/owedData";
import { isHelmRelease } from "../../../gitops/releases/release";
import { textAt } from "../../../gitops/tree/json";
import type { TreeObject } from "../../../gitops/tree/objects";
import type { Context } from "../../../provider/lifecycle/resource";
import { searchMemberDisks } from "../../../pvcs/observation/directories";
import type { SiteModel } from "../../../site/model";
import { interimName, selectInterimVolumes } from "../../../pvcs/commands/interim";
import { listPvcBackups } from "../../../backups/commands/cluster/search";
import type { BackupSearch, PvcBackupsInBucket } from "../../../backups/commands/cluster/search";
import { giteaPvcInSite } from "../../../pvcs/site/giteaPvc";
import { findGiteaDirectory } from "../../../pvcs/commands/giteaPvc";
import type { PvcFacts, FoundDirectory } from "./pvcFacts";
import { surveyVolumes } from "./cluster/volumes";
import type { LostStorage, SurveyedVolume } from "./cluster/volumes";
import { judgeLocalPvcs, observeWorkerRoom } from "./observeRoom";
import { followRenamedPvcs } from "./renamedPvcs";

/** The volumes that the recovered cluster will have. */
export interface KnownVolumes extends Pick<PvcFacts, "cluster" | "owed"> {
  all: readonly PersistentVolume[];
  /** Those that the PVCs of apps have, or had when they began to wait. */
  surveyed: readonly SurveyedVolume[];
}

/** Leaves out the PVC of Gitea: `up` gives it a new volume, and pushes the tree again. */
export async function surveyKnownVolumes(
  context: Context,
  model: SiteModel,
  { volumes: all, records }: { volumes: readonly PersistentVolume[]; records: readonly OwedData[] },
  lost: LostStorage,
): Promise<Omit<KnownVolumes, "cluster">> {
  const objects = lost.hasApi ? context.pool.cluster().objects(context) : undefined;
  const interim = await selectInterimVolumes(all, objects);
  const ofApps = all.filter(({ spec }) => pvcTitle(spec.claimRef) !== giteaPvcInSite(model));
  const bound = ofApps.filter((one) => isVolumeBound(one) && !interim.includes(one));
  const isBound = (pvc: string): boolean =>
    bound.some(({ spec }) => pvcTitle(spec.claimRef) === pvc);
  const taken = ofApps.filter(({ metadata, spec }) => {
    const record = records.find(({ claim }) => pvcTitle(claim) === pvcTitle(spec.claimRef));
    return record?.former === metadata.name && !isBound(pvcTitle(record.claim));
  });
  const due = all.filter(({ metadata }) => records.some((one) => dueVolume(one) === metadata.name));
  const own = [...bound, ...taken];
  const judged = await surveyVolumes(context, [...new Set([...own, ...due, ...interim])], lost);
  const left = judged.filter(({ data, doubt }) => data !== "gone" || doubt === "Ceph down");
  return {
    all,
    surveyed: judged.filter(({ name }) => own.some(({ metadata }) => metadata.name === name)),
    owed: records.map((record) => ({
      pvc: pvcTitle(record.claim),
      source: record.source,
      ready: left.find(({ name }) => name === dueVolume(record))?.name,
      isBegun: left.some(({ pvc }) => pvc === pvcTitle(interimName(record.claim))),
    })),
  };
}

interface Circumstances extends Pick<PvcFacts, "recovery"> {
  lostVms: readonly string[];
  /** Those of the GitOps tree. */
  objects: readonly TreeObject[];
}

export async function observePvcFacts(
  context: Context,
  search: BackupSearch,
  known: KnownVolumes,
  { recovery, lostVms, objects }: Circumstances,
): Promise<PvcFacts> {
  const { cluster, surveyed: volumes, owed } = known;
  const needsBackups =
    cluster.state !== "running" ||
    owed.length > 0 ||
    volumes.some(({ data }) => data === "gone") ||
    (recovery !== undefined && (recovery.isClusterReplaced || recovery.unheld.length > 0));
  const backups = needsBackups ? await listBackupsOfApps(search, known) : NO_BACKUPS;
  const disks = await observeDisks(context, known, lostVms);
  const classes = await listStatedPvcs(objects);
  return {
    cluster,
    volumes,
    owed,
    recovery,
    ...backups,
    snapshots: await followRenamedPvcs(backups.snapshots, objects, {
      stated: [...classes.keys()],
      known: [...volumes, ...owed].map(({ pvc }) => pvc),
    }),
    ...disks,
    workers: await observeWorkerRoom(context, search.model, known.all, lostVms),
    isLocal: await judgeLocalPvcs(search.model, objects, classes),
    giteaDirectory: findGiteaDirectory(search.model, disks.directories)?.volume,
    stated: [...classes.keys()],
    hasTree: search.model.gitOps?.tree !== undefined,
    releases: await listReleases(objects),
  };
}

const NO_BACKUPS: PvcBackupsInBucket = { snapshots: new Map(), isBucketUnread: false };

/** Leaves out those of Gitea: `up` fills its new volume with a later state of the repository. */
async function listBackupsOfApps(
  search: BackupSearch,
  { all }: KnownVolumes,
): Promise<PvcBackupsInBucket> {
  const backups = await listPvcBackups(search, all);
  const address = search.model.cluster?.backup?.bucket?.address;
  if (address !== undefined && !backups.isBucketUnread && backups.snapshots.size === 0) {
    search.remarks.push(
      `${address} has no backup of a PVC of this stack. If it should have, stop here, and ` +
        "check that address, and the names of the project and the stack.",
    );
  }
  backups.snapshots.delete(giteaPvcInSite(search.model) ?? "");
  return backups;
}

async function observeDisks(
  context: Context,
  { all, surveyed }: KnownVolumes,
  lostVms: readonly string[],
): Promise<Pick<PvcFacts, "directories" | "unreadVms">> {
  const missed = surveyed.filter(({ data }) => data === "gone").map(({ name }) => name);
  const released = all.filter(
    (one) => !isVolumeBound(one) && !surveyed.some(({ name }) => name === one.metadata.name),
  );
  const inUse = all.filter((one) => !released.includes(one) && !missed.includes(one.metadata.name));
  const { directories, unread } = await searchMemberDisks(context, inUse, "whole");
  return {
    directories: directories.map((one) => withReleasedVolume(one, released)),
    unreadVms: unread.map(({ vm }) => vm).filter((vm) => !lostVms.includes(vm)),
  };
}

function withReleasedVolume(
  directory: VolumeDirectory,
  released: readonly PersistentVolume[],
): FoundDirectory {
  const volume = released.find(({ metadata }) => metadata.name === directory.volume);
  return volume ? { ...directory, releasedFrom: pvcTitle(volume.spec.claimRef) } : directory;
}

/** The names that the pods and PVCs of each release get. */
export async function listReleases(
  objects: readonly TreeObject[],
): Promise<NonNullable<PvcFacts["releases"]>> {
  const releases = objects.filter(isHelmRelease).map(async (release) => {
    const { object } = await release.read();
    const { namespace, releaseName } = helmReleaseNames(release, object);
    const override = textAt(object, "spec", "values", "fullnameOverride");
    // Flux puts the target namespace before a default name, which many charts leave out.
    const short = textAt(object, "spec", "releaseName") || release.name;
    const names = [...new Set([releaseName, short, override])].filter(Boolean);
    return names.map((name) => ({ namespace, name }));
  });
  return (await Promise.all(releases)).flat();
}

const pvcSpec = z.object({ storageClassName: z.string().optional() }).catch({});
const statefulSet = z.object({
  replicas: z.int().min(0).max(1000).default(1),
  ordinals: z.object({ start: z.int().default(0) }).prefault({}),
  volumeClaimTemplates: z.array(
    z.object({ metadata: z.object({ name: z.string() }), spec: pvcSpec }),
  ),
});

/**
 * The PVCs of the tree, and those of its StatefulSets, each with the storage class that it names.
 * A chart's PVCs are not known here.
 */
export async function listStatedPvcs(
  objects: readonly TreeObject[],
): Promise<Map<string, string | undefined>> {
  const pvcs = new Map<string, string | undefined>();
  for (const one of objects.filter(({ kind }) => kind === "PersistentVolumeClaim")) {
    pvcs.set(pvcTitle(one), pvcSpec.parse((await one.read()).object["spec"]).storageClassName);
  }
  for (const { namespace, name, read } of objects.filter(({ kind }) => kind === "StatefulSet")) {
    const set = statefulSet.safeParse((await read()).object["spec"]).data;
    if (set === undefined) continue;
    for (const { metadata, spec } of set.volumeClaimTemplates) {
      for (let index = 0; index < set.replicas; index++) {
        const pvc = `${namespace}/${metadata.name}-${name}-${set.ordinals.start + index}`;
        pvcs.set(pvc, spec.storageClassName);
      }
    }
  }
  return pvcs;
}
