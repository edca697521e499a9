/**
 * What the program tells the provider of the add-ons in the cluster. The program reads the GitOps
 * tree; the provider installs. It imports nothing. Pure.
 */

/** The add-ons that can be installed before Flux runs, in the order in which they are shown. */
export const ADD_ON_NAMES = ["cilium", "openebs", "rookCeph", "gitea"] as const;
export type AddOnName = (typeof ADD_ON_NAMES)[number];

/**
 * Namespace and name of the GitRepository and of the root Kustomization, as `flux bootstrap`
 * chooses them.
 */
export const FLUX_NAMESPACE = "flux-system";
export const FLUX_SYNC = "flux-system";

/** A whole semantic version. Flux and Helm take everything else for a range. */
export function isExactSemver(version: string): boolean {
  return /^v?[0-9]+\.[0-9]+\.[0-9]+(-[0-9A-Za-z.-]+)?(\+[0-9A-Za-z.-]+)?$/.test(version);
}

/** OWNER/NAME in Gitea. */
export const REPO_PATTERN = /^[A-Za-z0-9][A-Za-z0-9._-]{0,38}\/[A-Za-z0-9][A-Za-z0-9._-]{0,98}$/;
/** Names of branches that Git accepts, and that mean nothing else in a URL. */
export const GIT_BRANCH_PATTERN =
  /^(?![-/.])(?!.*(\.\.|\/\/|\/\.|\.lock(\/|$)|[/.]$))[A-Za-z0-9._/-]{1,200}$/;

/** Where a chart comes from. */
export type SeedChart =
  | {
      kind: "repository";
      /** https://... of a Helm repository. */
      url: string;
      name: string;
      /** Or a range, as Flux has it: Helm installs the newest version in it. */
      version: string;
      /** The CA of the repository, in PEM. Absent: the CAs of this machine. */
      ca?: string | undefined;
    }
  | {
      kind: "oci";
      /** oci://REGISTRY/PATH, without a tag. */
      url: string;
      version: string;
      /** The registry has no TLS. */
      plainHttp?: boolean | undefined;
      /** The CA of the registry, in PEM. Absent: the CAs of this machine. */
      ca?: string | undefined;
    }
  | {
      kind: "path";
      /** A directory in the GitOps tree: absolute, on the machine that runs Pulumi. */
      path: string;
      name: string;
      /** The version in its Chart.yaml. */
      version: string;
    };

/** The name of a chart as Helm records it. In OCI, that is the last part of the path. */
export function chartName(chart: SeedChart): string {
  return chart.kind === "oci" ? (chart.url.split("/").at(-1) ?? "") : chart.name;
}

/** The actions for which Helm runs a chart's hooks. */
export const HELM_ACTIONS = ["install", "upgrade"] as const;
export type HelmAction = (typeof HELM_ACTIONS)[number];
