/** The add-ons: Helm releases that are installed in order. gitea.ts builds on them. */
import { chartName } from "../../src/contract/gitops";
import type { HelmAction, AddOnName } from "../../src/contract/gitops";
import { parseValues } from "../../src/contract/json";
import { CILIUM_L2_VALUES } from "../../src/contract/loadBalancer";
import { API_PORT } from "../../src/contract/names";
import type { SeedGate, SeedRelease } from "../../src/contract/resources/seed";
import * as pulumi from "../sdk/pulumi";
import { emptyOutputsAfter } from "../sdk/registration";
import { Seed } from "./resources";
import {
  dig,
  isJsonMap,
  isTrueAt,
  listAt,
  mapAt,
  helmMerge,
  sortedJson,
  textAt,
} from "../../src/gitops/tree/json";
import type { JsonMap } from "../../src/gitops/tree/json";
import { rookValuesForK0s } from "../../src/gitops/releases/k0sValues";
import { COMPONENT_PREFIX } from "../../src/contract/components";

/** A seed of the site, with the releases that the program has read. */
export interface AddOnSpec {
  name: AddOnName;
  releases: { release: SeedRelease; isSecret: boolean }[];
  /** The time limit from the installation until the add-on is ready. */
  timeoutSeconds: number;
}

export interface AddOnArgs {
  cluster: string;
  seed: AddOnSpec;
  /** Additional conditions after the last release, besides ready workloads. */
  gate?: SeedGate;
  /**
   * Default values for releases that no HelmRelease manages. The site can override them. Other
   * releases are installed with the values that Flux would use.
   */
  defaults?: (release: SeedRelease) => ChartValues;
  /** Actions without hooks, for releases that no HelmRelease manages. Default: none. */
  withoutHooks?: HelmAction[];
  /** Values for the first installation only. Later changes have no effect. */
  first?: ChartValues;
  /** As in `SeedArgs`. */
  defaultIsCeph?: boolean;
  owner?: "flux" | "pulumi";
  after: pulumi.Input<pulumi.Input<pulumi.Resource>[]>;
}

export type ChartValues = JsonMap;

export class AddOnComponent extends pulumi.ComponentResource {
  readonly seeds: Seed[] = [];

  constructor(type: string, args: AddOnArgs, opts?: pulumi.ComponentResourceOptions) {
    const { cluster, seed, gate, defaults = () => ({}), first, owner = "flux", after } = args;
    const { withoutHooks, defaultIsCeph } = args;
    super(`${COMPONENT_PREFIX}${type}`, seed.name, {}, opts);
    seed.releases.forEach(({ release, isSecret }, index) => {
      const isLast = index === seed.releases.length - 1;
      const values = installedValues(release, defaults(release));
      const before = this.seeds.at(-1);
      const one = new Seed(
        `${seed.name}-${release.releaseName}`,
        {
          ...(release.adopter === undefined && withoutHooks && { withoutHooks }),
          ...release,
          cluster,
          owner,
          values: isSecret ? pulumi.secret(values) : values,
          ...(first && { firstValues: sortedJson(first) }),
          ...(defaultIsCeph === true && { defaultIsCeph }),
          ...(isLast && gate !== undefined && { gate }),
          timeoutSeconds: seed.timeoutSeconds,
        },
        { parent: this, dependsOn: before ?? after },
      );
      this.seeds.push(one);
    });
    this.registerOutputs(emptyOutputsAfter(this.ready));
  }

  /** Ready when the add-on is. */
  get ready(): pulumi.Resource[] {
    return this.seeds.slice(-1);
  }
}

/** A text among the values of a release. Empty if they do not state it. */
export function helmValueText(release: SeedRelease, ...keys: string[]): string {
  return textAt(effectiveValues(release, {}), ...keys);
}

/** The values that Helm gets, without the chart's own. */
function effectiveValues(release: SeedRelease, defaults: ChartValues): ChartValues {
  return helmMerge(
    parseValues(installedValues(release, defaults)),
    parseValues(release.overrides ?? "{}"),
  );
}

/**
 * The values as JSON. For releases of the site, defaults are added. Values from the tree do not
 * change.
 */
function installedValues({ adopter, values }: SeedRelease, defaults: JsonMap): string {
  if (adopter !== undefined) return values;
  return sortedJson(helmMerge(defaults, parseValues(values)));
}

export interface CiliumArgs extends Pick<AddOnArgs, "seed" | "after"> {
  cluster: {
    name: string;
    endpoint: string;
    nodeLocalLoadBalancing: boolean;
    dualStack?: object;
    loadBalancer?: object;
  };
}

/** k0s's load balancer on each node. */
const LOCAL = { k8sServiceHost: "localhost", k8sServicePort: 7443 };

/**
 * The pod network. Nodes become Ready only with it. So it does not wait for them, and everything
 * else in the cluster waits for it.
 */
export class Cilium extends AddOnComponent {
  constructor({ cluster, ...args }: CiliumArgs, opts?: pulumi.ComponentResourceOptions) {
    const defaults = () => ciliumValues(cluster);
    const more = { cluster: cluster.name, gate: { nodes: true }, defaults };
    super("Cilium", { ...args, ...more }, opts);
  }
}

export const effectiveCiliumValues = (
  release: SeedRelease,
  cluster: CiliumArgs["cluster"],
): ChartValues => effectiveValues(release, ciliumValues(cluster));

