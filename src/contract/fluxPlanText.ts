/** The plan of contract/fluxPlan.ts as plain text, for Pulumi's log and the terminal. Pure. */
import { ownCommand } from "./commands";
import { FLUX_ACTIONS } from "./fluxPlan";
import type { FluxAction, FluxChange, FluxPlan, KustomizationPlan } from "./fluxPlan";
import { DOCS } from "./manual";
import { capList, plural, shortList } from "./plural";

/** How many changes of one Kustomization are shown. All deletions and PVCs are shown too. */
export const MAX_FLUX_CHANGES_SHOWN = 20;

export const FLUX_VERBS: Readonly<Record<FluxAction, string>> = {
  delete: "delete",
  abandon: "keep unmanaged",
  change: "change",
  move: "move",
  create: "create",
};

/** An entry of `unread`. It is a gap only if the run takes over a cluster that exists. */
export const NO_CLUSTER_YET_NOTE =
  "what the cluster has: it does not run yet, so each object counts as new";

export const reattachAdvice = (): string => ownCommand("reattach NAMESPACE/PVC");
const RECOVERY = `${DOCS}/recovery.md#a-deleted-claim`;

/** The plan as text: lost data, the changes of each Kustomization, and what was not read. */
export function fluxPlanLines(plan: FluxPlan): string[] {
  return [
    ...fluxDataLossLines(plan),
    ...fluxRenameLines(plan),
    ...fluxRestartLines(plan),
    ...(plan.kustomizations.length === 0 ? [] : [`${describeWhenFluxActs(plan)}:`]),
    ...allKustomizationLines(plan),
    ...plan.unread.map((what) => `not in the plan of Flux: ${what}`),
  ].map(printable);
}

/** The first lines of the plan: one for each loss, and then the advice and what is released. */
export function fluxDataLossLines({ losses, advice, released = [] }: FluxPlan): string[] {
  const wayBack = `To use it again, run ${reattachAdvice()}: ${RECOVERY}`;
  return [
    ...losses.map(({ object, why }) => `data lost: Flux deletes ${object} (${why})`),
    ...(advice === undefined ? [] : [advice]),
    ...released.map(({ object, why }) => `volume released: Flux deletes ${object} (${why})`),
    ...(released.length === 0 ? [] : [`A released volume keeps its data. ${wayBack}`]),
  ].map(printable);
}

/** Says which PVC gets which data. */
export const fluxRenameLines = ({ renamed = [] }: FluxPlan): string[] =>
  renamed.map(({ claim, from }) => {
    const volume = from === claim ? "its released volume" : `the volume of ${from}`;
    return `data kept: PersistentVolumeClaim ${claim} gets ${volume}`;
  });

function fluxRestartLines({ restartedApps = [] }: FluxPlan): string[] {
  if (restartedApps.length === 0) return [];
  const apps = shortList(MAX_FLUX_CHANGES_SHOWN, restartedApps);
  return [`app restarts ${apps}: Flux changes the pod template`];
}

const printable = (line: string): string => line.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]+/gu, " ");

export const describeWhenFluxActs = ({ isPushed }: FluxPlan): string =>
  `Flux makes these changes ${isPushed ? "after the push" : "when its Git server has the commit"}`;

/** Counts the changes by action: `1 to delete, 2 to create`. */
export function formatFluxCounts(changes: readonly FluxChange[]): string {
  return FLUX_ACTIONS.flatMap((action) => {
    const count = changes.filter((change) => change.action === action).length;
    return count === 0 ? [] : [`${count} to ${FLUX_VERBS[action]}`];
  }).join(", ");
}

export const isFluxDeletion = ({ action }: FluxChange): boolean => action === "delete";

const isFluxCreation = ({ action }: FluxChange): boolean => action === "create";

const isAlwaysShown = (change: FluxChange): boolean =>
  isFluxDeletion(change) || change.object.startsWith("PersistentVolumeClaim ");

/** Selects the changes to show: all deletions and PVCs, and the first `most` of the others. */
export function truncateFluxChanges(
  changes: readonly FluxChange[],
  most: number,
): Record<"shown" | "rest", FluxChange[]> {
  const rest = new Set(changes.filter((change) => !isAlwaysShown(change)).slice(most));
  return { shown: changes.filter((change) => !rest.has(change)), rest: [...rest] };
}

/** The objects of `flux install`. */
const OF_FLUX = [
  /^CustomResourceDefinition \S+\.fluxcd\.io$/,
  /^ClusterRole(Binding)? (crd-controller|cluster-reconciler|flux-edit|flux-view)(-flux-system)?$/,
  /^(Deployment|Service|ServiceAccount) flux-system\/(\S+-controller|webhook-receiver)$/,
  /^(NetworkPolicy|ResourceQuota) flux-system\/(allow-|critical-pods)/,
  /^Namespace flux-system$/,
];

const installsFlux = ({ action, object }: FluxChange): boolean =>
  action === "create" && OF_FLUX.some((pattern) => pattern.test(object));

/** Lists the Kustomizations that exist, and then sums up those that are wholly new. */
function allKustomizationLines({ kustomizations }: FluxPlan): string[] {
  const isPlainCreation = (change: FluxChange): boolean =>
    isFluxCreation(change) && change.details.length === 0;
  const created = new Set(
    kustomizations.flatMap(({ changes }) =>
      changes.filter(isPlainCreation).map((one) => one.object),
    ),
  );
  const whollyNew = kustomizations.filter(
    ({ name, held, changes }) =>
      created.has(`Kustomization ${name}`) && held === "" && changes.every(isPlainCreation),
  );
  const hasOwnLine = ({ object }: FluxChange): boolean =>
    whollyNew.some(({ name }) => object === `Kustomization ${name}`);
  const others = kustomizations
    .filter((one) => !whollyNew.includes(one))
    .map((one) => ({ ...one, changes: one.changes.filter((change) => !hasOwnLine(change)) }))
    .filter(({ held, changes }) => held !== "" || changes.length > 0);
  return [...others.flatMap(kustomizationLines), ...whollyNew.flatMap(newKustomizationLines)];
}

const newKustomizationLines = ({ name, changes }: KustomizationPlan): string[] => [
  `  create Kustomization ${name}, with ${plural(changes.length, "object")}`,
  ...changes.filter(isAlwaysShown).map(({ object }) => `    create ${object}`),
];

function kustomizationLines({ name, held, changes }: KustomizationPlan): string[] {
  const own = changes.filter(installsFlux);
  const others = own.length > 1 ? changes.filter((change) => !own.includes(change)) : changes;
  const { shown, rest } = truncateFluxChanges(others, MAX_FLUX_CHANGES_SHOWN);
  return [
    `  Kustomization ${name}${held === "" ? "" : ` (on hold: ${held})`}`,
    ...shown.flatMap(({ action, object, details }) => [
      `    ${FLUX_VERBS[action]} ${object}`,
      ...capList(MAX_FLUX_CHANGES_SHOWN, details).map((detail) => `      ${detail}`),
    ]),
    ...(own.length > 1 ? [`    create ${own.length} objects of Flux itself`] : []),
    ...(rest.length === 0 ? [] : [`    and ${formatFluxCounts(rest)}`]),
  ];
}
