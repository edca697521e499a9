/** Lets a worker fill the volume of an interim PVC. A holder gets that volume made and mounted. */
import { ProviderError, hasReason } from "../../../base/errors";
import { PollAgain, poll, within } from "../../../base/wait";
import { restoreLosses } from "../../../clients/backups/agent";
import type { RestoreLosses } from "../../../clients/backups/agent";
import { buildHolderSpec } from "../../../clients/backups/holder";
import { nodeOfPod } from "../../../clients/backups/placement";
import type { ClaimSnapshot } from "../../../clients/backups/receipts";
import { adviseResticCommand } from "../../../clients/backups/resticErrors";
import { ApiFailure, isApiOutage } from "../../../clients/kube/failure";
import { statusConditions } from "../../../clients/kube/objectClient";
import type { KubeObject } from "../../../clients/kube/objectClient";
import { podApiPath, podsApiPath } from "../../../clients/kube/podPaths";
import {
  PV_API,
  getPvc,
  isProvisionedName,
  patchObject,
  pvcApiPath,
  pvcTitle,
} from "../../../clients/kube/volumes";
import type { KubePvc, PvcName } from "../../../clients/kube/volumes";
import { HOLDER_LABEL } from "../../../contract/backups";
import { ownCommand } from "../../../contract/commands";
import { DOCS } from "../../../contract/manual";
import { askBackupAgent } from "../../../observation/backupAgent";
import { placeRestoringPod } from "./placement";
import { requireBucket } from "./work";
import type { ClaimWork } from "./work";

const REPEAT = "Correct that, and repeat the command.";
const DAMAGED_INDEX = /<index\/\w+>|Unknown blob|not found in repository/;

export interface VolumeFill {
  /** The PVC that will get the volume, and the one whose backup it is. */
  claim: PvcName;
  from: PvcName;
  snapshot: ClaimSnapshot;
  interim: KubePvc;
  /** Called if the backup is damaged. Throws to refuse the rest. */
  confirmLosses: (losses: RestoreLosses) => Promise<void>;
}

/** Returns the number of lost items. The holder has the name of the interim PVC, and stays. */
export async function fillInterimVolume(work: ClaimWork, fill: VolumeFill): Promise<number> {
  const { namespace, name } = fill.interim.metadata;
  const { id: snapshot, content } = fill.snapshot;
  work.call.status(`restoring ${pvcTitle(fill.claim)} into a new volume`);
  try {
    const node = await awaitHolder(work, fill);
    const what = { snapshot, source: fill.snapshot.storedAs.name, bytes: 0, ...content };
    const request = { task: "restore", ...what, into: { namespace, name } } as const;
    const losses = await askBackupAgent(work.agents, request, restoreLosses, node);
    if (losses.lost > 0) await fill.confirmLosses(losses);
    return losses.lost;
  } catch (error) {
    if (error instanceof ProviderError && error.reason === "no-room") {
      throw await giveRoomBack(work, fill, error);
    }
    if (!hasReason(error, "operation", "deadline", "data-loss")) throw error;
    const remedy = DAMAGED_INDEX.test(error.what) ? await adviseIndexRepair(work) : error.remedy;
    throw new ProviderError(
      error.reason,
      error.what,
      `${pvcTitle(fill.claim)} is unchanged. ${remedy ?? REPEAT}\n` +
        `  To discard the new volume:\n    kubectl -n ${namespace} delete pod,pvc ${name}`,
    );
  }
}

/** Returns its node. The scheduler assigns one only after the volume exists. */
async function awaitHolder(work: ClaimWork, { claim, interim }: VolumeFill): Promise<string> {
  const { objects, call } = work;
  const { namespace, name } = interim.metadata;
  const path = podApiPath(interim);
  const doing = `making a new volume for ${pvcTitle(claim)}`;
  const create = async (): Promise<KubeObject> => {
    // The volume of an interrupted restore has its node already.
    const placement = await placeRestoringPod(objects, claim, interim.spec.volumeName);
    const metadata = { name, labels: { [HOLDER_LABEL]: "restore" } };
    const pod = { metadata, spec: buildHolderSpec(name, placement) };
    return objects.create(podsApiPath(namespace), pod).catch((error: unknown) => {
      if (isApiOutage(error) || !(error instanceof ApiFailure)) throw error;
      throw new ProviderError("operation", `${doing} failed: ${error.message}`);
    });
  };
  return poll({ ...within(call, work.podStartMs / 1000), name: doing, pauseMs: 200 }, async () => {
    const pod = (await objects.get(path)) ?? (await create());
    if (nodeOfPod(pod) !== "") return nodeOfPod(pod);
    const { message } = statusConditions(pod).find(({ type }) => type === "PodScheduled") ?? {};
    const cause = message || "its provisioner has made none";
    return new PollAgain(new ProviderError("deadline", `timed out ${doing}: ${cause}`));
  });
}

/** Deletes the interim PVC with its volume, and returns the error with its remedy. */
async function giveRoomBack(
  { objects }: ClaimWork,
  { claim, from, snapshot, interim }: VolumeFill,
  { what }: ProviderError,
): Promise<ProviderError> {
  const { volumeName = "" } = (await getPvc(objects, interim.metadata))?.spec ?? {};
  // An `up` may have retained it meanwhile, and a released volume would keep its room.
  if (isProvisionedName(volumeName)) {
    const spec = { persistentVolumeReclaimPolicy: "Delete" };
    await patchObject(objects, `${PV_API}/${volumeName}`, { spec });
  }
  const holder = await objects.get(podApiPath(interim));
  if (holder !== undefined) await objects.delete(podApiPath(holder), holder.metadata.uid);
  await objects.delete(pvcApiPath(interim.metadata), interim.metadata.uid);
  const files = `pvc files ${pvcTitle(from)} --snapshot ${snapshot.id.slice(0, 8)}`;
  return new ProviderError(
    "operation",
    what,
    `${pvcTitle(claim)} is unchanged. A restore keeps its present volume, so both need room.\n` +
      `  Grow the disk, and repeat the command: ${DOCS}/operations.md#grow-a-volume\n` +
      `  Or get single files back:\n    ${ownCommand(files)}`,
  );
}

const adviseIndexRepair = async (work: ClaimWork): Promise<string> =>
  "The index of the repository may be damaged. Rebuild it, and repeat the command.\n  " +
  adviseResticCommand((await requireBucket(work)).repository, "repair index");
