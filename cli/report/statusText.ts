/** The status of a stack on a terminal. Pure. */
import { describeUnreadyWorkload } from "../../clients/apps/unready";
import { siteKeyForProperty } from "../../contract/changes/siteWords";
import { ownCommand } from "../../contract/commands";
import { list, plural, shortList } from "../../contract/plural";
import { formatSize, formatRoundedSize } from "../../contract/sizes";
import type { AppsStatus, RetentionStatus } from "../../provider/operations";
import type { HostLoss } from "../loss/losses";
import { describeLostServices, hostLossColumns } from "../loss/table";
import type { Terminal } from "../terminal";
import { adviseOnGoneClaims, adviseOnMissingBackups, backupAgeCell } from "./claimBackups";
import { CLAIM_COLUMNS, adviseOnOrphans, claimTableRow, describeLostClaims } from "./claims";
import { describeGoneClaims } from "./claims";
import { safeLine, warningText } from "./escape";
import { SERVICE_TABLE_COLUMNS, serviceTableRow } from "./services";
import { isOnSkippedHost, serviceWarnings, unreadHypervisors } from "./status";
import type { ClusterMemberStatus, Status } from "./status";
import { formatTable } from "./table";
import { RELEASED_PV_COLUMNS, releasedVolumeRow, pvRetentionText } from "./volumes";

/** `resource` begins with the type. */
const keysOf = (resource: string, paths: readonly string[]): string =>
  paths.map((path) => siteKeyForProperty(resource.split(" ")[0] ?? "", path)).join(", ");

export function statusText(status: Status, terminal: Terminal, showsOwnership = false): string {
  const { hypervisors, vms, members, warnings, ownership, others, orphans, isFine } = status;
  const warn = (words: string): string => terminal.paint("yellow", words);
  const bad = (words: string): string => terminal.paint("red", words);
  const titled: Titled = (title, head, rows) =>
    rows.length === 0 ? "" : `${title}:\n${formatTable(head, rows, terminal.screen?.columns)}`;
  // The row of an unreachable hypervisor has the reason. The rows of its resources omit it.
  const unreachable = new Set(
    hypervisors.filter(({ state }) => state === "unreachable").map(({ name }) => name),
  );
  const hostRows = hypervisors.map(
    ({ name, state, reason, remedy, rebootRequired, failedChecks, room }) => [
      name,
      sizeCell(room?.memoryMiB, formatRoundedSize),
      sizeCell(room?.diskMiB, formatRoundedSize),
      state === "ok" ? terminal.paint("green", state) : bad(state),
      [
        ...(reason === "" ? [] : [safeLine(reason)]),
        ...(remedy === "" ? [] : [`remedy: ${safeLine(remedy)}`]),
        ...(rebootRequired ? [warn("reboot required")] : []),
        ...(failedChecks.length === 0 ? [] : [`failed checks: ${failedChecks.join(", ")}`]),
      ].join("; "),
    ],
  );
  const vmRows = vms.map(
    ({ name, hypervisor, running, stale, condition, drifted, reason, ...vm }) => [
      name,
      hypervisor,
      vm.address || "-",
      String(vm.vcpu ?? "-"),
      sizeCell(vm.memoryMiB),
      sizeCell(vm.diskMiB),
      running === null || isOnSkippedHost(condition) ? "unknown" : running ? "running" : "stopped",
      [
        ...(stale ? [warn("stale: it does not run the installed system or hardware")] : []),
        ...(condition === "drifted" ? [warn(`drifted: ${keysOf("MicroVm", drifted)}`)] : []),
        ...(condition === "gone" ? [bad("gone")] : []),
        ...(isOnSkippedHost(condition) ? [condition] : []),
        ...(condition === "unread"
          ? [bad(unreachable.has(hypervisor) ? "not read" : `not read: ${safeLine(reason)}`)]
          : []),
      ].join("; "),
    ],
  );
  const ofServices = serviceWarnings(status);
  const gone = describeGoneClaims(status.apps?.claims ?? []);
  const sections = [
    clusterText(status),
    titled("Hypervisors", ["NAME", "MEMORY LEFT", "DISK LEFT", "STATE", ""], hostRows),
    titled(
      "VMs",
      ["NAME", "HYPERVISOR", "ADDRESS", "VCPU", "MEMORY", "DISKS", "STATE", ""],
      vmRows,
    ),
    titled("Members of the cluster", MEMBER_COLUMNS, memberRows(members)),
    titled(
      "Services of the type LoadBalancer",
      SERVICE_TABLE_COLUMNS,
      (status.services ?? []).map(serviceTableRow).map((row) => row.map((cell) => safeLine(cell))),
    ),
    status.apps ? claimSection(status.apps, titled) : "",
    ...(status.volumes ? volumeSections(status.volumes, titled) : []),
    showsOwnership ? titled("Ownership", OWNERSHIP_COLUMNS, Object.entries(ownership)) : "",
    lossTable(status.losses, unreadHypervisors(status), titled),
    ...describeLostServices(status.losses),
    describeLostClaims(status.apps?.claims ?? []),
    gone && status.apps ? [bad(gone), ...adviseOnGoneClaims(status.apps)].join("\n") : "",
    (status.apps?.unready ?? [])
      .map((one) => warn(warningText(describeUnreadyWorkload(one))))
      .join("\n"),
    ...[...new Set([...warnings, ...ofServices])].map((text) => warn(warningText(text))),
    ...others
      .filter(({ hypervisor, condition }) => condition !== "unread" || !unreachable.has(hypervisor))
      .map(({ resource, condition, drifted, reason }) =>
        warn(`${resource}: ${condition} ${keysOf(resource, drifted)}${safeLine(reason)}`.trimEnd()),
      ),
    ...orphans.map(({ host, kind, name, text: what }) =>
      warn(`${host}: ${kind} ${name} belongs to this stack, but is not in the state: ${what}`),
    ),
    adviseOnOrphans(status),
    ...(status.unfinished ?? []).map((text) => warn(warningText(text))),
    isFine ? verdictText(status, terminal) : "",
  ];
  return sections.filter((section) => section !== "").join("\n\n");
}

