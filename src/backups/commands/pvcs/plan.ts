/** Decides which backup each PVC of a namespace gets. It changes no PVC and no data. */
import { ProviderError } from "../../../base/errors";
import { measureGuestDirectory } from "../../../pvcs/clients/directoryCopy";
import { localVolumeNode } from "../../../pvcs/clients/localData";
import { choosePvcSnapshot } from "../../rules/history";
import { needsNoBackup } from "../../clients/installation";
import { chooseBackupRun, describeBackupRuns } from "../../rules/runs";
import type { BackupRun } from "../../rules/runs";
import { listPersistentVolumes, listPvcs, pvcTitle } from "../../../clients/kube/volumes";
import type { KubePvc, PersistentVolume, PvcName } from "../../../clients/kube/volumes";
import { listOwedData } from "../../../pvcs/clients/owed/records";
import type { OwedRecord } from "../../../pvcs/clients/owed/records";
import { statesItsVolume } from "../../../pvcs/clients/owed/savedPvc";
import { RESTORED_SNAPSHOT } from "../../contract/pvcBackups";
import { ownCommand } from "../../../contract/commands";
import { DOCS } from "../../../contract/manual";
import {
  chooseBackupError,
  findBackupById,
  findLastBackup,
  readPvcHistory,
  readNamespaceRuns,
} from "./bucket";
import type { ChosenBackup } from "./bucket";
import { planNamespaceChange } from "../../../pvcs/commands/change";
import type { NamespaceChange } from "../../../pvcs/commands/change";
import { listWorkingNodes } from "../../../pvcs/commands/placement";
import type { PvcWorkWithHosts } from "../../../pvcs/commands/work";
import { reachDirectory, requireRoomOnWorkers } from "../../../pvcs/commands/workers";
import type { NeededRoom } from "../../../pvcs/commands/workers";

export interface RestoreRequest {
  namespace: string;
  /** The PVCs that the user has named. Empty: the whole namespace. */
  names: readonly string[];
  /** For a namespace: the beginning of a run's ID, or a time. */
  run?: string | undefined;
  /** For one PVC: the beginning of an ID. Default: the last backup before the loss. */
  snapshot?: string | undefined;
  /** For one PVC: another one, whose last backup is wanted. It need not exist any more. */
  from?: PvcName | undefined;
}

export interface PvcRestore extends ChosenBackup {
  pvc: PvcName;
}

export interface RestorePlan extends NamespaceChange {
  restores: PvcRestore[];
  /** Present for a whole namespace. */
  run?: { chosen: BackupRun; all: BackupRun[] };
  /** The names of the namespace's other PVCs, which keep their data. */
  kept: string[];
  /** The names of the PVCs that the run has, and the cluster has not. */
  deleted: string[];
  /** The names of the PVCs that have the wanted backup already. */
  restored: string[];
  /** Whether a PVC has a volume with data. */
  releasesVolume: boolean;
}

/** A PVC that exists, or that waits to be made again. */
interface KnownPvc {
  name: PvcName;
  pvc: KubePvc | undefined;
  owed: OwedRecord | undefined;
  /** Its present volume, or the one that it had when its wait began. */
  volume: PersistentVolume | undefined;
  isDataGone: boolean;
}

export async function planRestore(
  work: PvcWorkWithHosts,
  request: RestoreRequest,
): Promise<RestorePlan> {
  const { namespace, names } = request;
  const known = await readNamespace(work, namespace);
  const choice = await (names.length > 0
    ? chooseForPvcs(work, request, known)
    : chooseForNamespace(work, request, known));
  const chosen = choice.restores.map(({ pvc, snapshot }) => ({
    ...requireProvisioned(known, pvc),
    snapshot,
  }));
  await requireRoom(work, chosen);
  const owed = chosen.map(({ name, volume, snapshot }) => {
    // Otherwise, the new volume follows the present one.
    const node = volume === undefined ? snapshot.receipt?.node : undefined;
    return { claim: name, source: { kind: "backup", snapshot: snapshot.id, node } as const };
  });
  const kept = known
    .filter(({ pvc }) => pvc && !needsNoBackup(pvc, { excludedNamespaces: [] }))
    .filter(({ name, owed }) => !owed && !chosen.some((one) => one.name === name));
  return {
    ...(await planNamespaceChange(work, namespace, owed)),
    deleted: [],
    restored: [],
    ...choice,
    kept: kept.map(({ name }) => name.name),
    releasesVolume: chosen.some(({ volume, isDataGone }) => volume && !isDataGone),
  };
}

