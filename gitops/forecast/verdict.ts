/** Turns the findings into the plan for people, and into a refusal. Pure. */
import { FLUX_ACTIONS } from "../../contract/fluxPlan";
import type { FluxChange, FluxPlan } from "../../contract/fluxPlan";
import { isFluxDeletion } from "../../contract/fluxPlanText";
import { pathOf } from "../tree/build";
import { keyOf, shown } from "../tree/objects";
import { FLUX_NAMESPACE } from "../tree/pulumiObjects";
import { masking } from "./details";
import type { Cause, Draft } from "./draft";
import { HELM_RELEASE, KUSTOMIZATION, KUSTOMIZE, NAMESPACE, idOf, isKind } from "./inventory";
import type { Ref } from "./inventory";
import type { Delivery } from "./versions";

type Mask = (text: string) => string;

export function maskOf({ versions: { wanted, applied } }: Draft): Mask {
  const all = [...new Set([wanted, ...applied.values()])];
  const builds = all.flatMap((one) => [...one.builds.values()]);
  return masking(
    builds.flatMap(({ secrets }) => secrets),
    builds.flatMap(({ secretNames }) => secretNames),
  );
}

export function planOf(draft: Draft, isPushed: boolean, mask: Mask): FluxPlan {
  const rank = ({ action }: FluxChange): number => FLUX_ACTIONS.indexOf(action);
  const kustomizations = [...draft.changes].map(([name, found]) => {
    const changes = [...found].map(([id, { action, object, details }]): FluxChange => {
      // What is deleted first does not move.
      if (action === "move" && draft.deleted.has(id)) {
        return { action: "create", object: mask(object), details: [] };
      }
      return { action, object: mask(object), details: details.map(mask) };
    });
    changes.sort((a, b) => rank(a) - rank(b) || a.object.localeCompare(b.object, "en"));
    return { name: mask(name), held: mask(draft.whyHeld(name)), changes };
  });
  const deletes = ({ changes }: { changes: FluxChange[] }) => Number(changes.some(isFluxDeletion));
  const losses = [...draft.losses.values()].map((loss) => {
    const later = draft.whyHeld(loss.by) && " when it is no longer on hold";
    const why = [loss.remark, `${causeOf(loss)}${later}`].filter(Boolean).join("; ");
    return { object: mask(shown(loss.ref)), why: mask(why) };
  });
  return {
    isPushed,
    losses,
    kustomizations: kustomizations.sort((a, b) => deletes(b) - deletes(a)),
    unread: [...new Set(unreadOf(draft))].map(mask),
  };
}

function causeOf({ by, within, how }: Cause): string {
  if (within.length === 0) return `Kustomization ${by} ${how} it`;
  return `with ${within.map(shown).reverse().join(" of ")}, which Kustomization ${by} ${how}`;
}

function unreadOf({
  versions: { wanted, interim, ahead },
  unread,
  running,
  deleted,
}: Draft): string[] {
  const outside = (interim?.unread ?? []).filter(({ kustomization: label }) => {
    const found = running.get(label);
    return found !== undefined && !wanted.builds.has(label) && !deleted.has(idOf(keyOf(found)));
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

/** Undefined if each loss is deliberate. */
export function refusalOf(draft: Draft, delivery: Delivery): string | undefined {
  if (delivery.managesFlux && deletesFlux(draft)) return undefined;
  const accidents = [...draft.losses.values()].filter(
    (loss) => (loss.kept ?? unreadTaker(draft, loss)) !== undefined,
  );
  if (accidents.length === 0) return undefined;
  const lines = accidents.map((loss) => {
    const has =
      loss.kept === undefined
        ? `Kustomization ${unreadTaker(draft, loss) ?? ""} was not read, and may still have it`
        : `The new tree has ${loss.kept}`;
    return `  ${shown(loss.ref)}: ${causeOf(loss)}. ${has}.`;
  });
  const result = delivery.isPushed ? "Nothing is pushed" : "Do not push this commit";
  return [
    `Flux would delete data that the new tree still needs. ${result}.`,
    ...lines,
    ...new Set([...accidents, ...draft.accidents].map(remedyOf)),
    "To delete the data, remove these objects from the tree in a commit of its own: " +
      "docs/flux-changes.md#refused-changes",
  ].join("\n");
}

/** A Kustomization that was not read, and to which the lost object may have moved. */
function unreadTaker(draft: Draft, { ref, within }: Cause & { ref: Ref }): string | undefined {
  const { wanted, applied, root } = draft.versions;
  const mentions = (text: string): boolean =>
    [ref, ...within].some(({ kind, name }) => text.includes(kind) && text.includes(name));
  const before = applied.get(root);
  const gained = (before?.changed ?? []).filter(
    (path) =>
      mentions(wanted.files?.textOf(path) ?? "") && !mentions(before?.files?.textOf(path) ?? ""),
  );
  return wanted.unread.find(({ kustomization: label, isFault }) => {
    const found = draft.running.get(label);
    if (found === undefined) {
      return !label.includes(" ") && !draft.listed.has(`${KUSTOMIZE}/Kustomization/${label}`);
    }
    const isNewFault = isFault && applied.get(label)?.builds.has(label) === true;
    return isNewFault || gained.some((path) => path.startsWith(pathOf(found)));
  })?.kustomization;
}

/** provider/resources/flux/loss.ts refuses that, with the remedy that fits. */
function deletesFlux({ changes, versions: { root, ahead } }: Draft): boolean {
  const namespace = idOf({ ...NAMESPACE, namespace: "", name: FLUX_NAMESPACE });
  const found = changes.get(root)?.get(namespace);
  return ahead === undefined && found?.action === "delete" && found.details.length === 0;
}

function remedyOf({ how, within, ref }: Cause & { ref: Ref }): string {
  const [first = ref] = within;
  const name = shown(first);
  if (how === "replaces") return `Undo the change of ${name}, or turn off force for it.`;
  if (how === "reinstalls")
    return `Keep the release name, the namespaces and the chart of ${name}.`;
  const annotation = `add the annotation ${KUSTOMIZE}/prune: disabled to ${name}`;
  const step = isKind(first, KUSTOMIZATION)
    ? `set prune: false and deletionPolicy: Orphan in ${name}`
    : isKind(first, HELM_RELEASE)
      ? `set suspend: true in ${name}, whose release name must stay the same`
      : annotation;
  return `Undo the change, and first ${step}. When Flux has applied that, repeat the change.`;
}
