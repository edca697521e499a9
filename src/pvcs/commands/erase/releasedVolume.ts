/**
 * Erases a released volume. Only its provisioner can do that, and does so when the volume has the
 * reclaim policy Delete. Deleting the object instead would leave the data on the disks.
 */
import { z } from "zod";
import { ProviderError, UnconfirmedLoss } from "../../../base/errors";
import { PollAgain, poll, within } from "../../../base/wait";
import type { Limits } from "../../../base/wait";
import { isConflict, isNotFound } from "../../../clients/kube/failure";
import type { ObjectApi } from "../../../clients/kube/objectClient";
import {
  pvcTitle,
  getPvc,
  getPersistentVolume,
  isVolumeReleased,
  isPvReserved,
  hasRetainPolicy,
  listPersistentVolumes,
  patchObject,
  pvApiPath,
} from "../../../clients/kube/volumes";
import { FORMER_RECLAIM_LABEL } from "../../contract/retention";
import type { PersistentVolume } from "../../../clients/kube/volumes";
import { listOwedData } from "../../clients/owed/records";
import { ownCommand } from "../../../contract/commands";
import { continueOwedDataCommand, dueVolume } from "../../contract/owedData";
import { requireOnePv, refuseVolumeWithoutNode, pvsNamed } from "../releasedVolumes";

const PROVISIONED_BY = "pv.kubernetes.io/provisioned-by";
const ERASE_SECONDS = 300;
const PAUSE_MS = 500;

/** The released volume that the name means. Undefined if no volume has or had that name. */
export async function findErasableVolume(
  objects: ObjectApi,
  name: string,
): Promise<PersistentVolume | undefined> {
  const named = pvsNamed(await listPersistentVolumes(objects), name);
  const [first] = named;
  if (first === undefined) return undefined;
  const released = named.filter(isVolumeReleased);
  if (released.length === 0) throw inUse(first);
  const volume = requireOnePv(released, name);
  const { claimRef } = volume.spec;
  if ((await getPvc(objects, claimRef))?.metadata.uid === claimRef.uid) throw inUse(volume);
  await refuseOwedVolume(objects, volume.metadata.name);
  refuseWithoutProvisioner(volume);
  await refuseStranded(objects, volume);
  return volume;
}

/** A PVC that waits gets this volume, its copy, or the volume back after a failure. */
async function refuseOwedVolume(objects: ObjectApi, name: string): Promise<void> {
  const owed = (await listOwedData(objects)).find((one) =>
    [dueVolume(one), one.former].includes(name),
  );
  if (owed === undefined) return;
  throw new ProviderError(
    "input",
    `the volume ${name} is needed while the PVC ${pvcTitle(owed.claim)} waits for its data`,
    `First end that wait: ${continueOwedDataCommand(owed)}`,
  );
}

function inUse(volume: PersistentVolume): ProviderError {
  const { name } = volume.metadata;
  const { claimRef } = volume.spec;
  if (isPvReserved(volume)) {
    // No PVC has this UID, so Kubernetes releases the volume.
    const patch = '{"spec":{"persistentVolumeReclaimPolicy":"Retain","claimRef":{"uid":"none"}}}';
    return new ProviderError(
      "input",
      `the volume ${name} is reserved for the PVC ${pvcTitle(claimRef)}`,
      `To release it, run: kubectl patch pv ${name} -p '${patch}'`,
    );
  }
  if (claimRef.name === "") {
    const remedy = `${ownCommand("status")} lists the released volumes.`;
    return new ProviderError("input", `the volume ${name} has no former PVC`, remedy);
  }
  const what = `the volume ${name} is bound to the PVC ${pvcTitle(claimRef)}`;
  return new ProviderError(
    "input",
    what,
    `It may be the only copy of that PVC's data, so it stays. ${ownCommand("status")} lists ` +
      "the released volumes.",
  );
}

/** A provisioner ignores the volumes of others, and an object that is being deleted. */
function refuseWithoutProvisioner({ metadata }: PersistentVolume): void {
  if (PROVISIONED_BY in metadata.annotations && metadata.deletionTimestamp === undefined) return;
  throw new ProviderError(
    "input",
    `no provisioner would erase the volume ${metadata.name}: it was made or deleted by hand`,
    `Erase its data yourself, and run: kubectl delete pv ${metadata.name}`,
  );
}

/** A local provisioner erases a directory from a pod on its node. A CSI driver may need none. */
async function refuseStranded(objects: ObjectApi, volume: PersistentVolume): Promise<void> {
  if (volume.spec.csi !== undefined) return;
  const remedy =
    "Its data stays on that disk, which may also have the data of bound PVCs. To remove the " +
    `volume from the list, run: kubectl delete pv ${volume.metadata.name}`;
  await refuseVolumeWithoutNode(objects, volume, remedy);
}

/**
 * Erases the volume as it was listed, and waits until it is gone. The API server refuses the change
 * if the volume has changed since.
 */
export async function eraseReleasedVolume(
  objects: ObjectApi,
  limits: Limits,
  volume: PersistentVolume,
): Promise<void> {
  const { name, resourceVersion, labels } = volume.metadata;
  const changed = new UnconfirmedLoss(
    `the volume ${name} has changed since it was listed; nothing was erased`,
  );
  if (hasRetainPolicy(volume)) {
    await patchObject(objects, pvApiPath(volume), {
      // With the label, `status` lists the volume until it is gone.
      metadata: { resourceVersion, labels: { [FORMER_RECLAIM_LABEL]: "Retain", ...labels } },
      spec: { persistentVolumeReclaimPolicy: "Delete" },
    }).catch((error: unknown) => {
      throw isConflict(error) || isNotFound(error) ? changed : error;
    });
  }
  // The last request needs time too.
  const deadline = Math.min(within(limits, ERASE_SECONDS).deadline, limits.deadline - 2000);
  await poll({ name, signal: limits.signal, deadline, pauseMs: PAUSE_MS }, async () => {
    const now = await getPersistentVolume(objects, name);
    if (now === undefined) return undefined;
    // Somebody has stopped the erasure.
    if (hasRetainPolicy(now)) throw changed;
    return new PollAgain(() => notErased(objects, volume));
  });
}

const event = z.object({ message: z.string() });

async function notErased(objects: ObjectApi, { metadata }: PersistentVolume): Promise<Error> {
  const fieldSelector = `involvedObject.uid=${metadata.uid},reason=VolumeFailedDelete`;
  const events = await objects.list("/api/v1/events", { fieldSelector });
  const cause = event.safeParse(events.at(-1)).data?.message ?? "it has reported nothing";
  const provisioner = metadata.annotations[PROVISIONED_BY] ?? "";
  return new ProviderError(
    "operation",
    `the provisioner ${provisioner} has not erased the volume ${metadata.name}: ${cause}`,
    "Repair or restart the provisioner, which then erases it. If the node or the pool of the " +
      `volume is gone for good, run: kubectl delete pv ${metadata.name}`,
  );
}
