/**
 * Gives a claim a directory that a worker has: it makes a volume for the directory, and reattaches
 * that. The volume gets the name of the directory, by which the backups know it.
 */
import { z } from "zod";
import { ProviderError } from "../../../base/errors";
import { PollAgain, poll, within } from "../../../base/wait";
import type { Limits } from "../../../base/wait";
import type { VolumeDirectory } from "../../../clients/apps/directories";
import { localVolumeNode } from "../../../clients/apps/localData";
import { ifNotFound } from "../../../clients/kube/failure";
import { KubeRestClient } from "../../../clients/kube/objectClient";
import type { KubeRequestSender } from "../../../clients/kube/objectClient";
import {
  isVolumeBound,
  isProvisionedName,
  FORMER_RECLAIM_LABEL,
  PV_API,
  getPersistentVolume,
  getPvc,
  listPersistentVolumes,
  listVolumeClaims,
  patchObject,
  pvApiPath,
  pvcTitle,
} from "../../../clients/kube/volumes";
import type { KubePvc, PersistentVolume, PvcName } from "../../../clients/kube/volumes";
import { CLAIM_DATA_SINCE, REATTACHED } from "../../../contract/claimBackups";
import { ownCommand } from "../../../contract/commands";
import type { Context } from "../../../provider/lifecycle/resource";
import { setRetainPolicy } from "../../../clients/kube/retain";
import { observeVolumeData } from "../../../observation/apps";
import { findStrayDirectories, requireOneDirectory } from "../../../observation/directories";
import { pvsNamed } from "../../stack/releasedVolumes";
import { refuseMove } from "./choice";
import { reattachVolume } from "./reattach";
import type { ReattachRequest, ReattachResult } from "./reattach";

/** A claim that was reattached no longer names its provisioner. */
const OPENEBS = "openebs.io/local";
const SETTLE_SECONDS = 600;
/** No claim has this UID, so Kubernetes calls the volume released. */
const NO_CLAIM = "00000000-0000-0000-0000-000000000000";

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
  // An interrupted command can have left the claim without its volume.
  const lost = (await listVolumeClaims(objects)).find(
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
    return { ...directory, claim: wanted ?? lost?.metadata ?? refuseWithoutClaim(name) };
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

function refuseWithoutClaim(name: string): never {
  const remedy = `Name its PVC: ${ownCommand(`reattach ${name} --pvc NAMESPACE/NAME`)}`;
  throw new ProviderError("input", `the cluster does not know the PVC of ${name}`, remedy);
}

/** Can be repeated. The volume that the claim has until then is retained. */
export async function adoptVolumeDirectory(
  api: KubeRequestSender,
  limits: Limits,
  adoption: Adoption,
  dialog: Pick<ReattachRequest, "confirm" | "status" | "isDataGone">,
): Promise<ReattachResult> {
  const objects = new KubeRestClient(api, limits);
  const { volume: name, node } = adoption;
  const former = await getPersistentVolume(objects, name);
  if (former !== undefined) refuseMove(former, adoption.claim);
  if (former === undefined || (localVolumeNode(former, new Map()) ?? node) !== node) {
    const claim = await requireClaimAndNode(objects, adoption);
    if (former !== undefined) await removeVolumeObject(objects, former);
    await objects.create(PV_API, volumeForDirectory(claim, adoption, former));
  }
  await poll({ ...within(limits, SETTLE_SECONDS), name, pauseMs: 250 }, async () => {
    const isNew = (await getPersistentVolume(objects, name))?.status.phase === "Pending";
    const late = new ProviderError("deadline", `timed out waiting for the volume ${name}`);
    return isNew ? new PollAgain(late) : undefined;
  });
  // After a no, the directory belongs to no claim, as before.
  const confirm: ReattachRequest["confirm"] = (...question) =>
    dialog.confirm(...question).catch(async (error: unknown) => {
      const made = former === undefined && (await getPersistentVolume(objects, name));
      if (made) await removeVolumeObject(objects, made);
      throw error;
    });
  return reattachVolume(api, limits, { ...dialog, name, claim: adoption.claim, confirm });
}

async function requireClaimAndNode(objects: KubeRestClient, adoption: Adoption): Promise<KubePvc> {
  const { volume, node, path } = adoption;
  const title = pvcTitle(adoption.claim);
  const then = `and run up. Then: ${ownCommand(`reattach ${volume} --pvc ${title}`)}`;
  const claim = await getPvc(objects, adoption.claim);
  if (claim === undefined) {
    const what = `no app has made the PVC ${title}. The data stays in ${path} on ${node}`;
    throw new ProviderError("input", what, `If you need it, commit that PVC, ${then}`);
  }
  if ((await objects.get(`/api/v1/nodes/${node}`)) !== undefined) return claim;
  const what = `${node} has the data of ${title}, but runs no pods`;
  throw new ProviderError("input", what, `Make it a worker, ${then}`);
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

/** A released volume of the claim. If the claim names it already, Kubernetes binds both again. */
function volumeForDirectory(
  { metadata, spec }: KubePvc,
  { volume, node, path }: Adoption,
  former: PersistentVolume | undefined,
): object {
  const onNode = { key: "kubernetes.io/hostname", operator: "In", values: [node] };
  const provisioner = metadata.annotations["volume.kubernetes.io/storage-provisioner"];
  const { namespace, name } = former?.spec.claimRef ?? metadata;
  const uid = spec.volumeName === volume ? metadata.uid : NO_CLAIM;
  return {
    metadata: {
      name: volume,
      labels: { [FORMER_RECLAIM_LABEL]: "Delete", ...former?.metadata.labels },
      annotations: {
        "pv.kubernetes.io/provisioned-by": provisioner ?? OPENEBS,
        [CLAIM_DATA_SINCE]: metadata.creationTimestamp,
        [REATTACHED]: "true",
        ...former?.metadata.annotations,
      },
    },
    spec: {
      accessModes: spec["accessModes"],
      capacity: resources.parse(spec["resources"]).requests,
      claimRef: { namespace, name, uid },
      local: { path },
      nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [onNode] }] } },
      persistentVolumeReclaimPolicy: "Retain",
      storageClassName: spec["storageClassName"],
    },
  };
}
