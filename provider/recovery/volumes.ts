/** Finds out which volumes have survived, with or without the cluster's API. Changes nothing. */
import { posix } from "node:path";
import { vmHostName } from "../../base/clusterConfig";
import { isOnRbd } from "../../clients/apps/claims";
import { localVolumeNode, observeLocalData } from "../../clients/apps/localData";
import type { VolumeData } from "../../clients/apps/localData";
import { pvcTitle } from "../../clients/kube/volumes";
import type { PersistentVolume } from "../../clients/kube/volumes";
import { isWorker } from "../../contract/names";
import type { Context } from "../lifecycle/resource";
import { openWorkerDisks } from "../resources/member/workerDisks";

/** Where OpenEBS makes its volumes by default. */
const USUAL_DIRECTORY = "/var/openebs/local";

export interface SurveyedVolume {
  name: string;
  /** NAMESPACE/NAME. */
  claim: string;
  data: VolumeData["data"];
  /** Only of a local volume. */
  node?: string | undefined;
  path?: string | undefined;
}

export interface LostStorage {
  /** The VMs that have lost their disks. */
  vms: readonly string[];
  /** No VM with an OSD has survived. */
  isCephLost: boolean;
}

/** Judges the bound ones of these volumes by the disks of the workers. */
export async function surveyVolumes(
  context: Context,
  volumes: readonly PersistentVolume[],
  lost: LostStorage,
): Promise<SurveyedVolume[]> {
  const { config } = context.pool.cluster();
  const bound = volumes.filter(({ status }) => status.phase === "Bound");
  const seen = await observeLocalData(bound, openWorkerDisks(context, new Map()));
  const lostNodes = lost.vms.map((vm) => vmHostName(config, vm));
  return bound.map((volume) => {
    const node = localVolumeNode(volume, new Map());
    const isLost = isOnRbd(volume) ? lost.isCephLost : lostNodes.includes(node ?? "");
    const { data = "unknown", loss } = seen.get(volume) ?? {};
    // A node that the site lacks may be managed by hand, or have a retained image.
    const ofDisk = loss?.cause === "node left" ? "unknown" : data;
    return {
      name: volume.metadata.name,
      claim: pvcTitle(volume.spec.claimRef),
      data: isLost ? "gone" : ofDisk,
      node,
      path: volume.spec.local?.path,
    };
  });
}

export interface VolumeDirectory {
  volume: string;
  node: string;
  path: string;
}

/** Looks on the workers for volumes that the cluster does not know, beside the `known` ones. */
export async function findVolumeDirectories(
  context: Context,
  names: readonly string[],
  known: readonly SurveyedVolume[],
): Promise<VolumeDirectory[]> {
  if (names.length === 0) return [];
  const beside = known.flatMap(({ path }) => (path ? posix.dirname(path) : []));
  const paths = [...new Set([USUAL_DIRECTORY, ...beside])].flatMap((directory) =>
    names.map((name) => posix.join(directory, name)),
  );
  const disks = openWorkerDisks(context, new Map());
  const workers = Object.entries(disks.members).filter(([, { role }]) => isWorker(role));
  const found = workers.map(async ([vm, member]) =>
    [...(await disks.findPaths(vm, member, paths))]
      .filter(([, exists]) => exists)
      .map(([path]) => ({ volume: posix.basename(path), node: member.hostName ?? vm, path })),
  );
  return (await Promise.all(found)).flat();
}
