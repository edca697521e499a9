/** Observes the volumes, the disks and the backups of the claims. Changes nothing. */
import { z } from "zod";
import type { VolumeDirectory } from "../../clients/apps/directories";
import { isVolumeBound, pvcTitle } from "../../clients/kube/volumes";
import type { PersistentVolume } from "../../clients/kube/volumes";
import { RESTORING_CLAIM } from "../../contract/claimBackups";
import { isHelmRelease } from "../../gitops/releases/release";
import type { TreeObject } from "../../gitops/tree/objects";
import type { Context } from "../../provider/lifecycle/resource";
import { searchMemberDisks } from "../../observation/directories";
import { listClaimBackups } from "../backups/cluster/search";
import type { BackupSearch, ClaimBackupsInBucket } from "../backups/cluster/search";
import { giteaClaimInSite } from "../../site/gitops/giteaClaim";
import { findGiteaDirectory } from "../stack/giteaClaim";
import type { ClaimFacts, FoundDirectory } from "./claimFacts";
import type { SurveyedVolume } from "./cluster/volumes";

/** The volumes that the recovered cluster will have. */
export interface KnownVolumes extends Pick<ClaimFacts, "cluster"> {
  all: readonly PersistentVolume[];
  /** The bound ones of apps. */
  surveyed: readonly SurveyedVolume[];
}

interface Circumstances extends Pick<ClaimFacts, "recovery"> {
  lostVms: readonly string[];
  /** Those of the GitOps tree. */
  objects: readonly TreeObject[];
}

export async function observeClaimFacts(
  context: Context,
  search: BackupSearch,
  known: KnownVolumes,
  { recovery, lostVms, objects }: Circumstances,
): Promise<ClaimFacts> {
  const { cluster, surveyed: volumes } = known;
  const needsBackups =
    cluster.state !== "running" ||
    volumes.some(({ data }) => data === "gone") ||
    (recovery !== undefined && (recovery.isClusterReplaced || recovery.steps.length > 0));
  const backups = needsBackups ? await listBackupsOfApps(search) : NO_BACKUPS;
  const disks = await observeDisks(context, known, lostVms);
  return {
    cluster,
    volumes,
    recovery,
    ...backups,
    ...disks,
    giteaDirectory: findGiteaDirectory(search.model, disks.directories)?.volume,
    stated: await listStatedClaims(objects),
    hasTree: search.model.gitOps?.tree !== undefined,
    releases: await listReleases(objects),
  };
}

const NO_BACKUPS: ClaimBackupsInBucket = { snapshots: new Map(), isBucketUnread: false };

/** Leaves out those of Gitea: `up` fills its new volume with a later state of the repository. */
async function listBackupsOfApps(search: BackupSearch): Promise<ClaimBackupsInBucket> {
  const backups = await listClaimBackups(search);
  const address = search.model.cluster?.backup?.bucket?.address;
  if (address !== undefined && !backups.isBucketUnread && backups.snapshots.size === 0) {
    search.remarks.push(
      `${address} has no backup of a PVC of this stack. If it should have, stop here, and ` +
        "check that address, and the names of the project and the stack.",
    );
  }
  backups.snapshots.delete(giteaClaimInSite(search.model) ?? "");
  return backups;
}

async function observeDisks(
  context: Context,
  { all, surveyed }: KnownVolumes,
  lostVms: readonly string[],
): Promise<Pick<ClaimFacts, "directories" | "unreadVms">> {
  const missed = surveyed.filter(({ data }) => data === "gone").map(({ name }) => name);
  const released = all.filter((one) => !isVolumeBound(one));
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
  if (volume === undefined) return directory;
  const releasedFrom = pvcTitle(volume.spec.claimRef);
  const isFilledByRestore = volume.metadata.annotations[RESTORING_CLAIM] === releasedFrom;
  return { ...directory, releasedFrom, isFilledByRestore };
}

const helmRelease = z.object({
  targetNamespace: z.string().optional(),
  releaseName: z.string().optional(),
});

export function listReleases(
  objects: readonly TreeObject[],
): Promise<NonNullable<ClaimFacts["releases"]>> {
  const releases = objects.filter(isHelmRelease).map(async ({ namespace, name, read }) => {
    const spec = helmRelease.safeParse((await read()).object["spec"]).data;
    return { namespace: spec?.targetNamespace ?? namespace, name: spec?.releaseName ?? name };
  });
  return Promise.all(releases);
}

const statefulSet = z.object({
  replicas: z.int().min(0).max(1000).default(1),
  ordinals: z.object({ start: z.int().default(0) }).prefault({}),
  volumeClaimTemplates: z.array(z.object({ metadata: z.object({ name: z.string() }) })),
});

/** The claims of the tree, and those of its StatefulSets. A chart's claims are not known here. */
export async function listStatedClaims(objects: readonly TreeObject[]): Promise<string[]> {
  const claims = objects.filter(({ kind }) => kind === "PersistentVolumeClaim").map(pvcTitle);
  for (const { namespace, name, read } of objects.filter(({ kind }) => kind === "StatefulSet")) {
    const spec = statefulSet.safeParse((await read()).object["spec"]).data;
    if (spec === undefined) continue;
    for (const { metadata } of spec.volumeClaimTemplates) {
      for (let index = 0; index < spec.replicas; index++) {
        claims.push(`${namespace}/${metadata.name}-${name}-${spec.ordinals.start + index}`);
      }
    }
  }
  return claims;
}
