/** What a recovery has observed of the claims, and what it can decide for each. */
import type { VolumeDirectory } from "../../clients/apps/directories";
import type { ClaimSnapshot } from "../../clients/backups/receipts";
import type { ClaimRecovery } from "../../contract/recovery";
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
  /** `outdated`: its steps no longer hold, because of their age or of a further loss. */
  state: "continued" | "outdated";
  since: number;
  isClusterReplaced: boolean;
  steps: readonly ClaimRecovery[];
}

export interface FoundDirectory extends VolumeDirectory {
  /** The former claim of its volume, if the cluster knows that as released. */
  releasedFrom?: string | undefined;
  /** An interrupted restore has filled it for that claim, and a repeated one attaches it. */
  isFilledByRestore?: boolean;
}

/** A claim is named NAMESPACE/NAME. */
export interface ClaimFacts {
  cluster: ClusterKnowledge;
  /** The bound volumes that the cluster knows. */
  volumes: readonly SurveyedVolume[];
  /** All other directories of volumes on the disks that were read. */
  directories: readonly FoundDirectory[];
  /** The workers that have their disks, but were not read. */
  unreadVms: readonly string[];
  /** The claims that the GitOps tree states. */
  stated: readonly string[];
  /** Flux deletes from a replaced cluster what has left the tree. Only for texts. */
  hasTree?: boolean;
  /** The HelmReleases of the tree, each with its target namespace. Only for texts. */
  releases?: readonly { namespace: string; name: string }[];
  /** The name of the former directory of our Gitea, which `up` fills anew. Only for texts. */
  giteaDirectory?: string | undefined;
  /** By claim, the oldest first. */
  snapshots: ReadonlyMap<string, readonly ClaimSnapshot[]>;
  /** The user goes on without the backups in the bucket. */
  isBucketUnread: boolean;
  recovery: OpenRecovery | undefined;
}

/** Why only the user can choose the data of a claim. */
export type ClaimDoubt =
  | "two lines"
  | "newer volume lost"
  | "maybe on a disk"
  | "maybe a copy"
  | "disk not read"
  | "backups not opened"
  | "no complete backup"
  | "renamed"
  | "worker left"
  | "Ceph lost"
  | "Ceph down";

export type ClaimFate =
  | ClaimRecovery
  | ({ claim: string } & (
      | { action: "keep"; node?: string | undefined }
      /** `new`: no disk and no backup has data. `deleted`: only old backups tell of the claim. */
      | { action: "new" | "deleted" | "unchecked" }
      | { action: "undecided"; doubt: ClaimDoubt }
    ));

/** Data that the claim does not get, and that may have writes which it then lacks. */
export interface OtherClaimData {
  /** `isOwn`: a fact ties it to this claim. */
  directories: { volume: string; vm: string; isOwn: boolean }[];
  snapshots: ClaimSnapshot[];
  /** Another claim that has had its last volume, and has backups of that. */
  formerClaim?: string | undefined;
}

export type PlannedClaim = ClaimFate & { other: OtherClaimData };

/** Whether the cluster knows all that has happened to its claims. */
export const isClusterCurrent = ({ cluster, recovery }: ClaimFacts): boolean =>
  cluster.state === "running" && recovery?.isClusterReplaced !== true;

export const isClaimStep = (one: ClaimFate): one is ClaimRecovery =>
  ["restore", "empty", "adopt"].includes(one.action);
