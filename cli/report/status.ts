/** The status of a stack, for people and as JSON. Pure. */
import { z } from "zod";
import { siteKeyOf } from "../../contract/changes/siteWords";
import type { Closed } from "../../base/configSchema";
import type { ValueMap } from "../../base/wire";
import { NO_SERVICES } from "../../provider/operations";
import type { HostStatus, Observations, ResourceStatus } from "../../provider/operations";
import type { Retention } from "../../provider/operations";
import type { Loss } from "../loss/losses";
import { lostServices, shownColumns } from "../loss/table";
import type { Terminal } from "../terminal";
import { oneLine } from "./escape";
import { SERVICE_COLUMNS, serviceProblems, serviceRow, servicesOf } from "./services";
import type { ServiceStatus } from "./services";
import { RELEASED_COLUMNS, releasedRow, retentionText } from "./volumes";

export interface Status {
  version: 1;
  hypervisors: HypervisorStatus[];
  vms: VmStatus[];
  /** Members of the k0s cluster. */
  members: MemberStatus[];
  /** Of the type LoadBalancer. Absent if there are none. */
  services?: ServiceStatus[];
  /** Why the Services could not be read. Absent if they were. */
  servicesUnread?: string;
  /** What fails now, or will fail if nobody acts. Further lines have details and the remedy. */
  warnings: string[];
  ownership: Ownership;
  /** What the loss of each hypervisor would cost. Empty without a cluster. */
  losses: Loss[];
  /** Other resources that are not as recorded. */
  others: OtherStatus[];
  orphans: { host: string; kind: string; name: string; text: string }[];
  /** Released volumes, and claims that are not covered yet. They are no findings. */
  volumes?: Retention;
  /** Nothing needs attention. */
  isFine: boolean;
}

interface HypervisorStatus {
  name: string;
  state: "ok" | "unreachable" | Closed;
  reason: string;
  remedy: string;
  rebootRequired: boolean;
  /** Names of checks that fail. */
  failedChecks: string[];
}

interface VmStatus {
  name: string;
  hypervisor: string;
  running: boolean | null;
  stale: boolean;
  condition: ResourceStatus["condition"];
  drifted: string[];
  reason: string;
}

interface OtherStatus {
  resource: string;
  /** Empty for a resource of the cluster. */
  hypervisor: string;
  condition: ResourceStatus["condition"];
  drifted: string[];
  reason: string;
}

/** Empty for a host that could not be read. */
const verdictsSchema = z.record(z.string(), z.string()).catch({});

const TYPE = "microvm:index:";
const OWN_ROWS: ReadonlySet<string> = new Set([`${TYPE}MicroVm`, `${TYPE}K0sNode`]);

/** `range`: the site's addresses for Services. With it, an unreachable Service is a finding. */
export function statusOf(
  { hosts, resources }: Observations,
  losses: Loss[] = [],
  live = NO_SERVICES,
  range: readonly string[] = [],
): Status {
  const services = servicesOf(live, range);
  const ofServices = {
    ...(services.length > 0 && { services }),
    ...(live.unread !== "" && { servicesUnread: live.unread }),
  };
  const of = (type: string): ResourceStatus[] =>
    resources.filter(({ resource }) => resource.type === `${TYPE}${type}`);
  const vms = of("MicroVm").map(vmStatus);
  vms.sort((a, b) => (a.name < b.name ? -1 : 1));
  const found = {
    hypervisors: hosts.map((host) => hypervisorStatus(host, resources)),
    vms,
    members: membersOf(of("K0sNode"), of("K0sCluster")),
    ...ofServices,
    warnings: [...warningsIn(resources), ...(range.length > 0 ? serviceWarnings(ofServices) : [])],
    ownership: ownershipIn(resources),
    losses,
    others: resources
      .filter(({ resource: { type }, condition }) => !OWN_ROWS.has(type) && !isCalm(condition))
      .filter((one) => !hasNewClaims(one))
      .map(otherStatus),
    orphans: hosts.flatMap(({ orphans }) =>
      orphans.map(({ host, kind, name, text: what }) => ({ host, kind, name, text: what })),
    ),
  };
  return { version: 1, ...found, isFine: isFine(found) };
}

/** A new claim is work for the next `up`, but nothing has gone wrong. */
const hasNewClaims = ({ resource, condition }: ResourceStatus): boolean =>
  resource.type === `${TYPE}VolumeRetention` && condition === "drifted";

/** The row of a hypervisor has their verdicts. A check that only warns is no finding. */
const OF_HOST: ReadonlySet<string> = new Set([`${TYPE}Hypervisor`, `${TYPE}NixosSystem`]);

/** Whatever a resource warns of while it is read is a finding. */
function warningsIn(resources: readonly ResourceStatus[]): string[] {
  const others = resources.filter(({ resource }) => !OF_HOST.has(resource.type));
  return [...new Set(others.flatMap(({ warnings }) => warnings))];
}

function serviceWarnings({
  services = [],
  servicesUnread,
}: Pick<Status, "services" | "servicesUnread">): string[] {
  if (servicesUnread === undefined) return serviceProblems(services);
  return [`The Services were not read: ${servicesUnread}`];
}

