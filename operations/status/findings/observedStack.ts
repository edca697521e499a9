/** What was observed of a stack, in rows and without a verdict. Pure. */
import { z } from "zod";
import type { ClosedHostReason } from "../../../base/configSchema";
import type { FailedRead } from "../../../base/partialReads";
import type { WireMap } from "../../../base/wire";
import type { FaultAndRemedy } from "../../../contract/faults";
import { API_PORT } from "../../../contract/names";
import type { ClusterConfig } from "../../../contract/resources/config";
import type { FreeHostCapacity } from "../../../provider/resources/hypervisor/demand";
import type { AppsStatus } from "../../../provider/survey/apps";
import type { ClusterBackupsSeen, ImageFileSystem } from "../../../provider/survey/data";
import { parseSize } from "../../../site/parse/units";
import { urnLabel } from "../../pulumi/urn";
import type { HostLoss } from "../../stack/hostLoss/losses";
import type { RetentionStatus } from "../../stack/releasedVolumes";
import { NO_SERVICE_DATA } from "../../stack/stackObserver";
import type { HostStatus, StackObservations, ResourceStatus } from "../../stack/stackObserver";
import { buildServiceStatuses } from "./services";
import type { ServiceStatus } from "./services";

export interface ObservedStack {
  /** `endpoint`: the URL of its API. */
  cluster?: { name: string; endpoint: string } | undefined;
  /** What the Kustomizations have applied. Empty if it is unknown, and absent without Flux. */
  fluxRevisions?: string[] | undefined;
  hypervisors: HypervisorStatus[];
  /** Forgotten hosts that answer, and have old VMs that must not run. */
  returnedHosts?: (FaultAndRemedy & { host: string })[];
  /** By hypervisor: the key for its loss that the site file has, and the state lacks. */
  pendingHostEdits?: Record<string, "forget" | "hostKey">;
  /** A recovery runs, or was interrupted. */
  isInRecovery?: boolean;
  vms: VmStatus[];
  members: ClusterMemberStatus[];
  /** Of the type LoadBalancer. Absent if there are none. */
  services?: ServiceStatus[] | undefined;
  /** Why the Services could not be read. Absent if they were. */
  servicesUnread?: string | undefined;
  /** Whether the site has addresses for Services. */
  hasServiceRange?: boolean;
  /** What the provider has warned of while it read the resources. */
  reports: { resource: string; text: string; isFault: boolean }[];
  ownership: Ownership;
  /** What the loss of each hypervisor would cost. Empty without a cluster. */
  losses: HostLoss[];
  /** Other resources that are not as recorded. */
  others: OtherStatus[];
  orphans: { host: string; kind: string; name: string; text: string }[];
  disks?: ImageFileSystem[] | undefined;
  clusterBackups?: ClusterBackupsSeen | undefined;
  backupDuty?: ClusterBackupDuty | undefined;
  /** Workloads that are not ready, and the data and the backups of claims. */
  apps?: AppsStatus | undefined;
  /** Released volumes, and claims that are not covered yet. */
  volumes?: RetentionStatus | undefined;
  /** Failures that belong to none of the other fields. */
  failedReads?: FailedRead[] | undefined;
  /** A last run that has not succeeded, and differences from the site file. */
  unfinished?: (FaultAndRemedy & { object: string })[];
  /** Only the program knows what the stack should have. */
  withoutSiteFile?: true | undefined;
}

export const NOTHING_OBSERVED: ObservedStack = {
  hypervisors: [],
  vms: [],
  members: [],
  reports: [],
  ownership: {},
  losses: [],
  others: [],
  orphans: [],
};

