/** What a recovery has observed of the PVCs, and what it can decide for each. */
import { hasReleaseInName } from "../../../pvcs/contract/chartNames";
import type { VolumeDirectory } from "../../../pvcs/clients/directories";
import type { PvcSnapshot } from "../../../backups/rules/receipts";
import type { DataSource } from "../../../pvcs/contract/owedData";
import type { SurveyedVolume } from "./cluster/volumes";

/** What the recovered cluster will know of its volumes. Times are milliseconds since the epoch. */
export type ClusterKnowledge =
  | { state: "running" }
  /** It lacks all that has happened since. */
  | { state: "from backup"; made: number }
  | { state: "new" }
  /** Its API is down, or its backup does not list the volumes. */
  | { state: "not read" };

/** A recovery that has not ended. */
export interface OpenRecovery {
  since: number;
  isClusterReplaced: boolean;
  /** The PVCs that it was to fill, and that no record in the cluster has held. */
  unheld: readonly string[];
}

/** A PVC that an interrupted command has left waiting for its data. */
export interface OwedPvc {
  pvc: string;
  source: DataSource;
  /** The volume that has all that data, if one has survived. */
  ready?: string | undefined;
  /** Its worker has a part of the backup already. */
  isBegun?: boolean;
}

/** A worker of the recovered site. */
export interface WorkerRoom {
  node: string;
  /** What local volumes may take there. Infinity if that is not known. */
  spareBytes: number;
  /** The disk that has them, as VM.VOLUME, with its size in the site. */
  disk?: { key: string; sizeMiB: number } | undefined;
  /** It has no taint against pods. */
  takesAnyPod: boolean;
}

export interface FoundDirectory extends VolumeDirectory {
  /** The former PVC of its volume, if the cluster knows that as released. */
  releasedFrom?: string | undefined;
}

/** A PVC is named NAMESPACE/NAME. */
export interface PvcFacts {
  cluster: ClusterKnowledge;
  /** The bound volumes that the cluster knows, and those that it has taken from owed PVCs. */
  volumes: readonly SurveyedVolume[];
  owed: readonly OwedPvc[];
  workers: readonly WorkerRoom[];
  /** Whether a PVC of which the cluster has no volume is known to get a local one. */
  isLocal: (pvc: string) => boolean;
  /** All other directories of volumes on the disks that were read. */
  directories: readonly FoundDirectory[];
  /** The workers that have their disks, but were not read. */
  unreadVms: readonly string[];
  /** The PVCs that the GitOps tree states. */
  stated: readonly string[];
  /** Flux deletes from a replaced cluster what has left the tree. Only for texts. */
  hasTree?: boolean;
  /** The HelmReleases of the tree, each with its target namespace. Only for texts. */
  releases?: readonly { namespace: string; name: string }[];
  /** The name of the former directory of our Gitea, which `up` fills anew. Only for texts. */
  giteaDirectory?: string | undefined;
  /** By PVC, the oldest first. */
  snapshots: ReadonlyMap<string, readonly PvcSnapshot[]>;
  /** The user goes on without the backups in the bucket. */
  isBucketUnread: boolean;
  recovery: OpenRecovery | undefined;
}

/** Why only the user can choose the data of a PVC. */
export type PvcDoubt =
  | "two lines"
  | "newer volume lost"
  | "maybe on a disk"
  | "maybe a copy"
  | "disk not read"
  | "backups not opened"
  | "no complete backup"
  | "renamed"
  | "left open"
  | "source lost"
  | "started empty"
  | "worker left"
  | "Ceph lost"
  | "Ceph down";

/** Where the new volume of a restore goes. */
export interface RestorePlace {
  /** Absent if the volume may be on network storage. */
  node?: string | undefined;
  /** Present if that is not the worker that has had the PVC. */
  movedFrom?: { node: string; cause: "left" | "room" } | undefined;
}

export type PvcFate = { pvc: string } & (
  | ({ action: "restore"; snapshot: PvcSnapshot } & RestorePlace)
  /** Its directory has survived on a worker, but the cluster will not know its volume. */
  | { action: "adopt"; volume: string; node: string; path: string }
  /** It gets what an interrupted command was to give it. */
  | { action: "resume"; owed: OwedPvc }
  | { action: "keep"; node?: string | undefined }
  /**
   * `empty`: its volume is lost, and `new`: it has none; no disk and no backup has data for these.
   * `deleted`: only old backups tell of the PVC.
   */
  | { action: "empty" | "new" | "deleted" | "unchecked" }
  | { action: "undecided"; doubt: PvcDoubt }
);
export type RestoreFate = Extract<PvcFate, { action: "restore" }>;

/** Data that the PVC does not get, and that may have writes which it then lacks. */
export interface OtherPvcData {
  /** `isOwn`: a fact ties it to this PVC. */
  directories: { volume: string; vm: string; isOwn: boolean }[];
  snapshots: PvcSnapshot[];
  /** Another PVC that has had its last volume, and has backups of that. */
  formerPvc?: string | undefined;
}

export type PlannedPvc = PvcFate & { other: OtherPvcData };

/** Whether the cluster knows all that has happened to its PVCs. */
export const isClusterCurrent = ({ cluster, recovery }: PvcFacts): boolean =>
  cluster.state === "running" && recovery?.isClusterReplaced !== true;

/** The volumes and the directories that have the data, or are to get it. */
export const listOwedVolumes = ({ source, ready }: OwedPvc): string[] =>
  [ready ?? [], "volume" in source ? source.volume : []].flat();

/** Those that the PVC gets. */
export function listVolumesOfFate(fate: PvcFate): string[] {
  if (fate.action === "adopt") return [fate.volume];
  return fate.action === "resume" ? listOwedVolumes(fate.owed) : [];
}

export const namespaceOfPvc = (title: string): string => title.split("/")[0] ?? "";

export const findVolumeOfPvc = (pvc: string, facts: PvcFacts): SurveyedVolume | undefined =>
  facts.volumes.find((one) => one.pvc === pvc);

/**
 * Whether the PVC will exist. Its backups, and those of the cluster, can tell of one that a commit
 * has deleted since. A chart's PVCs are not known, but usually have the name of their release.
 */
export function isPvcCertain(pvc: string, facts: PvcFacts): boolean {
  const { stated, volumes, hasTree, releases = [] } = facts;
  if (stated.includes(pvc)) return true;
  const mayBePruned = hasTree === true && !isClusterCurrent(facts);
  if (!mayBePruned && volumes.some((one) => one.pvc === pvc)) return true;
  const [namespace, name = ""] = pvc.split("/");
  return releases.some(
    (release) => release.namespace === namespace && hasReleaseInName(name, release.name),
  );
}

/** Whether a provisioner has made its volume during the open recovery. */
export function hasStartedEmpty(pvc: string, facts: PvcFacts): boolean {
  const volume = findVolumeOfPvc(pvc, facts);
  return volume?.isChosen === false && volume.since >= (facts.recovery?.since ?? Infinity);
}
