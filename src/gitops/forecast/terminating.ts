/**
 * What a commit does with objects that are being deleted already.
 *
 * An example: somebody has deleted the PVC `shop/data` by mistake. It stays Terminating, and its
 * app goes on working. A later commit raises the app's image, so the pod ends, and the PVC goes.
 * The commit deletes nothing, but it loses data.
 */
import { keepDeletedPvcRemedy } from "../../pvcs/contract";
import { holdsPvc, isHolderPod } from "../../pvcs/clients";
import { parsePod } from "../../clients/kube/objects";
import { errorText } from "../../contract/errors";
import { DOCS } from "../../contract/manual";
import { list } from "../../contract/plural";
import { listAt, textAt, textsAt } from "../tree/json";
import type { JsonMap } from "../tree/json";
import { kubeKey, labelOf, objectLabel } from "../tree/objects";
import { isEphemeralPvc } from "./workloads";
import { installedManifests } from "./dependents";
import type { FluxDraft, TouchedObject } from "./draft";
import { HELM_RELEASE, NAMESPACE_KIND, PVC_KIND, idOf, isDataKind, isKind } from "./inventory";
import type { KubeKind } from "./inventory";

const POD_KIND: KubeKind = { apiVersion: "v1", kind: "Pod" };

export const isBeingDeleted = (object: JsonMap | undefined): boolean =>
  textAt(object, "metadata", "deletionTimestamp") !== "";

/**
 * Records a Terminating PVC as a loss if Flux changes anything in its namespace. Not only a new
 * template ends a pod: so can a ConfigMap, a chart or an operator. A change elsewhere rarely does,
 * and gets only the warning. Rejects if the PVCs or their pods cannot be read.
 */
export async function forecastTerminatingPvcs(draft: FluxDraft): Promise<void> {
  const touched = [...draft.touched.values(), ...releasesOfEachCommit(draft)];
  if (touched.length === 0) return;
  for (const pvc of await listHeldPvcs(draft)) {
    const ref = kubeKey(pvc);
    draft.warnings.push(
      `${objectLabel(ref)} is Terminating, and goes when its pod ends\n` +
        `  ${keepDeletedPvcRemedy(labelOf(pvc))}`,
    );
    const change = await findChangeIn(draft, touched, ref.namespace);
    if (change === undefined || draft.losses.has(idOf(ref))) continue;
    const remark = "it is Terminating and goes with its pod, and its app then starts empty";
    draft.losses.set(idOf(ref), { ref, remark, by: change.by, within: [change.ref], how: "rolls" });
  }
}

/** The releases that Flux upgrades for any new commit, also if none of their files changes. */
function releasesOfEachCommit({ wanted, versions }: FluxDraft): TouchedObject[] {
  return [...wanted.values()].flat().flatMap(({ label, content: { object } }) => {
    const strategy = textAt(object, "spec", "chart", "spec", "reconcileStrategy");
    const isNewCommit = versions.applied.get(label)?.changed.length !== 0;
    return strategy === "Revision" && isNewCommit ? { by: label, ref: kubeKey(object) } : [];
  });
}

/**
 * The Terminating PVCs that a pod keeps. If the pod is ending too, as just after Flux has pruned an
 * app, the PVC goes whatever the commit does.
 */
async function listHeldPvcs({ live }: FluxDraft): Promise<JsonMap[]> {
  const read = (kind: KubeKind, part: "whole" | "metadata", name: string): Promise<JsonMap[]> =>
    live.list(kind, part).catch((error: unknown) => {
      throw new Error(`${name} cannot be read: ${errorText(error)}`, { cause: error });
    });
  const all = await read(PVC_KIND, "metadata", "the PVCs");
  const deleted = all.filter((pvc) => isBeingDeleted(pvc) && !isEphemeralPvc(pvc));
  if (deleted.length === 0) return [];
  const pods = await read(POD_KIND, "whole", "the pods of Terminating PVCs");
  const staying = pods.map(parsePod).filter((pod) => !pod.isTerminating && !isHolderPod(pod));
  return deleted.filter((pvc) => staying.some((pod) => holdsPvc(pod, { name: labelOf(pvc) })));
}

/** Finds a changed object in the namespace, or a changed release that has objects there. */
async function findChangeIn(
  draft: FluxDraft,
  touched: readonly TouchedObject[],
  namespace: string,
): Promise<TouchedObject | undefined> {
  const own = touched.find(({ ref }) => ref.namespace === namespace);
  if (own !== undefined) return own;
  for (const one of touched.filter(({ ref }) => isKind(ref, HELM_RELEASE))) {
    const release = await draft.live.find(one.ref, "whole");
    if (release === undefined) continue;
    if (textAt(release, "spec", "targetNamespace") === namespace) return one;
    const manifests = await installedManifests(draft, release);
    if (manifests.some((object) => kubeKey(object).namespace === namespace)) return one;
  }
  return undefined;
}

/**
 * Warns that an object of the commit, or its namespace, is being deleted, and names what holds it.
 * `found`: as the cluster has it.
 */
export function warnOfPendingDeletion(draft: FluxDraft, found: JsonMap): void {
  const ref = kubeKey(found);
  const isNamespace = isKind(ref, NAMESPACE_KIND);
  const effect = isNamespace ? "Flux can create nothing in it" : "Flux cannot create it again";
  // The finalizer of such an object protects its data, so nobody should be led to remove it.
  const remedy = isDataKind(ref)
    ? "The new one does not have its data"
    : `If it stays, see ${DOCS}/troubleshooting.md#an-object-that-stays-terminating`;
  const state = `${objectLabel(ref)} is Terminating, and ${effect} until it is gone`;
  const warning = `${[state, ...describeHolders(found)].join(". ")}\n  ${remedy}`;
  if (!draft.warnings.includes(warning)) draft.warnings.push(warning);
}

/** The finalizers of an object. A namespace reports those of its content in its conditions. */
function describeHolders(found: JsonMap): string[] {
  const finalizers = textsAt(found, "metadata", "finalizers");
  const own = finalizers.length === 0 ? [] : [`Its finalizers: ${list(finalizers)}`];
  if (!isKind(kubeKey(found), NAMESPACE_KIND)) return own;
  const conditions = listAt(found, "status", "conditions")
    .filter((one) => textAt(one, "status") === "True")
    .map((one) => textAt(one, "message"));
  return [...own, ...conditions];
}
