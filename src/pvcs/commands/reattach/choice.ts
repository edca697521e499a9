/** Decides which volume a `reattach` means, and whether its PVC can get it. Pure. */
import { ProviderError } from "../../../base/errors";
import { hasRetainPolicy, isVolumeReleased, pvcTitle } from "../../../clients/kube/volumes";
import type { KubePvc, PersistentVolume, PvcName } from "../../../clients/kube/volumes";
import { statesItsVolume } from "../../clients/owed/savedPvc";
import {
  MOVED_FROM,
  REATTACHED,
  REPLACED_BY,
  RESTORED_SNAPSHOT,
} from "../../../backups/contract/pvcBackups";
import { ownCommand } from "../../../contract/commands";
import { continueOwedDataCommand, dueVolume } from "../../contract/owedData";
import type { OwedData } from "../../contract/owedData";
import {
  isReservedByReattach,
  isVolumeReattaching,
  pvsNamed,
  requireOnePv,
} from "../releasedVolumes";
import { describeVolume, hasNoData, rankVolumes } from "./contents";
import type { VolumeContents } from "./contents";

export interface VolumeWish {
  /** NAMESPACE/NAME, or the name of a volume. */
  name: string;
  /** The PVC that gets the volume. Default: the one that had it. */
  claim?: PvcName | undefined;
}

export interface VolumeFacts {
  all: readonly PersistentVolume[];
  /** The UIDs of the PVCs that are being deleted. */
  deleted: readonly string[];
  owed: readonly OwedData[];
  contents: VolumeContents;
}

/** The volume that a name means. Of several, it is the only one that has data. */
export function choosePvToAttach(facts: VolumeFacts, wish: VolumeWish): PersistentVolume {
  const { contents } = facts;
  const { name, claim } = wish;
  const isMove = claim !== undefined && pvcTitle(claim) !== name;
  const candidates = isMove ? listVolumesToMove(facts, name, claim) : listOwnVolumes(facts, name);
  const ranked = rankVolumes(candidates, contents);
  const [first, second] = ranked;
  if (first === undefined || second === undefined) return requireOnePv(ranked, name);
  if (!hasNoData(first, contents) && hasNoData(second, contents)) return first;
  const lines = ranked.map((one) => `  ${describeVolume(one, contents)}`);
  const words = `reattach ${first.metadata.name} --pvc ${claim ? pvcTitle(claim) : name}`;
  throw new ProviderError(
    "input",
    [`several volumes had the PVC ${name}. The latest data comes first:`, ...lines].join("\n"),
    `Repeat the command with the name of one volume, such as: ${ownCommand(words)}`,
  );
}

/** A repeated command finds the volume that it has moved. `refuseMove` judges a bound one. */
function listVolumesToMove({ all }: VolumeFacts, name: string, pvc: PvcName): PersistentVolume[] {
  const named = pvsNamed(all, name).filter(({ spec }) => spec.claimRef.name !== "");
  const moved = pvsNamed(all, pvcTitle(pvc)).filter(
    ({ metadata }) => metadata.annotations[MOVED_FROM] === name,
  );
  return [moved, named.filter(isVolumeReleased)].find(({ length }) => length > 0) ?? named;
}

/** A repeated command does not give the PVC the empty volume that it has just replaced. */
function listOwnVolumes(facts: VolumeFacts, name: string): PersistentVolume[] {
  const { all, deleted, owed, contents } = facts;
  // It continues a wait for a volume, and undoes a restore or a move that has not ended.
  const record = owed.find(({ claim }) => pvcTitle(claim) === name);
  const meant = record?.source.kind === "volume" ? record.source.volume : record?.former;
  if (meant !== undefined) return pvsNamed(all, meant);
  const named = pvsNamed(all, name).filter(({ spec }) => spec.claimRef.name !== "");
  const begun = named.filter((one) => isVolumeReattaching(one) && !isVolumeReleased(one));
  if (begun.length > 0) return begun;
  const current = named.find((one) => !isVolumeReleased(one));
  const released = named.filter(isVolumeReleased);
  if (current === undefined) return released;
  const { name: own, annotations, creationTimestamp } = current.metadata;
  const replaced = released.filter(({ metadata }) => metadata.annotations[REPLACED_BY] === own);
  const others = released.filter((one) => !replaced.includes(one));
  const isLosingPvc = deleted.includes(current.spec.claimRef.uid);
  if (isLosingPvc) return hasNoData(current, contents) ? [current, ...others] : [current];
  // A restore makes the newest volume. The command then undoes that restore.
  const undoesRestore =
    RESTORED_SNAPSHOT in annotations &&
    replaced.length > 0 &&
    replaced.every(({ metadata }) => metadata.creationTimestamp <= creationTimestamp);
  if (undoesRestore) return replaced;
  const isDone = REATTACHED in annotations && others.every((one) => hasNoData(one, contents));
  return isDone ? [current] : others;
}

/** Throws if the volume belongs to another PVC that still needs it. */
export function refuseMove(volume: PersistentVolume, pvc: PvcName): void {
  const { name } = volume.metadata;
  const { claimRef } = volume.spec;
  const owner = pvcTitle(claimRef);
  if (owner === pvcTitle(pvc) || isVolumeReleased(volume) || isReservedByReattach(volume)) return;
  const retain = hasRetainPolicy(volume) ? "" : `${retainCommand(name)} && `;
  throw new ProviderError(
    "input",
    `the volume ${name} belongs to the PVC ${owner}, and is not released`,
    `To copy its last backup: ${ownCommand(`pvc restore ${pvcTitle(pvc)} --from ${owner}`)}\n  ` +
      "Or, if no app needs that PVC, release its volume, and repeat the command: " +
      `${retain}kubectl delete pvc -n ${claimRef.namespace} ${claimRef.name}`,
  );
}

const retainCommand = (volume: string): string =>
  `kubectl patch pv ${volume} -p '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}'`;

/** Throws if the volume cannot become that of the PVC. */
export function refuseUnfitVolume(
  { volume, pvc }: { volume: PersistentVolume; pvc: KubePvc | undefined },
  claimName: PvcName,
  owed: readonly OwedData[],
): void {
  const { name, deletionTimestamp } = volume.metadata;
  const wanted = pvcTitle(claimName);
  const other = owed.find((one) => dueVolume(one) === name && pvcTitle(one.claim) !== wanted);
  if (other !== undefined) {
    const remedy = `To give it to that one: ${continueOwedDataCommand(other)}`;
    throw new ProviderError(
      "input",
      `the PVC ${pvcTitle(other.claim)} waits for the volume ${name}`,
      remedy,
    );
  }
  refuseMove(volume, claimName);
  if (!hasRetainPolicy(volume) || deletionTimestamp !== undefined) {
    throw new ProviderError(
      "input",
      `the volume ${name} is being erased`,
      `If its provisioner has not begun, stop that with: ${retainCommand(name)}`,
    );
  }
  if (pvc === undefined) return;
  const { volumeMode, volumeName } = pvc.spec;
  const instead = (line: string): string =>
    `Write ${line} in the manifest of the PVC, and delete the PVC. Then repeat the command.`;
  if (volumeMode !== volume.spec.volumeMode) {
    const what = `the PVC ${wanted} has another volumeMode than the volume ${name}`;
    throw new ProviderError("input", what, instead(`volumeMode: ${volume.spec.volumeMode}`));
  }
  if (statesItsVolume(pvc) && volumeName !== name) {
    const what = `the PVC ${wanted} asks for the volume ${volumeName}`;
    throw new ProviderError("input", what, instead(`volumeName: ${name}`));
  }
}
