/**
 * Gives the owed PVCs of a namespace their data. A restore, a move and a recovery all end here.
 *
 * 1. Stop the app, and retain the volumes that its PVCs have.
 * 2. Turn each source into a volume: restore a backup, copy a directory, or adopt one.
 * 3. Hand all volumes over together.
 *
 * The records in the cluster say how far it has come, so any command can continue. No file of a
 * former volume changes. Nothing that the tree states changes, so Flux has nothing to undo.
 */
import { ProviderError } from "../../base/errors";
import type { RestoreLosses } from "../../backups/clients/agent";
import {
  getPersistentVolume,
  getPvc,
  listPersistentVolumes,
  pvcTitle,
} from "../../clients/kube/volumes";
import type { PvcName } from "../../clients/kube/volumes";
import { handOverOwedData } from "../clients/owed/handOver";
import { holdOwedPvcs } from "../clients/owed/hold";
import { oweData } from "../clients/owed/records";
import type { OwedRecord } from "../clients/owed/records";
import { readOwedPvc } from "../clients/owed/savedPvc";
import { RESTORED_WITHOUT } from "../../backups/contract/pvcBackups";
import { noteChosenVolumes } from "../../backups/commands/pvcs/generation";
import { ownCommand } from "../../contract/commands";
import { dueVolume } from "../contract/owedData";
import type { DataSource } from "../contract/owedData";
import { plural } from "../../contract/plural";
import { makeVolumeForDirectory } from "./reattach/adoption";
import { describeAttached } from "./reattach/reattach";
import { fillFromBackup } from "./fill";
import { discardInterim, releaseInterim } from "./interim";
import { copyOwedDirectory } from "./workers";
import type { PvcWorkWithHosts } from "./work";

export interface SettleDialog {
  /** The UIDs of the pods without a controller whose end the user has agreed to. */
  listedPods: readonly string[];
  /** Called for a damaged backup. Throws to refuse the rest of it. */
  confirmLosses: (pvc: PvcName, losses: RestoreLosses) => Promise<void>;
}

/** For a command whose plan has not named such a loss. Only the user can accept it. */
export function refuseLosses(pvc: PvcName, { lost, cause }: RestoreLosses): never {
  throw new ProviderError(
    "data-loss",
    `the backup of ${pvcTitle(pvc)} has lost ${plural(lost, "path")}: ${cause}`,
    `To list them, and restore the rest: ${ownCommand(`pvc restore ${pvc.namespace}`)}`,
  );
}

export interface SettledPvc {
  /** NAMESPACE/NAME. */
  pvc: string;
  source: DataSource;
  /** The volumes that it had, except those whose data is gone. */
  replaced: string[];
  /** The number of files and directories that its backup had lost. */
  lost: number;
}

/**
 * Returns the PVCs that have got their data. Those that nobody has made yet wait on, and so do the
 * undecided ones. If it throws, all wait on.
 */
export async function settleOwedData(
  work: PvcWorkWithHosts,
  namespace: string,
  dialog: SettleDialog,
): Promise<SettledPvc[]> {
  const { objects } = work;
  const held = await holdOwedPvcs(work, namespace, dialog.listedPods);
  const ready: OwedRecord[] = [];
  // A restored volume follows the other volumes of its app, so these come first.
  const isBackup = ({ source }: OwedRecord): number => Number(source.kind === "backup");
  for (const record of held.toSorted((a, b) => isBackup(a) - isBackup(b))) {
    if (record.source.kind === "undecided") continue;
    const isMade = (await readOwedPvc(objects, record)) !== undefined;
    if (isMade || record.source.kind === "empty") ready.push(await fill(work, record, dialog));
  }
  for (const record of ready) await releaseInterim(work, record);
  const chosen = new Map<string, string>();
  for (const record of ready) {
    const volume = dueVolume(record);
    if (volume !== undefined) chosen.set(volume, record.stored.uid);
  }
  if (chosen.size > 0) await noteChosenVolumes(work, [...chosen.keys()], chosen);
  const ended = await handOverOwedData(work, ready);
  const all = await listPersistentVolumes(objects);
  return Promise.all(
    ended.map(async (record) => {
      const volume = dueVolume(record) ?? "";
      const { pvc, replaced } = await describeAttached(all, { ...record, volume }, work);
      const marks = all.find(({ metadata }) => metadata.name === volume)?.metadata.annotations;
      const lost = Number(marks?.[RESTORED_WITHOUT] ?? 0);
      return { pvc, source: record.source, replaced, lost };
    }),
  );
}

/** Step 2. */
async function fill(
  work: PvcWorkWithHosts,
  record: OwedRecord,
  { confirmLosses }: SettleDialog,
): Promise<OwedRecord> {
  const { source, filled } = record;
  if (filled !== undefined && (await getPersistentVolume(work.objects, filled))) return record;
  switch (source.kind) {
    case "backup":
      return fillFromBackup(work, record, source, confirmLosses);
    case "copy":
      await copyOwedDirectory(work, record.claim, source);
      return makeVolumeForDirectory(work, record, source);
    case "directory":
      return makeVolumeForDirectory(work, record, source);
    case "volume":
    case "empty":
    case "undecided":
      return record;
  }
}

/** The volume that the PVC has, or had when its wait began. Undefined if no worker has its data. */
export async function findVolumeToKeep(
  work: PvcWorkWithHosts,
  { claim, former }: OwedRecord,
): Promise<string | undefined> {
  const name = former ?? (await getPvc(work.objects, claim))?.spec.volumeName;
  const volume = name ? await getPersistentVolume(work.objects, name) : undefined;
  if (volume === undefined || pvcTitle(volume.spec.claimRef) !== pvcTitle(claim)) return undefined;
  return (await work.isDataGone(volume)) ? undefined : name;
}

/** Ends the wait of PVCs of one namespace without that data. Returns the volume of each, if any. */
export async function giveUpOwedData(
  work: PvcWorkWithHosts,
  records: readonly OwedRecord[],
): Promise<(string | undefined)[]> {
  const volumes = await Promise.all(records.map((one) => findVolumeToKeep(work, one)));
  const names = records.map(({ claim }) => claim.name);
  await oweData(
    work,
    records.map(({ claim }, index) => {
      const volume = volumes[index];
      return { claim, source: volume ? { kind: "volume", volume } : { kind: "empty" } };
    }),
  );
  for (const { claim } of records) await discardInterim(work, claim);
  const held = await holdOwedPvcs(work, records[0]?.claim.namespace ?? "", [], names);
  const ended = await handOverOwedData(work, held);
  const left = held.find((one) => !ended.includes(one));
  if (left === undefined) return volumes;
  const what = `${pvcTitle(left.claim)} cannot be made again, because its namespace is gone`;
  throw new ProviderError("input", what, "Create the namespace, and repeat the command.");
}
