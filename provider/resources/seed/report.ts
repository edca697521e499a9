/** Explains in a preview what creating or updating a seed does to the cluster. Changes nothing. */
import { plural } from "../../../contract/plural";
import { ProviderError } from "../../base/errors";
import { chartText, renderArgs, showArgs } from "../../clients/helm/commands";
import { changesOf, labelledWith, parseManifests } from "../../clients/helm/manifests";
import type { Manifest } from "../../clients/helm/manifests";
import { isRange, plainVersion } from "../../clients/helm/release";
import { within } from "../../base/wait";
import type { Context } from "../../lifecycle/resource";
import { commandOf } from "./apply";
import { lookIfPossible } from "./look";
import { chartOf, isHandedOver, stepFor, withFirstValues } from "./state";
import type { Inputs, Observed, State, Step } from "./state";
import { LOST_VOLUME, nodeOfVolume, pinnedNode } from "./giteaVolume";

const MOST_LINES = 40;
/** The time limit for downloading a chart. */
const CHART_SECONDS = 120;

export async function explainSeed(
  context: Context,
  wanted: Inputs,
  recorded: State | undefined,
): Promise<string | undefined> {
  const seen = await lookIfPossible(context, wanted);
  const chart = `chart ${chartText(chartOf(wanted))}`;
  if (seen === undefined) {
    if (recorded === undefined) await requireChart(context, wanted);
    const title = `${chart} will be installed, once the cluster answers`;
    return [title, ...remarksOn(wanted)].join("\n");
  }
  if (isHandedOver(seen, recorded)) return handedOverText(wanted, seen);
  const step = stepFor(wanted, seen.release);
  if (step === "nothing") return undefined;
  warnOfMove(context, wanted, seen);
  const old = await parseManifests(seen.release?.manifest ?? "", wanted.namespace);
  const whole = withFirstValues(wanted, seen.release);
  const manifests = await rendered(context, whole, step);
  const lines = [...remarksOn(wanted, manifests), ...shortened(changesOf(old, manifests))];
  return [titleOf(step, chart, seen), ...lines].join("\n");
}

/**
 * Checks Helm and the chart. Otherwise, an `up` would detect a problem only after it has created
 * the cluster.
 */
async function requireChart(context: Context, wanted: Inputs): Promise<void> {
  const args = showArgs({ chart: chartOf(wanted), needsLogin: wanted.login !== undefined });
  const call = { ...context, ...within(context, CHART_SECONDS) };
  await context.pool.gitOps().helm.runAlone(call, commandOf(context, wanted, "reading", args));
}

/** The claim of a volume stays on its node, so the pod cannot start on another one. */
function warnOfMove(context: Context, wanted: Inputs, { release }: Observed): void {
  const [from, to] = [pinnedNode(release?.values), nodeOfVolume(wanted)];
  if (from === undefined || to === undefined || from === to) return;
  context.log.warning(
    context.urn,
    `${wanted.releaseName}: its volume cannot move from the node ${from} to ${to}. The up will ` +
      `time out, unless you replace the claim: ${LOST_VOLUME}`,
  );
}

/** Additional remarks that the changes do not show. `manifests`: undefined without a cluster. */
function remarksOn(wanted: Inputs, manifests?: readonly Manifest[]): string[] {
  const { adopter } = wanted;
  const remarks: string[] = [];
  const node = nodeOfVolume(wanted);
  if (node !== undefined) remarks.push(`  its volume is on the node ${node} only`);
  if (isRange(chartOf(wanted))) {
    remarks.push("  its version is a range: Flux may install a newer version at the adoption");
  }
  if (adopter?.extendsVersion === true) remarks.push(...remarksOnVersion(wanted, manifests));
  return remarks;
}

/** Empty if no pod has the version in a label. */
function remarksOnVersion(wanted: Inputs, manifests: readonly Manifest[] | undefined): string[] {
  const remark =
    "  Flux extends the version of the chart: pods labelled with it restart at the adoption";
  const chart = chartOf(wanted);
  // For a range, only Helm knows the version.
  if (manifests === undefined || isRange(chart)) return [remark];
  const workloads = labelledWith(plainVersion(chart.version), manifests);
  return workloads.length === 0 ? [] : [`${remark}: ${workloads.join(", ")}`];
}

/**
 * The text for a release that belongs to Flux. Its HelmRelease may be suspended, removed, or not
 * exist yet.
 */
export function handedOverText(
  { adopter, releaseName }: Inputs,
  { helmRelease }: Observed,
): string {
  if (helmRelease === undefined) {
    return (
      `${releaseName} belongs to Flux, and its HelmRelease is not in the cluster. Nothing is ` +
      "changed here. Flux installs the release when the HelmRelease is pushed."
    );
  }
  const { namespace, name, isSuspended } = helmRelease;
  const where = adopter === undefined ? "in the GitOps tree" : `in ${adopter.source}`;
  const paused = isSuspended ? " (suspended)" : "";
  return (
    `${releaseName} belongs to Flux: HelmRelease ${namespace}/${name}${paused}. ` +
    `Nothing is changed here. Change it ${where}, and push.`
  );
}

function titleOf(step: Step, chart: string, { release }: Observed): string {
  switch (step) {
    case "install":
    case "install again":
      return `${chart} will be installed`;
    case "unlock":
      return `revision ${release?.revision} was interrupted; upgrade to ${chart}`;
    default:
      return release?.status === "failed"
        ? `revision ${release.revision} failed; upgrade to ${chart}`
        : `upgrade of revision ${release?.revision} to ${chart}`;
  }
}

function shortened(lines: readonly string[]): string[] {
  if (lines.length === 0) return ["  no object changes"];
  const more = lines.length - MOST_LINES;
  const shown = lines.slice(0, MOST_LINES).map((line) => `  ${line}`);
  return more > 0 ? [...shown, `  and ${plural(more, "more object")}`] : shown;
}

/** Renders the manifests on the server, because charts may look up objects there. */
async function rendered(context: Context, wanted: Inputs, step: Step): Promise<Manifest[]> {
  const isUpgrade = step === "upgrade" || step === "unlock";
  try {
    return await renderedBy(context, wanted, { by: "server", isUpgrade });
  } catch (error) {
    // The objects of a chart may have kinds that the chart itself installs. A preview does not
    // install them.
    if (!(error instanceof ProviderError) || !/no matches for kind/.test(error.what)) throw error;
    return renderedBy(context, wanted, { by: "client", isUpgrade });
  }
}

async function renderedBy(
  context: Context,
  wanted: Inputs,
  how: { by: "server" | "client"; isUpgrade: boolean },
): Promise<Manifest[]> {
  const { releaseName, namespace, login } = wanted;
  const target = {
    releaseName,
    namespace,
    chart: chartOf(wanted),
    needsLogin: login !== undefined,
  };
  const command = commandOf(context, wanted, "rendering", renderArgs(target, how));
  const { helm, cluster } = context.pool.gitOps();
  return parseManifests(await helm.run(context, cluster, command), namespace);
}
