/**
 * Gitea: the Git server from which Flux reads. Pulumi always manages it. Its volume is on one node.
 * If the volume is lost, `GitSeed` pushes again.
 */
import { parseValues } from "../../contract/json";
import type { SeedRelease } from "../../contract/resources/seed";
import * as pulumi from "../sdk/pulumi";
import { noOutputsAfter } from "../sdk/registration";
import { secretData } from "./kubernetes";
import type { ClusterObjects } from "./objects";
import type { Writing } from "./resources";
import { GITEA_ADMIN as ADMIN } from "../../gitops/tree/pulumiObjects";
import { at } from "../../gitops/tree/json";
import { COMPONENTS } from "../../contract/components";
import { AddOn, textIn } from "./addOns";
import type { AddOnArgs, Values } from "./addOns";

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
  objects: ClusterObjects;
}

export class Gitea extends pulumi.ComponentResource {
  readonly ready: pulumi.Resource[];
  readonly writing: readonly Writing[];
  /** Where it answers in the cluster, and the node that runs it. */
  readonly service: { namespace: string; name: string; port: number; node: string };

  constructor(args: GiteaArgs, opts?: pulumi.ComponentResourceOptions) {
    super(`${COMPONENTS}Gitea`, "gitea-server", {}, opts);
    const { cluster, seed, after, node, storageClass, password, api, objects } = args;
    const release = releaseOf(args);
    const { namespace, releaseName } = release;
    const className = textIn(release, "global", "storageClass") || (storageClass ?? "");
    const space = objects.add(
      namespace,
      { apiVersion: "v1", kind: "Namespace", name: namespace },
      { parent: this, dependsOn: [api] },
    );
    const content = secretData({ username: args.user, password });
    const admin = objects.add(
      ADMIN,
      { apiVersion: "v1", kind: "Secret", name: ADMIN, namespace, content },
      { parent: this, dependsOn: [space.applied] },
    );
    const server = new AddOn(
      "GiteaServer",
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
    const fullName = textIn(release, "fullnameOverride") || releaseName;
    this.service = { namespace, name: `${fullName}-http`, port: portOf(release), node };
    this.registerOutputs(noOutputsAfter(this.ready));
  }
}

function releaseOf({ seed }: GiteaArgs): SeedRelease {
  const [first] = seed.releases;
  if (first === undefined) throw new pulumi.RunError("gitops.seeds.gitea has no release");
  return first.release;
}

/** The HTTP port of Gitea's Service. */
function portOf({ values }: SeedRelease): number {
  const port = at(parseValues(values), "service", "http", "port");
  return typeof port === "number" ? port : PORT;
}

/**
 * Runs Gitea as one pod without other servers. The database and the queues are files, and caches
 * are in memory.
 */
const values = (node: string, releaseName: string): Values => ({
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
    admin: { existingSecret: ADMIN, passwordMode: "keepUpdated" },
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
