/**
 * Gives a released volume to a claim: to the one that had it, or to any other.
 *
 * Example: shop/data had the volume A and was deleted. Flux has made it again, with the empty
 * volume B, which a pod uses. A claim cannot change its volume, so the steps are:
 * 1. Retain B.
 * 2. Reserve A for the name shop/data, and save the new claim on A.
 * 3. Delete the claim, and the pods that keep it from going.
 * 4. Create it as it was saved, with `volumeName: A`. All that Flux or Helm states stays the same.
 * 5. When it is bound, give its fields back to their managers, and remove the saved claim.
 *
 * A claim that is being deleted, and that only its pods hold, gets its own volume again. That
 * volume is retained first. Then the claim is saved on it, the pods end, and step 2 follows.
 *
 * The pods may hold other claims that are being deleted. Their volumes are retained first too.
 *
 * Each round reads the cluster and takes the next step. So a repeated command continues, and a
 * claim that a StatefulSet makes between the steps 3 and 4 is handled like any other.
 *
 * Each deletion names the UID that the round has checked, so the API server refuses it for any
 * other object.
 */
import { ProviderError } from "../../../base/errors";
import { PollAgain, poll } from "../../../base/wait";
import type { RetryAttempt, Limits } from "../../../base/wait";
import { isConflict } from "../../../clients/kube/failure";
import { describeRetainedClaim, holdsClaim, isHolderPod } from "../../../clients/kube/heldClaims";
import { KubeRestClient } from "../../../clients/kube/objectClient";
import type { KubeRequestSender } from "../../../clients/kube/objectClient";
import { parsePod } from "../../../clients/kube/objects";
import type { Pod } from "../../../clients/kube/objects";
import { podsApiPath } from "../../../clients/kube/podPaths";
import { setRetainPolicy } from "../../../clients/kube/retain";
import {
  pvcApiPath,
  pvcTitle,
  getPvc,
  isVolumeReleased,
  isPvReserved,
  hasRetainPolicy,
  listDeletedClaims,
  listPersistentVolumes,
  patchObject,
  pvApiPath,
} from "../../../clients/kube/volumes";
import type { KubePvc, PvcName, PersistentVolume } from "../../../clients/kube/volumes";
import type { DeletedClaim } from "../../../contract/deletedClaims";
import {
  PV_REATTACHING,
  REPLACED_BY,
  isVolumeReattaching,
  requireOnePv,
  refuseVolumeWithoutNode,
  pvsNamed,
} from "../../stack/releasedVolumes";
import {
  createSavedClaim,
  finishBinding,
  pointClaimAtVolume,
  reserveVolume,
  retainReplacedVolume,
} from "./binding";
import type { Volumes } from "./binding";
import { choosePvToAttach, refuseUnfitVolume } from "./choice";
import type { VolumeWish } from "./choice";
import { changedSinceQuestion, requireAsListed, requireListedPods } from "./consent";
import type { Consent } from "./consent";
import { describeVolume, hasNoData } from "./contents";
import type { VolumeContents } from "./contents";
import { toOwnerlessClaim, toSavedClaim } from "./savedClaim";
import { keepSiblingClaims } from "./siblings";

const pauseMs = ({ count }: RetryAttempt): number => Math.min(20 * count, 2000);
/** How long one step may take. A pod can have a long grace period. */
const STEP_SECONDS = 600;

const BINDING = "waiting for Kubernetes to bind the PVC";
const REJOIN =
  "No pod could mount it. Add that worker to the site again, with its name and its volumes, and " +
  "run up. Then repeat the command.";

export interface PodUsingPvc {
  name: string;
  uid: string;
  /** The UID of the controller that makes it again. Undefined: it has none. */
  controller: string | undefined;
}

export interface ReattachRequest extends VolumeWish {
  /**
   * Called once, before a change that ends pods. Throws to refuse. `isDeleted`: the claim has the
   * volume now, and is being deleted.
   */
  confirm: (claim: string, pods: readonly PodUsingPvc[], isDeleted: boolean) => Promise<void>;
  status: (text: string) => void;
  /** Absent: the data is known to be there. */
  isDataGone?: (volume: PersistentVolume) => Promise<boolean>;
  /** Called if a name means several volumes. */
  observeContents?: (volumes: readonly PersistentVolume[]) => Promise<VolumeContents>;
}

export interface ReattachResult {
  volume: string;
  size: string;
  claim: string;
  /** False: there is no such claim, and the volume is reserved for the next one. */
  isBound: boolean;
  /** The volumes that the claim had in between, except those whose data is gone. */
  replaced: string[];
  /** The other claims of its pods that were being deleted. Their volumes are retained. */
  siblings: DeletedClaim[];
}

