/**
 * Sorts the backups by PVC, and lets them follow a PVC that was renamed. Pure.
 *
 * restic stores a backup under the name that its PVC had then. Take a rename on Tuesday:
 *
 *     shop/db    Sun  Mon |           | Fri     a new PVC has taken the old name
 *     store/db            | Wed  Thu  |         the same volume, with the tag from=shop/db
 *
 * store/db has Sunday to Thursday. shop/db keeps its own, because an earlier commit or an earlier
 * backup of the cluster still has that name. Until Wednesday, only the volume tells of the rename.
 */
import { MOVED_FROM } from "../contract/pvcBackups";
import { getOrCreate } from "../../contract/collections";
import { isProvisionedName, pvcTitle } from "../../clients/kube/volumes";
import type { PersistentVolume, PvcName } from "../../clients/kube/volumes";
import { FIRST_GENERATION, readNotedGeneration } from "./generations";
import { volumeDataSince } from "./history";
import { compareBackups, groupByPvc, listBackupAttempts, snapshotGeneration } from "./receipts";
import type { BackupAttempt, PvcSnapshot, StoredSnapshot } from "./receipts";

export interface BackedUpPvc {
  name: PvcName;
  /** The oldest first, with those under its former names. */
  snapshots: PvcSnapshot[];
  /** The PVC that has all these backups now. Absent if the name has been in use since. */
  renamedTo?: PvcName | undefined;
}

export interface AttemptedPvc extends BackedUpPvc {
  /** Also those that have no snapshot. */
  attempts: BackupAttempt[];
}

interface Rename {
  /** NAMESPACE/NAME. */
  from: string;
  volume: string;
  /** When the new name got the volume, and when it first tried a backup, in milliseconds. */
  since: number;
  firstTry: number;
  generation: number;
}

const timeOf = ({ time }: BackupAttempt): number => Date.parse(time);
const readReceipt = (one: BackupAttempt) => one.receipt ?? one.snapshot?.receipt;

/** By NAMESPACE/NAME, in that order. `volumes`: those of the cluster, if it is at hand. */
export function followPvcRenames(
  all: readonly StoredSnapshot[],
  volumes: readonly PersistentVolume[] = [],
): Map<string, AttemptedPvc> {
  const stored = new Map<string, BackupAttempt[]>();
  for (const [title, listed] of groupByPvc(all)) {
    stored.set(title, listBackupAttempts(listed, toPvcName(title).name));
  }
  const renames = findRenames(stored, volumes);
  // `heirs` ends the search if a PVC has got a former name back.
  const collect = (title: string, heirs: readonly string[]): BackupAttempt[] => {
    const inherited = (renames.get(title) ?? [])
      .filter(({ from }) => !heirs.includes(from))
      .flatMap((rename) => takeUntilRename(collect(rename.from, [...heirs, title]), rename));
    const attempts = new Set([...inherited, ...(stored.get(title) ?? [])]);
    return [...attempts].sort(compareBackups);
  };
  const pvcs = new Map<string, AttemptedPvc>();
  for (const title of [...new Set([...stored.keys(), ...renames.keys()])].sort()) {
    const attempts = collect(title, []);
    const snapshots = attempts.flatMap(({ snapshot }) => snapshot ?? []);
    pvcs.set(title, { name: toPvcName(title), attempts, snapshots });
  }
  markFormerNames(pvcs, renames);
  return pvcs;
}

/** The PVCs that have a backup. It leaves out those of which the bucket has only receipts. */
export const listBackedUpPvcs = (
  all: readonly StoredSnapshot[],
  volumes: readonly PersistentVolume[] = [],
): BackedUpPvc[] =>
  [...followPvcRenames(all, volumes).values()].filter(({ snapshots }) => snapshots.length > 0);

function toPvcName(title: string): PvcName {
  const [namespace = "", name = ""] = title.split("/");
  return { namespace, name };
}

/** By the new name. */
function findRenames(
  stored: ReadonlyMap<string, readonly BackupAttempt[]>,
  volumes: readonly PersistentVolume[],
): Map<string, Rename[]> {
  const renames = new Map<string, Rename[]>();
  const add = (title: string, rename: Rename): void => {
    if (rename.from === title) return;
    const known = getOrCreate(renames, title, () => []);
    const isKnown = known.some((one) => one.from === rename.from && one.volume === rename.volume);
    if (!isKnown) known.push(rename);
  };
  for (const [title, attempts] of stored) {
    for (const one of attempts) {
      const { from, volume, since = one.time } = readReceipt(one) ?? {};
      if (from === undefined || volume === undefined) continue;
      const generation = snapshotGeneration(one);
      add(title, { from, volume, since: Date.parse(since), firstTry: timeOf(one), generation });
    }
  }
  for (const one of volumes) {
    const from = one.metadata.annotations[MOVED_FROM];
    if (from === undefined) continue;
    const rename = { from, volume: one.metadata.name, since: volumeDataSince(one) };
    const generation = readNotedGeneration(one) || FIRST_GENERATION;
    add(pvcTitle(one.spec.claimRef), { ...rename, firstTry: Infinity, generation });
  }
  // After two renames without a backup between them, only the volume's UID leads to the first name.
  for (const [title, ofTitle] of renames) {
    for (const rename of ofTitle.filter(({ volume }) => isProvisionedName(volume))) {
      for (const [from, attempts] of stored) {
        if (attempts.some((one) => isBeforeRename(one, rename))) add(title, { ...rename, from });
      }
    }
  }
  return renames;
}

const isBeforeRename = (one: BackupAttempt, { volume, firstTry }: Rename): boolean =>
  readReceipt(one)?.volume === volume && timeOf(one) < firstTry;

/** The former name may have gone on with another volume. Those backups stay behind. */
function takeUntilRename(former: readonly BackupAttempt[], rename: Rename): BackupAttempt[] {
  const last = former.findLast((one) => isBeforeRename(one, rename));
  if (last !== undefined) return former.slice(0, former.indexOf(last) + 1);
  return former.filter((one) => {
    const generation = snapshotGeneration(one);
    return generation > 0 ? generation < rename.generation : timeOf(one) <= rename.since;
  });
}

function markFormerNames(
  pvcs: ReadonlyMap<string, AttemptedPvc>,
  renames: ReadonlyMap<string, readonly Rename[]>,
): void {
  for (const [title, ofTitle] of renames) {
    const heir = pvcs.get(title);
    if (heir === undefined) continue;
    const inherited = new Set(heir.attempts);
    for (const former of ofTitle.flatMap(({ from }) => pvcs.get(from) ?? [])) {
      // Two names that have the same backups must not point to each other.
      if (heir.renamedTo === former.name) continue;
      if (former.attempts.every((one) => inherited.has(one))) former.renamedTo = heir.name;
    }
  }
}
