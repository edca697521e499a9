/** A complete site: the provider with its hosts, all hypervisors, all VMs, and the cluster. */
import { stopsApi } from "../contract/stoppedCluster";
import { CILIUM_POOL_NAME } from "../contract/loadBalancer";
import { isWorker } from "../contract/names";
import * as pulumi from "./sdk/pulumi";
import type { HypervisorModel, SiteModel, VmModel } from "../site/model";
import { requireSystem } from "../evaluation/evaluate";
import type { FlakeOutput } from "../evaluation/evaluate";
import { COMPONENT_PREFIX } from "../contract/components";
import { StaleCheckoutGuard } from "./behind";
import { Cluster } from "./cluster";
import type { ClusterOutput } from "./cluster";
import type { K0sNode, ProviderArgs } from "./resources";
import { GitOpsComponent } from "./gitops/gitOps";
import type { SiteGitOps } from "./gitops/gitOps";
import { LoadBalancer, VolumeRetention } from "./gitops/resources";
import { HypervisorHost } from "./hypervisorHost";
import type { HypervisorOutput } from "./hypervisorHost";
import { siteLifetime } from "./lifetime";
import { MicroVm } from "./microVm";
import type { VmOutput } from "./microVm";
import { clusterJson, providerHostsJson } from "./providerInputs";
import { digestOfSite } from "./project/project";
import { awaitRegistrations, dependencyOrFail, ifRegistered } from "./sdk/registration";
import { Provider } from "./resources";

export interface SiteArgs {
  model: SiteModel;
  /** The evaluated output of the site's flake. */
  built: FlakeOutput;
  /**
   * Private SSH key for the hosts, in OpenSSH format. Default: only the agent and key files are
   * used.
   */
  privateKey?: pulumi.Output<string> | undefined;
  /** Private SSH host keys by the name of the VM, in OpenSSH format. Default: hosts create them. */
  guestKeys?: Readonly<Record<string, pulumi.Output<string>>> | undefined;
  /** Path of the program `helm`. Default: `helm` on the PATH. */
  helm?: string | undefined;
  /** Add-ons and GitOps settings of the cluster. Required if the site has `gitops`. */
  gitOps?: SiteGitOps | undefined;
}

export class Site extends pulumi.ComponentResource {
  /** Stack output by the name of the hypervisor. */
  readonly hypervisors: pulumi.Output<Record<string, HypervisorOutput>>;
  readonly vms: pulumi.Output<Record<string, VmOutput>>;
  /** Absent for a site without a cluster. */
  readonly cluster?: pulumi.Output<ClusterOutput>;
  /** Secret. Absent for a site without a cluster. */
  readonly kubeconfig?: pulumi.Output<string | undefined>;
  /**
   * Maps each object in the cluster to its manager: Pulumi or a controller of Flux. Absent for a
   * site without `gitops`.
   */
  readonly ownership?: pulumi.Output<Record<string, string>>;

  constructor(name: string, args: SiteArgs, opts?: pulumi.ComponentResourceOptions) {
    requireGitOps(args);
    super(`${COMPONENT_PREFIX}Site`, name, {}, opts);
    // The option `providers`, or a parent, may provide one.
    const given = this.getProvider("microvm:index:Hypervisor");
    const guard = new StaleCheckoutGuard(args.model, args.gitOps);
    // The provider records the hosts and the members, and must run before it can ask the cluster.
    const dependsOn = unlessRefused(guard.locally).then(() => []);
    const microvm = given ?? new Provider(name, providerArgs(args), { parent: this, dependsOn });
    const checkout = unlessRefused(guard.fully(microvm));
    const options = { parent: this, providers: { microvm }, dependsOn: checkout.then(() => []) };

    const joined = new Deferred<pulumi.Resource[]>();
    const { hosts, machines } = registerHosts(args, joined.promise, options);
    const vms = registerVms(machines);
    const cluster = registerCluster(args, { hosts, machines }, options);
    // Otherwise, the state would have a dependency from each host to each member.
    if (cluster) joined.resolve(Promise.all(cluster.members).then(() => [cluster.resource]));
    const ownOptions = { parent: this, provider: microvm };
    const settled = cluster ? settledBy(cluster, hosts) : [];
    const retained = cluster ? registerRetention(args, cluster, settled, ownOptions) : [];
    const gitOps = cluster && registerGitOps(args, cluster, [...settled, ...retained], options);
    if (cluster) registerLoadBalancer(args, cluster, gitOps, ownOptions);

    this.hypervisors = pulumi.output(
      Object.fromEntries([...hosts].map(([host, { output }]) => [host, output] as const)),
    );
    const nodes = cluster?.nodes;
    this.vms = pulumi.output(
      Object.fromEntries(
        Object.entries(vms).map(([name, vm]) => [name, withMember(vm, nodes?.get(name))] as const),
      ),
    );
    if (cluster) {
      this.cluster = cluster.output;
      this.kubeconfig = cluster.kubeconfig;
    }
    if (gitOps) this.ownership = gitOps.ownership;
    // `status` compares the digest with the site file.
    this.registerOutputs({ ...siteOutputs(this), checkout, siteDigest: digestOfSite(args.model) });
  }
}