function hypervisorStatus(
  { host, closed, reason, remedy }: HostStatus,
  resources: readonly ResourceStatus[],
): HypervisorStatus {
  const observed = (type: string): ValueMap | undefined =>
    resources.find(
      ({ resource }) => resource.type === `${TYPE}${type}` && resource.inputs["host"] === host,
    )?.observed;
  const state = closed ?? (reason === "" ? "ok" : "unreachable");
  const verdicts = verdictsSchema.parse(observed("Hypervisor")?.["verdicts"]);
  const rebootRequired = ["NixosSystem", "HypervisorReboot"].some(
    (type) => observed(type)?.["rebootRequired"] === true,
  );
  const failedChecks = Object.entries(verdicts)
    .filter(([, verdict]) => verdict === "failed")
    .map(([name]) => name);
  return { name: host, state, reason, remedy, rebootRequired, failedChecks };
}

function vmStatus({ resource, observed, condition, paths, reason }: ResourceStatus): VmStatus {
  const running = observed?.["running"];
  return {
    name: text(resource.inputs["name"]),
    hypervisor: text(resource.inputs["host"]),
    running: typeof running === "boolean" ? running : null,
    stale: observed?.["stale"] === true,
    condition,
    drifted: paths,
    reason,
  };
}

function otherStatus({ resource, condition, paths, reason }: ResourceStatus): OtherStatus {
  const name = `${resource.type.slice(TYPE.length)} ${resource.id}`;
  const hypervisor = text(resource.inputs["host"]);
  return { resource: name, hypervisor, condition, drifted: paths, reason };
}

function isFine({
  hypervisors,
  vms,
  members,
  warnings,
  others,
  orphans,
}: Omit<Status, "version" | "isFine">): boolean {
  return (
    hypervisors.every(({ state, rebootRequired }) => state !== "unreachable" && !rebootRequired) &&
    vms.every(({ condition, stale }) => isCalm(condition) && !stale) &&
    members.every(({ condition }) => isCalm(condition)) &&
    warnings.length === 0 &&
    others.length === 0 &&
    orphans.length === 0
  );
}

const LONGEST_LINE = 1000;

/** Each line is cut by itself, so that a long cause does not hide the remedy. */
const warningText = (warning: string): string =>
  warning
    .split("\n")
    .map((line) => oneLine(line.trim(), LONGEST_LINE))
    .join("\n  ");

const isClosed = (condition: ResourceStatus["condition"]): boolean =>
  condition === "in maintenance" || condition === "forgotten";

const isCalm = (condition: ResourceStatus["condition"]): boolean =>
  condition === "ok" || isClosed(condition);

const text = (value: unknown): string => (typeof value === "string" ? value : "");

/** `resource` begins with the type. */
const keysOf = (resource: string, paths: readonly string[]): string =>
  paths.map((path) => siteKeyOf(resource.split(" ")[0] ?? "", path)).join(", ");

export function statusText(status: Status, terminal: Terminal): string {
  const { hypervisors, vms, members, warnings, ownership, others, orphans, isFine } = status;
  const warn = (words: string): string => terminal.paint("yellow", words);
  const bad = (words: string): string => terminal.paint("red", words);
  // The row of an unreachable hypervisor has the reason. The rows of its resources omit it.
  const unreachable = new Set(
    hypervisors.filter(({ state }) => state === "unreachable").map(({ name }) => name),
  );
  const hostRows = hypervisors.map(
    ({ name, state, reason, remedy, rebootRequired, failedChecks }) => [
      name,
      state === "ok" ? terminal.paint("green", state) : bad(state),
      [
        ...(reason === "" ? [] : [oneLine(reason)]),
        ...(remedy === "" ? [] : [`remedy: ${oneLine(remedy)}`]),
        ...(rebootRequired ? [warn("reboot required")] : []),
        ...(failedChecks.length === 0 ? [] : [`failed checks: ${failedChecks.join(", ")}`]),
      ].join("; "),
    ],
  );
  const vmRows = vms.map(({ name, hypervisor, running, stale, condition, drifted, reason }) => [
    name,
    hypervisor,
    running === null ? "unknown" : running ? "running" : "stopped",
    [
      ...(stale ? [warn("stale: it does not run the installed system or hardware")] : []),
      ...(condition === "drifted" ? [warn(`drifted: ${keysOf("MicroVm", drifted)}`)] : []),
      ...(condition === "gone" ? [bad("gone")] : []),
      ...(isClosed(condition) ? [condition] : []),
      ...(condition === "unread"
        ? [bad(unreachable.has(hypervisor) ? "not read" : `not read: ${oneLine(reason)}`)]
        : []),
    ].join("; "),
  ]);
  const ofServices = serviceWarnings(status);
  const verdict =
    ofServices.length === 0
      ? terminal.paint("green", "Everything is as recorded.")
      : warn("The stack is as recorded, but its Services need attention.");
  const sections = [
    table(["HYPERVISOR", "STATE", ""], hostRows),
    table(["VM", "HYPERVISOR", "STATE", ""], vmRows),
    table(MEMBER_COLUMNS, memberRows(members)),
    table(
      SERVICE_COLUMNS,
      (status.services ?? []).map(serviceRow).map((row) => row.map((cell) => oneLine(cell))),
    ),
    ...(status.volumes ? volumeSections(status.volumes) : []),
    table(OWNERSHIP_COLUMNS, Object.entries(ownership)),
    lossTable(status.losses),
    ...lostServices(status.losses),
    ...[...new Set([...warnings, ...ofServices])].map((text) => warn(warningText(text))),
    ...others
      .filter(({ hypervisor, condition }) => condition !== "unread" || !unreachable.has(hypervisor))
      .map(({ resource, condition, drifted, reason }) =>
        warn(`${resource}: ${condition} ${keysOf(resource, drifted)}${oneLine(reason)}`.trimEnd()),
      ),
    ...orphans.map(({ host, kind, name, text: what }) =>
      warn(`${host}: ${kind} ${name} belongs to this stack, but is not in the state: ${what}`),
    ),
    ...(orphans.length === 0 ? [] : ["Remove one of them for good: pulumi-microvm purge NAME"]),
    isFine ? verdict : "",
  ];
  return sections.filter((section) => section !== "").join("\n\n");
}

