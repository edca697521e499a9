/** The plan of contract/fluxPlan.ts as plain text, for Pulumi's log and the terminal. Pure. */
import { FLUX_ACTIONS } from "./fluxPlan";
import type { FluxAction, FluxChange, FluxPlan, KustomizationPlan } from "./fluxPlan";
import { atMost } from "./plural";

/** Of one Kustomization. Deletions do not count, and are all listed. */
export const MOST_CHANGES = 20;

export const FLUX_VERBS: Readonly<Record<FluxAction, string>> = {
  delete: "delete",
  abandon: "keep unmanaged",
  change: "change",
  move: "move",
  create: "create",
};

export const REATTACH = "pulumi-microvm reattach NAMESPACE/CLAIM";
export const RECOVERY = "docs/recovery.md#a-deleted-claim";

/** Data, the changes of each Kustomization, and what was not read. Empty for an empty plan. */
export function fluxPlanLines(plan: FluxPlan): string[] {
  return [
    ...fluxDataLines(plan),
    ...(plan.kustomizations.length === 0 ? [] : [`${whenFluxActs(plan)}:`]),
    ...plan.kustomizations.flatMap(kustomizationLines),
    ...plan.unread.map((what) => `not in the plan of Flux: ${what}`),
  ].map(printable);
}

/** The first lines of the plan: one for each loss, and then the advice and what is released. */
export function fluxDataLines({ losses, advice, released = [] }: FluxPlan): string[] {
  const wayBack = `A released volume keeps its data. To use it again, run ${REATTACH}: ${RECOVERY}`;
  return [
    ...losses.map(({ object, why }) => `data lost: Flux deletes ${object} (${why})`),
    ...(advice === undefined ? [] : [advice]),
    ...released.map(({ object, why }) => `volume released: Flux deletes ${object} (${why})`),
    ...(released.length === 0 ? [] : [wayBack]),
  ].map(printable);
}

const printable = (line: string): string => line.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]+/gu, " ");

export const whenFluxActs = ({ isPushed }: FluxPlan): string =>
  `Flux makes these changes ${isPushed ? "after the push" : "when its Git server has the commit"}`;

/** `1 to delete, 2 to create`. */
export function fluxCounts(changes: readonly FluxChange[]): string {
  return FLUX_ACTIONS.flatMap((action) => {
    const count = changes.filter((change) => change.action === action).length;
    return count === 0 ? [] : [`${count} to ${FLUX_VERBS[action]}`];
  }).join(", ");
}

export const isFluxDeletion = ({ action }: FluxChange): boolean => action === "delete";

/** All deletions, and the first `most` of the other changes. */
export function shownChanges(
  changes: readonly FluxChange[],
  most: number,
): Record<"shown" | "rest", FluxChange[]> {
  const others = changes.filter((change) => !isFluxDeletion(change));
  const shown = [...changes.filter(isFluxDeletion), ...others.slice(0, most)];
  return { shown, rest: others.slice(most) };
}

function kustomizationLines({ name, held, changes }: KustomizationPlan): string[] {
  const { shown, rest } = shownChanges(changes, MOST_CHANGES);
  return [
    `  Kustomization ${name}${held === "" ? "" : ` (on hold: ${held})`}`,
    ...shown.flatMap(({ action, object, details }) => [
      `    ${FLUX_VERBS[action]} ${object}`,
      ...atMost(MOST_CHANGES, details).map((detail) => `      ${detail}`),
    ]),
    ...(rest.length === 0 ? [] : [`    and ${fluxCounts(rest)}`]),
  ];
}
