/**
 * Reads what a worker reports about its disks, in an annotation of its Node.
 * provider/scripts/guests/k0s-disk-watch.sh writes it:
 *
 *   time 1799497200
 *   disk 87 3 /var          the used percent of space and of inodes, rounded up
 *   memory /srv/old         a hostPath that is not on the disk yet
 *   room lacking            the disk cannot take those paths
 *   lost /srv/gone          it was still in memory when the worker stopped
 *   unsaved /srv/photos     a hostPath with data of a pod
 */
import { z } from "zod";
import { printable } from "../../base/printable";
import { judgeFreeShares } from "../../contract/diskRoom";
import type { DiskShortage } from "../../contract/diskRoom";
import { shortList } from "../../contract/plural";
import { ONE_PAGE } from "./objectClient";
import type { ObjectApi } from "./objectClient";
import { parseKubeNode } from "./objects";
import type { KubeNode } from "./objects";

export const DISK_REPORT_ANNOTATION = "pulumi-microvm/disks";
const MAX_NAMES = 12;
/** A worker renews its report every ten minutes. */
const SILENCE_MS = 3_600_000;

export interface DiskReport {
  node: string;
  /** In ms, by the worker's clock. Absent if it has never reported, or has measured no disk. */
  time?: number;
  /** In ms. Absent if the node is down. */
  readySince?: number;
  shortages: DiskShortage[];
  inMemory: string[];
  lacksRoom: boolean;
  lost: string[];
  unsaved: string[];
}

type ReportingNode = Pick<KubeNode, "name" | "annotations" | "readySince">;

/** The report is empty for a worker without our modules, such as an imported one. */
export function parseDiskReport({ name, annotations, readySince }: ReportingNode): DiskReport {
  const lines = (annotations[DISK_REPORT_ANNOTATION] ?? "").split("\n").map(printable);
  const values = (key: string): string[] =>
    lines.filter((line) => line.startsWith(`${key} `)).map((line) => line.slice(key.length + 1));
  const disks = values("disk");
  const time = 1000 * Number(values("time")[0]);
  return {
    node: name,
    ...(disks.length > 0 && Number.isFinite(time) && { time }),
    ...(readySince !== undefined && { readySince }),
    shortages: disks.flatMap(judgeDiskLine),
    inMemory: values("memory"),
    lacksRoom: values("room").includes("lacking"),
    lost: values("lost"),
    unsaved: values("unsaved"),
  };
}

/** Whether a worker that should report has run for an hour without a measurement. */
export const isDiskWatchSilent = ({ time = 0, readySince }: DiskReport, now: number): boolean =>
  readySince !== undefined && now - Math.max(time, readySince) > SILENCE_MS;

export const describeSilentDiskWatch = (worker: string): string =>
  `the unit k0s-disk-watch of ${worker} has not measured its disks for an hour`;

function judgeDiskLine(line: string): DiskShortage[] {
  const [space, inodes, ...place] = line.split(" ");
  const free = (used: string | undefined): number => (100 - Number(used)) / 100;
  return judgeFreeShares(place.join(" "), { space: free(space), inodes: free(inodes) });
}

export async function listDiskReports(objects: ObjectApi): Promise<DiskReport[]> {
  const nodes = await objects.list("/api/v1/nodes", ONE_PAGE);
  return nodes.map(parseKubeNode).map(parseDiskReport);
}

/** Reads the output of `kubectl get nodes --output=json`. */
export function parseDiskReportList(json: string): DiskReport[] {
  const { items } = z.object({ items: z.array(z.unknown()) }).parse(JSON.parse(json));
  return items.map(parseKubeNode).map(parseDiskReport);
}

/** `/srv/photos on kw2, /var/lib/db on kw1`. Undefined if no hostPath has data. */
export function nameUnsavedPaths(reports: readonly DiskReport[]): string | undefined {
  const all = reports.flatMap(({ node, unsaved }) => unsaved.map((path) => `${path} on ${node}`));
  return all.length === 0 ? undefined : shortList(MAX_NAMES, all);
}
