/**
 * What the loss of each hypervisor would cost. Pure.
 *
 * A virtual IP, a DNS name or a load balancer counts as kept while a controller runs.
 */
import { isController, isWorker } from "../../../contract/names";
import type { DailyCheck } from "../../../backups/observation";
import type { ClusterBackupsSeen } from "../../../observation/data";
import type { Layout, LayoutMember } from "./layout";

type Outcome = "kept" | "lost";

export interface HostLoss {
  hypervisor: string;
  quorum: Outcome;
  endpoint: Outcome;
  /** `none`: the site has no Gitea. */
  gitea: Outcome | "none";
  /**
   * Of the newest backup of the cluster. A plan has `copies` if only those remain that were copied,
   * which scheduled ones are not. A status has `older` if an earlier one remains, and `unknown` if
   * none was found while a hypervisor was not read.
   */
  backup: Outcome | "copies" | "older" | "unknown" | "none";
  /** Null without Ceph. */
  cephZones: { remaining: number; all: number } | null;
  /** Of the running workers. Null without any. */
  workerMemoryMiB: { remaining: number; all: number } | null;
  /**
   * Whether a node still announces the addresses of Services, and their names if they are known.
   * Absent if the site has no range, and no Service is announced.
   */
  services?: { addresses: Outcome; names: string[] };
}

const COLUMNS = [
  "quorum",
  "endpoint",
  "gitea",
  "backup",
  "cephZones",
  "workerMemoryMiB",
  "services",
] as const;
export type HostLossColumn = (typeof COLUMNS)[number];

export interface PlannedHostLoss extends HostLoss {
  /** What a change makes worse. */
  worse: HostLossColumn[];
}

/**
 * What the loss of each hypervisor would cost. `services`: those that are announced now. `down`:
 * hypervisors that count as lost in every row.
 */
export const assessHostLosses = (
  layout: Layout | undefined,
  services: string[] = [],
  down: readonly string[] = [],
): HostLoss[] =>
  layout?.hypervisors.map((hypervisor) => ({
    hypervisor,
    ...lossOf(layout, [hypervisor, ...down], services),
  })) ?? [];

function lossOf(layout: Layout, lost: string[], names: string[]): Omit<HostLoss, "hypervisor"> {
  const { members, endpoint } = layout;
  const running = members.filter(({ isRunning }) => isRunning);
  const left = running.filter(({ hypervisor }) => !lost.includes(hypervisor));
  // Any other endpoint is a virtual IP or a load balancer, which needs one controller.
  const owners = members.filter(({ address }) => address === endpoint);
  const servers = owners.length > 0 ? owners : members;
  const gitea = members.find(({ hasGitea }) => hasGitea);
  const part = (
    count: (some: readonly LayoutMember[]) => number,
    whole: readonly LayoutMember[],
  ) => (count(whole) === 0 ? null : { remaining: count(left), all: count(whole) });
  // A stopped controller still has a vote.
  const hasQuorum = controllers(left).length * 2 > controllers(members).length;
  // A node announces an address only while it can renew a lease in the API.
  const addresses = keptIf(hasQuorum && left.some(({ role }) => isWorker(role)));
  const hasServices = names.length > 0 || layout.serviceRange !== undefined;
  return {
    quorum: keptIf(hasQuorum),
    endpoint: keptIf(controllers(left).some((one) => servers.includes(one))),
    gitea: gitea === undefined ? "none" : keptIf(!lost.includes(gitea.hypervisor)),
    backup: backupOf(layout, lost),
    cephZones: part(cephZones, members),
    workerMemoryMiB: part(workerMemoryMiB, running),
    ...(hasServices && { services: { addresses, names } }),
  };
}

function backupOf(
  { hasBackups, hypervisors, members }: Layout,
  lost: string[],
): HostLoss["backup"] {
  if (!hasBackups) return "none";
  if (hypervisors.every((hypervisor) => lost.includes(hypervisor))) return "lost";
  const hasController = controllers(members).some(({ hypervisor }) => !lost.includes(hypervisor));
  return hasController ? "kept" : "copies";
}

