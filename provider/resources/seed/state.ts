/** The inputs and outputs of `Seed`, and the state of a release in the cluster. */
import { z } from "zod";
import { HELM_ACTIONS } from "../../../contract/gitops";
import type { SeedChart } from "../../../contract/gitops";
import { isMap, merged } from "../../../contract/json";
import type { HelmRelease } from "../../clients/helm/helmReleases";
import type { Release } from "../../clients/helm/release";
import { parseValues, sameKeys } from "../../clients/helm/values";
import { isOurs, ownerLabels, stackIn } from "../../clients/helm/ownership";
import type { Releases } from "../../clients/helm/releases";
import { writersSchema } from "../../clients/flux/writers";
import { ProviderError } from "../../base/errors";
import type { InputFault } from "../../lifecycle/resource";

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

export const outputs = z.object({
  owner: owner.describe("The manager of the release: flux as soon as its HelmRelease exists."),
  status: z
    .string()
    .describe("deployed; changed: by somebody else; failed; pending: interrupted; handed over."),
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
  writers: writersSchema,
});
export type State = z.infer<typeof outputs>;

/** The chart of inputs in which `faultsOf` has found no faults. */
export function chartOf({ chart }: Inputs): SeedChart {
  const { kind, url = "", name = "", path = "", version, plainHttp, ca } = chart;
  const charts: Record<SeedChart["kind"], SeedChart> = {
    repository: { kind: "repository", url, name, version, ca },
    oci: { kind: "oci", url, version, plainHttp, ca },
    path: { kind: "path", path, name, version },
  };
  return charts[kind];
}

export function faultsOf({ chart: given, values, ...wanted }: Inputs): InputFault[] {
  const needed = { repository: ["url", "name"], oci: ["url"], path: ["path", "name"] } as const;
  const missing = needed[given.kind].filter((key) => (given[key] ?? "") === "");
  const faults = missing.map((key) => {
    return { property: `chart.${key}`, reason: `is required for kind ${given.kind}` };
  });
  const { url = "", kind, name = "", path = "" } = given;
  const isUrl = kind === "path" || /^(https?|oci):\/\//.test(url);
  const isOption = [name, path, given.version].some((text) => text.startsWith("-"));
  if (url !== "" && !isUrl) faults.push({ property: "chart.url", reason: "must be a URL" });
  if (isOption) faults.push({ property: "chart", reason: "must not begin with '-'" });
  if (!isObject(values)) faults.push({ property: "values", reason: "must be a JSON object" });
  if (wanted.storageNamespace !== wanted.namespace) {
    const reason = "must equal namespace: there the program helm keeps its records";
    faults.push({ property: "storageNamespace", reason });
  }
  return faults;
}

function isObject(text: string): boolean {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === "object" && value !== null && !Array.isArray(value);
  } catch {
    return false;
  }
}

export interface Observed {
  /** The latest revision. Undefined: there is none. */
  release: Release | undefined;
  /** The HelmRelease to which the release belongs. */
  helmRelease: HelmRelease | undefined;
  /**
   * Flux applies a tree in the cluster. Only checked if there is neither a release nor a
   * HelmRelease, and the tree has a HelmRelease for it.
   */
  hasFlux: boolean;
}

/**
 * Whether the release belongs to Flux: Flux manages it, has removed it, or will install it. In the
 * last case, this run pushes the HelmRelease, and Helm must not install the release at the same
 * time.
 */
export const isHandedOver = (
  { release, helmRelease, hasFlux }: Observed,
  recorded: State | undefined,
): boolean =>
  helmRelease !== undefined || hasFlux || (recorded?.owner === "flux" && release !== undefined);

export const releaseKey = ({ storageNamespace, releaseName }: Inputs): string =>
  `${storageNamespace}/${releaseName}`;

/** The HelmRelease of the tree, or another one that manages the same release. */
export function helmReleaseFor(
  wanted: Inputs,
  { helmReleases }: Pick<Releases, "helmReleases">,
): HelmRelease | undefined {
  const { adopter: one, releaseName, storageNamespace } = wanted;
  return helmReleases.find(
    (found) =>
      (found.namespace === one?.namespace && found.name === one.name) ||
      (found.releaseName === releaseName && found.storageNamespace === storageNamespace),
  );
}

/**
 * Throws if the HelmRelease has faults, because its chart and values may be incomplete. Only for a
 * release that Flux does not manage yet.
 */
export function refuseFaults({ adopter }: Inputs): void {
  const { faults = [] } = adopter ?? {};
  if (faults.length === 0) return;
  throw new ProviderError("input", `the GitOps tree cannot be seeded:\n${faults.join("\n")}`);
}

/** Refuses a release with this name that this stack did not create. */
export function refuseForeign({ urn }: { urn: string }, wanted: Inputs, release: Release): void {
  if (isOurs(release.labels, urn)) return;
  const name = `the Helm release ${releaseKey(wanted)}`;
  const stack = stackIn(release.labels);
  const labels = Object.entries(ownerLabels(urn)).map(([key, value]) => `${key}=${value}`);
  const secret = `secret -n ${release.namespace} ${release.secret.metadata.name}`;
  if (stack !== undefined) {
    throw new ProviderError(
      "owned",
      `${name} belongs to the stack ${stack}`,
      `If the stack was renamed, run: kubectl label --overwrite ${secret} ${labels.join(" ")}\n` +
        "  Otherwise remove it from that stack first, or use another name here.",
    );
  }
  throw new ProviderError(
    "foreign",
    `${name} exists, and no stack has made it`,
    `To import it, run: kubectl label ${secret} ${labels.join(" ")}`,
  );
}

/** Adds `firstValues`. Keys that are already installed keep their installed values. Pure. */
export function withFirstValues(wanted: Inputs, release: Release | undefined): Inputs {
  if (wanted.firstValues === undefined) return wanted;
  const first = parseValues(wanted.firstValues);
  const kept = isMap(release?.values) ? sameKeys(release.values, first) : first;
  return { ...wanted, values: JSON.stringify(merged(kept, parseValues(wanted.values))) };
}
