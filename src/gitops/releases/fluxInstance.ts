/**
 * Refuses `sync` of a FluxInstance, because the flux-operator would create a GitRepository and a
 * root Kustomization from it. The FluxInstance is in the tree, or comes from the chart
 * flux-instance.
 */
import { basename } from "node:path";
import { DOCS } from "../../contract/manual";
import { dig, mapAt, textAt } from "../tree/json";
import type { Json, JsonMap } from "../tree/json";
import { apiGroup, isSame } from "../tree/objects";
import type { TreeObject } from "../tree/objects";
import { FLUX_OPERATOR_GROUP } from "../tree/resourceSet";
import { parseSourceRef } from "../tree/sources";
import type { TreeFault } from "./fault";
import { isHelmRelease } from "./release";
import { helmValues } from "./values";

const CHART = "flux-instance";

/** Finds each FluxInstance with `sync`, also in the values of a HelmRelease. */
export async function fluxInstanceSyncFaults(
  applied: readonly TreeObject[],
  objects: readonly TreeObject[],
): Promise<TreeFault[]> {
  const instances = applied.filter(
    (one) => one.kind === "FluxInstance" && apiGroup(one) === FLUX_OPERATOR_GROUP,
  );
  const releases = applied.filter(isHelmRelease).filter(mayBeRead);
  const all = await Promise.all([
    ...instances.map(ofInstance),
    ...releases.map((one) => ofRelease(one, objects)),
  ]);
  return all.flat();
}

/** The key for the encrypted objects of applications may not be on this machine. */
const mayBeRead = ({ isEncrypted, name }: TreeObject): boolean =>
  isEncrypted !== true || name.includes("flux");

/** The other sources of `sync` have other paths than Git, so its removal would not be enough. */
function otherSource(
  object: TreeObject,
  path: string[],
  sync: Json | undefined,
): TreeFault | undefined {
  const kind = textAt(sync, "kind");
  if (["", "GitRepository"].includes(kind)) return undefined;
  const what = `its sync has the kind ${kind}, so Flux would not read from Gitea`;
  const remedy =
    "keep the tree, remove flux, repository and seeds.gitea from gitops, and install Flux " +
    `yourself: ${DOCS}/gitops.md#flux-with-another-git-server`;
  return { object, path, what, remedy };
}

function fault(object: TreeObject, path: string[], stated: string, metadata: string): TreeFault {
  const what = "Pulumi makes the GitRepository and the root Kustomization";
  const remedy =
    `remove ${stated}. If the flux-operator has applied it already, first push the annotation ` +
    `fluxcd.controlplane.io/prune: disabled in ${metadata}, or Flux deletes all that ` +
    `it manages: ${DOCS}/gitops.md#objects-that-pulumi-manages`;
  return { object, path, what, remedy };
}

async function ofInstance(instance: TreeObject): Promise<TreeFault[]> {
  const path = ["spec", "sync"];
  const sync = dig((await instance.read()).object, ...path);
  if (sync === undefined) return [];
  return [
    otherSource(instance, path, sync) ?? fault(instance, path, "spec.sync", "spec.commonMetadata"),
  ];
}

async function ofRelease(release: TreeObject, tree: readonly TreeObject[]): Promise<TreeFault[]> {
  const { object } = await release.read();
  if (dig(object, "spec", "kubeConfig") !== undefined) return [];
  const chart = await lookUpChartName(release, object, tree);
  // A mirror may have another name, and the source may be in a part that was not read.
  if (![chart, release.name].some((name) => name.includes(CHART)) && chart !== "") return [];
  const known = chart === "" && !release.name.includes("flux") ? [] : tree;
  const { values } = await helmValues(object, release.namespace, known);
  // Without a URL, the chart leaves out `sync`.
  if (textAt(values, "instance", "sync", "url") === "") return [];
  const own = ["spec", "values", "instance", "sync"];
  const [path, stated] =
    dig(object, ...own) === undefined
      ? [["spec", "valuesFrom"], "instance.sync from the values that valuesFrom names"]
      : [own, "instance.sync from its values"];
  const other = otherSource(release, path, dig(values, "instance", "sync"));
  return [other ?? fault(release, path, stated, "instance.commonMetadata")];
}

/** The name of a HelmRelease's chart, also through `chartRef`. Empty if its source is unknown. */
export async function lookUpChartName(
  { namespace }: TreeObject,
  release: JsonMap,
  objects: readonly TreeObject[],
): Promise<string> {
  const key = parseSourceRef(mapAt(release, "spec", "chartRef"), namespace);
  const source = objects.find((one) => isSame(one, key) && mayBeRead(one));
  const spec = dig((await source?.read())?.object, "spec") ?? dig(release, "spec", "chart", "spec");
  return basename(textAt(spec, "chart") || textAt(spec, "url"));
}
