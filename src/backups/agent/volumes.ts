/** Finds the files of a volume on this worker. */
import { existsSync, readFileSync } from "node:fs";
import { z } from "zod";
import { ProviderError } from "../../base/errors";
import { PollAgain, poll, within } from "../../base/wait";
import { buildHolderSpec } from "../clients/holder";
import type { KubeObject } from "../../clients/kube/objectClient";
import { podApiPath, podsApiPath } from "../../clients/kube/podPaths";
import { getPvc, localVolumePath, mountedPvcs } from "../../clients/kube/volumes";
import type { PersistentVolume } from "../../clients/kube/volumes";
import { HOLDER_LABEL } from "../contract/backups";
import { ifWorkerLockIsFree } from "./lock";
import type { Worker } from "./worker";

type Mounter = Pick<Worker, "objects" | "node" | "signal">;

const MOUNT_SECONDS = 300;
const WATCH_MS = 250;

/** A kubelet mounts a volume read-only for a pod that asks for that. */
export type VolumeAccess = "read" | "write";

const listMounts = (access: VolumeAccess = "read"): string[] =>
  readFileSync("/proc/self/mounts", "utf8")
    .split("\n")
    .map((line) => line.split(" "))
    .filter(([, , , options = ""]) => access === "read" || options.split(",").includes("rw"))
    .map(([, place = ""]) => place);

/** Where the kubelet has mounted a volume of the network. `pod`: the UID. Default: any pod. */
function findMount(
  { metadata }: PersistentVolume,
  access: VolumeAccess,
  pod?: string,
): string | undefined {
  return listMounts(access).find((place) => {
    const [, uid, name] =
      /\/kubelet\/pods\/([^/]+)\/volumes\/[^/]+\/([^/]+)(\/mount)?$/.exec(place) ?? [];
    return name === metadata.name && uid === (pod ?? uid);
  });
}

const refusal = z.object({ phase: z.literal("Failed"), message: z.string() });

/** A kubelet refuses a pod if its node lacks room for the requests, or is short of disk space. */
async function requireAdmitted({ objects, node }: Mounter, holder: KubeObject): Promise<void> {
  const { data } = refusal.safeParse((await objects.get(podApiPath(holder)))?.status);
  if (data === undefined) return;
  const what = `${node} has refused the pod that mounts the volume: ${data.message}`;
  throw new ProviderError("operation", what);
}

/** The directory of a volume. Waits until the kubelet has mounted one of the network. */
export function awaitVolumeDirectory(
  worker: Mounter,
  volume: PersistentVolume,
  holder?: KubeObject,
): Promise<string> {
  const { node, signal } = worker;
  const { name } = volume.metadata;
  const local = localVolumePath(volume);
  if (local !== undefined && !existsSync(local)) {
    throw new ProviderError("operation", `${node} does not have its directory ${local}`);
  }
  const late = new ProviderError("deadline", `${node} has not mounted the volume ${name} in time`);
  const pace = { ...within({ deadline: 0, signal }, MOUNT_SECONDS), name, pauseMs: 250 };
  return poll(pace, async () => {
    const directory = local ?? findMount(volume, "read", holder?.metadata.uid);
    if (directory === undefined && holder !== undefined) await requireAdmitted(worker, holder);
    return directory ?? new PollAgain(late);
  });
}

export interface OpenVolume {
  directory: string;
  /** Also aborts if the volume is unmounted. */
  signal: AbortSignal;
  close: () => Promise<unknown>;
}

/** If no pod has the volume mounted with this access, a holder does that until it is closed. */
export async function openVolumeDirectory(
  worker: Mounter,
  volume: PersistentVolume,
  access: VolumeAccess,
): Promise<OpenVolume> {
  const { objects, node } = worker;
  const isLocal = localVolumePath(volume) !== undefined;
  const { namespace, name } = volume.spec.claimRef;
  const mounted = isLocal ? undefined : findMount(volume, access);
  const holder =
    isLocal || mounted !== undefined
      ? undefined
      : await objects.create(podsApiPath(namespace), {
          metadata: { generateName: "backup-holder-", labels: { [HOLDER_LABEL]: node } },
          spec: buildHolderSpec(name, { nodeName: node, tolerations: [{ operator: "Exists" }] }),
        });
  let watch: NodeJS.Timeout | undefined;
  const close = async (): Promise<void> => {
    clearInterval(watch);
    if (holder !== undefined) await objects.delete(podApiPath(holder), holder.metadata.uid);
  };
  try {
    const directory = mounted ?? (await awaitVolumeDirectory(worker, volume, holder));
    // restic's own mount would keep the volume from following its pod to another worker.
    const gone = new AbortController();
    watch = setInterval(() => {
      if (isLocal || listMounts().includes(directory)) return;
      gone.abort(new Error("its volume was unmounted meanwhile"));
    }, WATCH_MS);
    return { directory, signal: AbortSignal.any([worker.signal, gone.signal]), close };
  } catch (error) {
    await close();
    throw error;
  }
}

/** The holder of a killed backup would keep its volume from the pods of other workers. */
export async function deleteLeftHolders(worker: Worker): Promise<void> {
  const { objects, node } = worker;
  const labelSelector = `${HOLDER_LABEL}=${node}`;
  for (const pod of await objects.list("/api/v1/pods", { labelSelector })) {
    const [name = ""] = mountedPvcs(pod);
    const pvc = await getPvc(objects, { ...pod.metadata, name });
    await ifWorkerLockIsFree(worker, pvc?.spec.volumeName ?? name, () =>
      objects.delete(podApiPath(pod), pod.metadata.uid),
    );
  }
}
