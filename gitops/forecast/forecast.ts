/**
 * Predicts what Flux will do with the tree of the checkout, so that a preview can show it and
 * refuse an accidental loss of data: docs/flux-changes.md. Changes nothing.
 *
 * An example: a commit raises the image of the Deployment `web`, and removes the file of its
 * PersistentVolumeClaim `data`.
 * 1. versions.ts builds the tree of the checkout, and that of the commit that Flux runs.
 * 2. deletions.ts finds `data` in the inventory of its Kustomization, but not in the new build. So
 *    Flux will prune it. accidents.ts finds that `web` still mounts it.
 * 3. applications.ts sends `web` to the API server as a dry run, and records the new image.
 * 4. deadEnds.ts looks for references to missing objects, and emptyClaims.ts for new claims whose
 *    data an earlier claim has left behind.
 * 5. retention.ts tells whether the volume of `data` outlives the claim.
 * 6. verdict.ts writes the plan, and refuses the commit because of the accident.
 *
 * All steps write to one `Draft`. In this folder, `label` is NAMESPACE/NAME of a Kustomization.
 */
import { ApiFailure } from "../../clients/kube/failure";
import type { KubeRequests } from "../../clients/kube/objectClient";
import type { FluxPlan } from "../../contract/fluxPlan";
import { NO_CLUSTER_YET, isFluxDeletion } from "../../contract/fluxPlanText";
import type { Build } from "../tree/build";
import { textAt } from "../tree/json";
import { isKustomization, keyOf, labelOf, shown } from "../tree/objects";
import { recordChanges, recordEarlyChanges, candidatesOf } from "./applications";
import type { Candidate } from "./applications";
import { checkReferences, warningsWithoutFlux } from "./deadEnds";
import { prune, pruneEarly } from "./deletions";
import { Draft } from "./draft";
import { warnOfEmptyClaims } from "./emptyClaims";
import { KUSTOMIZATION, idOf, isRemote, isSuspended, ownerOf } from "./inventory";
import { Live } from "./live";
import { judgeLosses } from "./retention";
import { maskOf, planOf, refusalOf, refusalOfInvalid } from "./verdict";
import { versionsOf } from "./versions";
import type { Delivery, Reading } from "./versions";

export interface Forecast {
  plan: FluxPlan;
  /** What the API server may refuse, references that lead nowhere, and claims that start empty. */
  warnings: string[];
  /** The data that Flux would delete by accident, or what it cannot apply, and the remedy. */
  refusal?: string | undefined;
  /**
   * What Flux deletes. `identity` differs for a new object with data that has the same name, and if
   * the fate of its data changes. Absent if there is nothing.
   */
  deletions?: { object: string; identity: string }[];
}

const NO_CLUSTER: KubeRequests = {
  request: () => Promise.reject(new ApiFailure(404, "NotFound", "there is no cluster")),
};

/**
 * Runs the steps above, and returns the plan, the warnings and any refusal, without secret values.
 * Without `api`, the cluster does not exist yet. Rejects if the API does not answer.
 */
export async function forecast(
  reading: Reading,
  api: KubeRequests | undefined,
  delivery: Delivery,
): Promise<Forecast> {
  const { isPushed } = delivery;
  const live = new Live(api ?? NO_CLUSTER);
  const all = (await live.list(KUSTOMIZATION, "whole")).filter((one) => !isRemote(one));
  const running = new Map(all.map((one) => [labelOf(one), one]));
  const versions = await versionsOf(reading, live, running, delivery);
  if (versions === undefined) {
    const warnings = running.size === 0 ? await warningsWithoutFlux(reading) : [];
    return { plan: { isPushed, losses: [], kustomizations: [], unread: [] }, warnings };
  }
  const draft = new Draft(live, running, versions);
  if (api === undefined) draft.unread.push(NO_CLUSTER_YET);
  // First the Kustomizations of the tree, then those outside it that remain after its deletions.
  const candidates: Candidate[] = [];
  const rest = new Map(versions.interim?.builds);
  for (let next = versions.wanted.builds; next.size > 0; next = takeOutsideTree(draft, rest)) {
    draft.want(next);
    for (const [label, build] of next) {
      await prune(draft, label, build);
      candidates.push(...(await candidatesOf(draft, label, build)));
    }
  }
  // The rest can apply the commit with their old spec, before their parent changes or deletes them.
  const early: Candidate[] = [];
  for (const [label, build] of rest) {
    await pruneEarly(draft, label, build);
    early.push(...(await candidatesOf(draft, label, build)));
  }
  await recordChanges(draft, candidates, running.size > 0);
  recordEarlyChanges(draft, early);
  await checkReferences(draft, reading);
  await warnOfEmptyClaims(draft, candidates);
  const losses = await judgeLosses(draft, delivery);
  const mask = maskOf(draft);
  const refusal = refusalOf(draft, delivery) ?? refusalOfInvalid(draft, delivery);
  const plan = planOf(draft, losses, delivery, mask);
  const changes = plan.kustomizations.flatMap((one) => one.changes).filter(isFluxDeletion);
  const deletions = changes.map(({ object }) => ({ object, identity: "" }));
  for (const { ref, data } of losses) {
    const uid = textAt(await live.get(ref), "metadata", "uid");
    deletions.push({ object: mask(shown(ref)), identity: `${uid} ${data}` });
  }
  return {
    plan,
    ...(deletions.length > 0 && { deletions }),
    warnings: draft.warnings.map(mask),
    refusal: refusal && mask(refusal),
  };
}

/**
 * Removes from `rest`, and returns, the builds of the Kustomizations that the new tree does not
 * lead to, but that stay in the cluster. They apply the commit too, so their changes belong in the
 * plan. People have created them, or their parent is suspended, fails or has left them behind.
 *
 * One call takes the topmost ones and the children that they still build. The caller records what
 * these delete before it asks for more.
 */
function takeOutsideTree(draft: Draft, rest: Map<string, Build>): Map<string, Build> {
  const { running, wanted, deleted, versions } = draft;
  const isOutsideTree = (label: string): boolean =>
    rest.has(label) && !versions.wanted.builds.has(label);
  const staysUnmanaged = (label: string): boolean => {
    const id = idOf(keyOf(running.get(label) ?? {}));
    return isOutsideTree(label) && running.has(label) && !wanted.has(id) && !deleted.has(id);
  };
  const taken = new Map(
    [...rest].filter(
      ([label]) => staysUnmanaged(label) && !staysUnmanaged(ownerOf(running.get(label))),
    ),
  );
  // The loop also visits what it adds.
  for (const [label, { objects }] of taken) {
    rest.delete(label);
    for (const kustomization of objects.filter(({ object }) => isKustomization(keyOf(object)))) {
      const child = labelOf(kustomization.object);
      const build = isOutsideTree(child) && !isSuspended(kustomization.object) && rest.get(child);
      if (build) taken.set(child, { ...build, kustomization });
    }
  }
  return taken;
}
