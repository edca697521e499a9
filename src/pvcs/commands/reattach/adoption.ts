/**
 * Makes a volume for a directory that a worker has, so that a PVC can get it. The volume gets the
 * name of the directory, by which the backups know it.
 */
import { z } from "zod";
import { ProviderError } from "../../../base/errors";
import type { VolumeDirectory } from "../../clients/directories";
import { localVolumeNode } from "../../clients/localData";
import { ifNotFound } from "../../../clients/kube/failure";
import type { KubeRestClient, ObjectApi } from "../../../clients/kube/objectClient";
import {
  isVolumeBound,
  isProvisionedName,
  PV_API,
  getPersistentVolume,
  getPvc,
  listPersistentVolumes,
  listPvcs,
  patchObject,
  pvApiPath,
  pvcTitle,
} from "../../../clients/kube/volumes";
import { FORMER_RECLAIM_LABEL } from "../../contract/retention";
import type { PersistentVolume, PvcName } from "../../../clients/kube/volumes";
import { getOwedData, updateOwedData } from "../../clients/owed/records";
import type { OwedRecord, OwedWork } from "../../clients/owed/records";
import { readOwedPvc } from "../../clients/owed/savedPvc";
import { PVC_DATA_SINCE, REATTACHED } from "../../../backups/contract/pvcBackups";
import { ownCommand } from "../../../contract/commands";
import type { SavedPvc } from "../../contract/owedData";
import type { Context } from "../../../provider/lifecycle/resource";
import { setRetainPolicy } from "../../clients/retain";
import { observeVolumeData } from "../../../observation/apps";
import { findStrayDirectories, requireOneDirectory } from "../../observation/directories";
import { pvsNamed } from "../releasedVolumes";
import { refuseMove } from "./choice";

const PROVISIONED_BY = "pv.kubernetes.io/provisioned-by";
const OPENEBS = "openebs.io/local";
/** No PVC has this UID, so Kubernetes calls the volume released. */
const NO_PVC = "00000000-0000-0000-0000-000000000000";

export interface Adoption extends Pick<VolumeDirectory, "volume" | "node" | "path"> {
  claim: PvcName;
}

/**
 * Finds the directory that an argument of `reattach` means: one without a volume, or one whose
 * volume names another node. Undefined if it means neither.
 */
export async function findAdoption(
  context: Context,
  name: string,
  wanted: PvcName | undefined,
): Promise<Adoption | undefined> {
  const cluster = context.pool.cluster();
  const objects = cluster.objects(context);
  // The object of its volume can have been deleted.
  const lost = (await listPvcs(objects)).find(
    ({ metadata, spec, status }) =>
      status.phase === "Lost" && [pvcTitle(metadata), spec.volumeName].includes(name),
  );
  const volumeName = lost?.spec.volumeName ?? name;
  const all = await listPersistentVolumes(objects);
  const named = pvsNamed(all, volumeName);
  if (named.length === 0 && isProvisionedName(volumeName)) {
    const search = await findStrayDirectories(context, "whole");
    const isFound = search.directories.some(({ volume }) => volume === volumeName);
    if (!isFound && volumeName !== name) return undefined;
    const directory = requireOneDirectory(search, volumeName);
    return { ...directory, claim: wanted ?? lost?.metadata ?? refuseWithoutPvc(name) };
  }
  const isMove = wanted !== undefined && pvcTitle(wanted) !== name;
  const volume = named.find((one) => named.length === 1 || (isVolumeBound(one) && !isMove));
  const vm = volume && (await observeVolumeData(context, volume)).foundOn;
  if (volume?.spec.local === undefined || vm === undefined) return undefined;
  return {
    claim: wanted ?? volume.spec.claimRef,
    volume: volume.metadata.name,
    node: cluster.config.members[vm]?.hostName ?? vm,
    path: volume.spec.local.path,
  };
}