async function readNamespace(work: PvcWorkWithHosts, namespace: string): Promise<KnownPvc[]> {
  const { objects } = work;
  const [all, volumes, records] = await Promise.all([
    listPvcs(objects),
    listPersistentVolumes(objects),
    listOwedData(objects, namespace),
  ]);
  const pvcs = all.filter(({ metadata }) => metadata.namespace === namespace);
  const names = [...pvcs.map(({ metadata }) => metadata), ...records.map(({ claim }) => claim)];
  return Promise.all(
    [...new Set(names.map(({ name }) => name))].map(async (name) => {
      const pvc = pvcs.find(({ metadata }) => metadata.name === name);
      const owed = records.find((one) => one.claim.name === name);
      const own = owed?.former ?? pvc?.spec.volumeName;
      const volume = volumes.find(({ metadata }) => metadata.name === own);
      const isDataGone = volume !== undefined && (await work.isDataGone(volume));
      return { name: { namespace, name }, pvc, owed, volume, isDataGone };
    }),
  );
}

type Choice = Pick<RestorePlan, "restores"> &
  Partial<Pick<RestorePlan, "run" | "deleted" | "restored">>;

/** Without a run, it continues a wait, or else takes the last run before a loss. */
async function chooseForNamespace(
  work: PvcWorkWithHosts,
  { namespace, run: wanted }: RestoreRequest,
  known: readonly KnownPvc[],
): Promise<Choice> {
  if (wanted === undefined && known.some(({ owed }) => owed)) {
    const waiting = known.flatMap(({ owed }) => owed ?? []);
    if (waiting.every(isUndecided)) refuseUndecided(waiting[0]);
    return { restores: [] };
  }
  const all = await readNamespaceRuns(work, namespace);
  const choice = wanted ? chooseBackupRun(all, wanted) : await findRunBeforeLoss(work, all, known);
  if ("doubt" in choice) throw chooseRunError(namespace, all, choice.doubt);
  const { backups } = choice.run;
  const present = known.filter(({ name, pvc }) => backups.has(name.name) && takesNewVolume(pvc));
  // Throws the reason.
  if (present.length === 0)
    requireProvisioned(known, { namespace, name: [...backups.keys()][0] ?? "" });
  const restores = present.map(async ({ name }) => ({
    ...(await findBackupById(work, backups.get(name.name)?.id ?? "", name)),
    pvc: name,
  }));
  return {
    restores: await Promise.all(restores),
    run: { chosen: choice.run, all },
    deleted: [...backups.keys()].filter((one) => !known.some(({ name }) => name.name === one)),
  };
}

const chooseRunError = (namespace: string, runs: BackupRun[], doubt: string): ProviderError =>
  new ProviderError(
    "input",
    [`choose the backup of ${namespace}: ${doubt}`, ...describeBackupRuns(runs)].join("\n"),
    `Run: ${ownCommand(`pvc restore ${namespace} --to ID`)}`,
  );

/** The last complete run that has the backup which each lost PVC would get by itself. */
async function findRunBeforeLoss(
  work: PvcWorkWithHosts,
  runs: readonly BackupRun[],
  known: readonly KnownPvc[],
): Promise<ReturnType<typeof chooseBackupRun>> {
  const wanted: string[] = [];
  for (const { name, isDataGone } of known) {
    if (!runs.some(({ backups }) => backups.has(name.name))) continue;
    const history = await readPvcHistory(work, name);
    if (!isDataGone && history.unrestored.length === 0) continue;
    const choice = choosePvcSnapshot(history, isDataGone);
    if ("doubt" in choice) return { doubt: `for ${name.name}, ${choice.doubt}` };
    wanted.push(choice.snapshot.id);
  }
  if (wanted.length === 0) return { doubt: "no loss of its data is known" };
  const hasAll = ({ backups }: BackupRun): boolean =>
    wanted.every((id) => [...backups.values()].some((one) => one.id === id));
  const run = runs.findLast((one) => one.isComplete && hasAll(one));
  return run ? { run } : { doubt: "no complete run has the last backup of each lost PVC" };
}

async function chooseForPvcs(
  work: PvcWorkWithHosts,
  request: RestoreRequest,
  known: readonly KnownPvc[],
): Promise<Choice> {
  const choice: Required<Pick<Choice, "restores" | "restored">> = { restores: [], restored: [] };
  for (const own of request.names) {
    const name = { namespace: request.namespace, name: own };
    const named = await findNamedBackup(work, name, request);
    const found = known.find((one) => one.name.name === own);
    if (!named) refuseUndecided(found?.owed);
    if (found?.owed && !named) continue;
    const { owed, volume, isDataGone } = requireProvisioned(known, name);
    const has = owed || isDataGone ? undefined : volume?.metadata.annotations[RESTORED_SNAPSHOT];
    const isRestored = named ? named.snapshot.id === has : has !== undefined;
    if (isRestored && request.snapshot === undefined) {
      choice.restored.push(own);
      continue;
    }
    const backup = named ?? (await findBackupBeforeLoss(work, name, isDataGone));
    choice.restores.push({ ...backup, pvc: name });
  }
  if (new Set(choice.restores.map(({ snapshot }) => snapshot.receipt?.run)).size < 2) return choice;
  const runs = await readNamespaceRuns(work, request.namespace);
  throw chooseRunError(
    request.namespace,
    runs,
    "the last backups of these PVCs are of several runs",
  );
}

