/** Gives a claim an empty volume in place of its lost one. */
import { ProviderError } from "../../../base/errors";
import { PollAgain, poll, within } from "../../../base/wait";
import { isConflict } from "../../../clients/kube/failure";
import { describeRetainedClaim } from "../../../clients/kube/heldClaims";
import { parsePod } from "../../../clients/kube/objects";
import { podApiPath, podsApiPath } from "../../../clients/kube/podPaths";
import {
  claimsApiPath,
  getPvc,
  patchObject,
  pvcApiPath,
  pvcTitle,
  mountedClaims,
} from "../../../clients/kube/volumes";
import type { KubePvc, PersistentVolume, PvcName } from "../../../clients/kube/volumes";
import { setRetainPolicy } from "../../../clients/kube/retain";
import type { ClaimWork } from "../../backups/claims/work";
import { SAVED_CLAIM, formerClaimOf, toSavedClaim } from "../../backups/volumes/savedClaim";
import { keepSiblingClaims } from "../../backups/volumes/siblings";

const STEP_SECONDS = 600;

/**
 * Makes the claim again without its lost volume, which is retained. Helm would not do that. A claim
 * that Flux has deleted stays deleted.
 */
export async function startClaimEmpty(
  work: ClaimWork,
  name: PvcName,
  lost: PersistentVolume,
): Promise<void> {
  const { objects } = work;
  const isOld = (claim: KubePvc | undefined): claim is KubePvc =>
    claim?.spec.volumeName === lost.metadata.name;
  let saved = formerClaimOf(lost);
  const claim = await getPvc(objects, name);
  if (isOld(claim)) {
    saved = toSavedClaim(claim);
    await setRetainPolicy(objects, lost, { [SAVED_CLAIM]: JSON.stringify(saved) });
    await objects.delete(pvcApiPath(name), claim.metadata.uid);
    const all = await objects.list(podsApiPath(name.namespace));
    const pods = all.filter((pod) => mountedClaims(pod).includes(name.name));
    const siblings = await keepSiblingClaims(objects, name, pods.map(parsePod));
    for (const sibling of siblings) work.call.status(describeRetainedClaim(sibling));
    for (const pod of pods) await objects.delete(podApiPath(pod), pod.metadata.uid);
    const pace = { ...within(work.call, STEP_SECONDS), name: pvcTitle(name), pauseMs: 500 };
    const late = new ProviderError("deadline", `timed out waiting for the end of ${pace.name}`);
    await poll(pace, async () =>
      isOld(await getPvc(objects, name)) ? new PollAgain(late) : undefined,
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
