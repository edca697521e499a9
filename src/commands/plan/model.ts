/** The result of a preview, in the terms of its reviewers. No text contains secrets. */
import type { PvcLoss } from "../../contract/deletedPvcs";
import type { FluxPlan } from "../../contract/fluxPlan";
import type { ClusterPlan, PackageChange, PlanEffect, ServiceOutage } from "../../contract/notices";
import type { PlannedHostLoss } from "../stack/hostLoss/losses";

export interface PreviewModel {
  /** `PROJECT/STACK`. Empty if the preview failed before it had a resource. */
  stack: string;
  /** Whether the plan is complete: the engine finished, and nothing failed. */
  isWhole: boolean;
  /** Resources by what happens to them. */
  counts: ResourceCounts;
  problems: PlanProblem[];
  warnings: PlanProblem[];
  unread: UnreadHost[];
  deletions: Deletion[];
  /** The resources of `deletions` that are volumes whose image stays. Absent if there are none. */
  keptVolumes?: string[];
  /** Absent if there are none. */
  newAddOns?: PlannedAddOn[];
  volumes: VolumeChange[];
  machines: PlannedMachine[];
  /** What happens to the k0s cluster. Absent if it does not change, or if there is none. */
  cluster?: ClusterPlan;
  /** The Services that can be unreachable during the change. Absent if there are none. */
  unreachableServices?: ServiceOutage[];
  /** The apps whose pods cannot move away from a node that goes down. Absent: none. */
  stoppedApps?: ServiceOutage[];
  /** The PVCs that are being deleted, and go when a step ends their pod. Absent: none. */
  claimLosses?: PvcLoss[];
  /** What Flux does with the tree. Absent if that is nothing. */
  flux?: FluxPlan;
  /** What the loss of each hypervisor would cost. Absent unless the change makes that worse. */
  losses?: PlannedHostLoss[];
  /** The PVCs whose volume the `up` retains. Absent if there are none. */
  uncoveredClaims?: string[];
  /** The VMs that the state lacks, and takes over. Absent if there are none. */
  takenOverVms?: string[];
  drift: Drift[];
  changes: ResourceChange[];
  /** URNs of the resources that do not change. */
  unchanged: string[];
}

export interface ResourceCounts {
  create: number;
  update: number;
  delete: number;
  same: number;
  /** Imports, replacements and reads. */
  other: number;
}

/** An error, which blocks the change, or a warning. */
export interface PlanProblem {
  /** `MicroVm kw1`. Empty if the problem concerns the whole run. */
  resource: string;
  text: string;
  /** The remedy, if the provider states one. */
  remedy: string;
  /** How many other resources have the same problem. */
  others: number;
  /** Of a warning: it is about what runs, and is not one that the site has accepted. */
  needsAttention?: true;
}

/** A host that the preview could not read completely. */
export interface UnreadHost {
  host: string;
  text: string;
  remedy: string;
  /** Resources whose real state is unknown. The plan assumes the recorded state. */
  resources: string[];
}

export interface Deletion {
  resource: string;
  /** The effect of the deletion on it or on its data. */
  fate: string;
  losesData: boolean;
}

export interface PlannedAddOn {
  /** The name of its Helm release, or `flux`. */
  name: string;
  /** What is installed, and where. */
  text: string;
}

export interface VolumeChange {
  /** `VM.VOLUME`. */
  volume: string;
  host: string;
  text: string;
  isDeleted: boolean;
  /** The state does not have it yet. */
  isNew?: true;
  losesData: boolean;
}

/**
 * What happens to a machine: an effect that the provider reports, or one that only the whole plan
 * shows.
 */
export type MachineEffect = PlanEffect | "create" | "import" | "remove" | "blocked" | "unknown";

export interface PlannedMachine {
  name: string;
  kind: "VM" | "hypervisor";
  /** The hypervisor of a VM. */
  host: string;
  effect: MachineEffect;
  reason: string;
  packages: PackageChange[];
}

/** A difference that nobody has requested. */
export interface Drift {
  resource: string;
  path: string;
  /** The key in the site file. Absent if it is `path`, or if there is none. */
  siteKey?: string;
  recorded: string;
  observed: string;
  isRepaired: boolean;
  /** Whether it only follows from other drift of the resource, which the provider names. */
  isConsequence: boolean;
}

export interface ResourceChange {
  urn: string;
  resource: string;
  op: string;
  paths: ChangedPath[];
}

export interface ChangedPath {
  path: string;
  /** As in `Drift`. */
  siteKey?: string;
  /** add, delete or update. */
  kind: string;
  /** false: drift that the update repairs. */
  isIntended: boolean;
  before: string;
  after: string;
}