/** The scheduled backups that the site asks of the cluster. */
export interface ClusterBackupDuty {
  schedule: "hourly" | "daily" | "weekly";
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

export interface VmStatus {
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
  condition: ResourceStatus["condition"];
  drifted: string[];
  reason: string;
  remedy?: string | undefined;
}

interface OtherStatus {
  resource: string;
  /** Empty for a resource of the cluster. */
  hypervisor: string;
  condition: ResourceStatus["condition"];
  drifted: string[];
  reason: string;
  remedy?: string | undefined;
}

/** A map of texts. Empty for a resource that lacks it, or that could not be read. */
const texts = z.record(z.string(), z.string()).catch({});

const TYPE = "microvm:index:";
const OWN_ROWS: ReadonlySet<string> = new Set([`${TYPE}MicroVm`, `${TYPE}K0sNode`]);

/** `range`: the site's addresses for Services. */
export function tabulateStack(
  { hosts, resources }: StackObservations,
  live = NO_SERVICE_DATA,
  range: readonly string[] = [],
): ObservedStack {
  const services = buildServiceStatuses(live, range);
  const of = (type: string): ResourceStatus[] =>
    resources.filter(({ resource }) => resource.type === `${TYPE}${type}`);
  const vms = of("MicroVm").map((vm) => vmStatus(vm, of("Volume")));
  vms.sort((a, b) => (a.name < b.name ? -1 : 1));
  return {
    cluster: of("K0sCluster").map(clusterStatus)[0],
    hypervisors: hosts.map((host) => hypervisorStatus(host, resources)),
    vms,
    members: membersOf(of("K0sNode"), of("K0sCluster")),
    ...(services.length > 0 && { services }),
    ...(live.unread !== "" && { servicesUnread: live.unread }),
    hasServiceRange: range.length > 0,
    reports: resources.filter(({ resource }) => !OF_HOST.has(resource.type)).flatMap(listReports),
    ownership: ownershipIn(resources),
    losses: [],
    isInRecovery: hosts.some((host) => host.isInRecovery),
    disks: hosts.flatMap(({ disks = [] }) => disks),
    others: resources
      .filter(({ resource: { type }, condition }) => !OWN_ROWS.has(type) && !isCalm(condition))
      .filter((one) => !hasNewClaims(one))
      .map(otherStatus),
    orphans: hosts.flatMap(({ orphans }) =>
      orphans.map(({ host, kind, name, text: what }) => ({ host, kind, name, text: what })),
    ),
  };
}

/** The names of the hypervisors that do not answer, or that the site says not to contact. */
export const unreadHypervisors = ({ hypervisors }: ObservedStack): string[] =>
  hypervisors.filter(({ state, isEmptied }) => state !== "ok" || isEmptied).map(({ name }) => name);

/** A new claim is work for the next `up`, but nothing has gone wrong. */
const hasNewClaims = ({ resource, condition }: ResourceStatus): boolean =>
  resource.type === `${TYPE}VolumeRetention` && condition === "drifted";

/** The row of a hypervisor has their verdicts. A check that only warns is no finding. */
const OF_HOST: ReadonlySet<string> = new Set([`${TYPE}Hypervisor`, `${TYPE}NixosSystem`]);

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
  const observed = (type: string): WireMap | undefined =>
    resources.find(
      ({ resource }) => resource.type === `${TYPE}${type}` && resource.inputs["host"] === host,
    )?.observed;
  const state = closed ?? (reason === "" ? "ok" : "unreachable");
  const verdicts = texts.parse(observed("Hypervisor")?.["verdicts"]);
  const rebootRequired = ["NixosSystem", "HypervisorReboot"].some(
    (type) => observed(type)?.["rebootRequired"] === true,
  );
  const failedChecks = Object.entries(verdicts)
    .filter(([, verdict]) => verdict === "failed")
    .map(([name]) => name);
  const row: HypervisorStatus = {
    name: host,
    state,
    reason,
    remedy,
    rebootRequired,
    failedChecks,
    room,
  };
  return loss ? { ...row, isEmptied: true, reason: loss.what, remedy: loss.remedy } : row;
}

