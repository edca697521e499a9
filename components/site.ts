/**
 * A complete site: the provider with its hosts, all hypervisors, all VMs, and the cluster.
 *
 * The order of an `up`:
 * - `HypervisorHost`: `NixosSystem`, then `Hypervisor`; `HypervisorReboot` after all `K0sNode`s.
 * - `MicroVm`: `Volume` and `NixClosure` after `Hypervisor`, then `MicroVm`.
 * - `Cluster`: `K0sCluster` after the VMs of all controllers; `K0sNode` after its VM and the
 *   controllers.
 * - `GitOps`: the `Seed` of Cilium after `K0sCluster`; other seeds and `FluxControllers` after all
 *   nodes and reboots; then `GitSeed`; last `FluxHandOver`. For a tree without `gitops.flux`,
 *   `FluxWatch` after `K0sCluster`.
 * - `Site`: `VolumeRetention` after all nodes and reboots, and before all of `GitOps` that waits
 *   for them; without a tree, `LoadBalancer` after Cilium and all nodes; `Backups` when pods can
 *   run, then `SiteBackup`; `FirstBackups` after `Backups` and `FluxHandOver`.
 *
 * The program itself waits for all closures before the first VM changes, because `dependsOn` would
 * need 10,000 edges for 100 VMs. So each VM waits for the slowest closure, or for an unreachable
 * host.
 */
import { FORGOTTEN_HOST_REMEDY } from "../src/base/remedies";
import { packageVersion } from "../src/base/version";
import { stopsApi } from "../src/contract/stoppedCluster";
import { CILIUM_POOL_NAME } from "../src/contract/loadBalancer";
import { isWorker } from "../src/contract/names";
import * as pulumi from "./sdk/pulumi";
import type { HypervisorModel, SiteModel, VmModel } from "../src/site/model";
import { requireSystem } from "../src/evaluation/evaluate";
import type { FlakeOutput } from "../src/evaluation/evaluate";
import { COMPONENT_PREFIX } from "../src/contract/components";
import {
  earlierBackupsArgs,
  registerBackups,
  requireBackupSetup,
} from "../src/backups/components/backups";
import { StaleCheckoutGuard } from "./behind";
import { Cluster } from "./cluster";
import type { ClusterOutput } from "./cluster";
import { registerFirstBackups } from "../src/backups/components/firstBackups";
import type { ProviderArgs } from "./resources";
import { GitOpsComponent } from "./gitops/gitOps";
import type { SiteGitOps } from "./gitops/gitOps";
import { LoadBalancer, VolumeRetention } from "./gitops/resources";
import { HypervisorHost } from "./hypervisorHost";
import type { HypervisorOutput } from "./hypervisorHost";
import { siteLifetime } from "./lifetime";
import { MicroVm } from "./microVm";
import type { VmOutput } from "./microVm";
import { printPlanAtEnd } from "./plan";
import { clusterJson, providerHostsJson } from "./providerInputs";
import { digestOfSite } from "./project/project";
import { awaitRegistrations, dependencyOrFail } from "./sdk/registration";
import { Provider } from "./resources";
import { judgeRunAtEnd } from "./runJudge";
import { didYouMean } from "../src/site/parse/issues";
import type { FluxComponent } from "./gitops/flux";
import { reserveSiteNames, requireValidSiteArgs } from "./siteChecks";
import { registerUserProvider } from "./userProvider";

export interface SiteArgs {
  /** The site with its defaults. `Site` checks its references, and that nothing collides. */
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

/** What the methods of a Site return, or need for it. */
interface Parts extends RegisteredHosts {
  name: string;
  model: SiteModel;
  microvm: pulumi.ProviderResource;
  cluster: Cluster | undefined;
  gitOps: GitOpsComponent | undefined;
  /** Pods can run after these. */
  podsCanRun: Dependencies;
}

/**
 * All hypervisors and VMs of a site, its cluster and its add-ons. `siteArgs` gives the arguments.
 * A method throws if the site lacks the part.
 */
export class Site extends pulumi.ComponentResource {
  /** Stack output by the name of the hypervisor. */
  readonly hypervisors: pulumi.Output<Record<string, HypervisorOutput>>;
  /** Stack output by the name of the VM. */
  readonly vms: pulumi.Output<Record<string, VmOutput>>;
  /** Its name, its endpoint and the fingerprint of its CA. Absent for a site without a cluster. */
  readonly cluster?: pulumi.Output<ClusterOutput>;
  /** The administrator's login. Secret. Absent for a site without a cluster. */
  readonly kubeconfig?: pulumi.Output<string | undefined>;
  /**
   * Maps each object in the cluster to its manager: Pulumi or a controller of Flux. Absent for a
   * site without `gitops`.
   */
  readonly ownership?: pulumi.Output<Record<string, string>>;
  // If a program exports a resource, each of its ordinary properties becomes a stack output.
  readonly #parts: Parts;
  #kubernetes: pulumi.ProviderResource | undefined;

