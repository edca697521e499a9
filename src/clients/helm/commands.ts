/** The arguments of `helm`. They contain no values and no secrets. Pure. */
import { chartName } from "../../contract/gitops";
import type { HelmAction, SeedChart } from "../../contract/gitops";

/** The name of a private chart repository in Helm's configuration. */
export const PRIVATE_CHART_REPO = "source";
/** The CA of the chart's source, in Helm's working directory. */
export const CHART_CA_FILE = "ca.crt";

export interface HelmTarget {
  releaseName: string;
  namespace: string;
  chart: SeedChart;
  /** The source of the chart is private. Default: false. */
  needsLogin?: boolean;
}

/** Helm waits only for hooks. Gates wait for everything else. */
export interface HelmApplyOptions extends HelmTarget {
  /** Labels of the release's record. They remain when somebody else upgrades the release. */
  labels: Readonly<Record<string, string>>;
  /** Actions for which Helm runs no hooks. Default: none. */
  withoutHooks?: readonly HelmAction[] | undefined;
  timeoutSeconds: number;
}

/** The arguments of `helm install`. `replaces`: an uninstalled release has kept its history. */
export function helmInstallArgs(applying: HelmApplyOptions, replaces = false): string[] {
  const more = replaces ? ["--replace"] : [];
  return [...applyArgs("install", applying), "--create-namespace", ...more];
}

/** The arguments of `helm upgrade`. Without the reset, empty values would keep the old ones. */
export function helmUpgradeArgs(applying: HelmApplyOptions): string[] {
  return [...applyArgs("upgrade", applying), "--reset-values"];
}

function applyArgs(action: HelmAction, applying: HelmApplyOptions): string[] {
  const { labels, withoutHooks = [], timeoutSeconds, ...target } = applying;
  const pairs = Object.entries(labels).map(([key, value]) => `${key}=${value}`);
  return [
    action,
    ...targetArgs(target),
    ...(withoutHooks.includes(action) ? ["--no-hooks"] : []),
    "--server-side=true",
    // Overrides fields that others have changed, as Flux does.
    "--force-conflicts",
    `--labels=${pairs.join(",")}`,
    `--timeout=${timeoutSeconds}s`,
  ];
}

export interface HelmRenderOptions {
  by: "server" | "client";
  isUpgrade: boolean;
  /** Additional entries of `.Capabilities.APIVersions`, for the client. Default: none. */
  apiVersions?: readonly string[];
  /** Default: false. */
  withHooks?: boolean;
}

/**
 * Renders the manifests, and changes nothing. With `by: server`, Helm uses the
 * versions and objects of the cluster, and the cluster checks the result.
 */
export function helmTemplateArgs(
  target: HelmTarget,
  { by, isUpgrade, apiVersions = [], withHooks = false }: HelmRenderOptions,
): string[] {
  const more = [
    ...(withHooks ? [] : ["--no-hooks"]),
    ...(isUpgrade ? ["--is-upgrade"] : []),
    ...apiVersions.map((one) => `--api-versions=${one}`),
  ];
  return ["template", ...targetArgs(target), `--dry-run=${by}`, ...more];
}

/** Reads the chart's description, without a cluster. */
export const helmShowChartArgs = (source: Pick<HelmTarget, "chart" | "needsLogin">): string[] => [
  "show",
  "chart",
  ...chartArgs(source),
];

function targetArgs({ releaseName, namespace, ...source }: HelmTarget): string[] {
  return [releaseName, ...chartArgs(source), `--namespace=${namespace}`, "--values=-"];
}

/** Helm ignores the login in its configuration if `--repo` is set. */
function chartArgs({ chart, needsLogin }: Pick<HelmTarget, "chart" | "needsLogin">): string[] {
  switch (chart.kind) {
    case "repository":
      return [
        ...(needsLogin
          ? [`${PRIVATE_CHART_REPO}/${chart.name}`]
          : [chart.name, `--repo=${chart.url}`]),
        `--version=${chart.version}`,
        ...caArgs(chart),
      ];
    case "oci":
      return [
        chart.url,
        `--version=${chart.version}`,
        ...(chart.plainHttp === true ? ["--plain-http"] : []),
        ...caArgs(chart),
      ];
    case "path":
      return [chart.path];
  }
}

const caArgs = ({ ca }: { ca?: string | undefined }): string[] =>
  ca === undefined ? [] : [`--ca-file=${CHART_CA_FILE}`];

/** For people: `cilium 1.18.2`. */
export function chartText(chart: SeedChart): string {
  return `${chartName(chart)} ${chart.version}`;
}
