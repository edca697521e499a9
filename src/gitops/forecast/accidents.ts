/**
 * Tells an accident from a deliberate removal: finds what in the new tree still needs the data.
 *
 * An example: a commit removes the PersistentVolumeClaim `data`. If a Deployment of the new tree
 * still mounts it, that is an accident, and the preview refuses the commit. If the commit removes
 * the Deployment too, the loss is deliberate, and the preview only reports it.
 */
import { basename } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { specPath } from "../tree/build";
import { dig, isJsonMap, listAt, textAt } from "../tree/json";
import type { Json, JsonMap } from "../tree/json";
import { kubeKey, objectLabel } from "../tree/objects";
import type { ObjectContent } from "../tree/objects";
import type { Unread } from "../tree/walk";
import { mountsPvc, valuesMountPvc } from "./workloads";
import type { FluxDraft, ForecastLoss } from "./draft";
import {
  PVC_KIND,
  HELM_RELEASE,
  KUSTOMIZATION,
  KUSTOMIZE,
  NAMESPACE_KIND,
  PV_KIND,
  idOf,
  isKind,
  isForOtherCluster,
  ownerOf,
} from "./inventory";
import type { Ref } from "./inventory";
import { releaseChartName, nonSecretValues, helmReleaseChanges, releaseTarget } from "./releases";

/** All objects of the new tree, among which the users of a deleted object are searched. */
const contentsOf = ({ wanted }: FluxDraft): ObjectContent[] =>
  [...wanted.values()].flat().map(({ content }) => content);

/**
 * Names what in the new tree still needs an object that Flux deletes: the same object, an object in
 * the deleted namespace, a PVC of the deleted volume, or a workload that mounts the deleted
 * PVC. Undefined if nothing does, so the deletion looks deliberate.
 */
export async function needOf(draft: FluxDraft, ref: Ref): Promise<string | undefined> {
  // A Kustomization that stays may have lost its objects on purpose.
  if (draft.wanted.has(idOf(ref)) && !isKind(ref, KUSTOMIZATION)) return objectLabel(ref);
  const first = (test: (object: JsonMap) => boolean): string | undefined => {
    const found = contentsOf(draft).find(({ object }) => test(object));
    return found && objectLabel(kubeKey(found.object));
  };
  if (isKind(ref, NAMESPACE_KIND)) {
    return first((one) =>
      [kubeKey(one).namespace, textAt(one, "spec", "targetNamespace")].includes(ref.name),
    );
  }
  if (isKind(ref, PV_KIND)) return first((one) => textAt(one, "spec", "volumeName") === ref.name);
  if (!isKind(ref, PVC_KIND)) return undefined;
  for (const content of contentsOf(draft)) {
    const isUser = await usesPvc(draft, content, ref);
    if (isUser) return `${objectLabel(kubeKey(content.object))}, which mounts it`;
  }
  return undefined;
}

/**
 * Whether an object of the new tree mounts the PVC, so that deleting the PVC is an accident.
 * Charts are not rendered here, so a HelmRelease is judged by its values and by Helm's record.
 */
async function usesPvc(draft: FluxDraft, content: ObjectContent, pvc: Ref): Promise<boolean> {
  const { object } = content;
  const ref = kubeKey(object);
  if (!isKind(ref, HELM_RELEASE)) {
    return ref.namespace === pvc.namespace && mountsPvc(object, pvc.name);
  }
  if (isForOtherCluster(object) || releaseTarget(object).targetNamespace !== pvc.namespace)
    return false;
  const next = { content, version: draft.versions.wanted };
  if (valuesMountPvc(await nonSecretValues(next), pvc.name)) return true;
  // If Helm gets the same chart and values, its record tells what the release mounts.
  const label = draft.listed.get(idOf(ref)) ?? "";
  const before = draft.appliedBy(label)?.get(idOf(ref));
  const version = draft.versions.applied.get(label);
  if (before === undefined || version === undefined) return false;
  if ((await helmReleaseChanges({ content: before, version }, next)).length > 0) return false;
  const running = await draft.live.find(ref, "whole");
  const manifests = (running && (await draft.live.manifestsOf(running))) ?? [];
  return manifests.some((one) => mountsPvc(one, pvc.name));
}

/**
 * Names a new HelmRelease that installs the application of a deleted one in its namespace. The user
 * has then probably renamed the release, and does not expect Helm to delete its data.
 */
