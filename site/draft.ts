/**
 * The site model during the checks. References and defaults are resolved, and each value that a
 * rule needs has its path. A value that is missing or faulty in the file is undefined.
 */
import type { SeedName } from "../contract/gitops";
import type { ReleaseModel, SeedModel } from "./gitops/model";
import type { Path } from "./parse/issues";
import type {
  BackupModel,
  ClusterModel,
  HypervisorModel,
  ShareModel,
  SiteModel,
  SshEndpoint,
  VmModel,
  VolumeModel,
} from "./model";
import type { Value } from "./parse/value";

/** A model in which some values can be missing or faulty. */
type Draft<Model, Key extends keyof Model> = Omit<Model, Key> & {
  path: Path;
} & { [K in Key]-?: Value<NonNullable<Model[K]>> };

export type VolumeDraft = Draft<VolumeModel, "image" | "sizeMiB" | "label" | "mountPoint"> & {
  /** Its current name in Pulumi, and the name from before its VM was renamed. */
  resourceNames: string[];
};

/** `path` is in the profile if the VM does not state the share. */
export type ShareDraft = Draft<ShareModel, "source" | "mountPoint">;

export type VmDraft = Draft<
  Omit<VmModel, "prefixLength" | "volumes" | "shares">,
  | "renamedFrom"
  | "hostName"
  | "hypervisor"
  | "profile"
  | "role"
  | "labels"
  | "taints"
  | "vcpu"
  | "memoryMiB"
  | "memoryTargetMiB"
  | "ip"
  | "gateway"
  | "mac"
  | "vsockCid"
> & {
  /** The file states `hostName` for this VM. */
  statesHostName: boolean;
  /** The network that `ip` is in. */
  cidr: Value<string>;
  volumes: VolumeDraft[];
  shares: ShareDraft[];
  /** Volumes and shares that the VM sets to null although its profile does not have them. */
  idleRemovals: { path: Path; name: string; known: string[] }[];
};

/** One hop of SSH; `jumpHost` is a name of the site's jump hosts. */
export interface HopDraft extends Omit<SshEndpoint, "address" | "port" | "hostKey" | "jump"> {
  address: Value<string>;
  port: Value<number>;
  hostKey: Value<string>;
  jumpHost: Value<string>;
}

interface JumpHostDraft extends HopDraft {
  name: string;
}

export type HypervisorDraft = Draft<
  Omit<HypervisorModel, "endpoint">,
  "renamedFrom" | "nic" | "hostIp" | "memoryMiB" | "diskMiB"
> & { endpoint: HopDraft };

export type ClusterDraft = Draft<
  Omit<ClusterModel, "backup">,
  "name" | "k0sVersion" | "endpoint" | "sans" | "podNetwork" | "serviceNetwork" | "caFingerprint"
> & { backup?: Omit<BackupModel, "recipients"> & { recipients: Value<string[]> } };

/** What a path of the file leads to. */
export type FileKind = "directory" | "file" | "none";

/** Makes the paths of the site file absolute. Only the loader accesses the file system. */
export interface Paths {
  flake: (reference: string) => string;
  file: (path: string) => string;
  /** What is at an absolute path. */
  kindOf: (path: string) => FileKind;
}

/** A path that a rule looks up. */
export interface PlaceDraft {
  stated: Value<string>;
  /** Absolute. Empty if it is not known. */
  absolute: string;
  kind: FileKind;
}

export type ReleaseDraft = Omit<ReleaseModel, "chart"> & {
  chart: { [K in keyof ReleaseModel["chart"]]: Value<string> };
};

export type SeedDraft = Omit<SeedModel, "helmReleases" | "releases" | "node"> & {
  path: Path;
  name: SeedName;
  skip: boolean;
  /**
   * Which of these keys the file states: `skip: true`, helmRelease, helmReleases, chart, releases.
   */
  ways: string[];
  /** Each with its path. */
  helmReleases: { path: Path; text: string }[];
  releases: ReleaseDraft[];
  /** Which keys the file states that are only allowed together with `chart`. */
  ofChart: string[];
  node: Value<string>;
};

export interface GitOpsDraft {
  path: Path;
  tree: PlaceDraft;
  /** The key `path`. */
  root: PlaceDraft;
  branch: string;
  repository: Value<string>;
  settings: Record<string, string>;
  manifests: PlaceDraft;
  hasFlux: boolean;
  seeds: SeedDraft[];
}

/** Names to which other parts of the file can refer. */
export interface Declared {
  names: string[];
  /** Whether there is an entry with this name. Also true if the entry is faulty. */
  has: (name: string) => boolean;
}

export interface SiteDraft extends Omit<
  SiteModel,
  "flake" | "cluster" | "gitOps" | "hypervisors" | "vms"
> {
  flake: Value<string>;
  /**
   * Nix looks up the flake's name in its registry, but there is also a directory with that name
   * beside the site file.
   */
  looksLikeDirectory: boolean;
  /** The map `cluster` itself. */
  clusterMap: Value<object>;
  cluster: ClusterDraft | undefined;
  gitOps: GitOpsDraft | undefined;
  /** Whether all members are known. False if a fault in the file may hide a VM or its role. */
  knowsMembers: boolean;
  /** The map `hypervisors` itself. */
  hypervisorMap: Value<object>;
  jumpHosts: JumpHostDraft[];
  hypervisors: HypervisorDraft[];
  vms: VmDraft[];
  declared: { hypervisors: Declared; profiles: Declared; jumpHosts: Declared };
}
