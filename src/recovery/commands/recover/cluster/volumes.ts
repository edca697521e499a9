/** Finds out which volumes have survived, with or without the cluster's API. Changes nothing. */
import { vmHostName } from "../../../../base/clusterConfig";
import { localVolumeNode, observeLocalData } from "../../../../pvcs/clients/localData";
import type { VolumeData } from "../../../../pvcs/clients/localData";
import { readNotedGeneration } from "../../../../backups/rules/generations";
import { volumeDataSince } from "../../../../backups/rules/history";
import { isProvisionedName, pvcTitle } from "../../../../clients/kube/volumes";
import type { PersistentVolume } from "../../../../clients/kube/volumes";
import { PVC_DATA_SINCE, RESTORED_SNAPSHOT } from "../../../../backups/contract/pvcBackups";
import type { Context } from "../../../../provider/lifecycle/resource";
import { openWorkerDisks } from "../../../../observation/workerDisks";
import { isVolumeDataGone } from "../../../../observation/apps";
import { isOnCeph } from "./ceph";

export interface SurveyedVolume {
  name: string;
  /** A static volume can be made again under its name, but not with this. */
  uid: string;
  /** NAMESPACE/NAME. */
  pvc: string;
  /** `gone`: its own node does not have it. */
  data: VolumeData["data"];
  /** Why only the user can replace the lost data. */
  doubt?: "Ceph lost" | "Ceph down" | "worker left" | undefined;
  /** When it became the PVC's volume, in milliseconds since the epoch. */
  since: number;
  /** 0 if no command has noted one. */
  generation: number;
  /** A restore or the user has chosen its data. */
  isChosen: boolean;
  /** The ID of the snapshot that has filled it. */
  restoredFrom?: string | undefined;
  /** Only of a local volume. */
  node?: string | undefined;
  /** A kubelet would mount it, even if its data is lost. */
  isMountable?: boolean;
}

export interface LostStorage {
  /** The VMs that have lost their disks. */
  vms: readonly string[];
  /** No OSD or no monitor has survived. */
  isCephLost: boolean;
  hasApi: boolean;
}

/** Judges these volumes by the disks of the workers. */
export async function surveyVolumes(
  context: Context,
  volumes: readonly PersistentVolume[],
  lost: LostStorage,
): Promise<SurveyedVolume[]> {
  const { pool } = context;
  const cluster = pool.cluster();
  const disks = lost.hasApi
    ? openWorkerDisks(context, (await cluster.observe(context)).nodes)
    : { ...openWorkerDisks(context, new Map()), listVolumes: undefined };
  const seen = await observeLocalData(volumes, disks);
  const lostNodes = lost.vms.map((vm) => vmHostName(cluster.config, vm));
  const asksCeph = lost.hasApi && pool.names().some((host) => pool.closed(host) === "forgotten");

  const judge = async (
    volume: PersistentVolume,
    node = "",
  ): Promise<Pick<SurveyedVolume, "data" | "doubt">> => {
    if (isOnCeph(volume)) {
      if (lost.isCephLost) return { data: "gone", doubt: "Ceph lost" };
      const isDown = asksCeph && (await isVolumeDataGone(context, volume));
      return isDown ? { data: "gone", doubt: "Ceph down" } : { data: "unknown" };
    }
    if (lostNodes.includes(node)) return { data: "gone" };
    const { data = "unknown", loss } = seen.get(volume) ?? {};
    if (loss?.cause === "node left") return { data: "gone", doubt: "worker left" };
    return { data: loss ? "gone" : data };
  };
  const surveyed: SurveyedVolume[] = [];
  for (const volume of volumes) {
    const { metadata, spec } = volume;
    const node = localVolumeNode(volume, disks.nodes);
    const verdict = await judge(volume, node);
    surveyed.push({
      name: metadata.name,
      uid: metadata.uid,
      node,
      since: volumeDataSince(volume),
      generation: readNotedGeneration(volume),
      isChosen: PVC_DATA_SINCE in metadata.annotations,
      restoredFrom: metadata.annotations[RESTORED_SNAPSHOT],
      pvc: pvcTitle(spec.claimRef),
      ...verdict,
      // Only a provisioner makes the directory of such a volume, and only once.
      isMountable: verdict.data !== "gone" || !spec.local || !isProvisionedName(metadata.name),
    });
  }
  return surveyed;
}