export async function successorOf(draft: FluxDraft, release: JsonMap): Promise<string | undefined> {
  const { wanted, applied } = draft.versions;
  const old = releaseTarget(release);
  const chart = textAt(listAt(release, "status", "history")[0], "chartName");
  const version = applied.get(ownerOf(release)) ?? wanted;
  const values = await nonSecretValues({ content: { object: release, redacted: {} }, version });
  for (const content of contentsOf(draft)) {
    const ref = kubeKey(content.object);
    if (!isKind(ref, HELM_RELEASE) || draft.listed.has(idOf(ref))) continue;
    const { releaseName, targetNamespace } = releaseTarget(content.object);
    if (targetNamespace !== old.targetNamespace) continue;
    if (releaseName === old.releaseName) return objectLabel(ref);
    const next = { content, version: wanted };
    if (releaseChartName(next) !== chart) continue;
    if (isSameApplication(values, await nonSecretValues(next))) return objectLabel(ref);
  }
  return undefined;
}

/**
 * Whether two releases of one chart run the same application. A generic chart runs any image, so
 * the images decide. If the values do not name any, most of the old keys must still be set.
 */
function isSameApplication(before: JsonMap, after: JsonMap): boolean {
  const images = imagesIn(before);
  if (images.length > 0) return isDeepStrictEqual(new Set(images), new Set(imagesIn(after)));
  const keys = Object.keys(before);
  return keys.filter((key) => Object.hasOwn(after, key)).length >= keys.length / 2;
}

/**
 * Collects the names of the images in Helm values, to recognize an application in any version:
 * `example.org/team/web:1.2` gives `web`. It reads all keys `image` and `repository`.
 */
function imagesIn(value: Json): string[] {
  if (Array.isArray(value)) return value.flatMap(imagesIn);
  return Object.entries(isJsonMap(value) ? value : {}).flatMap(([key, inner]) => {
    const isImage = typeof inner === "string" && ["image", "repository"].includes(key);
    return isImage ? basename(inner).replace(/[:@].*/, "") : imagesIn(inner);
  });
}

/**
 * Finds a Kustomization that was not read, and to which the lost object may have moved. The loss
 * then counts as an accident, because nothing proves that it is deliberate.
 */
export function findUnreadNewOwner(draft: FluxDraft, loss: ForecastLoss): Unread | undefined {
  return draft.versions.wanted.unread.find((unread) => mayContain(draft, unread, loss));
}

/**
 * Whether a Kustomization that the preview could not build may contain the lost object after this
 * commit. Without a build, it searches the text of the files. It is true in three cases:
 * - The Kustomization is new, and has another source, or a file still mentions the object.
 * - A file below its path begins to mention the object.
 * - The commit breaks its build, and may have moved the object to files that it includes.
 */
function mayContain(draft: FluxDraft, unread: Unread, loss: ForecastLoss): boolean {
  const { kustomization: label, isFault } = unread;
  const { wanted, applied, root } = draft.versions;
  const before = applied.get(root);
  const textNow = (path: string): string => wanted.files?.textOf(path) ?? "";
  const textBefore = (path: string): string => before?.files?.textOf(path) ?? "";
  const isStillStated = (): boolean =>
    [...(wanted.files?.artifact({}).files.keys() ?? [])].some((one) =>
      mentions(textNow(one), loss),
    );

  const running = draft.running.get(label);
  if (running === undefined) {
    const isNew = !label.includes(" ") && !draft.listed.has(`${KUSTOMIZE}/Kustomization/${label}`);
    // If its build fails, it reads this repository. Another source can have anything.
    return isNew && (!isFault || isStillStated());
  }
  const changed = before?.changed ?? [];
  const isBelow = (path: string): boolean => `/${path}`.includes(`/${specPath(running)}`);
  const gained = changed.filter(
    (path) => mentions(textNow(path), loss) && !mentions(textBefore(path), loss),
  );
  if (gained.some(isBelow)) return true;

  // Otherwise, only a build that this commit breaks can hide that it includes other files.
  if (!isFault || applied.get(label)?.builds.has(label) !== true) return false;
  const next = draft.wanted.get(idOf(kubeKey(running)))?.[0]?.content.object ?? running;
  const isRedirected = ["path", "components"].some(
    (key) => !isDeepStrictEqual(dig(running, "spec", key), dig(next, "spec", key)),
  );
  const reachesOut = (path: string): boolean =>
    (textNow(path).match(/\.\.\/[\w./-]*/g) ?? []).some((one) => !textBefore(path).includes(one));
  if (gained.length > 0) return true;
  return (isRedirected || changed.filter(isBelow).some(reachesOut)) && isStillStated();
}

/**
 * Whether the text of a file has the kind and the name of the lost object, or of an object whose
 * deletion causes the loss. It is an estimate for files that cannot be built. A name with a
 * variable matches every name.
 */
function mentions(text: string, { ref, within }: ForecastLoss): boolean {
  const hasVariableName = /metadata"?:\s*\{?\s*"?name"?:.*\$\{/.test(text);
  return [ref, ...within].some(
    ({ kind, name }) => text.includes(kind) && (text.includes(name) || hasVariableName),
  );
}