export async function reattachVolume(
  api: KubeRequestSender,
  limits: Limits,
  request: ReattachRequest,
): Promise<ReattachResult> {
  const objects = new KubeRestClient(api, limits);
  const volume = await findVolumeToAttach(objects, request);
  if (isVolumeReleased(volume) && (await request.isDataGone?.(volume))) {
    const what = `no worker has the data of the volume ${volume.metadata.name}`;
    throw new ProviderError("input", what, REJOIN);
  }
  return new Reattachment(api, limits, request, volume).run();
}

async function findVolumeToAttach(
  objects: KubeRestClient,
  request: ReattachRequest,
): Promise<PersistentVolume> {
  const all = await listPersistentVolumes(objects);
  const deleted = (await listDeletedClaims(objects)).map(({ uid }) => uid);
  const named = pvsNamed(all, request.name);
  const observed = named.length > 1 ? await request.observeContents?.(named) : undefined;
  const contents: VolumeContents = observed ?? new Map();
  const chosen = choosePvToAttach({ all, deleted, contents }, request);
  for (const one of named.filter((each) => each !== chosen && isVolumeReleased(each))) {
    if (hasNoData(one, contents)) request.status(`passing over ${describeVolume(one, contents)}`);
  }
  return chosen;
}

/** Reattaches the siblings of a result too, because its pods need them. Returns all results. */
export async function reattachSiblings(
  api: KubeRequestSender,
  limits: Limits,
  request: Omit<ReattachRequest, "name">,
  first: ReattachResult,
): Promise<ReattachResult[]> {
  const results = [first];
  // The loop also visits the results that it adds.
  for (const { siblings } of results) {
    for (const { volume } of siblings) {
      if (results.some((one) => one.volume === volume)) continue;
      results.push(
        await reattachVolume(api, limits, { ...request, name: volume, claim: undefined }),
      );
    }
  }
  return results;
}

const toPodUsingPvc = ({ name, uid, owner }: Pod): PodUsingPvc => ({
  name,
  uid,
  controller: owner?.uid,
});

/** What one round has read. */
interface Found extends Volumes {
  claim: KubePvc | undefined;
}

/** What the next round waits for. Undefined: nothing is left to do. */
type Waiting = string | undefined;

class Reattachment {
  private readonly objects: KubeRestClient;
  private readonly name: string;
  private readonly claimName: PvcName;
  private consent: Consent | undefined;
  private readonly siblings: DeletedClaim[] = [];

  constructor(
    api: KubeRequestSender,
    private readonly limits: Limits,
    private readonly request: ReattachRequest,
    { metadata, spec: { claimRef } }: PersistentVolume,
  ) {
    this.objects = new KubeRestClient(api, limits);
    this.name = metadata.name;
    const { namespace, name } = request.claim ?? claimRef;
    this.claimName = { namespace, name };
  }

  async run(): Promise<ReattachResult> {
    const { name } = this;
    const pace = { name, signal: this.limits.signal, pauseMs, deadline: 0 };
    let last: Waiting;
    const { volume, others, claim } = await poll(pace, async () => {
      const found = await this.read();
      const waiting = await this.step(found).catch((error: unknown) => {
        if (!isConflict(error)) throw error;
        return "waiting for a change by another controller";
      });
      if (waiting === undefined) return found;
      if (waiting !== last) {
        this.request.status(waiting);
        pace.deadline = Math.min(this.limits.deadline, Date.now() + STEP_SECONDS * 1000);
      }
      last = waiting;
      const remedy = "No volume is lost. Repeat the command to continue.";
      return new PollAgain(new ProviderError("deadline", `${name}: timed out ${waiting}`, remedy));
    });
    return {
      volume: name,
      size: volume.spec.capacity.storage,
      claim: pvcTitle(this.claimName),
      isBound: claim !== undefined,
      replaced: await this.listKeptVolumes(others),
      siblings: this.siblings,
    };
  }

  /** The object of a volume stays after the loss of its host, but it keeps no data. */
  private async listKeptVolumes(others: readonly PersistentVolume[]): Promise<string[]> {
    const kept: string[] = [];
    for (const volume of others) {
      const { name, annotations } = volume.metadata;
      if (annotations[REPLACED_BY] !== this.name) continue;
      if (!(await this.request.isDataGone?.(volume))) kept.push(name);
    }
    return kept;
  }

  /** Reads the volume first. If it is bound after that, a patch with its version fails. */
  private async read(): Promise<Found> {
    const all = await listPersistentVolumes(this.objects);
    const claim = await getPvc(this.objects, this.claimName);
    const named = pvsNamed(all, this.name);
    if (this.consent && named.length === 0) throw changedSinceQuestion(`the volume ${this.name}`);
    const volume = requireOnePv(named, this.name);
    return { volume, others: all.filter((one) => one !== volume), claim };
  }

