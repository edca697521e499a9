/** Finds the PVCs that lose their app with a commit, and those that it makes. */
import { hasReleaseInName } from "../../contract/chartNames";
import { pvcTitle } from "../../../clients/kube/volumes";
import { listAt, textAt } from "../../../gitops/tree/json";
import type { JsonMap } from "../../../gitops/tree/json";
import { kubeKey, labelOf } from "../../../gitops/tree/objects";
import { needOf } from "../../../gitops/forecast/accidents";
import type { ChangeCandidate } from "../../../gitops/forecast/applications";
import {
  STATEFUL_SET,
  deletesPvcsWhenScaled,
  listPvcsOfReplicas,
} from "../../../gitops/forecast/workloads";
import { installedManifests } from "../../../gitops/forecast/dependents";
import type { FluxDraft } from "../../../gitops/forecast/draft";
import {
  HELM_RELEASE,
  NAMESPACE_KIND,
  PVC_KIND,
  PV_KIND,
  idOf,
  isForOtherCluster,
  isKind,
} from "../../../gitops/forecast/inventory";
import type { Ref } from "../../../gitops/forecast/inventory";
import { releaseTarget } from "../../../gitops/forecast/releases";
import { identityOf } from "./words";

export const claimRef = (namespace: string, name: string): Ref => ({
  ...PVC_KIND,
  namespace,
  name,
});

/** The PVCs that a PVC, a StatefulSet or an installed HelmRelease stands for. */
export async function listPvcsOf(draft: FluxDraft, object: JsonMap): Promise<Ref[]> {
  const isRelease = isKind(kubeKey(object), HELM_RELEASE);
  return (isRelease ? await installedManifests(draft, object) : [object]).flatMap((one) => {
    const ref = kubeKey(one);
    if (isKind(ref, PVC_KIND)) return [ref];
    const names = isKind(ref, STATEFUL_SET) ? listPvcsOfReplicas(one) : [];
    return names.map((name) => claimRef(ref.namespace, name));
  });
}

/** The name that the PVC of a replica of `former` has in this set. Undefined for any other PVC. */
export function renameReplicaPvc(set: JsonMap, former: string, pvc: string): string | undefined {
  const [, start, ordinal] = /^(.*)-(\d+)$/.exec(pvc) ?? [];
  const template = listAt(set, "spec", "volumeClaimTemplates")
    .map((one) => textAt(one, "metadata", "name"))
    .find((name) => `${name}-${former}` === start);
  return template && `${template}-${kubeKey(set).name}-${ordinal ?? ""}`;
}

export const listWanted = ({ wanted }: FluxDraft, kind: typeof PVC_KIND): JsonMap[] =>
  [...wanted.values()]
    .flatMap((all) => all.map(({ content }) => content.object))
    .filter((object) => isKind(kubeKey(object), kind));

/**
 * NAMESPACE/NAME of each PVC that loses its app -> the object that has made it. That is undefined
 * if the PVC only goes with something else, such as its namespace.
 */
export async function listLeftPvcs(draft: FluxDraft): Promise<Map<string, JsonMap | undefined>> {
  const { live } = draft;
  const left = new Map<string, JsonMap | undefined>();
  for (const { ref, how } of draft.losses.values()) {
    const isOfLivingApp = how === "rolls" || how === "scales down";
    if (isKind(ref, PVC_KIND) && !isOfLivingApp) left.set(pvcTitle(ref), undefined);
  }
  const staying = listWanted(draft, HELM_RELEASE).map(identityOf);
  const isGone = (object: JsonMap): boolean => {
    const ref = kubeKey(object);
    if (!isKind(ref, HELM_RELEASE)) return draft.isLeaving(ref);
    const isDecided = draft.isLeaving(ref) || draft.wanted.has(idOf(ref));
    return isDecided && !staying.includes(identityOf(object));
  };
  for (const kind of [HELM_RELEASE, STATEFUL_SET, PVC_KIND]) {
    for (const maker of (await live.list(kind, "whole")).filter(isGone)) {
      for (const ref of await listPvcsOf(draft, maker)) {
        const isKnown = left.get(pvcTitle(ref)) !== undefined;
        if (!isKnown && !(await needOf(draft, ref))) left.set(pvcTitle(ref), maker);
      }
    }
  }
  return left;
}

