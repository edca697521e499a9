/**
 * Gives a released volume back to its claim.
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
 * After the question, a round goes on only with the objects that it has listed. Each deletion names
 * the UID that the round has checked, so the API server refuses it for any other object.
 */
import { ProviderError, UnconfirmedLoss } from "../../../base/errors";
import { PollAgain, poll } from "../../../base/wait";
import type { RetryAttempt, Limits } from "../../../base/wait";
import { isConflict, isNamespaceEnding, isNotFound } from "../../../clients/kube/failure";
import { describeRetainedClaim, holdsClaim } from "../../../clients/kube/heldClaims";
import { KubeRestClient } from "../../../clients/kube/objectClient";
import type { KubeRequestSender } from "../../../clients/kube/objectClient";
import { parsePod } from "../../../clients/kube/objects";
import type { Pod } from "../../../clients/kube/objects";
import {
  pvcApiPath,
  pvcTitle,
  claimsApiPath,
  getPvc,
  getPersistentVolume,
  isVolumeReleased,
  isPvReserved,
  hasRetainPolicy,
  listDeletedClaims,
  listPersistentVolumes,
  patchObject,
  pvApiPath,
} from "../../../clients/kube/volumes";
import type { KubePvc, PvcName, PersistentVolume } from "../../../clients/kube/volumes";
import { CLAIM_DATA_SINCE } from "../../../contract/claimBackups";
import type { DeletedClaim } from "../../../contract/deletedClaims";
import { OWN_FIELD_MANAGER } from "../../../contract/names";
import { setRetainPolicy } from "../../../clients/kube/retain";
import {
  PV_REATTACHING,
  REPLACED_BY,
  isVolumeReattaching,
  isReservedByReattach,
  requireOnePv,
  refuseVolumeWithoutNode,
  pvsNamed,
} from "../../stack/releasedVolumes";
import { choosePvToAttach, refuseUnfitVolume } from "./choice";
import {
  BOUND_BY_CONTROLLER,
  REATTACHED,
  SAVED_CLAIM,
  formerClaimOf,
  savedClaimOf,
  toOwnerlessClaim,
  toSavedClaim,
} from "./savedClaim";
import type { SavedClaim } from "./savedClaim";
import { keepSiblingClaims } from "./siblings";

const pauseMs = ({ count }: RetryAttempt): number => Math.min(20 * count, 2000);
/** How long one step may take. A pod can have a long grace period. */
const STEP_SECONDS = 600;

const REJOIN =
  "No pod could mount it. Add that worker to the site again, with its name and its volumes, and " +
  "run up. Then repeat the command.";

export interface PodUsingPvc {
  name: string;
  uid: string;
  /** The UID of the controller that makes it again. Undefined: it has none. */
  controller: string | undefined;
}

export interface ReattachRequest {
  /** NAMESPACE/CLAIM, or the name of a volume. */
  name: string;
  /**
   * Called once, before a change that ends pods. Throws to refuse. `isDeleted`: the claim has the
   * volume now, and is being deleted.
   */
  confirm: (claim: string, pods: readonly PodUsingPvc[], isDeleted: boolean) => Promise<void>;
  status: (text: string) => void;
  /** Absent: the data is known to be there. */
  isDataGone?: (volume: PersistentVolume) => Promise<boolean>;
}

