/**
 * Gitea: the Git server from which Flux reads. Pulumi always manages it. Its volume is on one node.
 * If the volume is lost, `Seed` replaces it, and `GitSeed` pushes again.
 */
import { parseValues } from "../../src/contract/json";
import type { SeedRelease } from "../../src/contract/resources/seed";
import * as pulumi from "../sdk/pulumi";
import { emptyOutputsAfter } from "../sdk/registration";
import { kubeSecretData } from "./kubernetes";
import type { KubeObjectRegistrar } from "./objects";
import type { ResourceWithWriters } from "./resources";
import { GITEA_ADMIN_SECRET } from "../../src/gitops/tree/pulumiObjects";
import { dig } from "../../src/gitops/tree/json";
import { COMPONENT_PREFIX, GITEA_SERVER } from "../../src/contract/components";
import { AddOnComponent, helmValueText } from "./addOns";
import type { AddOnArgs, ChartValues } from "./addOns";

/** The account that pushes, unless the bootstrap names one. Flux reads with it too. */
export const GITEA_USER = "gitops";
/** Default of the chart. */
const PORT = 3000;

export interface GiteaArgs extends Pick<AddOnArgs, "cluster" | "seed" | "after" | "defaultIsCeph"> {
  /** The name of the node that has the volume. */
  node: string;
  /** The StorageClass of the volume. Undefined: the default class, unless it belongs to Ceph. */
  storageClass: string | undefined;
  user: string;
  password: pulumi.Output<string>;
  /** The API, as this machine reaches it. The add-on depends on it. */
  api: pulumi.Resource;
  objects: KubeObjectRegistrar;
}

export class Gitea extends pulumi.ComponentResource {
  readonly ready: pulumi.Resource[];
  readonly writing: readonly ResourceWithWriters[];
  /** Where it answers in the cluster, and the node that runs it. */
  readonly service: { namespace: string; name: string; port: number; node: string };

  constructor(args: GiteaArgs, opts?: pulumi.ComponentResourceOptions) {
    super(`${COMPONENT_PREFIX}Gitea`, "gitea-server", {}, opts);
    const { cluster, seed, after, node, storageClass, password, api, objects } = args;
    const release = releaseOf(args);
    const { namespace, releaseName } = release;
    const className = helmValueText(release, "global", "storageClass") || (storageClass ?? "");
    const space = objects.add(
      namespace,
      { apiVersion: "v1", kind: "Namespace", name: namespace },
      { parent: this, dependsOn: [api] },
    );
    const content = kubeSecretData({ username: args.user, password });
    const admin = objects.add(
      GITEA_ADMIN_SECRET,
      { apiVersion: "v1", kind: "Secret", name: GITEA_ADMIN_SECRET, namespace, content },
      { parent: this, dependsOn: [space.applied] },
    );
    const server = new AddOnComponent(
      GITEA_SERVER,
      {
        cluster,
        seed,
        defaults: () => values(node, releaseName),
        // The volume must not be on Ceph, because Flux manages Ceph and reads from Gitea. The class
        // of a volume cannot change. An upgrade keeps the installed class, but only if this key
        // exists. An empty text means the default class.
        first: { persistence: { storageClass: className } },
        defaultIsCeph: className === "" && args.defaultIsCeph === true,
        owner: "pulumi",
        after: pulumi.output(after).apply((all) => [admin.applied, ...all]),
      },
      { parent: this },
    );
    this.ready = server.ready;
    this.writing = [space, admin, ...server.seeds];
    const fullName = helmValueText(release, "fullnameOverride") || releaseName;
    const pinned = helmValueText(release, "nodeSelector", "kubernetes.io/hostname") || node;
    this.service = { namespace, name: `${fullName}-http`, port: portOf(release), node: pinned };
    this.registerOutputs(emptyOutputsAfter(this.ready));
  }
}

function releaseOf({ seed }: GiteaArgs): SeedRelease {
  const [first] = seed.releases;
  if (first === undefined) throw new pulumi.RunError("gitops.seeds.gitea has no release");
  return first.release;
}

/** The HTTP port of Gitea's Service. */
function portOf({ values }: SeedRelease): number {
  const port = dig(parseValues(values), "service", "http", "port");
  return typeof port === "number" ? port : PORT;
}

/**
 * Runs Gitea as one pod without other servers. The database and the queues are files, and caches
 * are in memory.
 */
const values = (node: string, releaseName: string): ChartValues => ({
  // The provider finds the service by this name.
  fullnameOverride: releaseName,
  "valkey-cluster": { enabled: false },
  valkey: { enabled: false },
  postgresql: { enabled: false },
  "postgresql-ha": { enabled: false },
  persistence: { enabled: true },
  // The new pod can use the volume only after the old pod has ended.
  strategy: { type: "Recreate" },
  nodeSelector: { "kubernetes.io/hostname": node },
  gitea: {
    admin: { existingSecret: GITEA_ADMIN_SECRET, passwordMode: "keepUpdated" },
    config: {
      database: { DB_TYPE: "sqlite3" },
      session: { PROVIDER: "memory" },
      cache: { ADAPTER: "memory" },
      queue: { TYPE: "level" },
      // If the volume is lost, any pod could otherwise register as the owner of the repository,
      // which Flux applies as cluster-admin.
      service: { DISABLE_REGISTRATION: true },
    },
  },
});