function refuseWithoutPvc(name: string): never {
  const remedy = `Name its PVC: ${ownCommand(`reattach ${name} --pvc NAMESPACE/NAME`)}`;
  throw new ProviderError("input", `the cluster does not know the PVC of ${name}`, remedy);
}

/** Throws unless the PVC can get the directory. Returns whether that has its volume already. */
export async function requireAdoption(objects: ObjectApi, adoption: Adoption): Promise<boolean> {
  const { claim, volume, node, path } = adoption;
  const former = await getPersistentVolume(objects, volume);
  if (former !== undefined) refuseMove(former, claim);
  if (former !== undefined && isOnNode(former, node)) return true;
  const title = pvcTitle(claim);
  const then = `and run up. Then: ${ownCommand(`reattach ${volume} --pvc ${title}`)}`;
  if (!(await getPvc(objects, claim)) && !(await getOwedData(objects, claim))?.saved) {
    const what = `no app has made the PVC ${title}. The data stays in ${path} on ${node}`;
    throw new ProviderError("input", what, `If you need it, commit that PVC, ${then}`);
  }
  if ((await objects.get(`/api/v1/nodes/${node}`)) !== undefined) return false;
  const what = `${node} has the data of ${title}, but runs no pods`;
  throw new ProviderError("input", what, `Make it a worker, ${then}`);
}

const isOnNode = (volume: PersistentVolume, node: string): boolean =>
  (localVolumeNode(volume, new Map()) ?? node) === node;

/** Makes a released volume for the directory that a held PVC is owed, and records its name. */
export async function makeVolumeForDirectory(
  { objects }: OwedWork,
  record: OwedRecord,
  directory: Omit<Adoption, "claim">,
): Promise<OwedRecord> {
  const adoption = { ...directory, claim: record.claim };
  if (!(await requireAdoption(objects, adoption))) {
    const former = await getPersistentVolume(objects, directory.volume);
    const like = former ?? (await getPersistentVolume(objects, record.former ?? directory.volume));
    const spec = (await readOwedPvc(objects, record)) ?? {};
    if (former !== undefined) await removeVolumeObject(objects, former);
    await objects.create(PV_API, volumeForDirectory(spec, adoption, former, like));
  }
  return updateOwedData(objects, record, { filled: directory.volume });
}

/** A volume cannot change its node. With the policy Retain, its removal leaves the directory. */
async function removeVolumeObject(
  objects: KubeRestClient,
  volume: PersistentVolume,
): Promise<void> {
  const path = pvApiPath(volume);
  await setRetainPolicy(objects, volume);
  await objects.delete(path, volume.metadata.uid);
  await patchObject(objects, path, { metadata: { finalizers: null } }).catch(ifNotFound(undefined));
}

const resources = z.object({ requests: z.object({ storage: z.string() }) });

/** `former`: its volume on another node. `like`: a volume of the same provisioner. */
function volumeForDirectory(
  spec: SavedPvc["spec"],
  { claim, volume, node, path }: Adoption,
  former: PersistentVolume | undefined,
  like: PersistentVolume | undefined,
): object {
  const onNode = { key: "kubernetes.io/hostname", operator: "In", values: [node] };
  const { namespace, name } = former?.spec.claimRef ?? claim;
  return {
    metadata: {
      name: volume,
      labels: { [FORMER_RECLAIM_LABEL]: "Delete", ...former?.metadata.labels },
      annotations: {
        [PROVISIONED_BY]: like?.metadata.annotations[PROVISIONED_BY] ?? OPENEBS,
        [PVC_DATA_SINCE]: new Date().toISOString(),
        [REATTACHED]: "true",
        ...former?.metadata.annotations,
      },
    },
    spec: {
      accessModes: spec["accessModes"],
      capacity: resources.parse(spec["resources"]).requests,
      claimRef: { namespace, name, uid: NO_PVC },
      local: { path },
      nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [onNode] }] } },
      persistentVolumeReclaimPolicy: "Retain",
      storageClassName: spec["storageClassName"],
    },
  };
}