export interface ReattachResult {
  volume: string;
  size: string;
  claim: string;
  /** False: there is no such claim, and the volume is reserved for the next one. */
  isBound: boolean;
  /** The volumes that the claim had in between. They are retained. */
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
  const [volumes, deleted] = await Promise.all([
    listPersistentVolumes(objects),
    listDeletedClaims(objects),
  ]);
  const volume = choosePvToAttach(
    volumes,
    request.name,
    deleted.map(({ uid }) => uid),
  );
  if (isVolumeReleased(volume) && (await request.isDataGone?.(volume))) {
    const what = `no worker has the data of the volume ${volume.metadata.name}`;
    throw new ProviderError("input", what, REJOIN);
  }
  return new Reattachment(api, limits, request, volume).run();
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
      results.push(await reattachVolume(api, limits, { ...request, name: volume }));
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
interface Found {
  volume: PersistentVolume;
  /** The other volumes. */
  others: PersistentVolume[];
  claim: KubePvc | undefined;
}

/** What the user has agreed to. */
interface Listed {
  volume: PersistentVolume;
  claim: KubePvc;
  pods: readonly Pod[];
}

/** What the next round waits for. Undefined: nothing is left to do. */
type Waiting = string | undefined;

class Reattachment {
  private readonly objects: KubeRestClient;
  private readonly name: string;
  private readonly claimName: PvcName;
  private listed: Listed | undefined;
  /** The listed claim is deleted. Its owner may make a successor, with new pods. */
  private isClaimDeleted = false;
  private readonly siblings: DeletedClaim[] = [];

  constructor(
    api: KubeRequestSender,
    private readonly limits: Limits,
    private readonly request: ReattachRequest,
    { metadata, spec: { claimRef } }: PersistentVolume,
  ) {
    this.objects = new KubeRestClient(api, limits);
    this.name = metadata.name;
    this.claimName = { namespace: claimRef.namespace, name: claimRef.name };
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
      replaced: others
        .filter(({ metadata }) => metadata.annotations[REPLACED_BY] === name)
        .map(({ metadata }) => metadata.name),
      siblings: this.siblings,
    };
  }

  /** Reads the volume first. If it is bound after that, a patch with its version fails. */
  private async read(): Promise<Found> {
    const all = await listPersistentVolumes(this.objects);
    const claim = await getPvc(this.objects, this.claimName);
    const named = pvsNamed(all, this.name);
    if (this.listed !== undefined && named.length === 0) throw changed(`the volume ${this.name}`);
    const volume = requireOnePv(named, this.name);
    return { volume, others: all.filter((one) => one !== volume), claim };
  }

  private async step(found: Found): Promise<Waiting> {
    const { volume, claim } = found;
    if (claim?.metadata.uid === volume.spec.claimRef.uid) {
      const isDeleted = claim.metadata.deletionTimestamp !== undefined;
      return isDeleted ? this.letClaimGo(found, claim) : this.finish(found, claim);
    }
    this.requireAsListed(found);
    refuseUnfitVolume(found, this.claimName);
    const isReplaced = claim !== undefined && ![this.name, ""].includes(claim.spec.volumeName);
    // Once the claim is deleted, a refusal would only leave its pods without any claim.
    if (!isPvReserved(volume) || (isReplaced && claim.metadata.deletionTimestamp === undefined)) {
      await refuseVolumeWithoutNode(this.objects, volume, REJOIN);
    }
    const pods = isReplaced ? await this.listPods() : [];
    if (isReplaced && pods.length > 0 && this.listed === undefined) {
      return this.ask({ volume, claim, pods });
    }
    this.requireListedPods(pods);
    if (isReplaced) await this.retainVolumeOf(claim);
    const isReady = await this.reserve(found, isReplaced ? toSavedClaim(claim) : undefined);
    if (!isReady) return "waiting for Kubernetes to reserve the volume";
    if (claim === undefined) return this.createClaim(volume);
    await this.keepSiblings(pods);
    if (isReplaced) return this.deleteClaim(claim, pods);
    if (claim.spec.volumeName === "") await this.pointAtVolume(claim);
    return "waiting for Kubernetes to bind the PVC";
  }

