/**
 * Turns the findings of a forecast into the plan that the preview shows, and refuses a commit with
 * which Flux would delete data by accident. Pure.
 */
import { secretMasker } from "../../base/secretMask";
import { FLUX_ACTIONS } from "../../contract/fluxPlan";
import type { FluxChange, FluxLoss, FluxPlan } from "../../contract/fluxPlan";
import { isFluxDeletion } from "../../contract/fluxPlanText";
import { DOCS } from "../../contract/manual";
import { kubeKey, objectLabel } from "../tree/objects";
import { FLUX_NAMESPACE } from "../tree/pulumiObjects";
import type { FluxTree, Unread } from "../tree/walk";
import { findUnreadNewOwner } from "./accidents";
import { isVersionBump } from "./details";
import type { DeletionCause, FluxDraft, ForecastLoss } from "./draft";
import { HELM_RELEASE, KUSTOMIZATION, KUSTOMIZE, NAMESPACE_KIND, idOf, isKind } from "./inventory";
import { adviceOf } from "../../pvcs/gitops";
import type { JudgedLoss } from "../../pvcs/gitops";
import type { GitDelivery } from "./versions";

type Mask = (text: string) => string;

/**
 * Returns a function that hides the values of secret variables, and the names made from them, of
 * all versions of the tree. The plan can be posted in a pull request.
 */
export function secretMask({
  versions: { wanted, applied, interim },
  listed,
  ...draft
}: FluxDraft): Mask {
  const all = [...new Set([wanted, ...applied.values()])];
  const builds = all.flatMap((one) => [...one.builds.values()]);
  // The interim takes all variables from the cluster for secret, so only its own names count.
  const known = new Set([...listed.keys(), ...draft.wanted.keys()].flatMap((id) => id.split("/")));
  const early = [...(interim?.builds.values() ?? [])].flatMap(({ secretNames }) => secretNames);
  return secretMasker(
    builds.flatMap(({ secrets }) => secrets),
    [
      ...builds.flatMap(({ secretNames }) => secretNames),
      ...early.filter((one) => !known.has(one)),
    ],
  );
}

/** Like `secretMask`, if only the tree of the checkout was built. */
export function secretMaskOfTree({ builds }: FluxTree): Mask {
  const all = [...(builds?.values() ?? [])];
  return secretMasker(
    all.flatMap(({ secrets }) => secrets),
    all.flatMap(({ secretNames }) => secretNames),
  );
}

/**
 * Builds the plan for the reviewer: lost data, released volumes, the changes of each Kustomization,
 * and what could not be read. Deletions and new versions come first, and secrets are masked.
 */
export function buildFluxPlan(
  draft: FluxDraft,
  judged: readonly JudgedLoss[],
  delivery: GitDelivery,
  mask: Mask,
): FluxPlan {
  const bumps = ({ details }: FluxChange): number => Number(details.some(isVersionBump));
  const rank = ({ action }: FluxChange): number => FLUX_ACTIONS.indexOf(action);
  const kustomizations = [...draft.changes].map(([name, found]) => {
    const changes = [...found].map(([id, { action, object, details }]): FluxChange => {
      // What is deleted first does not move.
      if (action === "move" && draft.deleted.has(id)) {
        return { action: "create", object: mask(object), details: [] };
      }
      return { action, object: mask(object), details: details.map(mask) };
    });
    changes.sort(
      (a, b) => rank(a) - rank(b) || bumps(b) - bumps(a) || a.object.localeCompare(b.object, "en"),
    );
    return { name: mask(name), held: mask(draft.whyHeld(name)), changes };
  });
  const deletes = ({ changes }: { changes: FluxChange[] }) => Number(changes.some(isFluxDeletion));
  const described = (loss: JudgedLoss): FluxLoss => {
    const later = draft.whyHeld(loss.by) && " when it is no longer on hold";
    const below = loss.storage && `its data goes with ${objectLabel(loss.storage)}`;
    const why = [loss.remark, `${causeOf(loss)}${later}`, below].filter(Boolean).join("; ");
    return { object: mask(objectLabel(loss.ref)), why: mask(why) };
  };
  const released = judged.filter(({ data }) => data === "released").map(described);
  const advice = adviceOf(judged, delivery);
  const restarted = draft.restarted
    .filter(({ by }) => draft.whyHeld(by) === "")
    .map(({ ref }) => mask(`${ref.namespace}/${ref.name}`));
  return {
    isPushed: delivery.isPushed,
    losses: judged.filter(({ data }) => data !== "released").map(described),
    ...(released.length > 0 && { released }),
    ...(restarted.length > 0 && { restartedApps: [...new Set(restarted)].sort() }),
    ...(advice !== undefined && { advice }),
    kustomizations: kustomizations.sort((a, b) => deletes(b) - deletes(a)),
    unread: [...new Set(unreadOf(draft))].map(mask),
  };
}

/**
 * Tells the user why an object is deleted, such as "with Namespace shop, which Kustomization
 * flux-system/apps deletes".
 */
function causeOf({ by, within, how }: DeletionCause): string {
  if (within.length === 0) return `Kustomization ${by} ${how} it`;
  if (how === "rolls") return `Kustomization ${by} changes ${within.map(objectLabel).join()}`;
  return `with ${within.map(objectLabel).reverse().join(" of ")}, which Kustomization ${by} ${how}`;
}

