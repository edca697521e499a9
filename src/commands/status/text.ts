/** The status of a stack on a terminal: its tables, then its findings and the verdict. Pure. */
import { knownRows, knownValue } from "../../base/reading";
import { list, shortList } from "../../contract/plural";
import { formatSize, formatRoundedSize } from "../../contract/sizes";
import type { AppsStatus } from "../../observation/apps";
import type { HostLoss } from "../stack/hostLoss/losses";
import { describeLostServices, hostLossColumns } from "../stack/hostLoss/table";
import type { RetentionStatus } from "../../pvcs/commands/releasedVolumes";
import { safeLine } from "../terminal/escape";
import { formatTable } from "../terminal/table";
import type { Terminal } from "../terminal/terminal";
import {
  PVC_COLUMNS,
  backupAgeCell,
  pvcTableRow,
  describeDailyCheck,
  describeLostPvcs,
  mayHaveUnseenBackups,
  RELEASED_PV_COLUMNS,
  lostVolumesText,
  releasedVolumeRow,
  describeReleasedRoom,
  pvRetentionText,
} from "../../pvcs/commands";
import { siteTime } from "./findings/clock";
import type { StackFinding } from "./findings/finding";
import { isOnSkippedHost, unreadHypervisors } from "./findings/observedStack";
import type {
  ClusterMemberStatus,
  HypervisorStatus,
  ObservedStack,
  VmStatus,
} from "./findings/observedStack";
import { hasOneNextStep } from "../../recovery/commands";
import { driftedSiteKeys } from "./findings/resources";
import type { ServiceStatus } from "./findings/services";
import { formatFindingsAndVerdict } from "./findingsText";
import { describeRowsLeftOut } from "./findings/folding";

/** Of a table that grows with the apps. The findings name what is wrong in the other rows. */
const MAX_APP_ROWS = 20;

export function statusText(
  stack: ObservedStack,
  findings: readonly StackFinding[],
  terminal: Terminal,
  showsOwnership = false,
): string {
  const { hypervisors, vms, members, services, apps, ownership, losses } = stack;
  const volumes = knownValue(stack.volumes);
  const now = siteTime(stack, Date.now());
  const titled: Titled = (title, head, rows) => {
    const safe = rows.map((row) => row.map((cell) => safeLine(cell)));
    return rows.length === 0
      ? ""
      : `${title}:\n${formatTable(head, safe, terminal.screen?.columns)}`;
  };
  const capped: Titled = (title, head, rows) => {
    const table = titled(title, head, rows.slice(0, MAX_APP_ROWS));
    const rest = rows.length - MAX_APP_ROWS;
    return rest > 0 ? `${table}\n${describeRowsLeftOut(rest)}` : table;
  };
  const advises = !hasOneNextStep(stack);
  const sections = [
    clusterText(stack),
    titled("Hypervisors", HOST_COLUMNS, knownRows(hypervisors).map(hostRow)),
    titled("VMs", VM_COLUMNS, knownRows(vms).map(vmRow)),
    titled("Members of the cluster", MEMBER_COLUMNS, knownRows(members).map(memberRow)),
    capped(
      "Services of the type LoadBalancer",
      SERVICE_COLUMNS,
      knownRows(services).map(serviceRow),
    ),
    apps ? pvcSection(apps, capped, now) : "",
    describeDailyCheck(knownValue(apps?.dailyCheck), now),
    ...(volumes ? volumeSections(volumes, apps, capped, advises, now) : []),
    showsOwnership ? titled("Ownership", OWNERSHIP_COLUMNS, Object.entries(ownership)) : "",
    lossTable(losses, unreadHypervisors(stack), titled),
    ...describeLostServices(losses),
    describeLostPvcs(knownRows(apps?.pvcs)),
    formatFindingsAndVerdict(findings, terminal),
  ];
  return sections.filter((section) => section !== "").join("\n\n");
}

type Titled = (title: string, head: string[], rows: string[][]) => string;

const sizeCell = (mib: number | undefined, format = formatSize): string =>
  mib === undefined ? "-" : format(mib);

/** The endpoint, and the commits that Flux has applied: `main@sha1:5f1c2b0a9d8e`. */
function clusterText({ cluster, fluxRevisions }: ObservedStack): string {
  const lines = cluster === undefined ? [] : [`Cluster: ${cluster.name} at ${cluster.endpoint}`];
  if (fluxRevisions !== undefined) {
    const short = knownRows(fluxRevisions).map((one) =>
      one.replace(/(?<=:[0-9a-f]{12})[0-9a-f]+$/, ""),
    );
    lines.push(`Flux runs: ${safeLine(shortList(3, short)) || "unknown"}`);
  }
  return lines.join("\n");
}