  /** Ends the pods of a deleted claim that has the volume, once nothing can be lost by that. */
  private async letClaimGo(found: Found, claim: KubePvc): Promise<Waiting> {
    const { volume } = found;
    // This comes before the question, because a pod can end at any time.
    if (!hasRetainPolicy(volume)) {
      await setRetainPolicy(this.objects, volume);
      return "retaining the volume";
    }
    this.requireAsListed(found);
    refuseUnfitVolume(found, this.claimName);
    const pods = await this.listPods();
    await this.keepSiblings(pods);
    if (pods.length > 0 && this.listed === undefined) return this.ask({ volume, claim, pods });
    this.requireListedPods(pods);
    const { resourceVersion, annotations } = volume.metadata;
    const saved = JSON.stringify(toOwnerlessClaim(claim));
    if (annotations[PV_REATTACHING] !== saved) {
      const metadata = { resourceVersion, annotations: { [PV_REATTACHING]: saved } };
      await patchObject(this.objects, pvApiPath(volume), { metadata });
    }
    return this.deleteClaim(claim, pods);
  }

  /** Changes nothing, because what this round has read is stale after the answer. */
  private async ask(listed: Listed): Promise<Waiting> {
    const isOwn = listed.claim.spec.volumeName === this.name;
    await this.request.confirm(pvcTitle(this.claimName), listed.pods.map(toPodUsingPvc), isOwn);
    this.listed = listed;
    this.isClaimDeleted = listed.claim.metadata.deletionTimestamp !== undefined;
    return "reading the PVC again";
  }

  /** Throws if the volume or the claim has changed since the question, except by this command. */
  private requireAsListed({ volume, claim }: Found): void {
    if (this.listed === undefined) return;
    const { metadata, spec } = this.listed.volume;
    const isSameVolume =
      volume.metadata.uid === metadata.uid &&
      volume.metadata.deletionTimestamp === undefined &&
      hasRetainPolicy(volume) &&
      pvcTitle(volume.spec.claimRef) === pvcTitle(spec.claimRef) &&
      (isPvReserved(volume) || volume.spec.claimRef.uid === spec.claimRef.uid);
    if (!isSameVolume) throw changed(`the volume ${this.name}`);
    if (this.isClaimDeleted || claim?.metadata.uid === this.listed.claim.metadata.uid) return;
    throw changed(`the PVC ${pvcTitle(this.claimName)}`);
  }

  /** Throws for a pod that was not listed, unless it replaces one that this command has deleted. */
  private requireListedPods(pods: readonly Pod[]): void {
    const isListed = ({ uid, owner }: Pod): boolean =>
      (this.listed?.pods ?? []).some(
        (one) =>
          one.uid === uid ||
          (this.isClaimDeleted && owner !== undefined && one.owner?.uid === owner.uid),
      );
    const other = pods.find((one) => !isListed(one));
    if (other === undefined) return;
    throw new UnconfirmedLoss(
      `the pod ${other.name} uses the PVC ${pvcTitle(this.claimName)}, but was not listed; ` +
        "it was not deleted",
    );
  }