  constructor(name: string, args: SiteArgs, opts?: pulumi.ComponentResourceOptions) {
    requireValidSiteArgs(name, args);
    requireBackupSetup(args.model);
    super(`${COMPONENT_PREFIX}Site`, name, {}, opts);
    // The option `providers`, or a parent, may provide one.
    const given = this.getProvider("microvm:index:Hypervisor");
    const guard = new StaleCheckoutGuard(args.model, args.gitOps);
    // The provider records the hosts and the members, and must run before it can ask the cluster.
    const dependsOn = unlessRefused(guard.locally).then(() => []);
    const microvm = given ?? new Provider(name, providerArgs(args), { parent: this, dependsOn });
    const checkout = unlessRefused(guard.fully(microvm));
    const checked = Promise.all([
      checkout,
      unlessRefused(reserveSiteNames(this, name, args.model)),
      unlessRefused(judgeRunAtEnd(this, microvm, args.model)),
    ]);
    const options = { parent: this, providers: { microvm }, dependsOn: checked.then(() => []) };

    const joined = new Deferred<pulumi.Resource[]>();
    const { hosts, machines } = registerHosts(args, joined.promise, options);
    registerVms(machines);
    const cluster = registerCluster(args, { hosts, machines }, options);
    // Otherwise, the state would have a dependency from each host to each member.
    if (cluster) joined.resolve(Promise.all(cluster.members).then(() => [cluster.resource]));
    const ownOptions = { parent: this, provider: microvm };
    const settled = cluster ? settledBy(cluster, hosts) : [];
    const retained = cluster ? registerRetention(args, cluster, settled, ownOptions) : [];
    const gitOps = cluster && registerGitOps(args, cluster, [...settled, ...retained], options);
    if (cluster) registerLoadBalancer(args, cluster, gitOps, ownOptions);
    const podsCanRun = gitOps?.network ?? [...settled, ...retained];
    const backups = cluster && registerBackups(args.model, cluster, podsCanRun, ownOptions);
    if (backups) {
      const after = gitOps?.flux ? [backups, gitOps.flux.handOver] : [backups];
      registerFirstBackups(args.model, { ...ownOptions, dependsOn: after });
    }
    this.#parts = {
      name,
      model: args.model,
      microvm,
      hosts,
      machines,
      cluster,
      gitOps,
      podsCanRun,
    };

    this.hypervisors = pulumi.output(
      Object.fromEntries([...hosts].map(([host, { output }]) => [host, output] as const)),
    );
    this.vms = pulumi.output(
      Object.fromEntries([...machines].map(([vm, { output }]) => [vm, output] as const)),
    );
    if (cluster) {
      this.cluster = cluster.output;
      this.kubeconfig = cluster.kubeconfig;
    }
    if (gitOps) this.ownership = gitOps.ownership;
    // `status` compares the release with its own, the digest with the site file, and the schedule
    // with the backups.
    const backupSchedule = args.model.cluster?.backup?.schedule;
    const webServices = args.gitOps?.webServices ?? [];
    this.registerOutputs({
      ...siteOutputs(this),
      checkout,
      release: packageVersion(),
      siteDigest: digestOfSite(args.model),
      ...(backupSchedule && { backupSchedule }),
      ...(webServices.length > 0 && { webServices }),
    });
    printPlanAtEnd(this, microvm);
  }

  /** The hypervisor of that name. */
  getHypervisor(name: string): HypervisorHost {
    const { hosts } = this.#parts;
    return (
      hosts.get(name) ?? this.#lacks(`hypervisor ${name}`, didYouMean(name, [...hosts.keys()]))
    );
  }

  /** The VM of that name. In a temporary cluster, the name in the site file works too. */
  getVm(name: string): MicroVm {
    const { machines, model } = this.#parts;
    const renamed = model.vms.find(({ nameInSite }) => nameInSite === name)?.name;
    const found = machines.get(renamed ?? name);
    return found ?? this.#lacks(`VM ${name}`, didYouMean(name, [...machines.keys()]));
  }

  /** The k0s cluster with its members. */
  getCluster(): Cluster {
    return this.#parts.cluster ?? this.#lacks("cluster", "set cluster");
  }

  /** The add-ons, the push of the GitOps tree, and Flux. */
  getGitOps(): GitOpsComponent {
    return this.#parts.gitOps ?? this.#lacks("add-ons", "set gitops.seeds");
  }

  /** The Flux that the site installs. */
  getFlux(): FluxComponent {
    return this.#parts.gitOps?.flux ?? this.#lacks("Flux", "set gitops.flux");
  }

  /**
   * A provider of `@pulumi/kubernetes` for the cluster. The first call registers it. Its resources
   * are created after the members and the pod network, and deleted before them.
   */
  getKubernetesProvider(): pulumi.ProviderResource {
    const { model, microvm, podsCanRun: after } = this.#parts;
    const cluster = model.cluster ?? this.#lacks("cluster", "set cluster");
    return (this.#kubernetes ??= registerUserProvider(
      { cluster, vms: model.vms, resource: this.getCluster().resource, after },
      { parent: this, provider: microvm },
    ));
  }

  #lacks(part: string, remedy: string): never {
    throw new pulumi.RunError(`the Site ${this.#parts.name} has no ${part}; ${remedy}`);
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
      const ofSite = { cluster, operatorKeys: model.operatorKeys, mirrors: model.cluster?.mirrors };
      const args = { vm, hypervisor, host, machine, ...ofSite };
      const guestKey = Object.hasOwn(guestKeys, vm.name) ? guestKeys[vm.name] : undefined;
      machines.set(vm.name, new MicroVm(vm.name, { ...args, formerHost, guestKey }, options));
    }
  }
  return { hosts, machines };
}

/** All closures are built and copied before the first VM changes. */
function registerVms(machines: ReadonlyMap<string, MicroVm>): void {
  const all = [...machines.values()];
  const ready = awaitRegistrations(all.map(({ closure }) => closure));
  for (const machine of all) machine.register(ready);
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
  const cluster = clusterJson(model);
  return { hosts, agent, identityFiles, privateKey, cluster, helm, ...earlierBackupsArgs(model) };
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
    `Keep it switched off while other VMs use these addresses.\n  ${FORGOTTEN_HOST_REMEDY}`
  );
}
