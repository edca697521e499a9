/** The keys of `gitops`, with the syntax of Kubernetes, Git and Helm. */
import { z } from "zod";
import { GIT_BRANCH_PATTERN, REPO_PATTERN, isExactSemver } from "../../contract/gitops";
import type { AddOnName } from "../../contract/gitops";
import { defaulted, durationKey, flag, key, section } from "../parse/keys";
import { line, patternString, nameSchema, validatedString } from "../parse/scalars";

const DNS_LABEL = "[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?";

const namespace = patternString(
  new RegExp(`^${DNS_LABEL}$`),
  "is not the name of a namespace",
  "use a-z, 0-9 and '-', at most 63 characters",
);

/** A Kubernetes object: NAMESPACE/NAME. */
const namespacedName = patternString(
  new RegExp(`^${DNS_LABEL}/[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?$`),
  "is not the namespace and the name of an object",
  "write NAMESPACE/NAME: kube-system/cilium",
);

/** Helm's own limit for the name of a release. */
const releaseName = patternString(
  /^[a-z0-9]([a-z0-9.-]{0,51}[a-z0-9])?$/,
  "is not the name of a Helm release",
  "use a-z, 0-9, '-' and '.', at most 53 characters",
);

const repository = patternString(
  REPO_PATTERN,
  "is not a repository",
  "write OWNER/NAME: platform/cluster",
);

export const gitBranchSchema = patternString(
  GIT_BRANCH_PATTERN,
  "is not the name of a branch",
  "use letters, digits, '.', '_', '-' and '/': main",
);

/** Relative to the directory that the key names; `/` separates its parts. */
const inside = validatedString(
  {
    test: (value) => /^[A-Za-z0-9._/@+-]+$/.test(value) && !value.startsWith("/"),
    what: "is not a plain relative path",
    remedy: "write it relative to the tree: clusters/prod",
  },
  {
    test: (value) => !value.split("/").includes(".."),
    what: "contains '..'",
    remedy: "write the path without '..'",
  },
);

/** As kustomize-controller checks the names of variables. */
export const fluxVariableSchema = patternString(
  /^[_A-Za-z][_A-Za-z0-9]*$/,
  "is not the name of a variable",
  "use letters, digits and '_', starting with a letter: REGION",
);

