/** The inputs and outputs of `Seed`. */
import { z } from "zod";
import { HELM_ACTIONS } from "../gitops";
import type { SeedChart } from "../gitops";
import { objectWritersField } from "./fields";
import { SECRET_PROPERTIES } from "./secrets";

const label = z
  .string()
  .max(63)
  .regex(/^[a-z0-9]([a-z0-9-]*[a-z0-9])?$/, "must be lower-case letters, digits and '-'");
/** helm pkg/chart/v2/util/validate_name.go */
const LONGEST_NAME = 53;

const chart = z
  .object({
    kind: z
      .enum(["repository", "oci", "path"])
      .meta({ id: "SeedChartKind" })
      .describe("Where the chart is: a Helm repository, an OCI registry or a directory."),
    url: z.string().optional().describe("URL of the repository, or oci://REGISTRY/PATH."),
    name: z.string().optional().describe("Name of the chart. Not for oci."),
    path: z.string().optional().describe("Absolute path of the chart's directory."),
    version: z
      .string()
      .min(1)
      .describe("A version, or a range. Of a range, the newest version is installed."),
    plainHttp: z.boolean().optional().describe("The OCI registry has no TLS. Default: false."),
    ca: z
      .string()
      .optional()
      .describe("The CA of the repository or registry, in PEM. Default: the CAs of this machine."),
  })
  .meta({ id: "SeedChart" });

const login = z
  .object({
    username: z.string().min(1).describe("Name of the user."),
    password: z.string().min(1).describe("Its password, or a token."),
    passCredentials: z
      .boolean()
      .optional()
      .describe(
        "Also send the login to other hosts that the repository index refers to. Default: false.",
      ),
  })
  .meta({ id: "SeedLogin" });

// `faults` has the faults of all refused seeds, so that the first error shows them all.
const adopter = z
  .object({
    namespace: label.describe("Its namespace."),
    name: z.string().min(1).describe("Its name."),
    source: z.string().describe("FILE:LINE in the GitOps tree."),
    isSuspended: z.boolean().optional().describe("The tree suspends it. Default: false."),
    faults: z
      .array(z.string())
      .optional()
      .describe(
        "Why Helm cannot install the release as Flux would. Refused until Flux has the release. " +
          "Default: none.",
      ),
    extendsVersion: z
      .boolean()
      .optional()
      .describe("Flux appends the digest or the commit to the chart's version. Default: false."),
  })
  .meta({ id: "SeedAdopter" });

const cephCluster = z
  .object({
    namespace: label.describe("Its namespace."),
    name: z.string().min(1).describe("Its name."),
    osds: z.int().min(1).describe("How many OSDs must be up."),
  })
  .meta({ id: "SeedCephCluster" });

const gate = z
  .object({
    workloads: z.boolean().default(true).describe("Its workloads are ready. Default: true."),
    nodes: z.boolean().default(false).describe("All nodes are Ready. Default: false."),
    crds: z.array(z.string()).default([]).describe("These CRDs are established: `PLURAL.GROUP`."),
    defaultStorageClass: z
      .boolean()
      .default(false)
      .describe("The cluster has a default StorageClass. Default: false."),
    cephCluster: cephCluster.optional().describe("This CephCluster is Ready. Default: none."),
  })
  .meta({ id: "SeedGate" });

const OWNERS = ["flux", "pulumi"] as const;
const owner = z.enum(OWNERS).meta({ id: "SeedOwner" });

export const inputs = z.object({
  cluster: z.string().min(1).describe("Name of the cluster."),
  releaseName: label.max(LONGEST_NAME).describe("Name of the Helm release."),
  namespace: label.describe("Namespace of the release's objects. It is created."),
  storageNamespace: label.describe("Namespace of Helm's records. Equals `namespace`."),
  chart: chart.describe("The chart and its version."),
  login: login
    .optional()
    .describe("The login to the chart's repository or registry. A secret. Default: none."),
  values: z.string().describe("The values of the release as JSON."),
  firstValues: z
    .string()
    .optional()
    .describe(
      "Additional values for the first installation, as JSON. An upgrade keeps the installed " +
        "values of their keys, because the objects cannot change there. `values` overrides them.",
    ),
  overrides: z
    .string()
    .optional()
    .describe("Values that override `values` until Flux has the release, as JSON. Default: none."),
  defaultIsCeph: z
    .boolean()
    .optional()
    .describe(
      "Another seed makes a StorageClass of Ceph the default. A new PVC without a class is " +
        "then refused. Default: false.",
    ),
  withoutHooks: z
    .array(z.enum(HELM_ACTIONS).meta({ id: "HelmAction" }))
    .optional()
    .describe("Actions for which Helm runs no hooks. Default: none."),
  adopter: adopter
    .optional()
    .describe("The HelmRelease that takes the release over. Default: none."),
  owner: owner
    .default("flux")
    .describe("pulumi: the release stays with Pulumi, and a HelmRelease for it is refused."),
  gate: gate
    .prefault({})
    .describe("Conditions that must be met before dependent resources are created."),
  timeoutSeconds: z
    .int()
    .min(1)
    .default(600)
    .describe("Time limit of an installation with its gate. Default: 600."),
});
export type Inputs = z.infer<typeof inputs>;

export type ChartLogin = z.infer<typeof login>;
export type SeedGate = z.input<typeof gate>;

/** A Helm release as Flux would install it. Without `adopter`, it stays with Pulumi. */
export interface SeedRelease extends Pick<
  Inputs,
  | "releaseName"
  | "namespace"
  | "storageNamespace"
  | "login"
  | "values"
  | "overrides"
  | "withoutHooks"
  | "adopter"
> {
  chart: SeedChart;
}

export const outputs = z.object({
  owner: owner.describe("The manager of the release: flux as soon as its HelmRelease exists."),
  status: z
    .string()
    .describe(
      "deployed; changed: by somebody else; incomplete: an object is missing or scaled to 0, " +
        "or Gitea needs a new volume; failed; pending: interrupted; handed over.",
    ),
  revision: z.int().describe("The last revision that Pulumi made. 0: none."),
  generations: z
    .record(z.string(), z.int())
    .describe("Workload -> its generation after Pulumi's last change."),
  uids: z
    .record(z.string(), z.string())
    // States of older versions do not have it.
    .default({})
    .describe("Workload -> its UID after Pulumi's last change."),
  adopted: z.boolean().describe("Flux has made a revision on top of Pulumi's."),
  restarted: z.array(z.string()).describe("Workloads whose pods the adoption restarted."),
  ready: z
    .boolean()
    // States of older versions do not have it.
    .default(true)
    .describe("The conditions of `gate` were met once. If not, the next update waits for them."),
  writers: objectWritersField,
});
export type State = z.infer<typeof outputs>;

/** Describes the effect of a seed's removal. Flux may own the release before the state says so. */
export const releaseRemovalText = (recordedOwner: unknown, hasAdopter: boolean): string =>
  recordedOwner === "flux" || hasAdopter
    ? "if its HelmRelease leaves the tree too, Flux prunes and uninstalls it"
    : "it is not uninstalled";

export const declaration = {
  type: "Seed",
  description:
    "A Helm release that is installed once. Flux manages it as soon as its HelmRelease exists. " +
    "Removing the resource does not uninstall the release.",
  inputs,
  outputs,
  ...SECRET_PROPERTIES.Seed,
} as const;