/** What can make a PVC that does not exist yet. */
export interface NewMaker {
  ref: Ref;
  object: JsonMap;
  /** That of its PVCs. */
  namespace: string;
  /** Undefined for a chart, which is not rendered here. */
  pvcs: string[] | undefined;
  /** False: a StatefulSet that only gets more replicas. */
  isNew: boolean;
}

export async function listNewMakers(
  draft: FluxDraft,
  changed: readonly ChangeCandidate[],
): Promise<NewMaker[]> {
  const { live } = draft;
  const makers: NewMaker[] = [];
  for (const { ref, content } of changed) {
    const { object } = content;
    if (isKind(ref, HELM_RELEASE) && !isForOtherCluster(object)) {
      const installed = (await live.list(HELM_RELEASE, "whole")).map(identityOf);
      if (installed.includes(identityOf(object))) continue;
      const namespace = releaseTarget(object).targetNamespace;
      makers.push({ ref, object, namespace, pvcs: undefined, isNew: true });
    } else if (isKind(ref, STATEFUL_SET) || isKind(ref, PVC_KIND)) {
      if (textAt(object, "spec", "volumeName") !== "") continue;
      const existing = (await live.list(PVC_KIND, "whole")).map(labelOf);
      const pvcs = (await listPvcsOf(draft, object))
        .filter((one) => !existing.includes(pvcTitle(one)))
        .map(({ name }) => name);
      if (pvcs.length === 0) continue;
      const isNew = (await live.find(ref, "whole")) === undefined;
      // Its owner has said that a replica's data ends with the replica.
      if (!isNew && deletesPvcsWhenScaled(object)) continue;
      makers.push({ ref, object, namespace: ref.namespace, pvcs, isNew });
    }
  }
  // An operator can make PVCs in a namespace that has none of these.
  for (const { ref, content } of changed.filter((one) => isKind(one.ref, NAMESPACE_KIND))) {
    const namespace = ref.name;
    if (makers.some((one) => one.namespace === namespace) || (await live.get(ref))) continue;
    makers.push({ ref, object: content.object, namespace, pvcs: [], isNew: true });
  }
  return makers;
}

/** By convention, the PVCs of a chart have the name of its HelmRelease or release in their own. */
export const isNamedAfterRelease = (release: JsonMap, pvc: string): boolean =>
  [kubeKey(release).name, releaseTarget(release).releaseName].some((name) =>
    hasReleaseInName(pvc, name),
  );

/** The volumes that no PVC has. */
export interface FreeVolumes {
  /** Those with data, the last one first. */
  released: { volume: string; pvc: Ref }[];
  /** NAMESPACE/NAME of the PVCs for which one waits. */
  reserved: string[];
}

export async function listFreeVolumes({ live }: FluxDraft): Promise<FreeVolumes> {
  const all = await live.list(PV_KIND, "whole");
  const ofPvc = (one: JsonMap, key: string): string => textAt(one, "spec", "claimRef", key);
  const pvcOf = (one: JsonMap): Ref => claimRef(ofPvc(one, "namespace"), ofPvc(one, "name"));
  const since = (one: JsonMap): string => textAt(one, "status", "lastPhaseTransitionTime");
  const hasData = (one: JsonMap): boolean =>
    ofPvc(one, "uid") !== "" &&
    textAt(one, "status", "phase") === "Released" &&
    textAt(one, "spec", "persistentVolumeReclaimPolicy") === "Retain";
  return {
    released: all
      .filter(hasData)
      .sort((a, b) => since(b).localeCompare(since(a)))
      .map((one) => ({ volume: kubeKey(one).name, pvc: pvcOf(one) })),
    reserved: all.filter((one) => ofPvc(one, "uid") === "").map((one) => pvcTitle(pvcOf(one))),
  };
}
