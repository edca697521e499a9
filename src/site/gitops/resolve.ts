/** `gitops` of the site file. Pure. */
import { join } from "node:path";
import { ADD_ON_NAMES } from "../../contract/gitops";
import type { AddOnName } from "../../contract/gitops";
import { loadBalancerSettings } from "../../contract/loadBalancer";
import type { ClusterDraft } from "../cluster/resolve";
import type { FileKind, Paths } from "../flakePath";
import type { Path } from "../parse/issues";
import { read } from "../parse/keys";
import type { Cursor } from "../parse/place";
import { mapValue, withDefault } from "../parse/value";
import type { DraftValue } from "../parse/value";
import { CHART, FLUX_SITE_KEYS, GITEA, GITOPS, RELEASE, ROOK_CEPH, SEED, SOURCES } from "./schema";

export type GitOpsDraft = ReturnType<typeof resolveGitOpsDraft>;
export type AddOnDraft = ReturnType<typeof resolveSeed>;
export type HelmReleaseDraft = ReturnType<typeof resolveRelease>;

/** A path of the site file, and what is there. */
export interface GitOpsTreePath extends DraftValue<string> {
  /** Empty if it is not known. */
  absolute: string;
  kind: FileKind;
}

/** Where the charts' own documentation installs them. */
const DEFAULT_NAMESPACES: Readonly<Record<AddOnName, string>> = {
  cilium: "kube-system",
  openebs: "openebs",
  rookCeph: "rook-ceph",
  gitea: "gitea",
};

/** Reads `gitops`, and looks up what each of its paths is in the tree. */
export function resolveGitOpsDraft(place: Cursor, cluster: ClusterDraft | undefined, paths: Paths) {
  const { tree, path, ...keys } = read(GITOPS, place);
  const { manifests, bootstrap } = read(FLUX_SITE_KEYS, place.at("flux"));
  const directory = mapValue(tree, paths.file).value;
  const found = (stated: DraftValue<string>, inTree = stated.value): GitOpsTreePath => {
    if (directory === undefined || inTree === undefined) {
      return { ...stated, absolute: "", kind: "none" };
    }
    const absolute = join(directory, inTree);
    return { ...stated, absolute, kind: paths.kindOf(absolute) };
  };
  const seeds = ADD_ON_NAMES.flatMap(
    (name) =>
      place
        .at("seeds")
        .at(name)
        .ifPresent((seed) => resolveSeed(seed, name, cluster)) ?? [],
  );
  return {
    ...keys,
    tree: directory === undefined ? undefined : { directory, path: mapValue(path, plain) },
    settings: mapValue(keys.settings, (stated) => ({ ...defaultSettings(cluster), ...stated })),
    flux: place.at("flux").ifPresent(() => ({
      manifests: mapValue(manifests, plain),
      bootstrap: mapValue(bootstrap, (all) => all.map(plain)),
    })),
    seeds: seeds.filter(({ origin }) => !origin.isSkipped),
    origin: {
      path: place.path,
      tree: found(tree, ""),
      root: found(path),
      manifests: found(manifests),
      bootstrap: (bootstrap.value ?? []).map((value, index) =>
        found({ ...bootstrap, path: [...bootstrap.path, index], value }),
      ),
      /** Also those that are skipped. */
      seeds,
    },
  };
}

/** `./a//b/` is `a/b`. */
function plain(path: string): string {
  const parts = path.split("/").filter((part) => part !== "" && part !== ".");
  return parts.join("/");
}

/**
 * The default variables for Flux. There must be at least one, because Flux otherwise substitutes
 * nothing, not even defaults. So the name of the cluster is always included. The template's Cilium
 * also reads the API's address. Its default is the load balancer on each node.
 */
function defaultSettings(cluster: ClusterDraft | undefined): Record<string, string> {
  const api = { API_HOST: cluster?.endpoint.value ?? "", API_PORT: "6443" };
  const range = cluster?.loadBalancer?.range.value;
  const addresses = cluster?.loadBalancer?.addresses.value ?? {};
  return {
    CLUSTER_NAME: cluster?.name.value ?? "",
    ...(cluster?.nodeLocalLoadBalancing.value === false && api),
    ...(range && loadBalancerSettings({ range, addresses })),
  };
}

function resolveSeed(place: Cursor, name: AddOnName, cluster: ClusterDraft | undefined) {
  const { skip, helmRelease: one, helmReleases: list, firstValues } = read(SOURCES, place);
  const releases = [place.at("chart").ifPresent(() => place) ?? [], place.at("releases").items];
  return {
    name,
    helmReleases: [
      ...(one.value === undefined ? [] : [helmReleaseOf(one.value, one.path)]),
      ...(list.value ?? []).map((text, index) => helmReleaseOf(text, [...list.path, index])),
    ],
    // Always by NAMESPACE/NAME.
    firstValues: mapValue(firstValues, (all) =>
      one.value === undefined ? all : { [one.value]: all },
    ),
    network: name === "cilium" && cluster !== undefined ? networkOf(cluster) : undefined,
    releases: releases.flat().map((release) => resolveRelease(release, name)),
    ...read({ ...SEED, ...ROOK_CEPH, ...GITEA }, place),
    origin: { place, isSkipped: skip.value === true },
  };
}

/** What the values of Cilium must agree with. */
function networkOf({ endpoint, nodeLocalLoadBalancing, podNetwork, dualStack }: ClusterDraft) {
  return { endpoint, nodeLocalLoadBalancing, podNetwork, dualStack };
}

function helmReleaseOf(text: string, path: Path) {
  const [namespace = "", name = ""] = text.split("/");
  return { namespace, name, origin: { path, text } };
}

function resolveRelease(place: Cursor, seed: AddOnName) {
  const chart = read(CHART, place.at("chart"));
  const keys = read(RELEASE, place);
  const index = place.path.at(-1);
  return {
    /** Its position in `releases`, for messages. */
    index: typeof index === "number" ? index : undefined,
    chart,
    ...keys,
    namespace: withDefault(keys.namespace, DEFAULT_NAMESPACES[seed]),
    releaseName: withDefault(keys.releaseName, chart.name.value),
  };
}
