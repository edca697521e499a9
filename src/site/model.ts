/**
 * The site as the rest of the program uses it. Its types derive from the keys of the site file,
 * which docs/site-file.md describes. Defaults are filled in, and references are resolved. The name
 * of a size ends with `MiB`, and the name of a duration with `Seconds`. Lists of named things are
 * sorted by name.
 */
import type { ClusterDraft } from "./cluster/resolve";
import type { HopDraft, HypervisorDraft } from "./hypervisor/resolve";
import type { DraftModel } from "./parse/value";
import type { SiteDraft } from "./resolve";
import type { VmDraft, VolumeDraft } from "./vm/resolve";

export type { Taint } from "./vm/nodeScalars";

/** Relative paths in `flake` are made absolute. Without `gitOps`, nothing is installed. */
export type SiteModel = DraftModel<SiteDraft>;

/** One SSH hop. `hostKey` has no comment. `jump` is the jump host through which it is reached. */
export type SshEndpoint = DraftModel<HopDraft>;

/**
 * `nic` and `hostIp` are empty if the site states none. `hostIp` is the static IPv4 address. With
 * `lacksLan`, the host has no bridge `bridge`.
 */
export type HypervisorModel = DraftModel<HypervisorDraft>;

/** How the host's own NixOS system is switched. */
export type SystemModel = NonNullable<HypervisorModel["system"]>;

/**
 * It has the values of its profile and of `network`. `mac` is in lower case. With `isMacDerived`,
 * it is provisional until `withStackMacs` has replaced it. `ip`, `prefixLength` and `gateway` are
 * those of IPv4 if the VM has it. `card` is absent for a VM with only IPv4 in the LAN.
 */
export type VmModel = DraftModel<VmDraft>;

export type VolumeModel = DraftModel<VolumeDraft>;

/** `sans` lacks a stated endpoint. `caFingerprint` has 64 lower-case hexadecimal digits. */
export type ClusterModel = DraftModel<ClusterDraft>;

/** `recipients` is empty unless it is stated. `schedule` is the one that the controllers use. */
export type BackupModel = NonNullable<ClusterModel["backup"]>;
export type BucketModel = NonNullable<BackupModel["bucket"]>;
/** The keys of `cluster.backup` that `backup setup` writes, as the site file has them. */
export type BackupSiteKeys = Partial<Omit<BucketModel, "address" | "retention">> & {
  bucket?: string;
  retention?: Record<string, number>;
  recipients?: readonly string[];
};