function clusterStatus({ resource: { inputs } }: ResourceStatus): ObservedStack["cluster"] {
  const host = text(inputs["endpoint"]);
  const endpoint = `https://${host.includes(":") ? `[${host}]` : host}:${API_PORT}`;
  return { name: text(inputs["name"]), endpoint };
}

function vmStatus(
  { resource, observed, condition, paths, reason, remedy, movingOn }: ResourceStatus,
  volumes: readonly ResourceStatus[],
): VmStatus {
  const { vcpu, memory = "" } = texts.parse(resource.inputs["hardwareParts"]);
  const sizes = volumes
    .map((volume) => volume.resource.inputs)
    .filter(({ vm }) => vm === resource.inputs["name"])
    .map(({ sizeMiB }) => Number(sizeMiB));
  const running = observed?.["running"];
  return {
    name: text(resource.inputs["name"]),
    hypervisor: movingOn ?? text(resource.inputs["host"]),
    address: text(resource.inputs["address"]),
    vcpu: vcpu === undefined ? undefined : Number(vcpu),
    memoryMiB: parseSize(memory),
    diskMiB: sizes.reduce((sum, size) => sum + size, 0),
    running: typeof running === "boolean" ? running : null,
    stale: observed?.["stale"] === true,
    ...(movingOn !== undefined && { isMoving: true }),
    condition,
    drifted: paths,
    reason,
    remedy,
  };
}

function otherStatus({ resource, condition, paths, reason, remedy }: ResourceStatus): OtherStatus {
  const name = `${resource.type.slice(TYPE.length)} ${resource.id}`;
  const hypervisor = text(resource.inputs["host"]);
  return { resource: name, hypervisor, condition, drifted: paths, reason, remedy };
}

export const isOnSkippedHost = (condition: ResourceStatus["condition"]): boolean =>
  condition === "in maintenance" || condition === "forgotten";

const isCalm = (condition: ResourceStatus["condition"]): boolean =>
  condition === "ok" || isOnSkippedHost(condition);

const text = (value: unknown): string => (typeof value === "string" ? value : "");

/** Object -> pulumi, or a controller and its object. */
type Ownership = Record<string, string>;

/** Who changes each object of the cluster. */
function ownershipIn(resources: readonly ResourceStatus[]): Ownership {
  const found = resources.flatMap(({ observed }) =>
    Object.entries(texts.parse(observed?.["writers"])),
  );
  return Object.fromEntries(found.sort(([a], [b]) => (a < b ? -1 : 1)));
}

export interface ClusterMemberStatus {
  name: string;
  /** Its name in the cluster, if that is another one. */
  hostName?: string;
  /** That of the last `up`, or the older one if its upgrade is pending. */
  k0sVersion: string;
  role: string;
  /** ready, not ready, incomplete or cordoned; unknown if nobody could read it. */
  state: string;
  condition: ResourceStatus["condition"];
  drifted: string[];
  /** Why it could not be read, or why the API of a controller does not answer. */
  reason: string;
  remedy?: string | undefined;
}

/** `clusters`: what was found of K0sCluster, which knows why a controller does not answer. */
function membersOf(
  nodes: readonly ResourceStatus[],
  clusters: readonly ResourceStatus[],
): ClusterMemberStatus[] {
  const unavailable = texts.parse(clusters[0]?.observed?.["unavailable"]);
  const outdated = texts.parse(clusters[0]?.observed?.["outdated"]);
  return nodes
    .map(({ resource: { inputs }, observed, condition, paths, reason, remedy }) => {
      const name = text(inputs["name"]);
      const why = reason === "" ? (unavailable[name] ?? "") : reason;
      const state = text(observed?.["status"]) || "unknown";
      const k0sVersion = outdated[name] ?? text(inputs["k0sVersion"]);
      const role = text(inputs["role"]);
      const hostName = text(inputs["hostName"]) || name;
      return {
        name,
        ...(hostName !== name && { hostName }),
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
