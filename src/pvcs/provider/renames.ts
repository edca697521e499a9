/**
 * Gives renamed PVCs their volumes. pvcs/gitops/renames has decided which gets which.
 *
 * An example: a commit renames the namespace `shop` to `store`.
 * 1. Before the push, the volume of shop/data is retained, and store/data is owed that volume. So
 *    its pods wait, whenever Flux makes it.
 * 2. When store/data exists, shop/data must go. If Flux or Helm does not delete it, we do.
 * 3. The PVCs of the renamed object get their volumes together, and their records end.
 *
 * Each round reads the cluster and takes the next step, so the next run continues a killed one.
 */
import { ProviderError } from "../../base/errors";
import { readSubstitutionMask } from "../../clients/apps/secretValues";
import { isHolderPod, retainHeldVolumes } from "../clients/heldPvcs";
import { KubeRestClient } from "../../clients/kube/objectClient";
import { parsePod } from "../../clients/kube/objects";
import type { Pod } from "../../clients/kube/objects";
import { podsApiPath } from "../../clients/kube/podPaths";
import { setRetainPolicy } from "../clients/retain";
import {
  getPersistentVolume,
  getPvc,
  hasRetainPolicy,
  pvcApiPath,
  pvcTitle,
  splitPvcTitle,
} from "../../clients/kube/volumes";
import type { KubePvc, PvcName } from "../../clients/kube/volumes";
import { handOverOwedData } from "../clients/owed/handOver";
import { holdOwedPvcs, mustReplacePvc } from "../clients/owed/hold";
import { forgetOwedData, getOwedData, listOwedData, oweData } from "../clients/owed/records";
import type { OwedRecord, OwedWork } from "../clients/owed/records";
import { repeatRounds } from "../clients/owed/rounds";
import type { Waiting } from "../clients/owed/rounds";
import { toSavedPvc } from "../clients/owed/savedPvc";
import { getOrCreate } from "../../contract/collections";
import { ownCommand } from "../../contract/commands";
import type { OwedData, SavedPvc } from "../contract/owedData";
import { START_EMPTY } from "../contract/renames";
import type { PvcRename } from "../contract/renames";
import type { Context } from "../../provider/lifecycle/resource";
import { withFluxApiErrors } from "../../provider/resources/flux/sync";

type Renames = readonly PvcRename[] | undefined;

/** The list is gone when its renames are done, which is no change. */
export const settledRenames = ({ renames }: { renames?: Renames }): "renames"[] =>
  renames === undefined ? ["renames"] : [];

/** Step 1. Afterwards, Flux may get the commit. */
export async function beginRenames(context: Context, renames: Renames): Promise<void> {
  if (renames === undefined) return;
  await withRenameWork(context, renames, async (work) => {
    const { objects } = work;
    for (const { record, rename } of await listOpenRenames(work, renames)) {
      if (rename.step === "empty") await forgetOwedData(objects, record);
    }
    const owed: OwedData[] = [];
    for (const rename of renames.filter(({ step }) => step === "bring")) {
      const { claim, volume, from, by, was, isCopied } = rename;
      await retainVolume(work, rename);
      owed.push({
        claim: splitPvcTitle(claim),
        source: { kind: "volume", volume, rename: { from, by, was } },
        saved: isCopied ? await copyPvc(work, rename) : undefined,
      });
    }
    await oweData(work, owed);
  });
}

async function retainVolume({ objects }: OwedWork, { volume, from }: PvcRename): Promise<void> {
  const found = await getPersistentVolume(objects, volume);
  if (found === undefined) {
    const remedy = `To go on without it, annotate the new object with ${START_EMPTY}: "true".`;
    throw new ProviderError("stale", `the volume ${volume} of ${from} is deleted`, remedy);
  }
  if (!hasRetainPolicy(found)) await setRetainPolicy(objects, found);
}