const chartRepository = patternString(
  /^(https?|oci):\/\/[^\s/@?#]+(\/[^\s@?#]*)?$/,
  "is not the address of a chart repository",
  "write https://HOST/PATH or oci://HOST/PATH, without user and password",
);

const CHART_NAME = /^[A-Za-z0-9][A-Za-z0-9._-]{0,249}$/;

/** `helm search` prints the local name of the repository before it. In OCI, that is a path. */
const chartName = validatedString((value) => {
  if (CHART_NAME.test(value)) return undefined;
  const last = value.slice(value.lastIndexOf("/") + 1);
  const remedy = `write the name as in its Chart.yaml: ${CHART_NAME.test(last) ? last : "cilium"}`;
  return { what: "is not the name of a chart", remedy };
}).meta({ pattern: CHART_NAME.source });

const chartVersion = validatedString({
  test: isExactSemver,
  what: "is not one version of a chart",
  remedy: 'pin one, with all three numbers: "1.19.3"',
});

export const CHART = {
  repository: key(
    chartRepository,
    "Address of the Helm repository: https://HOST/PATH, or oci://HOST/PATH.",
  ).required(),
  name: key(chartName, "Name of the chart in the repository.").required(),
  version: key(chartVersion, "Version of the chart.").required(),
};

export const RELEASE = {
  chart: section(CHART).describe("The chart, if no HelmRelease in the tree names it.").optional(),
  namespace: key(
    namespace,
    "Namespace of the release. Default: kube-system, openebs, rook-ceph or gitea.",
  ),
  releaseName: key(releaseName, "Default: the name of the chart."),
  values: defaulted(
    z.record(z.string(), z.unknown()),
    {},
    "Values of the chart. They override the defaults that pulumi-microvm sets for k0s. Do not " +
      "put passwords here.",
  ),
};

export const SOURCES = {
  skip: flag(false, "true: the add-on is not installed."),
  helmRelease: key(
    namespacedName,
    "NAMESPACE/NAME of the HelmRelease in the tree. The add-on is installed as Flux would " +
      "install it, and Flux takes it over later.",
  ),
  helmReleases: key(
    z.array(namespacedName).min(1),
    "Like helmRelease, for several HelmReleases. They are installed in this order, unless " +
      "`dependsOn` in the tree requires another one.",
  ),
  firstValues: key(
    z.record(z.string(), z.unknown()),
    "Values for the first installation only. They override those of the HelmRelease until Flux " +
      "takes the release over. With helmReleases: NAMESPACE/NAME -> values. Do not put " +
      "passwords here. Default: none.",
  ),
};

export const SEED = {
  releases: z
    .array(section(RELEASE, "chart"))
    .min(1)
    .optional()
    .describe(
      "Several releases, each with chart and, if necessary, namespace, releaseName and values. " +
        "They are installed in this order.",
    ),
  timeout: durationKey(
    "15m",
    "Time limit for the installation, until the add-on is ready. Image pulls do not count.",
  ),
};

export const ROOK_CEPH = {
  osds: key(
    z.int().min(1).max(10000),
    "How many OSDs must be up. Default: the number of disks in the values of the CephCluster, or " +
      "1 if they do not name each disk.",
  ),
};

export const GITEA = {
  node: key(
    nameSchema,
    "The worker VM that has Gitea's volume. Required: the volume is local to a node.",
  ),
};

const seed = { ...SOURCES, ...RELEASE, ...SEED };

const seeds = section({
  cilium: section(seed).optional().describe("The network of the pods."),
  openebs: section(seed).optional().describe("Local volumes, and the default StorageClass."),
  rookCeph: section({ ...seed, ...ROOK_CEPH })
    .optional()
    .describe("Rook and its Ceph cluster."),
  // Flux cannot run the Git server that it reads from.
  gitea: section({ skip: SOURCES.skip, ...RELEASE, ...SEED, ...GITEA })
    .optional()
    .describe("The Git server in the cluster. Pulumi always manages it."),
} satisfies Record<AddOnName, z.ZodType>).describe(
  "The add-ons that are installed before Flux takes over. Each has exactly one of skip: true, " +
    "helmRelease, helmReleases, chart and releases.",
);

export const FLUX_SITE_KEYS = {
  manifests: key(
    inside,
    "File in the tree with Flux's own manifests, as `flux install --export` writes it, " +
      "or with the manifests of the flux-operator and a FluxInstance. A directory is built " +
      "with kustomize.",
  ).requiredByRule(),
  bootstrap: key(
    z.array(inside).min(1),
    "Files and directories in the tree that are applied to start Flux: your GitRepository, root " +
      "Kustomization, settings and Secrets. SOPS decrypts them, and kustomize builds " +
      "directories. Default: Pulumi makes these objects.",
  ),
};

export const GITOPS = {
  tree: key(line, "Directory of the GitOps tree, relative to this file. Default: none."),
  path: key(
    inside,
    "Directory in the tree that Flux applies for this cluster. Required with tree.",
  ).requiredByRule(),
  branch: defaulted(gitBranchSchema, "main", "Branch that Flux follows. Default: main."),
  repository: key(
    repository,
    "OWNER/NAME of the repository in the Gitea of the cluster. Default: none.",
  ).map((value) => {
    const [owner = "", name = ""] = value.split("/");
    return { owner, name };
  }),
  settings: defaulted(
    z.record(fluxVariableSchema, z.string()),
    {},
    "Data of the ConfigMap flux-system/cluster-settings, for postBuild.substituteFrom. " +
      "CLUSTER_NAME is added, and without nodeLocalLoadBalancing API_HOST and API_PORT. " +
      "cluster.loadBalancer adds its fixed addresses, SERVICE_TYPE with the value " +
      "LoadBalancer, and its range as LOAD_BALANCER_BLOCKS: " +
      "the value for spec.blocks of a CiliumLoadBalancerIPPool. Default: none.",
  ),
  flux: section(FLUX_SITE_KEYS, "manifests")
    .optional()
    .describe("Installs Flux, which takes over the cluster. Default: Flux is not installed."),
  seeds: seeds.optional(),
};

export const gitOpsSchema = section(GITOPS).describe(
  "The add-ons of the cluster, and its hand-over to Flux. Requires cluster.",
);
