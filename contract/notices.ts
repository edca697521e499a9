/**
 * Notices: what the provider tells the program `pulumi-microvm` beside what it tells the engine, so
 * that no message for people has to be parsed. The provider appends them to the file that the
 * environment names, one JSON object per line. Pure.
 */
import type { PlanBasis } from "./confirmation";
import type { FluxNotice } from "./fluxPlan";

/** The environment variable with the path of the file. Unset: no notices. */
export const NOTICES_FILE_ENV = "PULUMI_MICROVM_NOTICES";

/**
 * What an update does to a machine, in the words of contract/changes/effects.ts:
 * - `nothing`: it keeps running as it is; records, links or limits change.
 * - `nextStart`: what is new holds from the machine's next start.
 * - `live`: it gets a new system while it runs.
 * - `k0sRestart`: the same, and k0s restarts on this member of the cluster.
 * - `start`, `stop`, `restart`: of a VM.
 * - `reboot`: of a hypervisor.
 */
export const PLAN_EFFECTS = [
  "nothing",
  "nextStart",
  "live",
  "k0sRestart",
  "start",
  "stop",
  "restart",
  "reboot",
] as const;
export type PlanEffect = (typeof PLAN_EFFECTS)[number];

/** A package whose version changes. A version is absent where the package is. */
export interface PackageChange {
  name: string;
  from?: string;
  to?: string;
}

/** What a planned update or creation of one resource does. */
export interface ResourcePlan {
  effect: PlanEffect;
  /** Why, for people. Empty for `nothing`. */
  reason: string;
  /** Empty if nothing changes, or if the flake does not state packages. */
  packages: PackageChange[];
}

export interface PlanNotice extends ResourcePlan {
  kind: "plan";
  urn: string;
  /** The step makes, finishes or undoes the move of its VM. */
  isMove?: true;
}

/** What happens to members of the k0s cluster, in its order. */
export const CLUSTER_ACTIONS = [
  "found",
  "resume",
  "join",
  "change",
  "leave",
  "remove",
  "stop",
  "start",
] as const;
export type ClusterAction = (typeof CLUSTER_ACTIONS)[number];

export interface ClusterStep {
  action: ClusterAction;
  /** Several are done side by side. */
  names: string[];
  /** `kc2 joins`, with the quorum before and after. */
  text: string;
  /** What blocks the step, with remedies. What follows a blocked step is not planned. */
  blockers: string[];
}

/** What a planned update does to the cluster. */
export interface ClusterPlan {
  name: string;
  steps: ClusterStep[];
  /** Why the API can be unavailable meanwhile. Empty: it stays available. */
  interruption: string;
  /**
   * Why the members could not be read. The plan then uses the recorded members. Empty if they were
   * read.
   */
  unread: string;
  /** What the plan does not say of its steps. May be empty. */
  remark: string;
}

export interface ClusterNotice extends ClusterPlan {
  kind: "cluster";
  urn: string;
}

/** A Service whose address a node announces, or an app. */
export interface ServiceOutage {
  /** NAMESPACE/NAME. */
  name: string;
  /** When it can be unreachable, and why: `while kc1 restarts (...)`. Empty: it stays reachable. */
  occasions: string[];
}

/** The Services that a resource makes unreachable when it takes members of the cluster down. */
export interface ServiceOutageNotice {
  kind: "services";
  urn: string;
  services: ServiceOutage[];
  /** The apps whose pods cannot move meanwhile. Absent: none. */
  apps?: ServiceOutage[] | undefined;
}

/** What is on the host already: nothing, an object that is kept, or an image that is erased. */
export const HOST_LEFTOVER_KINDS = ["nothing", "kept", "erased"] as const;
export type HostLeftoverKind = (typeof HOST_LEFTOVER_KINDS)[number];

/** What the host has of a VM or a volume that is new to the state, or of a volume with `wipe`. */
export interface HostLeftoverNotice {
  kind: "found";
  urn: string;
  found: HostLeftoverKind;
}

/** A call of the engine failed. The engine shows the same as text. */
export interface FailureNotice {
  kind: "failure";
  urn: string;
  /** What failed to answer: the hypervisor of the resource, or `cluster NAME`. */
  host: string;
  /** One of the causes in base/errors.ts. */
  cause: string;
  what: string;
  remedy?: string;
}

/** The first attempt to connect to a hypervisor has failed. The provider may try again. */
export interface HostUnreachableNotice {
  kind: "silence";
  urn: string;
  host: string;
  what: string;
}

/** A hypervisor that is new to the state has VMs of this stack. */
export interface TakeoverNotice {
  kind: "takeover";
  urn: string;
  vms: string[];
}

/** The identity of the image that the deletion of a volume removes. */
export interface ImageIdentityNotice {
  kind: "image";
  urn: string;
  identity: string;
}

/** A part of what the program has based its plan on. */
export interface PlanBasisNotice extends Partial<PlanBasis> {
  kind: "basis";
  urn: string;
}

/** The preview goes on, so that a draft can be reviewed, but an `up` would fail. */
export interface RefusalNotice {
  kind: "refusal";
  urn: string;
  what: string;
}

/** This warning of a resource is about a fault: it threatens data or the cluster. */
export interface FaultNotice {
  kind: "fault";
  urn: string;
  text: string;
}

/** If this variable is set, a refresh also sends the survey of provider/survey/data.ts. */
export const DATA_SURVEY_ENV = "PULUMI_MICROVM_SURVEY";

export interface DataSurveyNotice {
  kind: "survey";
  urn: string;
  survey: object;
}

export type ProviderNotice =
  | FaultNotice
  | DataSurveyNotice
  | RefusalNotice
  | PlanNotice
  | ClusterNotice
  | ServiceOutageNotice
  | FluxNotice
  | HostLeftoverNotice
  | FailureNotice
  | HostUnreachableNotice
  | TakeoverNotice
  | ImageIdentityNotice
  | PlanBasisNotice;

/** Causes of a failure after which the state of the host is unknown. */
export const UNREAD_CAUSES: readonly string[] = [
  "unreachable",
  "busy",
  "host-key",
  "authentication",
  "wrong-machine",
];