/** What k0s without kube-proxy and NixOS require. */
function ciliumValues(cluster: CiliumArgs["cluster"]): ChartValues {
  const { endpoint, nodeLocalLoadBalancing, dualStack, loadBalancer } = cluster;
  const api = nodeLocalLoadBalancing
    ? LOCAL
    : { k8sServiceHost: endpoint, k8sServicePort: API_PORT };
  return {
    ...api,
    kubeProxyReplacement: true,
    // Otherwise, Cilium would use a separate pod network.
    ipam: { mode: "kubernetes" },
    ...(dualStack && { ipv6: { enabled: true }, k8s: { requireIPv6PodCIDR: true } }),
    ...(loadBalancer && CILIUM_L2_VALUES),
    // Each replica needs its own running node without taints. If it tolerated all taints, it would
    // return to a node that is being drained (cilium#28549).
    operator: { replicas: 1, rollOutPods: true },
    // The pods read their ConfigMap only when they start. An agent that is not ready stops this.
    rollOutCiliumPods: true,
    envoy: { rollOutPods: true },
    updateStrategy: { rollingUpdate: { maxUnavailable: 1 } },
    // systemd has mounted it. `bpf.autoMount` stays enabled, although systemd has mounted that file
    // system too: without it, the pods of Envoy do not see Cilium's maps.
    cgroup: { autoMount: { enabled: false }, hostRoot: "/sys/fs/cgroup" },
  };
}

export type OpenEbsArgs = Pick<AddOnArgs, "cluster" | "seed" | "after">;

/** OpenEBS's other engines, and what the chart installs beside them since 4.3. */
const OPENEBS_VALUES: ChartValues = {
  "localpv-provisioner": {
    analytics: { enabled: false },
    hostpathClass: { isDefaultClass: true, basePath: "/var/openebs/local" },
  },
  engines: {
    local: { lvm: { enabled: false }, zfs: { enabled: false }, rawfile: { enabled: false } },
    replicated: { mayastor: { enabled: false } },
  },
  loki: { enabled: false },
  alloy: { enabled: false },
  minio: { enabled: false },
};

/** The hook is for upgrades from OpenEBS 3, and deletes the provisioner in each upgrade. */
const WITHOUT_HOOKS: HelmAction[] = ["upgrade"];

/** The StorageClass name that the chart uses by default. */
const OPENEBS_CLASS = "openebs-hostpath";

/** Volumes in directories of their node. */
export class OpenEbs extends AddOnComponent {
  /** Its StorageClass for such volumes. Undefined: it makes none. */
  readonly storageClass: string | undefined;

  constructor(args: OpenEbsArgs, opts?: pulumi.ComponentResourceOptions) {
    const made = args.seed.releases.map(({ release }) => hostpathClassOf(release)).find(isJsonMap);
    const gate = { defaultStorageClass: isTrueAt(made, "isDefaultClass") };
    const more = { gate, defaults: () => OPENEBS_VALUES, withoutHooks: WITHOUT_HOOKS };
    super("OpenEbs", { ...args, ...more }, opts);
    this.storageClass = made && (textAt(made, "name") || OPENEBS_CLASS);
  }
}

/** The values of the StorageClass. Undefined if the release makes none. */
function hostpathClassOf(release: SeedRelease): ChartValues | undefined {
  const all = effectiveValues(release, OPENEBS_VALUES);
  const chart = chartName(release.chart);
  const values = chart === "localpv-provisioner" ? all : mapAt(all, "localpv-provisioner");
  const found = mapAt(values, "hostpathClass");
  // Another chart has the class only if its values say so.
  const hasClass =
    ["openebs", "localpv-provisioner"].includes(chart) || isTrueAt(found, "isDefaultClass");
  const switches = [found, mapAt(values, "localpv"), mapAt(all, "engines", "local", "hostpath")];
  return hasClass && switches.every((one) => dig(one, "enabled") !== false) ? found : undefined;
}

export interface RookCephArgs extends Pick<AddOnArgs, "cluster" | "seed" | "after"> {
  /** How many OSDs must be up. Absent: it is not checked. */
  osds?: number | undefined;
}

/** Rook and its Ceph cluster. Nothing else waits for it. */
export class RookCeph extends AddOnComponent {
  /** It makes one of its StorageClasses a default one. */
  readonly hasDefaultClass: boolean;

  constructor({ osds, ...args }: RookCephArgs, opts?: pulumi.ComponentResourceOptions) {
    const release = args.seed.releases.at(-1)?.release;
    const isChecked = osds !== undefined && release !== undefined;
    const gate = isChecked && { gate: { cephCluster: { ...cephClusterOf(release), osds } } };
    super("RookCeph", { ...args, ...gate, defaults: rookValuesForK0s }, opts);
    this.hasDefaultClass = args.seed.releases.some((one) => makesDefaultClass(one.release));
  }
}

/** The chart's own block pool has a default class. */
function makesDefaultClass(release: SeedRelease): boolean {
  if (chartName(release.chart) !== "rook-ceph-cluster") return false;
  const values = effectiveValues(release, {});
  const pools = [...listAt(values, "cephBlockPools"), ...listAt(values, "cephFileSystems")];
  const isDefault = (one: ChartValues): boolean =>
    isTrueAt(one, "enabled") && isTrueAt(one, "isDefault");
  return (
    dig(values, "cephBlockPools") === undefined ||
    pools.some((one) => isDefault(mapAt(one, "storageClass")))
  );
}

/** As the chart rook-ceph-cluster names it. */
function cephClusterOf(release: SeedRelease): { namespace: string; name: string } {
  const { namespace } = release;
  return { namespace, name: helmValueText(release, "clusterName") || namespace };
}
