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
import {
  registerBackups,
  requireBackupSetup,
  registerFirstBackups,
} from "../src/backups/components";
import { packageVersion } from "../src/base/version";
import { COMPONENT_PREFIX } from "../src/contract/components";
import type { SiteModel } from "../src/site/model";
import { didYouMean } from "../src/site/parse/issues";
import { StaleCheckoutGuard } from "./behind";
import type { Cluster, ClusterOutput } from "./cluster";
import type { FluxComponent } from "./gitops/flux";
import type { GitOpsComponent } from "./gitops/gitOps";
import type { HypervisorHost, HypervisorOutput } from "./hypervisorHost";
import type { MicroVm, VmOutput } from "./microVm";
import { printPlanAtEnd } from "./plan";
import { digestOfSite } from "./project/project";
import { Provider } from "./resources";
import { judgeRunAtEnd } from "./runJudge";
import * as pulumi from "./sdk/pulumi";
import { reserveSiteNames, requireValidSiteArgs } from "./siteChecks";
import {
  registerCluster,
  registerGitOps,
  registerLoadBalancer,
  registerRetention,
  listSettlingResources,
} from "./siteCluster";
import type { ResourceDependencies } from "./siteCluster";
import { registerHosts, registerVms } from "./siteHosts";
import type { RegisteredHosts } from "./siteHosts";
import { providerArgs } from "./siteInputs";
import type { SiteArgs } from "./siteInputs";
import { registerUserProvider } from "./userProvider";

/** What the methods of a Site return, or need for it. */
interface Parts extends RegisteredHosts {
  name: string;
  model: SiteModel;
  microvm: pulumi.ProviderResource;
  cluster: Cluster | undefined;
  gitOps: GitOpsComponent | undefined;
  /** Pods can run after these. */
  podsCanRun: ResourceDependencies;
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
    const settled = cluster ? listSettlingResources(cluster, hosts) : [];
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