function pvcSection(apps: AppsStatus, titled: Titled, now: number): string {
  const pvcs = knownRows(apps.pvcs);
  if (pvcs.length === 0) return "";
  const rows = pvcs.map((one) => {
    if (!knownValue(apps.backups) && knownRows(apps.excludedPvcs).includes(one.claim)) {
      return [...pvcTableRow(one), "excluded"];
    }
    const age = backupAgeCell(knownValue(apps.backups)?.claims[one.claim], now);
    return [...pvcTableRow(one), age === "none" && mayHaveUnseenBackups(apps) ? "unknown" : age];
  });
  return titled("PVCs", [...PVC_COLUMNS, "BACKUP"], rows);
}

function volumeSections(
  volumes: RetentionStatus,
  apps: AppsStatus | undefined,
  titled: Titled,
  advises: boolean,
  now: number,
): string[] {
  const lost = knownRows(apps?.lostVolumes);
  const usable = volumes.released.filter(({ name }) => !lost.includes(name));
  const rows = usable.map((one) => releasedVolumeRow(one, now));
  const table = [
    titled("Volumes of deleted PVCs", RELEASED_PV_COLUMNS, rows),
    ...describeReleasedRoom(usable, apps?.releasedDirectories ?? []),
  ].join("\n");
  if (!advises) return [table];
  return [
    table,
    pvRetentionText({ ...volumes, released: usable }),
    lostVolumesText(volumes.released.filter(({ name }) => lost.includes(name))),
  ];
}

function lossTable(losses: readonly HostLoss[], down: string[], titled: Titled): string {
  const columns = hostLossColumns(losses);
  const besides = down.length === 0 ? "" : `, with ${list(down)} counted as down`;
  return titled(
    `What would happen if a hypervisor failed${besides}`,
    ["IF DOWN", ...columns.map(({ head }) => head)],
    losses.map((loss) => [
      loss.hypervisor,
      ...columns.map(({ text, cell = text }) => cell(loss) ?? ""),
    ]),
  );
}

const OWNERSHIP_COLUMNS = ["OBJECT IN THE CLUSTER", "CHANGED BY"];

const joinRemarks = (...remarks: (string | false)[]): string => remarks.filter(Boolean).join("; ");

const HOST_COLUMNS = ["NAME", "MEMORY LEFT", "DISK LEFT", "STATE", ""];

const hostRow = ({ room, failedChecks, ...host }: HypervisorStatus): string[] => [
  host.name,
  sizeCell(room?.memoryMiB, formatRoundedSize),
  sizeCell(room?.diskMiB, formatRoundedSize),
  host.isEmptied ? "no data" : host.state,
  joinRemarks(
    host.rebootRequired && "reboot required",
    failedChecks.length > 0 && `failed checks: ${failedChecks.join(", ")}`,
  ),
];

function conditionRemark(
  type: string,
  condition: VmStatus["condition"],
  drifted: readonly string[],
): string {
  if (drifted.length > 0) return `drifted: ${driftedSiteKeys(type, drifted)}`;
  if (condition === "unread") return "not read";
  return condition === "ok" || condition === "drifted" ? "" : condition;
}

const VM_COLUMNS = ["NAME", "HYPERVISOR", "ADDRESS", "VCPU", "MEMORY", "DISKS", "STATE", ""];

const vmRow = ({ running, condition, ...vm }: VmStatus): string[] => [
  vm.name,
  vm.hypervisor,
  vm.address || "-",
  String(vm.vcpu ?? "-"),
  sizeCell(vm.memoryMiB),
  sizeCell(vm.diskMiB),
  running === null || isOnSkippedHost(condition) ? "unknown" : running ? "running" : "stopped",
  vm.isMoving
    ? "moving"
    : joinRemarks(vm.stale && "stale", conditionRemark("MicroVm", condition, vm.drifted)),
];

const MEMBER_COLUMNS = ["NAME", "K0S", "ROLE", "STATE", ""];

function memberRow(member: ClusterMemberStatus): string[] {
  const { name, k0sVersion, role, state, condition, drifted } = member;
  const besidesState = drifted.filter((path) => path !== "status");
  const remark = conditionRemark("K0sNode", condition, besidesState);
  return [name, k0sVersion || "-", role, isOnSkippedHost(condition) ? "unknown" : state, remark];
}

const SERVICE_COLUMNS = ["SERVICE", "ADDRESS", "NODE"];

const serviceRow = ({ name, addresses, node, state }: ServiceStatus): string[] => [
  name,
  addresses.join(", ") || "pending",
  node ?? (state === "not announced" ? "none" : "-"),
];