/**
 * Lists what the forecast could not examine, so that nobody takes the plan for complete: a newer
 * commit that Flux runs, Kustomizations that were not built, and the gaps that the steps noted.
 */
function unreadOf({
  versions: { wanted, interim, ahead },
  unread,
  running,
  deleted,
}: FluxDraft): string[] {
  const outside = (interim?.unread ?? []).filter(({ kustomization: label }) => {
    const found = running.get(label);
    return found !== undefined && !wanted.builds.has(label) && !deleted.has(idOf(kubeKey(found)));
  });
  const causes = new Map([...outside, ...wanted.unread].map((one) => [one.kustomization, one.why]));
  const newer = (commit: string): string =>
    `the changes of the commit ${commit.slice(0, 12)}: Flux runs it, but the checkout lacks it. ` +
    "Fetch and merge it";
  return [
    ...(ahead === undefined ? [] : [newer(ahead)]),
    ...[...causes].map(
      ([name, why]) => `${name.includes(" ") ? "" : "Kustomization "}${name}: ${why}`,
    ),
    ...unread,
  ];
}

/**
 * The error that stops a commit which deletes data that the new tree needs, or that an unread
 * Kustomization may need. It names each cause and remedy. Undefined if each loss is deliberate.
 */
export function dataLossRefusal(draft: FluxDraft, delivery: GitDelivery): string | undefined {
  if (delivery.managesFlux && deletesFlux(draft)) return undefined;
  const accidents = [...draft.losses.values()].flatMap((loss) => {
    if (loss.neededBy !== undefined) {
      return { loss, why: `The new tree has ${loss.neededBy}`, remedy: remedyOf(loss) };
    }
    // No Kustomization can take over a PVC that is Terminating.
    if (loss.how === "rolls") return [];
    const taker = findUnreadNewOwner(draft, loss);
    if (taker === undefined) return [];
    const why = `Kustomization ${taker.kustomization} was not read, and may still have it`;
    return { loss, why, remedy: taker.isFault ? repairOf(taker) : remedyOf(loss) };
  });
  if (accidents.length === 0) return undefined;
  const lines = accidents.map(
    ({ loss, why }) => `  ${objectLabel(loss.ref)}: ${causeOf(loss)}. ${why}.`,
  );
  return [
    `Flux would delete data that the new tree still needs. ${consequenceOf(delivery)}.`,
    ...lines,
    ...new Set([...accidents.map(({ remedy }) => remedy), ...draft.accidents.map(remedyOf)]),
    "To delete the data, remove these objects from the tree in a commit of its own: " +
      `${DOCS}/gitops.md#refused-changes`,
  ].join("\n");
}

/** The error that stops a commit with an invalid object or file. Undefined if it has none. */
export function invalidObjectRefusal(
  { invalid }: FluxDraft,
  delivery: GitDelivery,
): string | undefined {
  if (invalid.length === 0) return undefined;
  return [
    `Flux cannot apply this commit. ${consequenceOf(delivery)}.`,
    ...invalid.map(({ what }) => `  ${what}`),
    ...new Set(invalid.map(({ remedy }) => remedy)),
  ].join("\n");
}

/** The error that stops a commit with which an app would run empty. `lines`: all but its effect. */
export function emptyStartRefusal(
  lines: readonly string[],
  delivery: GitDelivery,
): string | undefined {
  return lines.length === 0 ? undefined : [...lines, `${consequenceOf(delivery)}.`].join("\n");
}

const consequenceOf = ({ isPushed }: GitDelivery): string =>
  isPushed ? "Nothing is pushed" : "Do not push this commit";

/**
 * Whether the commit certainly deletes Flux's own namespace. provider/resources/flux/loss.ts
 * refuses that with its own remedy, which a refusal here would hide.
 */
function deletesFlux({ changes, versions: { root, ahead } }: FluxDraft): boolean {
  const namespace = idOf({ ...NAMESPACE_KIND, namespace: "", name: FLUX_NAMESPACE });
  const found = changes.get(root)?.get(namespace);
  return ahead === undefined && found?.action === "delete" && found.details.length === 0;
}

/** The remedy if a Kustomization fails to build, and so may hide that the data is still needed. */
const repairOf = ({ kustomization }: Unread): string =>
  `Correct Kustomization ${kustomization}, so that the preview can read it.`;

/**
 * Tells the user how to avoid an accidental loss. It names the outermost object, with which the
 * deletion begins. A protection needs its own commit, because Flux reads it from the cluster.
 */
function remedyOf({ how, within, ref }: ForecastLoss): string {
  const [first = ref] = within;
  const name = objectLabel(first);
  if (how === "replaces") return `Undo the change of ${name}, or turn off force for it.`;
  if (how === "scales down") return `Set whenScaled: Retain in ${name}, or keep its replicas.`;
  if (how === "reinstalls")
    return `Keep the release name, the namespaces and the chart of ${name}.`;
  let step = `add the annotation ${KUSTOMIZE}/prune: disabled to ${name}`;
  if (isKind(first, KUSTOMIZATION)) {
    step = `set prune: false and deletionPolicy: Orphan in ${name}`;
  } else if (isKind(first, HELM_RELEASE)) {
    step = `set suspend: true in ${name}, whose release name must stay the same`;
  }
  return `Undo the change, and first ${step}. When Flux has applied that, repeat the change.`;
}
