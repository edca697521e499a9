/**
 * Waits for the Kustomizations below the root Kustomization. The root is Ready as soon as they
 * exist, but they contain the add-ons and workloads. They belong to Flux, which retries failures,
 * so the wait never fails.
 */
import { endsInTime, within } from "../../../base/wait";
import { readFlux, sourceTitle, fluxObjectTitle } from "../../../clients/flux/view";
import type { FluxView, Part } from "../../../clients/flux/view";
import { PodWaitLimit } from "../../../clients/kube/podWaitLimit";
import { awaitGates } from "../../../clients/readiness/gate";
import type { Gate } from "../../../clients/readiness/gate";
import { capList } from "../../../contract/plural";
import type { Context } from "../../lifecycle/resource";
import { fluxTroublesOfRun } from "./report";

const GROUP = "kustomize.toolkit.fluxcd.io";
/** How many Kustomizations the status line names. */
const NAMED = 5;
/** Enough to see a failure. A tree asks for a longer wait with `wait: true`. */
const NESTED_SECONDS = 30;

const parentOf = ({ metadata: { labels } }: Part): string | undefined =>
  labels[`${GROUP}/name`] &&
  `Kustomization ${labels[`${GROUP}/namespace`] ?? ""}/${labels[`${GROUP}/name`] ?? ""}`;

/** Waits for the Kustomizations below the root Kustomization, whose title is `root`. */
export async function awaitFluxChildren(
  context: Context,
  shared: PodWaitLimit,
  root: string,
): Promise<void> {
  const cluster = context.pool.cluster();
  const wait = (limit: PodWaitLimit, isAwaited: (part: Part) => boolean): Promise<void> => {
    const gate: Gate = {
      what: "Flux applies the tree",
      async look(api) {
        const view = await readFlux(api, ["GitRepository", "Kustomization"]);
        const left = unfinished(view, root, isAwaited);
        return left.length === 0 ? undefined : { why: capList(NAMED, left).join("; "), about: [] };
      },
    };
    return awaitGates(context, cluster, { name: "Flux", gates: [gate], limit });
  };
  if (!(await endsInTime(wait(shared, (part) => parentOf(part) === root)))) return;
  // Pulls do not extend this wait, because it only looks for early failures.
  const deadline = Math.min(shared.deadline, within(context, NESTED_SECONDS).deadline);
  const brief = new PodWaitLimit({ ...context, deadline }, cluster, NESTED_SECONDS);
  await endsInTime(wait(brief, (part) => parentOf(part) !== undefined));
}

/** Empty also if waiting is useless: one has failed, or Flux works on none. Pure. */
function unfinished(view: FluxView, root: string, isAwaited: (part: Part) => boolean): string[] {
  const top = view.get(root);
  const troubles = fluxTroublesOfRun(view);
  if (top === undefined || !troubles.some(({ state }) => state === "pending")) return [];
  const awaited = [...view.values()]
    .filter((one) => !one.spec.suspend && sourceTitle(one) === sourceTitle(top) && isAwaited(one))
    .map(fluxObjectTitle);
  const left = troubles.filter(({ title }) => awaited.includes(title));
  if (left.some(({ state }) => state === "failing")) return [];
  return left.map(({ title, what }) => `${title} ${what}`);
}
