/** Decides which volume a `reattach` means, and whether its claim can get it. Pure. */
import { ProviderError } from "../../../base/errors";
import { hasRetainPolicy, isVolumeReleased, pvcTitle } from "../../../clients/kube/volumes";
import type { KubePvc, PersistentVolume, PvcName } from "../../../clients/kube/volumes";
import { RESTORED_SNAPSHOT } from "../../../contract/claimBackups";
import { ownCommand } from "../../../contract/commands";
import {
  REPLACED_BY,
  isVolumeReattaching,
  pvsNamed,
  requireOnePv,
} from "../../stack/releasedVolumes";
import { REATTACHED, SAVED_CLAIM, statesItsVolume } from "./savedClaim";

/**
 * The volume that a name means. A repeated command gets the same one again, and does not give the
 * claim the empty volume that it has just replaced. `deleted`: the UIDs of the claims that are
 * being deleted.
 */
export function choosePvToAttach(
  all: readonly PersistentVolume[],
  name: string,
  deleted: readonly string[],
): PersistentVolume {
  const named = pvsNamed(all, name).filter(({ spec }) => spec.claimRef.name !== "");
  const begun = named.filter((one) => isVolumeReattaching(one) && !isVolumeReleased(one));
  if (begun.length > 0) return requireOnePv(begun, name);
  const current = named.find((one) => !isVolumeReleased(one));
  const released = named.filter(isVolumeReleased);
  if (current === undefined) return requireOnePv(released, name);
  const { name: own, annotations, creationTimestamp } = current.metadata;
  const replaced = released.filter(({ metadata }) => metadata.annotations[REPLACED_BY] === own);
  const others = released.filter((one) => !replaced.includes(one));
  // The claim of a sibling may be gone already, while its volume still counts as bound.
  const isLosingClaim = deleted.includes(current.spec.claimRef.uid) || SAVED_CLAIM in annotations;
  if (isLosingClaim) return requireOnePv([current, ...others], name);
  // A restore makes the newest volume. The command then undoes that restore.
  const undoesRestore =
    RESTORED_SNAPSHOT in annotations &&
    replaced.length > 0 &&
    replaced.every(({ metadata }) => metadata.creationTimestamp <= creationTimestamp);
  if (undoesRestore) return requireOnePv(replaced, name);
  return others.length === 0 && REATTACHED in annotations ? current : requireOnePv(others, name);
}

/** Throws if the volume cannot become that of the claim. */
export function refuseUnfitVolume(
  { volume, claim }: { volume: PersistentVolume; claim: KubePvc | undefined },
  claimName: PvcName,
): void {
  const { name, deletionTimestamp } = volume.metadata;
  const wanted = pvcTitle(claimName);
  if (pvcTitle(volume.spec.claimRef) !== wanted) {
    const what = `the volume ${name} no longer belongs to the PVC ${wanted}`;
    throw new ProviderError("operation", what, `Check it with: ${ownCommand("status")}`);
  }
  if (!hasRetainPolicy(volume) || deletionTimestamp !== undefined) {
    const patch = '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}';
    throw new ProviderError(
      "input",
      `the volume ${name} is being erased`,
      `If its provisioner has not begun, stop that with: kubectl patch pv ${name} -p '${patch}'`,
    );
  }
  if (claim === undefined) return;
  const { volumeMode, volumeName } = claim.spec;
  const instead = (line: string): string =>
    `Write ${line} in the manifest of the PVC, and delete the PVC. Then repeat the command.`;
  if (volumeMode !== volume.spec.volumeMode) {
    const what = `the PVC ${wanted} has another volumeMode than the volume ${name}`;
    throw new ProviderError("input", what, instead(`volumeMode: ${volume.spec.volumeMode}`));
  }
  if (statesItsVolume(claim) && volumeName !== name) {
    const what = `the PVC ${wanted} asks for the volume ${volumeName}`;
    throw new ProviderError("input", what, instead(`volumeName: ${name}`));
  }
}
