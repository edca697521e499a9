/** Lets a worker fill the volume of an interim PVC. A holder gets that volume made and mounted. */
import { ProviderError } from "../../base/errors";
import { PollAgain, poll, within } from "../../base/wait";
import { restoreLosses } from "../../backups/clients/agent";
import type { RestoreLosses } from "../../backups/clients/agent";
import { buildHolderSpec } from "../../backups/clients/holder";
import { nodeOfPod } from "../../backups/clients/placement";
import { adviseResticCommand } from "../../backups/clients/resticErrors";
import { ApiFailure, isApiOutage } from "../../clients/kube/failure";
import { statusConditions } from "../../clients/kube/objectClient";
import type { KubeObject } from "../../clients/kube/objectClient";
import { podApiPath, podsApiPath } from "../../clients/kube/podPaths";
import { setRetainPolicy } from "../clients/retain";
import { pvcTitle } from "../../clients/kube/volumes";
import type { KubePvc, PvcName } from "../../clients/kube/volumes";
import { updateOwedData } from "../clients/owed/records";
import type { OwedRecord } from "../clients/owed/records";
import { HOLDER_LABEL } from "../../backups/contract/backups";
import { RESTORED_SNAPSHOT, RESTORED_WITHOUT } from "../../backups/contract/pvcBackups";
import { DOCS } from "../../contract/manual";
import type { DataSource } from "../contract/owedData";
import { askBackupAgent } from "../../backups/observation/agent";
import { findBackupById } from "../../backups/commands/pvcs/bucket";
import { discardInterim, ensureInterim, interimName, requireInterimVolume } from "./interim";
import { placeRestoringPod } from "./placement";
import { requireBucket } from "./work";
import type { PvcWork } from "./work";

const DAMAGED_INDEX = /<index\/\w+>|Unknown blob|not found in repository/;

/** Restores the backup into a new volume, and notes that in the record. The holder stays. */
export async function fillFromBackup(
  work: PvcWork,
  record: OwedRecord,
  { snapshot: id }: Extract<DataSource, { kind: "backup" }>,
  confirmLosses: (pvc: PvcName, losses: RestoreLosses) => Promise<void>,
): Promise<OwedRecord> {
  const { objects, call } = work;
  const { claim } = record;
  const { snapshot } = await findBackupById(work, id, claim);
  call.status(`restoring ${pvcTitle(claim)} into a new volume`);
  const interim = await ensureInterim(work, record);
  const node = await awaitHolder(work, record, interim);
  const request = {
    task: "restore",
    snapshot: snapshot.id,
    source: snapshot.storedAs.name,
    bytes: 0,
    ...snapshot.content,
    into: interimName(claim),
  } as const;
  const losses = await askBackupAgent(work.agents, request, restoreLosses, node).catch(
    async (error: unknown) => {
      throw await explainFailedFill(work, claim, error);
    },
  );
  if (losses.lost > 0) await confirmLosses(claim, losses);
  const volume = await requireInterimVolume(work, claim);
  await setRetainPolicy(objects, volume, {
    [RESTORED_SNAPSHOT]: snapshot.id,
    [RESTORED_WITHOUT]: String(losses.lost),
  });
  return updateOwedData(objects, record, { filled: volume.metadata.name });
}

/** Returns its node. The scheduler assigns one only after the volume exists. */
async function awaitHolder(work: PvcWork, record: OwedRecord, interim: KubePvc): Promise<string> {
  const { claim } = record;
  const { objects, call } = work;
  const { namespace, name } = interim.metadata;
  const path = podApiPath(interim);
  const doing = `making a new volume for ${pvcTitle(claim)}`;
  const create = async (): Promise<KubeObject> => {
    // The volume of an interrupted restore has its node already.
    const placement = await placeRestoringPod(objects, record, interim.spec.volumeName);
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

/** A volume that lacks the room is deleted, so that the other apps of its worker have that. */
async function explainFailedFill(work: PvcWork, pvc: PvcName, error: unknown): Promise<unknown> {
  if (!(error instanceof ProviderError)) return error;
  if (error.reason === "no-room") {
    await discardInterim(work, pvc);
    const remedy = `Grow the disk, and repeat the command: ${DOCS}/operations.md#grow-a-volume`;
    return new ProviderError("operation", error.what, remedy);
  }
  if (!DAMAGED_INDEX.test(error.what)) return error;
  const remedy =
    "The index of the repository may be damaged. Rebuild it, and repeat the command.\n  " +
    adviseResticCommand((await requireBucket(work)).repository, "repair index");
  return new ProviderError(error.reason, error.what, remedy);
}