/** Replaces what the settings promise of backups by what the hypervisors and the store have. */
export function withObservedBackups(
  losses: readonly HostLoss[],
  { backups, unread }: ClusterBackupsSeen,
  check: Partial<DailyCheck> = {},
): HostLoss[] {
  const isInStore = hasStoredBackup(check, backups.at(-1)?.name ?? "");
  const outcome = (lost: string): HostLoss["backup"] => {
    if (isInStore) return "kept";
    if (backups.length === 0) return Object.keys(unread).length > 0 ? "unknown" : "none";
    const left = backups.findLast(({ hosts }) => hosts.some((host) => host !== lost));
    if (left === undefined) return "lost";
    return left === backups.at(-1) ? "kept" : "older";
  };
  return losses.map((loss) => ({ ...loss, backup: outcome(loss.hypervisor) }));
}

/** Whether this backup or a newer one was uploaded, and no check has cast doubt on it. */
function hasStoredBackup({ upload, result }: Partial<DailyCheck>, name: string): boolean {
  if (upload?.fault !== "" || upload.name < name) return false;
  const isCheckLater = Date.parse(result?.time ?? "") >= Date.parse(upload.time);
  return !result?.faults.some((fault) =>
    fault.kind === "damaged"
      ? fault.repository === "cluster"
      : isCheckLater && ["store", "wiped", "cluster", "broken"].includes(fault.kind),
  );
}

const keptIf = (isKept: boolean): Outcome => (isKept ? "kept" : "lost");

const controllers = (members: readonly LayoutMember[]): LayoutMember[] =>
  members.filter(({ role }) => isController(role));

const cephZones = (members: readonly LayoutMember[]): number =>
  new Set(members.flatMap(({ cephZone }) => cephZone ?? [])).size;

const workerMemoryMiB = (members: readonly LayoutMember[]): number =>
  members.reduce((sum, { role, memoryMiB }) => sum + (isWorker(role) ? memoryMiB : 0), 0);

export const isMemoryBelowHalf = (memory: HostLoss["workerMemoryMiB"]): boolean =>
  memory !== null && memory.remaining * 2 < memory.all;

/**
 * The losses after a change, or none if it makes no row worse. `formerName`: of a hypervisor before
 * the change. A new hypervisor is compared with one whose loss costs nothing.
 */
export function worsenedHostLosses(
  before: readonly HostLoss[],
  after: readonly HostLoss[],
  formerName: (hypervisor: string) => string,
): PlannedHostLoss[] {
  const rows = after.map((loss) => {
    const former = before.find(({ hypervisor }) => hypervisor === formerName(loss.hypervisor));
    return { ...loss, worse: COLUMNS.filter((column) => isWorse(column, former, loss)) };
  });
  return rows.some(({ worse }) => worse.length > 0) ? rows : [];
}

const BACKUP_HARM = { kept: 0, copies: 1, older: 1, lost: 2, unknown: 2, none: 2 };

function isWorse(column: HostLossColumn, before: HostLoss | undefined, after: HostLoss): boolean {
  switch (column) {
    case "backup":
      if (before === undefined) return after.backup === "lost";
      return BACKUP_HARM[after.backup] > BACKUP_HARM[before.backup];
    case "cephZones":
      return (
        after.cephZones !== null && after.cephZones.remaining < (before?.cephZones?.remaining ?? 1)
      );
    case "workerMemoryMiB":
      return isMemoryBelowHalf(after[column]) && !isMemoryBelowHalf(before?.[column] ?? null);
    case "services":
      return after.services?.addresses === "lost" && before?.services?.addresses !== "lost";
    default:
      return after[column] === "lost" && before?.[column] !== "lost";
  }
}
