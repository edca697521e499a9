/** The schema of `gitops` in the site file, in zod. */
import { z } from "zod";
import { SEED_NAMES } from "../../contract/gitops";
import * as gitOps from "./scalars";
import { duration, line, name } from "../parse/scalars";
import { demand, flag } from "../parse/keys";

const chart = demand(
  z.strictObject({
    repository: gitOps.chartRepository
      .optional()
      .describe("Address of the Helm repository: https://HOST/PATH, or oci://HOST/PATH."),
    name: gitOps.chartName.optional().describe("Name of the chart in the repository."),
    version: gitOps.chartVersion.optional().describe("Version of the chart."),
  }),
  "repository",
  "name",
  "version",
).describe("The chart, if no HelmRelease in the tree names it.");

const values = z.record(z.string(), z.unknown());

const release = {
  chart: chart.optional(),
  namespace: gitOps.namespace
    .optional()
    .describe("Namespace of the release. Default: kube-system, openebs, rook-ceph or gitea."),
  releaseName: gitOps.releaseName.optional().describe("Default: the name of the chart."),
  values: values
    .optional()
    .describe(
      "Values of the chart. They override the defaults that pulumi-microvm sets for k0s. Do not " +
        "put passwords here.",
    ),
};

const seed = {
  skip: flag.describe("true: the add-on is not installed. Default: false."),
  helmRelease: gitOps.namespacedName
    .optional()
    .describe(
      "NAMESPACE/NAME of the HelmRelease in the tree. The add-on is installed as Flux would " +
        "install it, and Flux takes it over later.",
    ),
  helmReleases: z
    .array(gitOps.namespacedName)
    .min(1)
    .optional()
    .describe(
      "Like helmRelease, for several HelmReleases. They are installed in this order, unless " +
        "`dependsOn` in the tree requires another one.",
    ),
  ...release,
  releases: z
    .array(demand(z.strictObject(release), "chart"))
    .min(1)
    .optional()
    .describe(
      "Several releases, each with chart and, if necessary, namespace, releaseName and values. " +
        "They are installed in this order.",
    ),
  timeout: duration
    .optional()
    .describe("Time limit for the installation, until the add-on is ready. Default: 15m."),
};

const seedSchema = z.strictObject(seed);

const osds = z
  .int()
  .min(1)
  .max(10000)
  .optional()
  .describe(
    "How many OSDs must be up. Default: the number of disks in the values of the CephCluster, or " +
      "1 if they do not name each disk.",
  );

const node = name
  .optional()
  .describe("The worker VM that has Gitea's volume. Required: the volume is local to a node.");

const seeds = z
  .strictObject({
    cilium: seedSchema.optional().describe("The network of the pods."),
    openebs: seedSchema.optional().describe("Local volumes, and the default StorageClass."),
    rookCeph: z
      .strictObject({ ...seed, osds })
      .optional()
      .describe("Rook and its Ceph cluster."),
    // Flux cannot run the Git server that it reads from.
    gitea: seedSchema
      .omit({ helmRelease: true, helmReleases: true })
      .extend({ node })
      .optional()
      .describe("The Git server in the cluster. Pulumi always manages it."),
  } satisfies Record<(typeof SEED_NAMES)[number], z.ZodType>)
  .describe(
    "The add-ons that are installed before Flux takes over. Each has exactly one of skip: true, " +
      "helmRelease, helmReleases, chart and releases.",
  );

export const gitOpsSchema = z
  .strictObject({
    tree: line
      .optional()
      .describe("Directory of the GitOps tree, relative to this file. Default: none."),
    path: gitOps.inside
      .optional()
      .describe("Directory in the tree that Flux applies for this cluster. Required with tree."),
    branch: gitOps.branch.optional().describe("Branch that Flux follows. Default: main."),
    repository: gitOps.repository
      .optional()
      .describe("OWNER/NAME of the repository in the Gitea of the cluster. Default: none."),
    settings: z
      .record(gitOps.variable, z.string())
      .optional()
      .describe(
        "Data of the ConfigMap flux-system/cluster-settings, for postBuild.substituteFrom. " +
          "CLUSTER_NAME is added, and without nodeLocalLoadBalancing API_HOST and API_PORT. " +
          "Default: none.",
      ),
    flux: demand(
      z.strictObject({
        manifests: gitOps.inside
          .optional()
          .describe(
            "File in the tree with Flux's own manifests, as `flux install --export` writes it, " +
              "or with the manifests of the flux-operator and a FluxInstance.",
          ),
      }),
      "manifests",
    )
      .optional()
      .describe("Installs Flux, which takes over the cluster. Default: Flux is not installed."),
    seeds: seeds.optional(),
  })
  .describe("The add-ons of the cluster, and its hand-over to Flux. Requires cluster.");

export type GitOpsFile = z.infer<typeof gitOpsSchema>;
export type SeedFile = z.infer<typeof seedSchema> & {
  osds?: number | undefined;
  node?: string | undefined;
};
export type ReleaseFile = Pick<SeedFile, "chart" | "namespace" | "releaseName" | "values">;
