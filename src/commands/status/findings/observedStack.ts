/** What was observed of a stack, in rows and without a verdict. Pure. */
import { z } from "zod";
import type { ClosedHostReason } from "../../../base/configSchema";
import { NOT_NEEDED, asRead, knownRows } from "../../../base/reading";
import type { Reading, UnreadPart } from "../../../base/reading";
import { isClockSkew } from "../../../clients/host/facts/hostFacts";
import { sum } from "../../../contract/collections";
import type { FaultAndRemedy } from "../../../contract/faults";
import { API_PORT, ZONE_LABEL } from "../../../contract/names";
import type { ResourceType } from "../../../contract/resources";
import type { ClusterConfig } from "../../../contract/resources/config";
import type { AppsStatus } from "../../../observation/apps";
import type { ClusterBackupsSeen, ImageFileSystem } from "../../../observation/data";
import type { HeldBackVm } from "../../../recovery/observation";
import type { FreeHostCapacity } from "../../../provider/commands/hostChecks";
import { parseSize } from "../../../site/parse/units";
import { OWN_TOKEN_PREFIX, isResource, viewResource } from "../../pulumi/resources";
import type { ResourceView } from "../../pulumi/resources";
import { urnLabel } from "../../pulumi/urn";
import { describeOrphan } from "../../stack/orphans";
import type { HostLoss } from "../../stack/hostLoss/losses";
import type { RetentionStatus } from "../../../pvcs/commands/releasedVolumes";
import type {
  HostStatus,
  ResourceStatus,
  ServiceObservations,
  StackObservations,
} from "../../stack/stackObserver";
import { nameResource } from "./resourceNames";
import { buildServiceStatuses } from "./services";
import type { ServiceStatus } from "./services";

/**
 * A field is undefined if the stack has no such thing. `up` reads only what threatens data.
 * reads.ts reports each unread `Reading` in it, at any depth.
 */
export interface ObservedStack {
  /** `endpoint`: the URL of its API. */
  cluster?: { name: string; endpoint: string } | undefined;
  /** What the Kustomizations have applied. */
  fluxRevisions?: Reading<string[]> | undefined;
  hypervisors: Reading<HypervisorStatus[]>;
  vms: Reading<VmStatus[]>;
  members: Reading<ClusterMemberStatus[]>;
  /** Of the type LoadBalancer. */
  services?: Reading<ServiceStatus[]> | undefined;
  /** Whether the site has addresses for Services. */
  hasServiceRange: boolean;
  /** Forgotten hosts that answer, and have old VMs that must not run. */
  returnedHosts: (FaultAndRemedy & { host: string })[];
  /** Also those of forgotten hosts. */
  heldBackVms: HeldBackVm[];
  /** By hypervisor: the key for its loss that the site file has, and the state lacks. */
  pendingHostEdits: Record<string, "forget" | "hostKey">;
  /** A recovery runs, or was interrupted. */
  isInRecovery: boolean;
  /** What the provider has warned of while it read the resources. */
  reports: { resource: string; text: string; isFault: boolean }[];
  ownership: Ownership;
  /** What the loss of each hypervisor would cost. Empty without a cluster. */
  losses: HostLoss[];
  /** Other resources that are not as recorded. */
  others: OtherStatus[];
  orphans: { host: string; kind: string; name: string; text: string; isAbandoned?: boolean }[];
  disks: ImageFileSystem[];
  clusterBackups?: ClusterBackupsSeen | undefined;
  backupDuty?: ClusterBackupDuty | undefined;
  /** Workloads that are not ready, and the data and the backups of PVCs. */
  apps?: AppsStatus | undefined;
  /** NAMESPACE/NAME of the PVC of our own Gitea, which `up` fills again. */
  giteaClaim?: string | undefined;
  /** Released volumes, and PVCs that are not covered yet. */
  volumes?: Reading<RetentionStatus | undefined> | undefined;
  /** Failures that belong to none of the other fields. */
  gaps: UnreadPart[];
  /** By how much the clocks of all hosts are ahead of this machine's, if they agree on that. */
  clockOffsetMs?: number | undefined;
  /** A last run that has not succeeded, and differences from the site file. */
  unfinished: Reading<UnfinishedWork[]>[];
  /** Only the program knows what the stack should have. */
  withoutSiteFile?: true | undefined;
  /** Present if an earlier release has written the state: what differs only for that reason. */
  awaitsUpgrade?: string[] | undefined;
}

