/** Finds out which volumes have survived, with or without the cluster's API. Changes nothing. */
import { posix } from "node:path";
import { vmHostName } from "../../base/clusterConfig";
import { ProviderError } from "../../base/errors";
import { localVolumeNode, observeLocalData } from "../../clients/apps/localData";
import type { VolumeData } from "../../clients/apps/localData";
import { pvcTitle } from "../../clients/kube/volumes";
import type { PersistentVolume } from "../../clients/kube/volumes";
import { CLAIM_DATA_SINCE } from "../../contract/claimBackups";
import { ownCommand } from "../../contract/commands";
import { isWorker } from "../../contract/names";
import { isVolumeDataGone } from "../appStatus";
import type { Context } from "../lifecycle/resource";
import { openWorkerDisks } from "../resources/member/workerDisks";

/** Where OpenEBS makes its volumes by default. */
const USUAL_DIRECTORY = "/var/openebs/local";

export interface SurveyedVolume {
  name: string;
  /** NAMESPACE/NAME. */
  claim: string;
  data: VolumeData["data"];
  /** Why only the user can replace the lost data. */
  doubt?: string | undefined;
  /** A restore or the user has chosen its data. */
  isFilled?: boolean;
  /** Only of a local volume. */
  node?: string | undefined;
  path?: string | undefined;
}

export interface LostStorage {
  /** The VMs that have lost their disks. */
  vms: readonly string[];
  /** No VM with an OSD has survived. */
  isCephLost: boolean;
  hasApi: boolean;
}

/** Judges the bound ones of these volumes by the disks of the workers. */
export async function surveyVolumes(
  context: Context,
  volumes: readonly PersistentVolume[],
  lost: LostStorage,
): Promise<SurveyedVolume[]> {
  const { pool } = context;
  const cluster = pool.cluster();
  const disks = openWorkerDisks(
    context,
    lost.hasApi ? (await cluster.observe(context)).nodes : new Map(),
  );
  const bound = volumes.filter(({ status }) => status.phase === "Bound");
  const seen = await observeLocalData(bound, disks);
  const lostNodes = lost.vms.map((vm) => vmHostName(cluster.config, vm));
  const asksCeph = lost.hasApi && pool.names().some((host) => pool.closed(host) === "forgotten");

  const judge = async (
    volume: PersistentVolume,
    node = "",
  ): Promise<Pick<SurveyedVolume, "data" | "doubt">> => {
    if (volume.spec.csi?.driver.endsWith(".csi.ceph.com")) {
      const isGone = lost.isCephLost || (asksCeph && (await isVolumeDataGone(context, volume)));
      return isGone ? { data: "gone", doubt: "Ceph must be repaired first" } : { data: "unknown" };
    }
    if (lostNodes.includes(node)) return { data: "gone" };
    const { data = "unknown", loss } = seen.get(volume) ?? {};
    if (loss?.cause !== "node left") return { data };
    return { data, doubt: `${node} has left the site, and may still have its data` };
  };
  const surveyed: SurveyedVolume[] = [];
  for (const volume of bound) {
    const { metadata, spec } = volume;
    const node = localVolumeNode(volume, disks.nodes);
    const place = { name: metadata.name, node, path: spec.local?.path };
    const isFilled = CLAIM_DATA_SINCE in metadata.annotations;
    surveyed.push({
      ...place,
      isFilled,
      claim: pvcTitle(spec.claimRef),
      ...(await judge(volume, node)),
    });
  }
  return surveyed;
}

export interface VolumeDirectory {
  volume: string;
  node: string;
  path: string;
}

/**
 * Looks on the workers for volumes that the cluster does not know: in `basePaths`, and beside the
 * `known` ones.
 */
export async function findVolumeDirectories(
  context: Context,
  names: readonly string[],
  known: readonly SurveyedVolume[],
  lostVms: readonly string[],
  basePaths: readonly string[],
): Promise<VolumeDirectory[]> {
  if (names.length === 0) return [];
  const beside = known.flatMap(({ path }) => (path ? posix.dirname(path) : []));
  const paths = [...new Set([USUAL_DIRECTORY, ...basePaths, ...beside])].flatMap((directory) =>
    names.map((name) => posix.join(directory, name)),
  );
  const disks = openWorkerDisks(context, new Map());
  const workers = Object.entries(disks.members).filter(
    ([vm, { role }]) => isWorker(role) && !lostVms.includes(vm),
  );
  const found = workers.map(async ([vm, member]) => {
    const answers = await disks.findPaths(vm, member, paths);
    if (!paths.every((path) => answers.has(path))) {
      throw new ProviderError(
        "guest",
        `${vm} may have the data of claims, but its disk cannot be read; nothing was changed`,
        "Start it, and repeat the command: " +
          ownCommand(`ssh ${member.host} systemctl start microvm@${vm}.service`),
      );
    }
    return paths
      .filter((path) => answers.get(path))
      .map((path) => ({ volume: posix.basename(path), node: member.hostName ?? vm, path }));
  });
  return (await Promise.all(found)).flat();
}