function volumeSections(volumes: Retention): string[] {
  const rows = volumes.released.map((one) => releasedRow(one).map((cell) => oneLine(cell)));
  return [table(RELEASED_COLUMNS, rows), retentionText(volumes)];
}

function lossTable(losses: readonly Loss[]): string {
  const columns = shownColumns(losses);
  return table(
    ["WITHOUT", ...columns.map(({ title }) => title.toUpperCase())],
    losses.map((loss) => [loss.hypervisor, ...columns.map(({ text }) => text(loss) ?? "")]),
  );
}

// eslint-disable-next-line no-control-regex -- the marks of colors take no room
const COLOR = /\u001b\[[0-9;]*m/g;

export function table(head: string[], rows: string[][]): string {
  if (rows.length === 0) return "";
  const all = [head, ...rows];
  const width = (cell: string): number => cell.replace(COLOR, "").length;
  const widths = head.map((_, column) => Math.max(...all.map((row) => width(row[column] ?? ""))));
  return all
    .map((row) =>
      row
        .map((cell, column) => cell + " ".repeat((widths[column] ?? 0) - width(cell)))
        .join("  ")
        .trimEnd(),
    )
    .join("\n");
}

/** Object -> pulumi, or a controller and its object. */
type Ownership = Record<string, string>;

/** Absent for a resource that sees no objects, or that could not be read. */
const writers = z.record(z.string(), z.string()).catch({});

/** Who changes what in the cluster, in a status. */
function ownershipIn(resources: readonly ResourceStatus[]): Ownership {
  const found = resources.flatMap(({ observed }) =>
    Object.entries(writers.parse(observed?.["writers"])),
  );
  return Object.fromEntries(found.sort(([a], [b]) => (a < b ? -1 : 1)));
}

const OWNERSHIP_COLUMNS = ["OBJECT IN THE CLUSTER", "CHANGED BY"];

interface MemberStatus {
  name: string;
  role: string;
  /** ready, not ready, incomplete or cordoned; unknown if nobody could read it. */
  state: string;
  condition: ResourceStatus["condition"];
  drifted: string[];
  /** Why it could not be read, or why the API of a controller does not answer. */
  reason: string;
}

const unavailableSchema = z.record(z.string(), z.string()).catch({});

/** `clusters`: what was found of K0sCluster, which knows why a controller does not answer. */
function membersOf(
  nodes: readonly ResourceStatus[],
  clusters: readonly ResourceStatus[],
): MemberStatus[] {
  const unavailable = unavailableSchema.parse(clusters[0]?.observed?.["unavailable"]);
  return nodes
    .map(({ resource: { inputs }, observed, condition, paths, reason }) => {
      const name = text(inputs["name"]);
      const why = reason === "" ? (unavailable[name] ?? "") : reason;
      const state = text(observed?.["status"]) || "unknown";
      return { name, role: text(inputs["role"]), state, condition, drifted: paths, reason: why };
    })
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

const MEMBER_COLUMNS = ["MEMBER", "ROLE", "STATE", ""];

/** Several members that cannot be read have one reason, which is shown once. */
function memberRows(members: readonly MemberStatus[]): string[][] {
  const shown = new Set<string>();
  return members.map(({ name, role, state, condition, drifted, reason }) => {
    const isNew = reason !== "" && !shown.has(reason);
    shown.add(reason);
    const notes = [
      ...(condition === "ok" || condition === "drifted" ? [] : [condition]),
      ...drifted
        .filter((path) => path !== "status")
        .map((path) => `drifted: ${siteKeyOf("K0sNode", path)}`),
      ...(isNew ? [oneLine(reason)] : []),
    ];
    return [name, role, state, notes.join("; ")];
  });
}
