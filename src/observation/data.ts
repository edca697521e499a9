/**
 * Observes what threatens the data of a stack, and is no output of a resource: the disks of hosts,
 * the backups and the PVCs. The last lines of `up` need that. An `up` without changes must not
 * log in again, so its preview takes the survey over the connections of the refresh.
 */
import { takeReading } from "../base/reading";
import type { UnreadPart } from "../base/reading";
import { parseUrn } from "../base/urn";
import type { WireMap } from "../base/wire";
import type { HostFacts } from "../clients/host/facts/hostFacts";
import { readAppsStatus } from "./apps";
import type { AppsStatus } from "./apps";
import { listBackups } from "../backups/observation";
import type { ClusterBackup } from "../backups/observation";
import type { ReadContext } from "./connections";
import { hasRecoveryRecord } from "../recovery/observation";
import { isApiStopped } from "./stoppedCluster";

/** A file system of a hypervisor that has images. */
export interface ImageFileSystem {
  host: string;
  /** Absent for the images of which df has said nothing. */
  space?: { mountPoint: string; usedKiB: number; freeKiB: number };
  /** By how much its sparse images can still grow. */
  unwrittenKiB: number;
}

export interface ClusterBackupsSeen {
  /** The oldest first. */
  backups: ClusterBackup[];
  /** Hypervisor -> why its backups were not listed. */
  unread: Record<string, string>;
}

export interface DataSurvey {
  disks?: ImageFileSystem[];
  isInRecovery?: true;
  clusterBackups?: ClusterBackupsSeen;
  apps?: AppsStatus;
  /** Present in place of the others if the survey has failed. */
  gaps?: UnreadPart[];
}

export function listImageFileSystems(
  host: string,
  { images }: Pick<HostFacts, "images">,
): ImageFileSystem[] {
  const found = new Map<string | undefined, ImageFileSystem>();
  for (const { space, sizeBytes, allocatedBytes } of images.values()) {
    const disk = found.get(space?.mountPoint) ?? { host, ...(space && { space }), unwrittenKiB: 0 };
    disk.unwrittenKiB += Math.ceil(Math.max(0, sizeBytes - allocatedBytes) / 1024);
    found.set(space?.mountPoint, disk);
  }
  return [...found.values()];
}

/** `silent`: hypervisors that are known not to answer. */
export async function observeClusterBackups(
  context: ReadContext,
  silent: readonly string[] = [],
): Promise<ClusterBackupsSeen> {
  const { backups, unread } = await listBackups(context.pool, context, silent);
  return { backups, unread: Object.fromEntries(unread) };
}

async function surveyResourceData(
  context: ReadContext,
  type: string,
  { host }: WireMap,
): Promise<DataSurvey | undefined> {
  const { pool } = context;
  if (type === "Hypervisor" && typeof host === "string" && pool.closed(host) === undefined) {
    const facts = await pool.get(host).read(context);
    const isInRecovery = hasRecoveryRecord(facts, context.urn);
    return { disks: listImageFileSystems(host, facts), ...(isInRecovery && { isInRecovery }) };
  }
  if (type !== "K0sCluster" || pool.config.cluster === undefined || isApiStopped(context)) {
    return undefined;
  }
  const [apps, clusterBackups] = await Promise.all([
    readAppsStatus(context, "suspects"),
    pool.config.cluster.backup && observeClusterBackups(context),
  ]);
  return { apps, ...(clusterBackups && { clusterBackups }) };
}

/**
 * Sends the part of the survey that belongs to a resource to the CLI. Only hosts and the cluster
 * have one. A failure goes there too, and does not fail the refresh.
 */
export async function sendDataSurvey(
  context: ReadContext,
  type: string,
  inputs: WireMap,
): Promise<void> {
  const part = type === "K0sCluster" ? "the cluster" : parseUrn(context.urn).name;
  const reading = await takeReading(part, surveyResourceData(context, type, inputs));
  const survey = reading.isRead ? reading.value : { gaps: [reading] };
  if (survey !== undefined) context.log.notice({ kind: "survey", urn: context.urn, survey });
}
