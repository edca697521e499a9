/** Renders the release of a seed for a preview, with or without a cluster. Changes nothing. */
import { hasReason } from "../../../base/errors";
import { within } from "../../../base/wait";
import { helmTemplateArgs, helmShowChartArgs } from "../../../clients/helm/commands";
import type { HelmRenderOptions } from "../../../clients/helm/commands";
import { apiVersionOfKind, versionedKind, leavingOut } from "../../../clients/helm/leftOut";
import { parseManifests, restartedWorkloads } from "../../../clients/helm/manifests";
import type { Manifest } from "../../../clients/helm/manifests";
import type { Context } from "../../lifecycle/resource";
import { seedHelmCommand, seedHelmTarget } from "./apply";
import { rememberPreviewedCrds, isBuiltInKind } from "./kinds";
import { skipCrdCheck } from "./state";
import type { Inputs } from "./state";

/** The time limit for downloading and rendering a chart. */
const CHART_SECONDS = 120;

export interface RenderedChart {
  /** What `up` installs. */
  manifests: Manifest[];
  /** Kinds whose objects `up` leaves out. */
  leftOut: readonly string[];
}

/** Renders on the server, because charts may look up objects there. */
export async function renderChartInCluster(
  context: Context,
  wanted: Inputs,
  isUpgrade: boolean,
): Promise<RenderedChart> {
  const { helm, cluster, foreseen } = context.pool.releases();
  const args = helmTemplateArgs(seedHelmTarget(wanted), { by: "server", isUpgrade });
  const command = seedHelmCommand(context, skipCrdCheck(wanted), "rendering", args);
  const { result, leftOut: absent } = await leavingOut((leftOut) =>
    helm.run(context, cluster, { ...command, leftOut }),
  );
  const manifests = await parseManifests(result, wanted.namespace);
  rememberPreviewedCrds(context, manifests);
  const mayDefineKinds = absent.length > 0 || !isUpgrade;
  // A preview installs neither the directory crds/ of the chart nor the earlier releases.
  const all = mayDefineKinds ? await tryRender(context, wanted, { isUpgrade }) : undefined;
  rememberPreviewedCrds(context, all ?? []);
  const coming = absent.filter((kind) => foreseen.has(kind));
  return {
    manifests: [...manifests, ...(all ?? []).filter((one) => coming.includes(versionedKind(one)))],
    leftOut: absent.filter((kind) => !coming.includes(kind)),
  };
}

/**
 * Checks Helm, the chart and its values. Otherwise, an `up` would detect a problem only after it
 * has created the cluster. Undefined if the chart fails: it may need objects of the cluster.
 */
export async function renderChartForNewCluster(
  context: Context,
  wanted: Inputs,
): Promise<RenderedChart | undefined> {
  const all = await renderAlone(context, wanted, {}).catch(async (error: unknown) => {
    if (!hasReason(error, "operation") || /specifications of the schema/.test(error.what)) {
      throw error;
    }
    await runAlone(context, wanted, "reading", helmShowChartArgs(seedHelmTarget(wanted)));
    const doubt = "The up fails in the same way, unless the chart only needs the running cluster.";
    context.log.warning(context.urn, `${error.message}\n  ${doubt}`);
    return undefined;
  });
  if (all === undefined) return undefined;
  rememberPreviewedCrds(context, all);
  const { foreseen } = context.pool.releases();
  const kinds = [...new Set(all.map(versionedKind))].sort();
  const leftOut = kinds.filter((kind) => !isBuiltInKind(kind) && !foreseen.has(kind));
  return { manifests: all.filter((one) => !leftOut.includes(versionedKind(one))), leftOut };
}

/**
 * The workloads whose pods change when Flux installs its own values, in a cluster that has the
 * missing kinds. Undefined if that cannot be rendered.
 */
export async function restartsAtFluxAdoption(
  context: Context,
  seeded: Inputs,
  ofFlux: Inputs,
  leftOut: readonly string[],
): Promise<string[] | undefined> {
  const apiVersions = [...leftOut, ...leftOut.map(apiVersionOfKind)];
  const before = await tryRender(context, seeded, {});
  const after = before && (await tryRender(context, ofFlux, { apiVersions }));
  return before && after && restartedWorkloads(before, after);
}

/** Whether a hook runs before the upgrade. True if that is unknown. */
export async function hasUpgradeHook(context: Context, wanted: Inputs): Promise<boolean> {
  if (wanted.withoutHooks?.includes("upgrade") === true) return false;
  const all = await tryRender(context, wanted, { isUpgrade: true, withHooks: true });
  return all === undefined || /"helm\.sh\/hook":"[^"]*pre-upgrade/.test(JSON.stringify(all));
}

type How = Partial<Omit<HelmRenderOptions, "by">>;

function tryRender(context: Context, wanted: Inputs, how: How): Promise<Manifest[] | undefined> {
  return renderAlone(context, wanted, how).catch((error: unknown) => {
    if (hasReason(error, "operation")) return undefined;
    throw error;
  });
}

async function renderAlone(context: Context, wanted: Inputs, how: How): Promise<Manifest[]> {
  const args = helmTemplateArgs(seedHelmTarget(wanted), { by: "client", isUpgrade: false, ...how });
  // An upgrade ignores the directory crds/.
  if (how.isUpgrade !== true) args.push("--include-crds");
  const text = await runAlone(context, skipCrdCheck(wanted), "rendering", args);
  return parseManifests(text, wanted.namespace);
}

function runAlone(context: Context, wanted: Inputs, verb: string, args: string[]): Promise<string> {
  const call = within(context, CHART_SECONDS);
  return context.pool.releases().helm.runAlone(call, seedHelmCommand(context, wanted, verb, args));
}
