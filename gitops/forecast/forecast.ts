/** What Flux does with the tree of the checkout: docs/flux-changes.md. Changes nothing. */
import { ApiFailure } from "../../clients/kube/failure";
import type { KubeRequests } from "../../clients/kube/objectClient";
import type { FluxPlan } from "../../contract/fluxPlan";
import type { Build } from "../tree/build";
import { keyOf, labelOf } from "../tree/objects";
import { apply, applyEarly, candidatesOf } from "./applications";
import type { Candidate } from "./applications";
import { prune, pruneEarly } from "./deletions";
import { Draft } from "./draft";
import { KUSTOMIZATION, idOf, isRemote } from "./inventory";
import { Live } from "./live";
import { maskOf, planOf, refusalOf } from "./verdict";
import { versionsOf } from "./versions";
import type { Delivery, Reading } from "./versions";

export interface Forecast {
  plan: FluxPlan;
  /** What the API server would refuse. */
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
    return { plan: { isPushed, losses: [], kustomizations: [], unread: [] }, warnings: [] };
  }
  const draft = new Draft(live, running, versions);
  if (api === undefined) {
    draft.unread.push("what the cluster has: it does not run yet, so each object counts as new");
  }
  const candidates: Candidate[] = [];
  const reconcile = async (label: string, build: Build): Promise<void> => {
    await prune(draft, label, build);
    candidates.push(...(await candidatesOf(draft, label, build)));
  };
  for (const [label, build] of versions.wanted.builds) await reconcile(label, build);
  const early: Candidate[] = [];
  for (const [label, build] of versions.interim?.builds ?? []) {
    const id = idOf(keyOf(build.kustomization.object));
    const isOutside =
      !versions.wanted.builds.has(label) && !draft.wanted.has(id) && !draft.deleted.has(id);
    if (isOutside && running.has(label)) await reconcile(label, build);
    else if (running.has(label)) {
      await pruneEarly(draft, label, build);
      early.push(...(await candidatesOf(draft, label, build)));
    }
  }
  await apply(draft, candidates, running.size > 0);
  applyEarly(draft, early);
  const mask = maskOf(draft);
  const refusal = refusalOf(draft, delivery);
  return {
    plan: planOf(draft, isPushed, mask),
    warnings: draft.warnings.map(mask),
    refusal: refusal && mask(refusal),
  };
}