/** For a status without findings. It does not vouch for what was not read. */
function verdictText(status: Status, terminal: Terminal): string {
  const warn = (words: string): string => terminal.paint("yellow", words);
  if (serviceWarnings(status).length > 0) {
    return warn("The stack is as recorded, but its Services need attention.");
  }
  const unread = [
    ...unreadHypervisors(status),
    ...(status.volumes?.unread === undefined ? [] : ["the volumes of claims"]),
    ...(status.apps?.unread === undefined ? [] : ["the apps"]),
  ];
  const lines =
    unread.length === 0 ? [] : [`Not read: ${unread.join(", ")}. The rest is as recorded.`];
  const unready = status.apps?.unready.length ?? 0;
  if (unready > 0) lines.push(`Not ready: ${plural(unready, "workload")}. The causes are above.`);
  const gone = status.apps?.claims.filter(({ data }) => data === "gone").length ?? 0;
  if (gone > 0) lines.push(`Gone: the data of ${plural(gone, "claim")}. The names are above.`);
  const drained = status.members.find(({ state }) => ["drained", "draining"].includes(state));
  const host = status.vms.find(({ name }) => name === drained?.name)?.hypervisor;
  if (host !== undefined) {
    const what = drained?.state === "drained" ? "is drained" : "has an unfinished drain";
    lines.push(`${host} ${what}. To let pods return, run: ${ownCommand(`undrain ${host}`)}`);
  }
  if (lines.length > 0) return lines.map(warn).join("\n");
  return terminal.paint("green", "Everything is as recorded.");
}

type Titled = (title: string, head: string[], rows: string[][]) => string;

const sizeCell = (mib: number | undefined, format = formatSize): string =>
  mib === undefined ? "-" : format(mib);

/** The endpoint, and the commits that Flux has applied: `main@sha1:5f1c2b0a9d8e`. */
function clusterText({ cluster, fluxRevisions }: Status): string {
  const lines = cluster === undefined ? [] : [`Cluster: ${cluster.name} at ${cluster.endpoint}`];
  if (fluxRevisions !== undefined) {
    const short = fluxRevisions.map((one) => one.replace(/(?<=:[0-9a-f]{12})[0-9a-f]+$/, ""));
    lines.push(`Flux runs: ${safeLine(shortList(3, short)) || "unknown"}`);
  }
  return lines.join("\n");
}

function claimSection(apps: AppsStatus, titled: Titled): string {
  const { claims, backups, unread } = apps;
  if (unread !== undefined) return `The apps and their claims were not read: ${safeLine(unread)}`;
  if (claims.length === 0) return "";
  const rows = claims.map((one) => [
    ...claimTableRow(one).map((cell) => safeLine(cell)),
    backupAgeCell(backups?.claims[one.claim]),
  ]);
  const table = titled("Claims", [...CLAIM_COLUMNS, "BACKUP"], rows);
  return [table, ...adviseOnMissingBackups(apps)].join("\n");
}

function volumeSections(volumes: RetentionStatus, titled: Titled): string[] {
  const rows = volumes.released.map((one) => releasedVolumeRow(one).map((cell) => safeLine(cell)));
  return [titled("Volumes of deleted claims", RELEASED_PV_COLUMNS, rows), pvRetentionText(volumes)];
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

const MEMBER_COLUMNS = ["NAME", "K0S", "ROLE", "STATE", ""];

/** Several members that cannot be read have one reason, which is shown once. */
function memberRows(members: readonly ClusterMemberStatus[]): string[][] {
  const shown = new Set<string>();
  return members.map(({ name, k0sVersion, role, state, condition, drifted, reason }) => {
    const isNew = reason !== "" && !shown.has(reason);
    shown.add(reason);
    const notes = [
      ...(condition === "ok" || condition === "drifted" ? [] : [condition]),
      ...drifted
        .filter((path) => path !== "status")
        .map((path) => `drifted: ${siteKeyForProperty("K0sNode", path)}`),
      ...(isNew ? [safeLine(reason)] : []),
    ];
    return [
      name,
      k0sVersion || "-",
      role,
      isOnSkippedHost(condition) ? "unknown" : state,
      notes.join("; "),
    ];
  });
}