/**
 * Never settles if the promise rejects, so nothing that waits for it is registered. The rejection
 * stays unhandled, and the SDK fails the program with it. Passed on to a component instead, it
 * would break the messages of that component, and could be lost itself.
 */
function unlessRefused<T>(promise: Promise<T>): Promise<T> {
  return new Promise((resolve) => void promise.then(resolve));
}

/**
 * Otherwise, a new cluster would have no pod network, and the add-ons of an existing cluster would
 * leave the state.
 */
function requireGitOps({ model, gitOps }: SiteArgs): void {
  if (model.gitOps === undefined || gitOps !== undefined) return;
  throw new pulumi.RunError(
    "the site file has `gitops`, but the arguments of Site have no `gitOps`. Pass the result of " +
      "`await siteArgs(FILE)`",
  );
}

interface RegisteredHosts {
  hosts: ReadonlyMap<string, HypervisorHost>;
  machines: ReadonlyMap<string, MicroVm>;
}

/**
 * Registers the hypervisors, and the volumes and closures of their VMs. `joined` resolves after all
 * members of the cluster have been updated.
 */
function registerHosts(
  { model, built, guestKeys = {} }: SiteArgs,
  joined: Promise<pulumi.Resource[]>,
  options: pulumi.ComponentResourceOptions,
): RegisteredHosts {
  const hosts = new Map<string, HypervisorHost>();
  const machines = new Map<string, MicroVm>();
  const cluster = model.cluster?.name;
  const claimed = {
    cluster,
    serviceAddresses: model.cluster?.loadBalancer?.range,
    virtualIp: model.cluster?.virtualIp?.address,
  };
  for (const hypervisor of model.hypervisors) {
    const vms = model.vms.filter((vm) => vm.hypervisor === hypervisor.name);
    if (hypervisor.forget) {
      void pulumi.log.warn(forgotten(hypervisor, vms), options.parent);
      continue;
    }
    const system = hypervisor.system && requireSystem(built.hypervisors, hypervisor.name);
    const runners = vms.map((vm) => requireSystem(built.machines, vm.name).runner.drvPath);
    const leavingVms = model.vms.filter((vm) => vm.movedFrom === hypervisor.name);
    const hasMembers =
      cluster !== undefined && [...vms, ...leavingVms].some(({ role }) => role !== undefined);
    const members = hasMembers ? joined : undefined;
    const host = new HypervisorHost(
      hypervisor.name,
      {
        hypervisor,
        vms,
        leavingVms,
        runners,
        system,
        members,
        ...claimed,
        lifetime: siteLifetime(model, vms),
      },
      options,
    );
    hosts.set(hypervisor.name, host);
  }
  for (const hypervisor of model.hypervisors) {
    const host = hosts.get(hypervisor.name);
    if (host === undefined) continue;
    for (const vm of model.vms.filter((one) => one.hypervisor === hypervisor.name)) {
      const formerHost = hosts.get(vm.movedFrom ?? "");
      const machine = requireSystem(built.machines, vm.name);
      const args = { vm, hypervisor, host, machine, cluster, operatorKeys: model.operatorKeys };
      const guestKey = Object.hasOwn(guestKeys, vm.name) ? guestKeys[vm.name] : undefined;
      machines.set(vm.name, new MicroVm(vm.name, { ...args, formerHost, guestKey }, options));
    }
  }
  return { hosts, machines };
}

/** All closures are built and copied before the first VM changes: docs/design.md#order-of-an-up. */
function registerVms(
  machines: ReadonlyMap<string, MicroVm>,
): Record<string, pulumi.Output<VmOutput>> {
  const all = [...machines];
  const ready = awaitRegistrations(all.map(([, machine]) => machine.closure));
  return Object.fromEntries(all.map(([name, machine]) => [name, machine.register(ready)]));
}

/** Undefined if the site has no cluster. */
function registerCluster(
  { model, built }: SiteArgs,
  { hosts, machines }: RegisteredHosts,
  options: pulumi.ComponentResourceOptions,
): Cluster | undefined {
  const { cluster, vms } = model;
  if (cluster === undefined) return undefined;
  const members = vms.filter(({ name, role }) => role !== undefined && machines.has(name));
  return new Cluster({ cluster, members, built, machines, hosts }, options);
}

type Dependencies = pulumi.Input<pulumi.Resource>[];

/** The joined members and the rebooted hypervisors. Only Cilium does not wait for them. */
function settledBy({ members }: Cluster, hosts: ReadonlyMap<string, HypervisorHost>): Dependencies {
  return [...members, ...[...hosts.values()].flatMap((host) => host.rebooted ?? [])];
}