/** The old PVC under its new name. If a rename is taken back, only its record may have it. */
async function copyPvc(
  { objects }: OwedWork,
  { claim, from }: PvcRename,
): Promise<SavedPvc | undefined> {
  const name = splitPvcTitle(from);
  const old = await getPvc(objects, name);
  const saved = old ? toSavedPvc(old) : (await getOwedData(objects, name))?.saved;
  if (saved === undefined) return undefined;
  const metadata = { ...saved.metadata, ...splitPvcTitle(claim), ownerReferences: [] };
  return { metadata, spec: saved.spec };
}

interface OpenRename {
  rename: PvcRename;
  record: OwedRecord;
  pvc: KubePvc | undefined;
}

/** Leaves out a PVC for which another command has chosen other data meanwhile. */
async function listOpenRenames(
  { objects }: OwedWork,
  renames: readonly PvcRename[],
): Promise<OpenRename[]> {
  const open: OpenRename[] = [];
  for (const record of await listOwedData(objects)) {
    const { source } = record;
    const rename = renames.find(({ claim }) => claim === pvcTitle(record.claim));
    if (source.kind !== "volume" || source.volume !== rename?.volume) continue;
    open.push({ rename, record, pvc: await getPvc(objects, record.claim) });
  }
  return open;
}

/**
 * Steps 2 and 3. Returns when none of the records is left. `applying` resolves when Flux has
 * applied the commit. Without it, we do not know that Flux, and go by the PVCs alone.
 */
export async function completeRenames(
  context: Context,
  renames: Renames,
  applying?: Promise<unknown>,
): Promise<void> {
  if (renames === undefined) return;
  let isApplied = applying === undefined;
  applying?.then(
    () => (isApplied = true),
    () => undefined,
  );
  const leaving = renames.flatMap(({ claim, from, step }) =>
    step === "bring" ? from : [claim, from],
  );
  await withRenameWork(context, renames, (work) =>
    repeatRounds(work, "renamed PVCs", async () => {
      const apps = new Map<string, OpenRename[]>();
      const waiting: Waiting[] = [];
      for (const one of await listOpenRenames(work, renames)) {
        if (one.rename.step === "bring") getOrCreate(apps, one.rename.by, () => []).push(one);
        else waiting.push(isApplied ? await dropRename(work, one) : "waiting for Flux");
      }
      for (const app of apps.values())
        waiting.unshift(await bringVolumes(work, app, leaving, isApplied));
      return waiting.find((one) => one !== undefined);
    }),
  );
}

/** Takes the next step for the PVCs of one renamed object. `leaving`: the PVCs that may go. */
async function bringVolumes(
  work: OwedWork,
  app: readonly OpenRename[],
  leaving: readonly string[],
  isApplied: boolean,
): Promise<Waiting> {
  const { objects } = work;
  const [first] = app;
  if (first === undefined) return undefined;
  const { namespace } = first.record.claim;
  if (app.some(({ pvc, rename }) => pvc && mustReplacePvc(pvc, rename.volume))) {
    await holdOwedPvcs(
      work,
      namespace,
      [],
      app.map(({ record }) => record.claim.name),
    );
    return `waiting for the PVCs of ${namespace}`;
  }
  // The old app keeps running until Flux has really made the new one.
  const hasArrived =
    app.some(({ pvc }) => pvc?.spec.volumeName === "") ||
    (isApplied && (await objects.get(`/api/v1/namespaces/${namespace}`)) !== undefined);
  const due = app.filter(({ pvc, record }) => hasArrived && (pvc ?? record.saved));
  const held: Waiting[] = [];
  for (const { rename } of due) held.push(await releaseVolume(work, rename, leaving));
  if (held.some(Boolean)) return held.find(Boolean);
  const ended = await handOverOwedData(
    work,
    due.map(({ record }) => record),
  );
  const unmade = app.find(({ record }) => !ended.includes(record));
  return unmade && `waiting for Flux or Helm to make the PVC ${unmade.rename.claim}`;
}