/** Undefined if the request names neither a backup nor another PVC. */
async function findNamedBackup(
  work: PvcWorkWithHosts,
  name: PvcName,
  { snapshot: id, from }: RestoreRequest,
): Promise<ChosenBackup | undefined> {
  if (id === undefined) {
    return from && pvcTitle(from) !== pvcTitle(name) ? findLastBackup(work, from) : undefined;
  }
  const found = await findBackupById(work, id, from ?? name);
  if (from === undefined || pvcTitle(from) === pvcTitle(found.from)) return found;
  throw new ProviderError(
    "input",
    `the backup ${id} is of ${pvcTitle(found.from)}, and not of ${pvcTitle(from)}`,
    `To list the IDs: ${ownCommand(`pvc list ${pvcTitle(from)}`)}`,
  );
}

async function findBackupBeforeLoss(
  work: PvcWorkWithHosts,
  name: PvcName,
  isDataGone: boolean,
): Promise<ChosenBackup> {
  const history = await readPvcHistory(work, name);
  const choice = choosePvcSnapshot(history, isDataGone);
  if (!("doubt" in choice)) return { from: name, snapshot: choice.snapshot, history };
  const remedy = `Run: ${ownCommand(`pvc restore ${pvcTitle(name)} --snapshot ID`)}`;
  throw chooseBackupError(name, history, choice.doubt, remedy);
}

const isUndecided = ({ source }: OwedRecord): boolean => source.kind === "undecided";

function refuseUndecided(owed: OwedRecord | undefined): void {
  if (owed === undefined || !isUndecided(owed)) return;
  const title = pvcTitle(owed.claim);
  throw new ProviderError(
    "input",
    `${title} waits for your choice of its data`,
    `To list its backups: ${ownCommand(`pvc list ${title}`)}\n  ` +
      `To take one: ${ownCommand(`pvc restore ${title} --snapshot ID`)}`,
  );
}

/** False for a PVC that is tied to its volume, such as a share of a NAS. */
const takesNewVolume = (pvc: KubePvc | undefined): boolean =>
  !pvc || (!statesItsVolume(pvc) && Boolean(pvc.spec["storageClassName"]));

const missingPvcError = (title: string): ProviderError =>
  new ProviderError(
    "input",
    `the cluster has no PVC ${title}`,
    `Check the name. If the tree lacks the PVC, commit it and run ${ownCommand("up")}.`,
  );

function requireProvisioned(known: readonly KnownPvc[], name: PvcName): KnownPvc {
  const title = pvcTitle(name);
  const found = known.find((one) => one.name.name === name.name);
  if (found === undefined) throw missingPvcError(title);
  const { pvc } = found;
  if (pvc?.spec.volumeMode === "Block") {
    const what = `${title} has volumeMode: Block, so it takes no files`;
    throw new ProviderError("input", what, "Restore into another PVC.");
  }
  if (takesNewVolume(pvc)) return found;
  throw new ProviderError(
    "input",
    `${title} cannot get a new volume: it names its volume, or has no storage class`,
    "Create the PVC again, with a storageClassName and without volumeName. " +
      "Then repeat the command.",
  );
}

/** An app that runs must not stop for a restore that cannot fit. The agent checks all others. */
async function requireRoom(
  work: PvcWorkWithHosts,
  chosen: readonly (KnownPvc & Pick<ChosenBackup, "snapshot">)[],
): Promise<void> {
  const working = await listWorkingNodes(work.objects);
  const nodes = new Map(working.map(({ metadata }) => [metadata.name, metadata]));
  const needs: NeededRoom[] = [];
  for (const { owed, volume, isDataGone, snapshot } of chosen) {
    const node = volume && localVolumeNode(volume, nodes);
    const path = volume?.spec.local?.path;
    if (owed || isDataGone || !path || !node || !nodes.has(node)) continue;
    // Files with holes take less than their length, and the present ones show by how much.
    const { usedKiB = 0 } = await measureGuestDirectory(
      work.call,
      reachDirectory(work, { node, path }),
    );
    const sizeKiB = Math.min(usedKiB, Math.ceil((snapshot.content?.bytes ?? 0) / 1024));
    needs.push({ node, path: `${path}.new`, sizeKiB });
  }
  const [first] = chosen;
  if (first === undefined) return;
  const files = `pvc files ${pvcTitle(first.name)} --snapshot ${first.snapshot.id.slice(0, 8)}`;
  const remedy =
    "A restore keeps the present volumes, so both need room.\n" +
    `  Grow the disk, and repeat the command: ${DOCS}/operations.md#grow-a-volume\n` +
    `  Or get single files back:\n    ${ownCommand(files)}`;
  await requireRoomOnWorkers(work, needs, { doing: "the restore", remedy });
}
