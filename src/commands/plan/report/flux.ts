/** The plan of Flux in a comment. Pure. */
import type { FluxChange, FluxLoss, FluxPlan, KustomizationPlan } from "../../../contract/fluxPlan";
import {
  FLUX_VERBS,
  reattachAdvice,
  fluxRenameLines,
  formatFluxCounts,
  isFluxDeletion,
  truncateFluxChanges,
  describeWhenFluxActs,
} from "../../../contract/fluxPlanText";
import { capList } from "../../../contract/plural";
import { mdCell, code } from "../../terminal/escape";
import { markdownRow, markdownTableHead } from "./sections";
import type { CommentSection } from "./sections";

/** More than the kind, the namespace and the name of any object. */
const MAX_TEXT = 600;

export const allFluxChanges = (plan: FluxPlan | undefined): FluxChange[] =>
  plan?.kustomizations.flatMap(({ changes }) => changes) ?? [];

/** The items of the overview with every loss, released volume and renamed PVC. */
export function fluxDataLossItems(plan: FluxPlan | undefined): string {
  const { losses = [], released = [], advice = "" } = plan ?? {};
  const wayBack = `Their data stays. To use it again, run ${code(reattachAdvice())}`;
  return [
    dataItem("Data that Flux deletes", losses, code(advice)),
    dataItem("PVCs whose volumes are released", released, wayBack),
    ...(plan ? fluxRenameLines(plan) : []).map((line) => `- ${code(line, MAX_TEXT)}`),
  ]
    .filter(Boolean)
    .join("\n");
}

/** Each cause is named once, so that many objects fit. Empty if there are none. */
function dataItem(title: string, all: readonly FluxLoss[], last: string): string {
  if (all.length === 0) return "";
  const items = [...new Set(all.map(({ why }) => why))].map((cause) => {
    const objects = all.filter(({ why }) => why === cause).map((one) => code(one.object, MAX_TEXT));
    return `${objects.join(",\n    ")}: ${code(cause, MAX_TEXT)}`;
  });
  return [`- **${title} (${all.length})**:`, ...items, last].filter(Boolean).join("\n  - ");
}

/** One row for each object that Flux changes. `most`: as in `truncateFluxChanges`. */
export function fluxPlanTable(plan: FluxPlan | undefined, most: number): CommentSection {
  if (plan === undefined) return { head: "", items: [] };
  const head = markdownTableHead(["Kustomization", "Effect", "Object", "Details"]);
  const items = plan.kustomizations.flatMap((one) => rowsOf(one, most));
  return { head: `${describeWhenFluxActs(plan)}:\n\n${head}`, items };
}

/** The row of `fluxPlanTable` with the last deletion. Empty if nothing is deleted. */
export const lastFluxDeletionRow = (plan: FluxPlan | undefined, most: number): string =>
  fluxPlanTable(plan, most).items.findLast((one) => one.includes(`**${FLUX_VERBS.delete}**`)) ?? "";

function rowsOf({ name, held, changes }: KustomizationPlan, most: number): string[] {
  const { shown, rest } = truncateFluxChanges(changes, most);
  return [
    ...(held === "" ? [] : [["**on hold**", "", mdCell(held, MAX_TEXT)]]),
    ...shown.map((change) => {
      const verb = FLUX_VERBS[change.action];
      const details = change.details.map((detail) => mdCell(detail, MAX_TEXT));
      return [
        isFluxDeletion(change) ? `**${verb}**` : verb,
        mdCell(change.object, MAX_TEXT),
        capList(most, details).join("<br>"),
      ];
    }),
    ...(rest.length === 0 ? [] : [["", `*left out: ${formatFluxCounts(rest)}*`, ""]]),
  ].map((cells) => markdownRow([mdCell(name), ...cells]));
}

export function fluxPlanGapsSection(plan: FluxPlan | undefined): CommentSection {
  const items = (plan?.unread ?? []).map((what) => `- ${code(what, MAX_TEXT)}\n`);
  return { head: "Flux may change or delete more than this report shows:\n\n", items };
}