async function listPodsMounting(
  { objects }: OwedWork,
  { namespace, name }: PvcName,
): Promise<Pod[]> {
  const pods = (await objects.list(podsApiPath(namespace))).map(parsePod);
  return pods.filter(({ pvcs }) => pvcs?.includes(name));
}

/**
 * Deletes the PVC that still has the volume, and its pods. A Deployment would end its old pod only
 * when the new one is ready, which waits for this volume.
 */
async function releaseVolume(
  work: OwedWork,
  { claim, volume }: PvcRename,
  leaving: readonly string[],
): Promise<Waiting> {
  const { objects } = work;
  const found = await getPersistentVolume(objects, volume);
  const holder = found && pvcTitle(found.spec.claimRef);
  if (!found || holder === claim || !leaving.includes(holder ?? "")) return undefined;
  const old = await getPvc(objects, found.spec.claimRef);
  if (old?.spec.volumeName !== volume) return undefined;
  const { metadata } = old;
  const pods = (await listPodsMounting(work, metadata)).filter((pod) => !pod.isTerminating);
  // A StatefulSet would make the old PVC again, empty. Nothing would make a bare pod again.
  const staying = pods.find(
    (pod) =>
      pod.controller === "StatefulSet" || (!pod.controller && !pod.isFinished && !isHolderPod(pod)),
  );
  if (staying !== undefined) {
    return `waiting for the end of the pod ${staying.name}, which uses ${pvcTitle(metadata)}`;
  }
  if (!hasRetainPolicy(found)) await setRetainPolicy(objects, found);
  if (!metadata.deletionTimestamp) await objects.delete(pvcApiPath(metadata), metadata.uid);
  await retainHeldVolumes(objects, pods);
  // A pod without a node keeps no PVC, and its controller would only replace it.
  for (const { name, uid } of pods.filter(({ node }) => node !== undefined)) {
    await objects.delete(`${podsApiPath(metadata.namespace)}/${name}`, uid);
  }
  return `waiting for the PVC ${pvcTitle(metadata)} to go`;
}

/** Ends the record of a PVC that has left the tree, once no pod can start on an empty volume. */
async function dropRename(work: OwedWork, { record, pvc }: OpenRename): Promise<Waiting> {
  const [pod] = await listPodsMounting(work, record.claim);
  if (pod !== undefined) {
    return `waiting for the end of the pod ${pod.name}, which uses ${pvcTitle(record.claim)}`;
  }
  if (pvc?.spec.volumeName === "")
    await work.objects.delete(pvcApiPath(pvc.metadata), pvc.metadata.uid);
  await forgetOwedData(work.objects, record);
  return undefined;
}

const TIMEOUT_REMEDY =
  `No volume is lost. ${ownCommand("status")} shows what fails. If Flux does not prune the old ` +
  "app, delete it. Then run up. To go back instead, revert the commit and run up. To give up a " +
  `PVC that nothing makes any more: ${ownCommand("pvc accept NAMESPACE/PVC")}`;

/** Hides the names that come from secret variables of Flux. */
function withRenameWork(
  context: Context,
  renames: readonly PvcRename[],
  run: (work: OwedWork) => Promise<void>,
): Promise<void> {
  return withFluxApiErrors(context, async () => {
    const objects = new KubeRestClient(context.pool.cluster(), context);
    const names = renames.flatMap(({ claim, from }) => [`PVC ${claim}`, `PVC ${from}`]);
    const mask = await readSubstitutionMask(objects, names);
    const call = { ...context, status: (text: string) => context.status(mask(text)) };
    await run({ objects, call }).catch((error: unknown) => {
      if (!(error instanceof ProviderError)) throw error;
      const isLate = error.reason === "deadline" && error.what.includes("timed out");
      throw new ProviderError(
        error.reason,
        mask(error.what),
        isLate ? TIMEOUT_REMEDY : error.remedy,
      );
    });
  });
}
