/** Turns the objects of a tree into subjects of the checks against the site. */
import { helmReleaseNames } from "../../clients/helm/helmReleases";
import { CEPH_SPEC } from "../releases/cephDisks";
import { formatFault } from "../releases/fault";
import type { Locate, FaultFormatter } from "../releases/fault";
import { lookUpChartName } from "../releases/fluxInstance";
import { isHelmRelease } from "../releases/release";
import { helmFaultFormatter } from "../releases/valueSource";
import { helmValues } from "../releases/values";
import { dig, listAt, mapAt } from "../tree/json";
import type { JsonMap } from "../tree/json";
import { isSecretAt, objectLabel } from "../tree/objects";
import type { TreeObject } from "../tree/objects";
import { plainObjects } from "../tree/settle";
import type { FitSubject } from "./facts";

/** The entries of these kinds mean something only in the release that uses them. */
const DATA_KINDS = ["ConfigMap", "Secret"];

/** Makes a subject of each unencrypted object that is meant for this cluster. */
export async function readFitSubjects(
  objects: readonly TreeObject[],
  locate: Locate,
): Promise<FitSubject[]> {
  const unencrypted = await plainObjects(objects);
  const readable = unencrypted.map(({ one }) => one);
  const subjects: Promise<FitSubject>[] = [];
  for (const { one: object, object: content } of unencrypted) {
    const isForOtherCluster = dig(content, "spec", "kubeConfig") !== undefined;
    if (isForOtherCluster || DATA_KINDS.includes(object.kind)) continue;
    subjects.push(
      isHelmRelease(object)
        ? readReleaseSubject(object, content, readable, locate)
        : readObjectSubject(object, content, locate),
    );
  }
  return Promise.all(subjects);
}

/** A HelmRelease is checked as its values, which can come from other objects of `readable`. */
async function readReleaseSubject(
  release: TreeObject,
  content: JsonMap,
  readable: readonly TreeObject[],
  locate: Locate,
): Promise<FitSubject> {
  const merged = await helmValues(content, release.namespace, readable);
  return {
    type: await lookUpChartName(release, content, readable),
    content: merged.values,
    format: helmFaultFormatter(locate, release, await release.read(), merged),
    sources: [release, ...merged.layers.map((layer) => layer.object)],
    release: {
      name: objectLabel(release),
      namespace: helmReleaseNames(release, content).namespace,
      isSeed: false,
      isIncomplete: merged.layers.length < listAt(content, "spec", "valuesFrom").length,
    },
  };
}

/** An object is checked as it is, but a CephCluster as the values of the chart that makes one. */
async function readObjectSubject(
  object: TreeObject,
  content: JsonMap,
  locate: Locate,
): Promise<FitSubject> {
  const format: FaultFormatter = (fault) => formatFault(locate, { ...fault, object });
  if (object.kind !== "CephCluster") {
    return { type: object.kind, content, format, sources: [object] };
  }
  const isSecret = isSecretAt(await object.read(), "spec", "storage");
  const formatInSpec: FaultFormatter = ({ path, what, unquoted = what, remedy }) =>
    format({ path: ["spec", ...path.slice(1)], what: isSecret ? unquoted : what, remedy });
  const values = { [CEPH_SPEC]: mapAt(content, "spec") };
  return { type: "rook-ceph-cluster", content: values, format: formatInSpec };
}
