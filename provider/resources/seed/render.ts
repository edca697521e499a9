/** Renders the release of a seed for a preview, with or without a cluster. Changes nothing. */
import { hasReason } from "../../../base/errors";
import { within } from "../../../base/wait";
import { renderArgs, showArgs } from "../../../clients/helm/commands";
import type { Rendering } from "../../../clients/helm/commands";
import { apiVersionOf, kindOf, leavingOut } from "../../../clients/helm/leftOut";
import { parseManifests, restartedBetween } from "../../../clients/helm/manifests";
import type { Manifest } from "../../../clients/helm/manifests";
import type { Context } from "../../lifecycle/resource";
import { commandOf, targetOf } from "./apply";
import { foreseeKinds, isBuiltIn } from "./kinds";
import { withTrust } from "./state";
import type { Inputs } from "./state";

/** The time limit for downloading and rendering a chart. */
const CHART_SECONDS = 120;

export interface Rendered {
  /** What `up` installs. */
  manifests: Manifest[];
  /** Kinds whose objects `up` leaves out. */
  leftOut: readonly string[];
}

/** Renders on the server, because charts may look up objects there. */
export async function renderInCluster(
  context: Context,
  wanted: Inputs,
  isUpgrade: boolean,
): Promise<Rendered> {
  const { helm, cluster, foreseen } = context.pool.releases();
  const args = renderArgs(targetOf(wanted), { by: "server", isUpgrade });
  const command = commandOf(context, withTrust(wanted), "rendering", args);
  const { result, leftOut: absent } = await leavingOut((leftOut) =>
    helm.run(context, cluster, { ...command, leftOut }),
  );
  const manifests = await parseManifests(result, wanted.namespace);
  foreseeKinds(context, manifests);
  const mayDefineKinds = absent.length > 0 || !isUpgrade;
  // A preview installs neither the directory crds/ of the chart nor the earlier releases.
  const all = mayDefineKinds ? await renderIfPossible(context, wanted, { isUpgrade }) : undefined;
  foreseeKinds(context, all ?? []);
  const coming = absent.filter((kind) => foreseen.has(kind));
  return {
    manifests: [...manifests, ...(all ?? []).filter((one) => coming.includes(kindOf(one)))],
    leftOut: absent.filter((kind) => !coming.includes(kind)),
  };
}

/**
 * Checks Helm, the chart and its values. Otherwise, an `up` would detect a problem only after it
 * has created the cluster. Undefined if the chart fails: it may need objects of the cluster.
 */
export async function renderForNewCluster(
  context: Context,
  wanted: Inputs,
): Promise<Rendered | undefined> {
  const all = await renderAlone(context, wanted, {}).catch(async (error: unknown) => {
    if (!hasReason(error, "operation") || /specifications of the schema/.test(error.what)) {
      throw error;
    }
    await runAlone(context, wanted, "reading", showArgs(targetOf(wanted)));
    const doubt = "The up fails in the same way, unless the chart only needs the running cluster.";
    context.log.warning(context.urn, `${error.message}\n  ${doubt}`);
    return undefined;
  });
  if (all === undefined) return undefined;
  foreseeKinds(context, all);
  const { foreseen } = context.pool.releases();
  const kinds = [...new Set(all.map(kindOf))].sort();
  const leftOut = kinds.filter((kind) => !isBuiltIn(kind) && !foreseen.has(kind));
  return { manifests: all.filter((one) => !leftOut.includes(kindOf(one))), leftOut };
}

/**
 * The workloads whose pods change when Flux installs its own values, in a cluster that has the
 * missing kinds. Undefined if that cannot be rendered.
 */
export async function restartedByAdoption(
  context: Context,
  seeded: Inputs,
  ofFlux: Inputs,
  leftOut: readonly string[],
): Promise<string[] | undefined> {
  const apiVersions = [...leftOut, ...leftOut.map(apiVersionOf)];
  const before = await renderIfPossible(context, seeded, {});
  const after = before && (await renderIfPossible(context, ofFlux, { apiVersions }));
  return before && after && restartedBetween(before, after);
}

/** Whether a hook runs before the upgrade. True if that is unknown. */
export async function hasUpgradeHook(context: Context, wanted: Inputs): Promise<boolean> {
  if (wanted.withoutHooks?.includes("upgrade") === true) return false;
  const all = await renderIfPossible(context, wanted, { isUpgrade: true, withHooks: true });
  return all === undefined || /"helm\.sh\/hook":"[^"]*pre-upgrade/.test(JSON.stringify(all));
}

type How = Partial<Omit<Rendering, "by">>;

function renderIfPossible(
  context: Context,
  wanted: Inputs,
  how: How,
): Promise<Manifest[] | undefined> {
  return renderAlone(context, wanted, how).catch((error: unknown) => {
    if (hasReason(error, "operation")) return undefined;
    throw error;
  });
}

async function renderAlone(context: Context, wanted: Inputs, how: How): Promise<Manifest[]> {
  const args = renderArgs(targetOf(wanted), { by: "client", isUpgrade: false, ...how });
  // An upgrade ignores the directory crds/.
  if (how.isUpgrade !== true) args.push("--include-crds");
  const text = await runAlone(context, withTrust(wanted), "rendering", args);
  return parseManifests(text, wanted.namespace);
}

function runAlone(context: Context, wanted: Inputs, verb: string, args: string[]): Promise<string> {
  const call = { ...context, ...within(context, CHART_SECONDS) };
  return context.pool.releases().helm.runAlone(call, commandOf(context, wanted, verb, args));
}
