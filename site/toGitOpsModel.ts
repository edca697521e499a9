/** `gitops` of a draft that has no issues. Pure. */
import type { ClusterDraft, GitOpsDraft, ReleaseDraft, SeedDraft } from "./draft";
import type { GitOpsModel, NamespacedName, ReleaseModel, SeedModel } from "./gitops/model";
import { certain } from "./parse/value";

export function toGitOpsModel(draft: GitOpsDraft, cluster: ClusterDraft): GitOpsModel {
  const { tree, root, branch, repository, settings, manifests, hasFlux } = draft;
  const [owner = "", name = ""] = repository.value?.split("/") ?? [];
  return {
    ...(tree.stated.value !== undefined && {
      tree: { directory: tree.absolute, path: plain(certain(root.stated)) },
    }),
    branch,
    ...(repository.value !== undefined && { repository: { owner, name } }),
    settings: { ...defaultSettings(cluster), ...settings },
    ...(hasFlux && { flux: { manifests: plain(certain(manifests.stated)) } }),
    seeds: draft.seeds.filter(({ skip }) => !skip).map(seedOf),
  };
}

/**
 * The default variables for Flux. There must be at least one, because Flux otherwise substitutes
 * nothing, not even defaults. So the name of the cluster is always included. The template's Cilium
 * also reads the API's address. Its default is the load balancer on each node.
 */
function defaultSettings(cluster: ClusterDraft): Record<string, string> {
  const { name, endpoint, nodeLocalLoadBalancing } = cluster;
  return {
    CLUSTER_NAME: certain(name),
    ...(!nodeLocalLoadBalancing && { API_HOST: certain(endpoint), API_PORT: "6443" }),
  };
}

function seedOf({
  name,
  helmReleases,
  releases,
  timeoutSeconds,
  osds,
  node,
}: SeedDraft): SeedModel {
  return {
    name,
    helmReleases: helmReleases.map(({ text }) => namespacedName(text)),
    releases: releases.map(releaseOf),
    timeoutSeconds,
    ...(osds !== undefined && { osds }),
    ...(node.value !== undefined && { node: node.value }),
  };
}

function releaseOf({ chart, namespace, releaseName, values }: ReleaseDraft): ReleaseModel {
  const { repository, name, version } = chart;
  return {
    chart: { repository: certain(repository), name: certain(name), version: certain(version) },
    namespace,
    releaseName,
    values,
  };
}

function namespacedName(text: string): NamespacedName {
  const [namespace = "", name = ""] = text.split("/");
  return { namespace, name };
}

/** `./a//b/` is `a/b`. */
function plain(path: string): string {
  const parts = path.split("/").filter((part) => part !== "" && part !== ".");
  return parts.join("/");
}