export type UnfinishedWork = FaultAndRemedy & { object: string };

export const NOTHING_OBSERVED: ObservedStack = {
  hypervisors: NOT_NEEDED,
  vms: NOT_NEEDED,
  members: NOT_NEEDED,
  hasServiceRange: false,
  returnedHosts: [],
  heldBackVms: [],
  pendingHostEdits: {},
  isInRecovery: false,
  reports: [],
  ownership: {},
  losses: [],
  others: [],
  orphans: [],
  disks: [],
  gaps: [],
  unfinished: [],
};

/** The scheduled backups that the site asks of the cluster. */
export interface ClusterBackupDuty {
  schedule: "hourly" | "daily" | "weekly";
  /** Whether the site has a key to encrypt them for. */
  hasKey: boolean;
  /** Present if nobody is known to have the private part of such a key. */
  isLockedAway?: true;
  /** Present if the site has a bucket, and its daily check calls no monitor. */
  lacksMonitor?: true;
  /** When the cluster was created, in milliseconds since the epoch. */
  since: number;
  members: ClusterConfig["members"];
}

export interface HypervisorStatus {
  name: string;
  state: "ok" | "unreachable" | ClosedHostReason;
  reason: string;
  remedy: string;
  /** Present if it answers without the data of the stack. `reason` says how that shows. */
  isEmptied?: true;
  rebootRequired: boolean;
  failedChecks: string[];
  room: FreeHostCapacity | undefined;
}

/** What the row of each resource says about its read. */
interface ResourceRow extends Pick<ResourceStatus, "condition" | "reason" | "remedy"> {
  drifted: string[];
}

export interface VmStatus extends ResourceRow {
  name: string;
  hypervisor: string;
  address: string;
  vcpu: number | undefined;
  memoryMiB: number | undefined;
  /** Of all its volumes. */
  diskMiB: number;
  running: boolean | null;
  stale: boolean;
  /** Present until its move has ended. `hypervisor` is then the host that has its data. */
  isMoving?: true;
}

export interface OtherStatus extends ResourceRow {
  /** Its type and its ID. */
  resource: string;
  /** What the findings call it. */
  subject: string;
  /** Its output `status`, if it has one and was read. */
  state?: string;
  /** Empty for a resource of the cluster. */
  hypervisor: string;
}

/** `inputs`: as recorded. `outputs`: as found, and empty if the resource was not read. */
type Observed<T extends ResourceType> = ResourceView<T> & ResourceStatus;

const selectObserved = <T extends ResourceType>(
  all: readonly ResourceStatus[],
  type: T,
): Observed<T>[] =>
  all
    .filter(({ resource }) => isResource(resource, type))
    .map((one) => ({
      ...one,
      ...viewResource(type, { inputs: one.resource.inputs, outputs: one.observed }),
    }));

