/** Registers the cluster of a `Site`, and what runs in it. site.ts describes their order. */
import { CILIUM_POOL_NAME } from "../src/contract/loadBalancer";
import { isWorker } from "../src/contract/names";
import { stopsApi } from "../src/contract/stoppedCluster";
import type { VmModel } from "../src/site/model";
import { Cluster } from "./cluster";
import { GitOpsComponent } from "./gitops/gitOps";
import { LoadBalancer, VolumeRetention } from "./gitops/resources";
import type { HypervisorHost } from "./hypervisorHost";
import type * as pulumi from "./sdk/pulumi";
import { dependencyOrFail } from "./sdk/registration";
import type { RegisteredHosts } from "./siteHosts";
import type { SiteArgs } from "./siteInputs";

/** Undefined if the site has no cluster. */
export function registerCluster(
  { model, built }: SiteArgs,
  { hosts, machines }: RegisteredHosts,
  options: pulumi.ComponentResourceOptions,
): Cluster | undefined {
  const { cluster, vms } = model;
  if (cluster === undefined) return undefined;
  const members = vms.filter(({ name, role }) => role !== undefined && machines.has(name));
  return new Cluster({ cluster, members, built, machines, hosts }, options);
}

export type ResourceDependencies = pulumi.Input<pulumi.Resource>[];

/** The joined members and the rebooted hypervisors. Only Cilium does not wait for them. */
export function listSettlingResources(
  { members }: Cluster,
  hosts: ReadonlyMap<string, HypervisorHost>,
): ResourceDependencies {
  return [...members, ...[...hosts.values()].flatMap((host) => host.rebooted ?? [])];
}

/** It comes after the members, because their changes may be what brings the API back. */
export function registerRetention(
  { model: { cluster } }: SiteArgs,
  { resource }: Cluster,
  after: ResourceDependencies,
  options: pulumi.CustomResourceOptions,
): ResourceDependencies {
  if (cluster?.retainVolumes !== true) return [];
  const retention = new VolumeRetention(
    "volumes",
    { cluster: cluster.name, caFingerprint: resource.caFingerprint },
    { ...options, dependsOn: after, deletedWith: resource },
  );
  return [dependencyOrFail(retention, "The retention of volumes")];
}

/** Undefined if the site has no `gitops`. */
export function registerGitOps(
  { model, gitOps }: SiteArgs,
  { resource }: Cluster,
  after: ResourceDependencies,
  options: pulumi.ComponentResourceOptions,
): GitOpsComponent | undefined {
  const { cluster } = model;
  if (cluster === undefined || gitOps === undefined) return undefined;
  const nodes = nodesOf(model.vms);
  const isStopped = stopsApi(model.vms);
  return new GitOpsComponent({ ...gitOps, cluster, resource, after, nodes, isStopped }, options);
}

/** With a GitOps tree, Flux applies the pool and the policy instead. */
export function registerLoadBalancer(
  { model }: SiteArgs,
  { members, resource }: Cluster,
  gitOps: GitOpsComponent | undefined,
  options: pulumi.CustomResourceOptions,
): void {
  const { cluster } = model;
  if (cluster?.loadBalancer === undefined || model.gitOps?.tree !== undefined) return;
  new LoadBalancer(
    CILIUM_POOL_NAME,
    { cluster: cluster.name, caFingerprint: resource.caFingerprint, ...cluster.loadBalancer },
    { ...options, dependsOn: gitOps?.network ?? members, deletedWith: resource },
  );
}

/**
 * Maps VMs to the names of their Kubernetes nodes, also on hypervisors with `forget: true`. Pure
 * controllers have no node.
 */
function nodesOf(vms: readonly VmModel[]): Map<string, string> {
  const workers = vms.filter(({ role }) => isWorker(role));
  return new Map(workers.map(({ name, hostName }) => [name, hostName]));
}
