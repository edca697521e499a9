/** Gives a claim another volume without a backup: an empty one, or a surviving directory. */
import { z } from "zod";
import { ProviderError, UnconfirmedLoss } from "../../base/errors";
import { PollAgain, poll, within } from "../../base/wait";
import { isConflict } from "../../clients/kube/failure";
import type { KubeRequestSender } from "../../clients/kube/objectClient";
import {
  PV_API,
  claimsApiPath,
  getPersistentVolume,
  getPvc,
  isVolumeReleased,
  patchObject,
  pvcApiPath,
  pvcTitle,
} from "../../clients/kube/volumes";
import type { KubePvc, PersistentVolume, PvcName } from "../../clients/kube/volumes";
import { fromJson } from "../../contract/json";
import { mountedClaims, podApiPath, podsApiPath } from "../claims/pods";
import type { ClaimWork } from "../claims/pods";
import { reattachVolume } from "../resources/retention/reattach";
import { savedClaimSchema, toSavedClaim } from "../resources/retention/savedClaim";
import type { PodUsingPvc } from "../resources/retention/reattach";
import { setRetainPolicy } from "../resources/retention/retain";
import type { VolumeDirectory } from "./volumes";

/** Annotates a lost volume with its claim, so that a repeated command can create that again. */
const SAVED_CLAIM = "pulumi-microvm/saved-claim";
const STEP_SECONDS = 600;
/** No claim has this UID, so Kubernetes calls the volume released. */
const NO_CLAIM = "00000000-0000-0000-0000-000000000000";

const pollPace = ({ call }: ClaimWork, name: PvcName) => ({
  ...within(call, STEP_SECONDS),
  name: pvcTitle(name),
  pauseMs: 500,
});
const waitingFor = (what: string): PollAgain =>
  new PollAgain(new ProviderError("deadline", `timed out waiting for ${what}`));

/** Makes the claim again without its lost volume, which is retained. Helm would not do that. */
export async function startClaimEmpty(
  work: ClaimWork,
  name: PvcName,
  lost: PersistentVolume,
): Promise<void> {
  const { objects } = work;
  const isOld = (claim: KubePvc | undefined): claim is KubePvc =>
    claim?.spec.volumeName === lost.metadata.name;
  let saved = fromJson(savedClaimSchema, lost.metadata.annotations[SAVED_CLAIM]);
  const claim = await getPvc(objects, name);
  if (isOld(claim)) {
    saved = toSavedClaim(claim);
    await setRetainPolicy(objects, lost, { [SAVED_CLAIM]: JSON.stringify(saved) });
    await objects.delete(pvcApiPath(name), claim.metadata.uid);
    for (const pod of await objects.list(podsApiPath(name.namespace))) {
      if (mountedClaims(pod).includes(name.name)) {
        await objects.delete(podApiPath(pod), pod.metadata.uid);
      }
    }
    await poll(pollPace(work, name), async () =>
      isOld(await getPvc(objects, name)) ? waitingFor(`the end of ${pvcTitle(name)}`) : undefined,
    );
  }
  if (saved === undefined) return;
  const { metadata, spec, managedFields } = saved;
  try {
    const unbound = { ...spec, volumeName: undefined };
    await objects.create(claimsApiPath(name.namespace), { metadata, spec: unbound });
    await patchObject(objects, pvcApiPath(name), { metadata: { managedFields } });
  } catch (error) {
    // A StatefulSet or Flux has made it first.
    if (!isConflict(error)) throw error;
  }
}

/** Makes the directory a released volume of the claim, and reattaches that. */
export async function adoptVolumeDirectory(
  api: KubeRequestSender,
  work: ClaimWork,
  name: PvcName,
  directory: VolumeDirectory,
): Promise<void> {
  const { objects, call } = work;
  const { volume, node, path } = directory;
  const present = await getPersistentVolume(objects, volume);
  const claim = await getPvc(objects, name);
  if (present === undefined) {
    if (claim === undefined) {
      throw new ProviderError(
        "input",
        `no app has made the claim ${pvcTitle(name)}. Its data stays in ${path} on ${node}`,
      );
    }
    await objects.create(PV_API, releasedVolumeFor(claim, directory));
  }
  await poll(pollPace(work, name), async () => {
    const made = await getPersistentVolume(objects, volume);
    const isWaiting = made?.spec.claimRef.uid === NO_CLAIM && !isVolumeReleased(made);
    return isWaiting ? waitingFor(`the volume ${volume}`) : undefined;
  });
  const confirm = (title: string, pods: readonly PodUsingPvc[]): Promise<void> => {
    const bare = pods.find(({ controller }) => controller === undefined);
    if (bare === undefined) return Promise.resolve();
    throw new UnconfirmedLoss(
      `the pod ${bare.name} uses ${title}, and nothing would make it again`,
    );
  };
  await reattachVolume(api, call, { name: volume, confirm, status: call.status });
}

const resources = z.object({ requests: z.object({ storage: z.string() }) });

function releasedVolumeFor({ metadata, spec }: KubePvc, directory: VolumeDirectory): object {
  const onNode = { key: "kubernetes.io/hostname", operator: "In", values: [directory.node] };
  const provisioner = metadata.annotations["volume.kubernetes.io/storage-provisioner"];
  return {
    metadata: {
      name: directory.volume,
      annotations: { "pv.kubernetes.io/provisioned-by": provisioner },
    },
    spec: {
      accessModes: spec["accessModes"],
      capacity: resources.parse(spec["resources"]).requests,
      claimRef: { namespace: metadata.namespace, name: metadata.name, uid: NO_CLAIM },
      local: { path: directory.path },
      nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [onNode] }] } },
      persistentVolumeReclaimPolicy: "Retain",
      storageClassName: spec["storageClassName"],
    },
  };
}
