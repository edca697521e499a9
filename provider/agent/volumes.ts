/** Finds the files of a volume on this worker, and the containers that write to them. */
import { existsSync, readFileSync } from "node:fs";
import { z } from "zod";
import { ProviderError } from "../../base/errors";
import { PollAgain, poll, within } from "../../base/wait";
import { buildHolderSpec } from "../../clients/backups/holder";
import { mayWriteTo, nodeOfPod } from "../../clients/backups/placement";
import { podApiPath, podsApiPath } from "../../clients/kube/podPaths";
import { getPvc, localVolumePath, mountedClaims } from "../../clients/kube/volumes";
import type { PersistentVolume, PvcName } from "../../clients/kube/volumes";
import { HOLDER_LABEL } from "../../contract/backups";
import { ifWorkerLockIsFree } from "./lock";
import { NotOneMoment } from "./moment/capture";
import { workUntil } from "./room";
import type { Worker } from "./worker";

const MOUNT_SECONDS = 300;

const listMounts = (): string[] =>
  readFileSync("/proc/self/mounts", "utf8")
    .split("\n")
    .map((line) => line.split(" ")[1] ?? "");

/** Where the kubelet has mounted a volume of the network. `pod`: the UID. Default: any pod. */
function findMount({ metadata }: PersistentVolume, pod?: string): string | undefined {
  return listMounts().find((place) => {
    const [, uid, name] =
      /\/kubelet\/pods\/([^/]+)\/volumes\/[^/]+\/([^/]+)(\/mount)?$/.exec(place) ?? [];
    return name === metadata.name && uid === (pod ?? uid);
  });
}

/** The directory of a volume. Waits until the kubelet has mounted one of the network. */
export function awaitVolumeDirectory(
  { node, signal }: Worker,
  volume: PersistentVolume,
  pod?: string,
): Promise<string> {
  const { name } = volume.metadata;
  const local = localVolumePath(volume);
  if (local !== undefined && !existsSync(local)) {
    throw new ProviderError("operation", `${node} does not have its directory ${local}`);
  }
  const late = new ProviderError("deadline", `${node} has not mounted the volume ${name} in time`);
  const pace = { ...within({ deadline: 0, signal }, MOUNT_SECONDS), name, pauseMs: 250 };
  return poll(pace, () => Promise.resolve(local ?? findMount(volume, pod) ?? new PollAgain(late)));
}

/** Runs the work with the directory of a volume. If no pod has it mounted, a holder does that. */
export async function withVolumeDirectory<T>(
  worker: Worker,
  volume: PersistentVolume,
  work: (directory: string, signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const isLocal = localVolumePath(volume) !== undefined;
  const workOn = async (pod?: string): Promise<T> => {
    const directory = await awaitVolumeDirectory(worker, volume, pod);
    // restic's own mount would keep the volume from following its pod to another worker.
    const isGone = (): boolean => !isLocal && !listMounts().includes(directory);
    return workUntil(isGone, (gone) =>
      work(directory, AbortSignal.any([worker.signal, gone])).finally(() => {
        if (gone.aborted) throw new Error("its volume was unmounted meanwhile");
      }),
    );
  };
  if (isLocal || findMount(volume) !== undefined) return workOn();
  const { objects, node } = worker;
  const { namespace, name } = volume.spec.claimRef;
  const holder = await objects.create(podsApiPath(namespace), {
    metadata: { generateName: "backup-holder-", labels: { [HOLDER_LABEL]: node } },
    spec: buildHolderSpec(name, { nodeName: node, tolerations: [{ operator: "Exists" }] }),
  });
  try {
    return await workOn(holder.metadata.uid);
  } finally {
    await objects.delete(podApiPath(holder), holder.metadata.uid);
  }
}

/** The holder of a killed backup would keep its volume from the pods of other workers. */
export async function deleteLeftHolders(worker: Worker): Promise<void> {
  const { objects, node } = worker;
  const labelSelector = `${HOLDER_LABEL}=${node}`;
  for (const pod of await objects.list("/api/v1/pods", { labelSelector })) {
    const [name = ""] = mountedClaims(pod);
    const claim = await getPvc(objects, { ...pod.metadata, name });
    await ifWorkerLockIsFree(worker, claim?.spec.volumeName ?? name, () =>
      objects.delete(podApiPath(pod), pod.metadata.uid),
    );
  }
}

const containers = z.array(z.object({ containerID: z.string().optional() })).default([]);
const podStatus = z.object({
  phase: z.string().default(""),
  containerStatuses: containers,
  initContainerStatuses: containers,
  ephemeralContainerStatuses: containers,
});

/** The IDs of the containers that write to the PVC. Throws if one is on another worker. */
export async function listWriters({ objects, node }: Worker, claim: PvcName): Promise<string[]> {
  const pods = await objects.list(podsApiPath(claim.namespace));
  return pods.flatMap((pod) => {
    if (!mayWriteTo(pod, claim.name)) return [];
    const { phase, ...lists } = podStatus.parse(pod.status);
    if (nodeOfPod(pod) === node) {
      const ids = Object.values(lists).flatMap((list) => list.map((one) => one.containerID));
      return ids.flatMap((id) => id?.split("://")[1] ?? []);
    }
    if (phase !== "Running") return [];
    throw new NotOneMoment("writer", `it is in use on ${node} and on ${nodeOfPod(pod)}`);
  });
}