  /** The pods that keep the claim from going. */
  private async listPods(): Promise<Pod[]> {
    const all = await this.objects.list(`/api/v1/namespaces/${this.claimName.namespace}/pods`);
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

  private async retainVolumeOf(claim: KubePvc): Promise<void> {
    // It may be newer than the list of this round.
    const own = await getPersistentVolume(this.objects, claim.spec.volumeName);
    if (own === undefined) return;
    if (hasRetainPolicy(own) && own.metadata.annotations[REPLACED_BY] === this.name) return;
    await setRetainPolicy(this.objects, own, { [REPLACED_BY]: this.name });
  }

  /**
   * Reserves the volume for the name of the claim, and saves the claim on it. Returns
   * true once both are done and Kubernetes has seen it.
   */
  private async reserve(
    { volume, others }: Found,
    saved: SavedClaim | undefined,
  ): Promise<boolean> {
    const isRival = (one: PersistentVolume): boolean =>
      isReservedByReattach(one) && pvcTitle(one.spec.claimRef) === pvcTitle(this.claimName);
    const rivals = others.filter(isRival);
    const stored = [volume, ...rivals].map(savedClaimOf).find(Boolean);
    const text = JSON.stringify(saved ?? stored ?? formerClaimOf(volume) ?? {});
    const { resourceVersion, annotations } = volume.metadata;
    const isCurrent = isPvReserved(volume) && annotations[PV_REATTACHING] === text;
    if (!isCurrent) {
      // With BOUND_BY_CONTROLLER, Kubernetes could drop the reservation and offer it to any claim.
      const marks = { [PV_REATTACHING]: text, [REPLACED_BY]: null, [BOUND_BY_CONTROLLER]: null };
      await patchObject(this.objects, pvApiPath(volume), {
        metadata: { resourceVersion, annotations: marks },
        spec: { claimRef: { uid: null, resourceVersion: null } },
      });
    }
    // Releases the volumes that earlier commands have reserved for the same claim. Kubernetes does
    // that when a volume refers to a UID that no claim has.
    for (const rival of rivals) {
      const { resourceVersion } = rival.metadata;
      await patchObject(this.objects, pvApiPath(rival), {
        metadata: { resourceVersion, annotations: { [PV_REATTACHING]: null } },
        spec: { claimRef: { uid: "none" } },
      });
    }
    return isCurrent && volume.status.phase === "Available";
  }

  private async deleteClaim({ metadata }: KubePvc, pods: readonly Pod[]): Promise<Waiting> {
    if (metadata.deletionTimestamp === undefined) {
      await this.objects.delete(pvcApiPath(metadata), metadata.uid);
    }
    this.isClaimDeleted = true;
    // The scheduler gives no node to a pod whose claim is being deleted.
    for (const { name, uid } of pods) {
      await this.objects.delete(`/api/v1/namespaces/${metadata.namespace}/pods/${name}`, uid);
    }
    return "waiting for the pods and the PVC to end";
  }

  /**
   * Creates the claim as it was saved. If none was saved, Flux or Helm must create it, because a
   * guess could differ from its manifest.
   */
  private async createClaim(volume: PersistentVolume): Promise<Waiting> {
    const saved = savedClaimOf(volume);
    if (saved === undefined) return undefined;
    const path = claimsApiPath(this.claimName.namespace);
    try {
      const spec = { ...saved.spec, volumeName: this.name };
      await this.objects.create(path, { metadata: saved.metadata, spec });
    } catch (error) {
      if (isNotFound(error) || isNamespaceEnding(error)) return undefined;
      throw error;
    }
    return "waiting for Kubernetes to bind the PVC";
  }

  /** With `volumeName`, Kubernetes binds a reserved volume of any size and class. */
  private async pointAtVolume({ metadata }: KubePvc): Promise<void> {
    await patchObject(this.objects, pvcApiPath(metadata), {
      metadata: {
        resourceVersion: metadata.resourceVersion,
        annotations: { [REATTACHED]: "true" },
      },
      spec: { volumeName: this.name },
    });
  }

  private async finish({ volume, others }: Found, claim: KubePvc): Promise<Waiting> {
    if (claim.status.phase !== "Bound") return "waiting for Kubernetes to bind the PVC";
    if (!isVolumeReattaching(volume)) return undefined;
    // Gives the fields back to their former managers. Otherwise, the next server-side apply of a
    // changed field would conflict with us.
    const managedFields = savedClaimOf(volume)?.managedFields;
    const hasOurFields = claim.metadata.managedFields.some(
      ({ manager }) => manager === OWN_FIELD_MANAGER,
    );
    if (managedFields !== undefined && hasOurFields) {
      await patchObject(this.objects, pvcApiPath(claim.metadata), { metadata: { managedFields } });
    }
    // The backups of the claim until now may be those of its other volume.
    const hadOther = pvsNamed(others, pvcTitle(this.claimName)).length > 0;
    const annotations = {
      [PV_REATTACHING]: null,
      [SAVED_CLAIM]: null,
      [REATTACHED]: "true",
      ...(hadOther && { [CLAIM_DATA_SINCE]: claim.metadata.creationTimestamp }),
    };
    await patchObject(this.objects, pvApiPath(volume), { metadata: { annotations } });
    return undefined;
  }
}

const changed = (what: string): UnconfirmedLoss =>
  new UnconfirmedLoss(`${what} has changed since the question; no volume is lost`);
