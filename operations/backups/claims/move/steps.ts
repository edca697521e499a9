/**
 * Moves local PVCs to another worker. No file of a present volume changes.
 *
 * The steps for shop/data on kw2:
 * 1. Retain its volume, and give the PVC a holder pod on kw2.
 * 2. Delete the PVC, and end the pods of its app. The holder keeps the PVC Terminating. So no new
 *    pod can mount it, and neither Flux nor a StatefulSet can make it again.
 * 3. Copy the directory, which nothing writes to now.
 * 4. Make a volume for the copy, and reattach it. That ends the holder, and creates the PVC again.
 *
 * A failure before step 4 gives the PVC its own volume back. After an interruption, a repeated
 * command copies again. Nothing that the tree states changes, so Flux has nothing to undo.
 */
import { randomUUID } from "node:crypto";
import { posix } from "node:path";
import { ProviderError, UnconfirmedLoss } from "../../../../base/errors";
import { sha256 } from "../../../../base/hash";
import { PollAgain, poll, within } from "../../../../base/wait";
import { formatDirectorySize } from "../../../../clients/apps/directories";
import { copyGuestDirectory } from "../../../../clients/apps/directoryCopy";
import { buildHolderSpec } from "../../../../clients/backups/holder";
import { holdsClaim, isHolderPod, retainHeldVolumes } from "../../../../clients/kube/heldClaims";
import { parsePod } from "../../../../clients/kube/objects";
import { podsApiPath } from "../../../../clients/kube/podPaths";
import { setRetainPolicy } from "../../../../clients/kube/retain";
import { getPvc, pvcApiPath, pvcTitle } from "../../../../clients/kube/volumes";
import { HOLDER_LABEL } from "../../../../contract/backups";
import { ownCommand } from "../../../../contract/commands";
import { adoptVolumeDirectory } from "../../volumes/adoption";
import type { Adoption } from "../../volumes/adoption";
import { reattachVolume } from "../../volumes/reattach";
import type { PodUsingPvc, ReattachResult } from "../../volumes/reattach";
import { refuseUnlistedPods } from "../placement";
import { markClaimAccepted } from "../plan";
import type { ClaimWorkWithHosts } from "../work";
import type { ClaimMove, ClaimMovePlan } from "./plan";

/** A pod can have a long grace period. */
const STOP_SECONDS = 600;

export async function moveClaims(
  work: ClaimWorkWithHosts,
  { node, moves }: ClaimMovePlan,
): Promise<ReattachResult[]> {
  const { api, call } = work;
  const copies = new Map<ClaimMove, Adoption>();
  try {
    for (const move of moves) await holdClaim(work, move);
    for (const move of moves) await stopWriters(work, move);
    for (const move of moves) copies.set(move, await copyVolume(work, move, node));
    // With a new PVC, the app may have written to its old volume again.
    for (const move of moves) await requireSameClaim(work, move);
  } catch (error) {
    if (call.signal.aborted) throw error;
    for (const move of moves) await giveVolumeBack(work, move);
    throw error;
  }
  const results: ReattachResult[] = [];
  for (const [move, copy] of copies) {
    results.push(await adoptVolumeDirectory(api, call, copy, dialogFor(work, move)));
    await markClaimAccepted(work, copy.claim);
  }
  return results;
}

const holderName = ({ claim }: ClaimMove): string =>
  `move-${sha256(claim.metadata.name).slice(0, 10)}`;

const holderPath = (move: ClaimMove): string =>
  `${podsApiPath(move.claim.metadata.namespace)}/${holderName(move)}`;

/** Step 1. */
async function holdClaim({ objects }: ClaimWorkWithHosts, move: ClaimMove): Promise<void> {
  const { namespace, name } = move.claim.metadata;
  await setRetainPolicy(objects, move.volume);
  if ((await objects.get(holderPath(move))) !== undefined) return;
  await objects.create(podsApiPath(namespace), {
    metadata: { name: holderName(move), labels: { [HOLDER_LABEL]: "move" } },
    spec: buildHolderSpec(name, { nodeName: move.node, tolerations: [{ operator: "Exists" }] }),
  });
}

/** Step 2. */
async function stopWriters(work: ClaimWorkWithHosts, move: ClaimMove): Promise<void> {
  const { objects, call } = work;
  const { metadata } = move.claim;
  const name = pvcTitle(metadata);
  const path = podsApiPath(metadata.namespace);
  await requireSameClaim(work, move);
  await objects.delete(pvcApiPath(metadata), metadata.uid);
  call.status(`waiting for the pods of ${name} to end`);
  await poll({ ...within(call, STOP_SECONDS), name, pauseMs: 500 }, async () => {
    const all = (await objects.list(path)).map(parsePod);
    const pods = all.filter((pod) => !isHolderPod(pod) && holdsClaim(pod, { name }));
    if (pods.length === 0) return undefined;
    await refuseUnlistedPods(
      move.pods,
      name,
      pods.map((pod) => ({ ...pod, controller: pod.owner?.uid })),
    );
    await retainHeldVolumes(objects, pods);
    for (const pod of pods) await objects.delete(`${path}/${pod.name}`, pod.uid);
    const what = `timed out waiting for the pods of ${name} to end`;
    return new PollAgain(new ProviderError("deadline", what));
  });
}

/** Step 3. The name is new each time, so a copy never replaces a directory with other data. */
async function copyVolume(
  { call }: ClaimWorkWithHosts,
  { claim, source, staging, sizeKiB }: ClaimMove,
  node: string,
): Promise<Adoption> {
  const { namespace, name } = claim.metadata;
  const volume = `pvc-${randomUUID()}`;
  const path = posix.join(posix.dirname(staging.path), volume);
  call.status(`copying ${formatDirectorySize(sizeKiB)} of ${namespace}/${name} to ${node}`);
  await copyGuestDirectory(call, source, staging, path);
  return { claim: { namespace, name }, volume, node, path };
}

async function requireSameClaim({ objects }: ClaimWorkWithHosts, move: ClaimMove): Promise<void> {
  const { metadata } = move.claim;
  if ((await getPvc(objects, metadata))?.metadata.uid === metadata.uid) return;
  const what = `the PVC ${pvcTitle(metadata)} has changed since the question; no volume is lost`;
  const back = ownCommand(`reattach ${move.volume.metadata.name}`);
  throw new UnconfirmedLoss(what, `If its app is empty now, give it its volume back: ${back}`);
}

/** Does nothing if another command has given the PVC a volume meanwhile. */
async function giveVolumeBack(work: ClaimWorkWithHosts, move: ClaimMove): Promise<void> {
  const { api, objects, call } = work;
  const now = (await getPvc(objects, move.claim.metadata))?.metadata;
  if (now?.uid === move.claim.metadata.uid && now.deletionTimestamp !== undefined) {
    await reattachVolume(api, call, { name: move.volume.metadata.name, ...dialogFor(work, move) });
  }
  const holder = await objects.get(holderPath(move));
  if (holder !== undefined) await objects.delete(holderPath(move), holder.metadata.uid);
}

const dialogFor = ({ call }: ClaimWorkWithHosts, move: ClaimMove) => ({
  status: call.status,
  confirm: (claim: string, pods: readonly PodUsingPvc[]): Promise<void> =>
    refuseUnlistedPods(move.pods, claim, pods),
});