  private async step(found: Found): Promise<Waiting> {
    const { objects } = this;
    const { volume, claim } = found;
    if (claim?.metadata.uid === volume.spec.claimRef.uid) {
      if (claim.metadata.deletionTimestamp !== undefined) return this.letClaimGo(found, claim);
      if (claim.status.phase !== "Bound") return BINDING;
      if (isVolumeReattaching(volume)) await finishBinding(objects, found, claim);
      return undefined;
    }
    requireAsListed(this.consent, found);
    refuseUnfitVolume(found, this.claimName);
    const isReplaced = claim !== undefined && ![this.name, ""].includes(claim.spec.volumeName);
    // Once the claim is deleted, a refusal would only leave its pods without any claim.
    if (!isPvReserved(volume) || (isReplaced && claim.metadata.deletionTimestamp === undefined)) {
      await refuseVolumeWithoutNode(objects, volume, REJOIN);
    }
    const pods = isReplaced ? await this.listPods() : [];
    if (isReplaced && (await this.ask(volume, claim, pods))) return "reading the PVC again";
    if (isReplaced) await retainReplacedVolume(objects, claim, this.name);
    const saved = isReplaced ? toSavedClaim(claim) : undefined;
    const isReady = await reserveVolume(objects, found, this.claimName, saved);
    if (!isReady) return "waiting for Kubernetes to reserve the volume";
    if (claim === undefined) return (await createSavedClaim(objects, volume)) ? BINDING : undefined;
    await this.keepSiblings(pods);
    if (isReplaced) return this.deleteClaim(claim, pods);
    if (claim.spec.volumeName === "") await pointClaimAtVolume(objects, claim, this.name);
    return BINDING;
  }

  /** Ends the pods of a deleted claim that has the volume, once nothing can be lost by that. */
  private async letClaimGo(found: Found, claim: KubePvc): Promise<Waiting> {
    const { volume } = found;
    // This comes before the question, because a pod can end at any time.
    if (!hasRetainPolicy(volume)) {
      await setRetainPolicy(this.objects, volume);
      return "retaining the volume";
    }
    requireAsListed(this.consent, found);
    refuseUnfitVolume(found, this.claimName);
    const pods = await this.listPods();
    await this.keepSiblings(pods);
    if (await this.ask(volume, claim, pods)) return "reading the PVC again";
    const { resourceVersion, annotations } = volume.metadata;
    const saved = JSON.stringify(toOwnerlessClaim(claim));
    if (annotations[PV_REATTACHING] !== saved) {
      const metadata = { resourceVersion, annotations: { [PV_REATTACHING]: saved } };
      await patchObject(this.objects, pvApiPath(volume), { metadata });
    }
    return this.deleteClaim(claim, pods);
  }

  /**
   * Makes sure that the user agrees to the end of the pods of apps. Returns true if it has asked,
   * because what this round has read is stale then.
   */
  private async ask(
    volume: PersistentVolume,
    claim: KubePvc,
    all: readonly Pod[],
  ): Promise<boolean> {
    const pods = all.filter((pod) => !isHolderPod(pod));
    requireListedPods(this.consent, pods);
    if (pods.length === 0 || this.consent !== undefined) return false;
    const isOwn = claim.spec.volumeName === this.name;
    await this.request.confirm(pvcTitle(this.claimName), pods.map(toPodUsingPvc), isOwn);
    const isClaimDeleted = claim.metadata.deletionTimestamp !== undefined;
    this.consent = { volume, claim, pods, isClaimDeleted };
    return true;
  }

  /** The pods that keep the claim from going. */
  private async listPods(): Promise<Pod[]> {
    const all = await this.objects.list(podsApiPath(this.claimName.namespace));
    return all.map(parsePod).filter((pod) => holdsClaim(pod, { name: pvcTitle(this.claimName) }));
  }

  /** Must come before the pods are deleted. Names each sibling once. */
  private async keepSiblings(pods: readonly Pod[]): Promise<void> {
    for (const sibling of await keepSiblingClaims(this.objects, this.claimName, pods)) {
      if (this.siblings.some(({ uid }) => uid === sibling.uid)) continue;
      this.siblings.push(sibling);
      this.request.status(describeRetainedClaim(sibling));
    }
  }

  private async deleteClaim({ metadata }: KubePvc, pods: readonly Pod[]): Promise<Waiting> {
    if (metadata.deletionTimestamp === undefined) {
      await this.objects.delete(pvcApiPath(metadata), metadata.uid);
    }
    if (this.consent !== undefined) this.consent.isClaimDeleted = true;
    // The scheduler gives no node to a pod whose claim is being deleted.
    for (const { name, uid } of pods) {
      await this.objects.delete(`${podsApiPath(metadata.namespace)}/${name}`, uid);
    }
    return "waiting for the pods and the PVC to end";
  }
}