/** It comes after the members, because their changes may be what brings the API back. */
function registerRetention(
  { model: { cluster } }: SiteArgs,
  { resource }: Cluster,
  after: Dependencies,
  options: pulumi.CustomResourceOptions,
): Dependencies {
  if (cluster?.retainVolumes !== true) return [];
  const retention = new VolumeRetention(
    "volumes",
    { cluster: cluster.name, caFingerprint: resource.caFingerprint },
    { ...options, dependsOn: after, deletedWith: resource },
  );
  return [dependencyOrFail(retention, "The retention of volumes")];
}

/** Undefined if the site has no `gitops`. */
function registerGitOps(
  { model, gitOps }: SiteArgs,
  { resource }: Cluster,
  after: Dependencies,
  options: pulumi.ComponentResourceOptions,
): GitOpsComponent | undefined {
  const { cluster } = model;
  if (cluster === undefined || gitOps === undefined) return undefined;
  const nodes = nodesOf(model.vms);
  const isStopped = stopsApi(model.vms);
  return new GitOpsComponent({ ...gitOps, cluster, resource, after, nodes, isStopped }, options);
}

/** With a GitOps tree, Flux applies the pool and the policy instead. */
function registerLoadBalancer(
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
 * The outputs of a VM, updated from its K0sNode, which changes the VM of a cluster member later in
 * the run.
 */
function withMember(vm: pulumi.Output<VmOutput>, node?: K0sNode): pulumi.Output<VmOutput> {
  if (node === undefined) return vm;
  const { running, runner, stale } = node;
  const values = pulumi
    .all([running, runner, stale])
    .apply(([isRunning, now, isStale]) => ({ running: isRunning, runner: now, stale: isStale }));
  return pulumi.all([vm, ifRegistered(values)]).apply(([{ address, hypervisor, ...more }, now]) => {
    const { guestHostKey, mac } = more;
    const key = guestHostKey === undefined ? {} : { guestHostKey };
    return { address, hypervisor, ...(mac !== undefined && { mac }), ...key, ...now };
  });
}

/** A promise that is passed to resources before the resources that resolve it are registered. */
class Deferred<T> {
  resolve: (value: Promise<T>) => void = () => undefined;
  readonly promise = new Promise<T>((resolve) => {
    this.resolve = resolve;
  });

  constructor() {
    // The SDK reports a rejection when it registers the dependent resource.
    this.promise.catch(() => undefined);
  }
}

/**
 * Maps VMs to the names of their Kubernetes nodes, also on hypervisors with `forget: true`. Pure
 * controllers have no node.
 */
function nodesOf(vms: readonly VmModel[]): Map<string, string> {
  const workers = vms.filter(({ role }) => isWorker(role));
  return new Map(workers.map(({ name, hostName }) => [name, hostName]));
}

/** The stack outputs. The outputs of the cluster are absent for a site without one. */
export type SiteOutputs = Pick<
  Site,
  "hypervisors" | "vms" | "cluster" | "kubeconfig" | "ownership"
>;

/** Picks the properties of a site that are stack outputs, and omits those that are not set. */
export function siteOutputs({
  hypervisors,
  vms,
  cluster,
  kubeconfig,
  ownership,
}: SiteOutputs): SiteOutputs {
  return {
    hypervisors,
    vms,
    ...(cluster && { cluster }),
    ...(kubeconfig && { kubeconfig }),
    ...(ownership && { ownership }),
  };
}

/**
 * Arguments for a provider that a program creates itself, to pass to a Site or to single
 * components.
 */
export function providerArgs({
  model,
  privateKey,
  helm,
}: Pick<SiteArgs, "model" | "privateKey" | "helm">): ProviderArgs {
  const { agent, identityFiles } = model.credentials;
  const hosts = providerHostsJson(model.hypervisors);
  return { hosts, agent, identityFiles, privateKey, cluster: clusterJson(model), helm };
}

/**
 * The warning for a hypervisor with `forget: true`. Its resources are not registered, so the engine
 * deletes them, and the provider removes them only from the state. The engine does not call the
 * provider for deletions in a preview, so the program lists what remains on the host.
 */
function forgotten({ name }: HypervisorModel, vms: VmModel[]): string {
  const machines = vms.map((vm) => `${vm.name} (${vm.ip})`);
  const images = vms.flatMap((vm) => vm.volumes.map(({ image }) => image));
  const left = (what: string, all: string[]): string[] =>
    all.length === 0 ? [] : [`${what} ${all.join(", ")}`];
  const all = [...left("VMs", machines), ...left("images", images)].join("; ");
  const host = `${name}: forget is true: its resources leave the state, and it is not contacted.`;
  if (all === "") return host;
  return (
    `${host} If it still runs, this stays on it: ${all}. ` +
    "Keep it switched off while other VMs use these addresses"
  );
}
