/** What Flux does with the tree of the checkout: docs/flux-changes.md. Changes nothing. */
import { ApiFailure } from "../../clients/kube/failure";
import type { KubeRequests } from "../../clients/kube/objectClient";
import type { FluxPlan } from "../../contract/fluxPlan";
import type { Build } from "../tree/build";
import { isKustomization, keyOf, labelOf } from "../tree/objects";
import { apply, applyEarly, candidatesOf } from "./applications";
import type { Candidate } from "./applications";
import { checkReferences, warningsWithoutFlux } from "./deadEnds";
import { prune, pruneEarly } from "./deletions";
import { Draft } from "./draft";
import { KUSTOMIZATION, idOf, isRemote, isSuspended, ownerOf } from "./inventory";
import { Live } from "./live";
import { judgeLosses } from "./retention";
import { maskOf, planOf, refusalOf } from "./verdict";
import { versionsOf } from "./versions";
import type { Delivery, Reading } from "./versions";

export interface Forecast {
  plan: FluxPlan;
  /** What the API server would refuse, and references that lead nowhere. */
  warnings: string[];
  /** The data that Flux would delete by accident, and the remedy. */
  refusal?: string | undefined;
}

const NO_CLUSTER: KubeRequests = {
  request: () => Promise.reject(new ApiFailure(404, "NotFound", "there is no cluster")),
};

/** Without `api`, the cluster does not exist yet. Rejects if the API does not answer. */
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
  if (api === undefined) {
    draft.unread.push("what the cluster has: it does not run yet, so each object counts as new");
  }
  const candidates: Candidate[] = [];
  const rest = new Map(versions.interim?.builds);
  for (let next = versions.wanted.builds; next.size > 0; next = takeOutside(draft, rest)) {
    draft.want(next);
    for (const [label, build] of next) {
      await prune(draft, label, build);
      candidates.push(...(await candidatesOf(draft, label, build)));
    }
  }
  const early: Candidate[] = [];
  for (const [label, build] of rest) {
    await pruneEarly(draft, label, build);
    early.push(...(await candidatesOf(draft, label, build)));
  }
  await apply(draft, candidates, running.size > 0);
  applyEarly(draft, early);
  await checkReferences(draft, reading);
  const losses = await judgeLosses(draft, delivery);
  const mask = maskOf(draft);
  const refusal = refusalOf(draft, delivery);
  return {
    plan: planOf(draft, losses, delivery, mask),
    warnings: draft.warnings.map(mask),
    refusal: refusal && mask(refusal),
  };
}

/**
 * Takes the Kustomizations that stay and apply the commit, although the tree does not lead to them:
 * people have created them, or their parent is suspended, fails or has left them behind.
 */
function takeOutside(draft: Draft, rest: Map<string, Build>): Map<string, Build> {
  const { running, wanted, deleted, versions } = draft;
  const isOpen = (label: string): boolean => rest.has(label) && !versions.wanted.builds.has(label);
  const isFree = (label: string): boolean => {
    const id = idOf(keyOf(running.get(label) ?? {}));
    return isOpen(label) && running.has(label) && !wanted.has(id) && !deleted.has(id);
  };
  const taken = new Map(
    [...rest].filter(([label]) => isFree(label) && !isFree(ownerOf(running.get(label)))),
  );
  // The loop also visits what it adds.
  for (const [label, { objects }] of taken) {
    rest.delete(label);
    for (const kustomization of objects.filter(({ object }) => isKustomization(keyOf(object)))) {
      const child = labelOf(kustomization.object);
      const build = isOpen(child) && !isSuspended(kustomization.object) && rest.get(child);
      if (build) taken.set(child, { ...build, kustomization });
    }
  }
  return taken;
}