/** `range`: the site's addresses for Services. */
export function tabulateStack(
  { hosts, resources }: StackObservations,
  live?: Reading<ServiceObservations>,
  range: readonly string[] = [],
): ObservedStack {
  const volumes = selectObserved(resources, "Volume");
  const [cluster] = selectObserved(resources, "K0sCluster");
  const vms = selectObserved(resources, "MicroVm").map((vm) => vmStatus(vm, volumes));
  vms.sort((a, b) => (a.name < b.name ? -1 : 1));
  return {
    ...NOTHING_OBSERVED,
    cluster: cluster && clusterStatus(cluster),
    hypervisors: asRead(hosts.map((host) => hypervisorStatus(host, resources))),
    vms: asRead(vms),
    members: asRead(listMembers(selectObserved(resources, "K0sNode"), cluster)),
    services: live?.isRead ? asRead(buildServiceStatuses(live.value, range)) : live,
    hasServiceRange: range.length > 0,
    // The row of a hypervisor has the verdicts of these two. A check that only warns is no finding.
    reports: resources
      .filter(({ resource }) => !isResource(resource, "Hypervisor", "NixosSystem"))
      .flatMap(listReports),
    ownership: ownershipIn(resources),
    isInRecovery: hosts.some((host) => host.isInRecovery),
    disks: hosts.flatMap(({ disks = [] }) => disks),
    gaps: hosts.flatMap(({ gaps = [] }) => gaps),
    clockOffsetMs: findSharedClockOffset(hosts),
    others: resources
      .filter(({ resource }) => !isResource(resource, "MicroVm", "K0sNode"))
      .filter((one) => !isCalm(one.condition) && !hasNewPvcs(one))
      .map(otherStatus),
    orphans: hosts.flatMap(({ orphans }) =>
      orphans.map((orphan) => {
        const { host, kind, name, isAbandoned } = orphan;
        return {
          host,
          kind,
          name,
          // The finding about abandoned disks warns once for all of them.
          text: isAbandoned ? orphan.text : describeOrphan(orphan),
          ...(isAbandoned && { isAbandoned }),
        };
      }),
    ),
  };
}

/** In milliseconds. Undefined if a host agrees with this machine, or the hosts disagree. */
export function findSharedClockOffset(hosts: readonly HostStatus[]): number | undefined {
  // Without a required check, no finding would say that another clock judges the backups.
  if (!hosts.some(({ isClockRequired }) => isClockRequired)) return undefined;
  const offsets = hosts.flatMap(({ clockOffsetSeconds }) => clockOffsetSeconds ?? []);
  const [first] = offsets;
  const isShared = offsets.every(
    (one) => isClockSkew(one) && !offsets.some((other) => isClockSkew(one - other)),
  );
  return isShared && first !== undefined ? first * 1000 : undefined;
}

/** The names of the hypervisors that do not answer, or that the site says not to contact. */
export const unreadHypervisors = ({ hypervisors }: ObservedStack): string[] =>
  knownRows(hypervisors)
    .filter(({ state, isEmptied }) => state !== "ok" || isEmptied)
    .map(({ name }) => name);

/** A new PVC is work for the next `up`, but nothing has gone wrong. */
const hasNewPvcs = ({ resource, condition }: ResourceStatus): boolean =>
  isResource(resource, "VolumeRetention") && condition === "drifted";

const listReports = ({
  resource,
  warnings,
  faults = [],
}: ResourceStatus): ObservedStack["reports"] =>
  warnings.map((text) => ({
    resource: urnLabel(resource.urn),
    text,
    isFault: faults.includes(text),
  }));

function hypervisorStatus(
  { host, closed, reason, remedy, room, loss }: HostStatus,
  resources: readonly ResourceStatus[],
): HypervisorStatus {
  const own = resources.filter(({ resource }) => resource.inputs.host === host);
  const state: HypervisorStatus["state"] = closed ?? (reason === "" ? "ok" : "unreachable");
  const { verdicts = {} } = selectObserved(own, "Hypervisor")[0]?.outputs ?? {};
  const rebootRequired = own.some(({ observed }) => observed?.rebootRequired === true);
  const failedChecks = Object.entries(verdicts)
    .filter(([, verdict]) => verdict === "failed")
    .map(([name]) => name);
  const row = { name: host, state, reason, remedy, rebootRequired, failedChecks, room };
  return loss ? { ...row, isEmptied: true, reason: loss.what, remedy: loss.remedy } : row;
}

function clusterStatus({ inputs }: Observed<"K0sCluster">): ObservedStack["cluster"] {
  const { name = "", endpoint: host = "" } = inputs;
  return { name, endpoint: `https://${host.includes(":") ? `[${host}]` : host}:${API_PORT}` };
}

function vmStatus(
  { inputs, outputs, condition, paths, reason, remedy, movingOn }: Observed<"MicroVm">,
  volumes: readonly Observed<"Volume">[],
): VmStatus {
  const { name = "", host = "", address = "" } = inputs;
  const { vcpu, memory = "" } = inputs.hardwareParts ?? {};
  const own = volumes.filter((volume) => volume.inputs.vm === name);
  return {
    name,
    hypervisor: movingOn ?? host,
    address,
    vcpu: vcpu === undefined ? undefined : Number(vcpu),
    memoryMiB: parseSize(memory),
    diskMiB: sum(own.map((volume) => volume.inputs.sizeMiB ?? 0)),
    running: outputs.running ?? null,
    stale: outputs.stale === true,
    ...(movingOn !== undefined && { isMoving: true }),
    condition,
    drifted: paths,
    reason,
    remedy,
  };
}

function otherStatus(found: ResourceStatus): OtherStatus {
  const { resource, observed, condition, paths, reason, remedy } = found;
  const { host } = resource.inputs;
  return {
    resource: `${resource.type.slice(OWN_TOKEN_PREFIX.length)} ${resource.id}`,
    subject: nameResource(resource),
    ...(typeof observed?.status === "string" && { state: observed.status }),
    hypervisor: typeof host === "string" ? host : "",
    condition,
    drifted: paths,
    reason,
    remedy,
  };
}

export const isOnSkippedHost = (condition: ResourceStatus["condition"]): boolean =>
  condition === "in maintenance" || condition === "forgotten";

const isCalm = (condition: ResourceStatus["condition"]): boolean =>
  condition === "ok" || isOnSkippedHost(condition);

/** Object -> pulumi, or a controller and its object. */
type Ownership = Record<string, string>;

/** Who changes each object of the cluster. */
function ownershipIn(resources: readonly ResourceStatus[]): Ownership {
  const writers = z.record(z.string(), z.string()).catch({});
  const found = resources.flatMap(({ observed }) =>
    Object.entries(writers.parse(observed?.writers)),
  );
  return Object.fromEntries(found.sort(([a], [b]) => (a < b ? -1 : 1)));
}

export interface ClusterMemberStatus extends ResourceRow {
  name: string;
  /** Its name in the cluster, if that is another one. */
  hostName?: string;
  /** Present if it keeps a system that is not ours. */
  isImported?: true;
  /** The zone that its Node reports, if that is not the one of the site. */
  otherZone?: string;
  /** That of the last `up`, or the older one if its upgrade is pending. */
  k0sVersion: string;
  role: string;
  /** ready, not ready, incomplete or cordoned; unknown if nobody could read it. */
  state: string;
  /** Why it could not be read, or why the API of a controller does not answer. */
  reason: string;
}

/** The cluster's resource knows why a controller does not answer. */
function listMembers(
  nodes: readonly Observed<"K0sNode">[],
  cluster: Observed<"K0sCluster"> | undefined,
): ClusterMemberStatus[] {
  const { unavailable = {}, outdated = {} } = cluster?.outputs ?? {};
  return nodes
    .map(({ inputs, outputs, condition, paths, reason, remedy }) => {
      const { name = "", role = "", hostName = name } = inputs;
      const why = reason === "" ? (unavailable[name] ?? "") : reason;
      const state = outputs.status || "unknown";
      const k0sVersion = outdated[name] ?? inputs.k0sVersion ?? "";
      const zone = outputs.labels?.[ZONE_LABEL];
      return {
        name,
        ...(hostName !== name && { hostName }),
        ...(inputs.imported === true && { isImported: true as const }),
        ...(zone !== undefined && zone !== inputs.labels?.[ZONE_LABEL] && { otherZone: zone }),
        k0sVersion,
        role,
        state,
        condition,
        drifted: paths,
        reason: why,
        remedy,
      };
    })
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}
