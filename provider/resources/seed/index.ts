/**
 * `Seed`: a Helm release that is installed once, in the same way as Flux would install it. It
 * belongs to Flux as soon as its HelmRelease exists in the cluster. After that, this resource only
 * reports it. Removing the resource does not remove the release.
 */
import { declaration, fateOfRelease } from "../../../contract/resources/seed";
import { isSilence, ProviderError } from "../../../base/errors";
import { isDamaged } from "../../../clients/helm/inventory";
import { isPending } from "../../../clients/helm/release";
import type { Context, Resource } from "../../lifecycle/resource";
import { UNKNOWN } from "../../../base/wire";
import { applySeed } from "./apply";
import { findingsOf, warnOfHealth } from "./health";
import { lookAt, lookIfPossible, stateOf } from "./look";
import { explainSeed, handedOverText } from "./report";
import { faultsOf, isHandedOver, refuseFaults, refuseForeign, releaseKey } from "./state";
import type { Inputs, Observed, State } from "./state";

const ANOTHER = "Add another seed with the new value. Pulumi does not uninstall the old release.";

/** Refuses a release that must stay with Pulumi if a HelmRelease manages it too. */
function refuseFlux(wanted: Inputs, { helmRelease }: Observed): void {
  if (wanted.owner !== "pulumi" || helmRelease === undefined) return;
  throw new ProviderError(
    "owned",
    `${wanted.releaseName} stays with Pulumi, but HelmRelease ` +
      `${helmRelease.namespace}/${helmRelease.name} in the cluster manages it too`,
    "Remove that HelmRelease from the GitOps tree.",
  );
}

/**
 * Refuses a suspended HelmRelease before the hand-over, because Flux would not adopt the release.
 * After the hand-over, a suspension is only reported.
 */
function refuseSuspended({ releaseName, adopter }: Inputs): void {
  if (adopter?.isSuspended !== true) return;
  throw new ProviderError(
    "input",
    `${releaseName}: HelmRelease ${adopter.namespace}/${adopter.name} is suspended in ` +
      `${adopter.source}, so Flux would not take the release over`,
    "Remove suspend until Flux has the release.",
  );
}

/**
 * Refuses another namespace while the release is installed in the old one. Helm cannot move it, and
 * a second release would share its cluster-wide objects. `isOwnedByFlux`: Flux has the release in
 * the new namespace, or will install it there.
 */
async function refuseMove(
  context: Context,
  wanted: Inputs,
  before: Inputs | undefined,
  isOwnedByFlux: boolean,
): Promise<void> {
  if (before === undefined || before.namespace === wanted.namespace) return;
  const old = await lookIfPossible(context, before);
  if (old?.release === undefined || old.release.status === "uninstalled") return;
  // Flux removes the old release together with its HelmRelease.
  if (isOwnedByFlux && old.helmRelease !== undefined) return;
  throw new ProviderError(
    "input",
    `the Helm release ${releaseKey(before)} cannot move to the namespace ${wanted.namespace}`,
    `Set the namespace ${before.namespace} again. To move the release, uninstall it first. This ` +
      "deletes its objects, and may delete their data.",
  );
}

/** Logged once, when the adoption by Flux is detected. */
function warnOfRestarts(context: Context, { releaseName }: Inputs, state: State | undefined): void {
  if (state === undefined || state.restarted.length === 0) return;
  // Nothing fails, so it is no finding of `status`.
  if (context.project !== undefined) return;
  const text = `Flux has adopted ${releaseName}, and restarted the pods of`;
  context.log.warning(context.urn, `${text} ${state.restarted.join(", ")}`);
}

export const seed: Resource<Inputs, State> = {
  ...declaration,
  timeoutSeconds: 3600,
  id: (wanted) => `${wanted.cluster}/${releaseKey(wanted)}`,
  immutable: { cluster: ANOTHER, releaseName: ANOTHER },
  incidental: [
    "adopter",
    "defaultIsCeph",
    "firstValues",
    "gate",
    "login",
    "timeoutSeconds",
    "withoutHooks",
  ],
  settled: ({ adopter }, { owner }) =>
    owner === "flux" && adopter !== undefined ? ["chart", "overrides", "values"] : [],
  mirrored: [],
  check: (wanted) => faultsOf(wanted),
  drift: (_wanted, { status, ready }) => [
    ...(["deployed", "handed over"].includes(status) ? [] : ["status"]),
    ...(ready ? [] : ["ready"]),
  ],

  predict(_wanted, state) {
    const ready = true;
    if (state?.owner === "flux" || state?.status === "deployed") return { ...state, ready };
    const versions = { revision: UNKNOWN, generations: UNKNOWN, uids: UNKNOWN };
    if (state?.status === "incomplete") return { ...state, ...versions, status: "deployed", ready };
    const unknown = { ...versions, writers: UNKNOWN };
    const made = { owner: "pulumi", status: "deployed", ready, adopted: false, restarted: [] };
    return { ...made, ...unknown };
  },

  explain: (context, { isNew, inputs: wanted, observed }) =>
    explainSeed(context, wanted, isNew ? undefined : observed),

  isInCluster: true,

  /** Returns undefined for a new seed if the cluster does not answer. */
  async observe(context, wanted, recorded, before) {
    try {
      const seen = await lookAt(context, wanted);
      const state = await stateOf(context, wanted, seen, recorded);
      if (recorded?.adopted !== true) warnOfRestarts(context, wanted, state);
      const findings = await findingsOf(context, seen);
      const isRefresh = recorded !== undefined && before === undefined;
      if (isRefresh) await warnOfHealth(context, wanted, seen, recorded, findings);
      const isIncomplete = state?.status === "deployed" && isDamaged(findings);
      return isIncomplete ? { ...state, status: "incomplete" } : state;
    } catch (error) {
      if (recorded === undefined && isSilence(error)) return undefined;
      throw error;
    }
  },

  async refuse(context, wanted, _observed, recorded, before) {
    const seen = await lookIfPossible(context, wanted);
    if (seen !== undefined) refuseFlux(wanted, seen);
    const isOwnedByFlux =
      seen === undefined ? recorded?.owner === "flux" : isHandedOver(seen, recorded);
    await refuseMove(context, wanted, before, isOwnedByFlux);
    const wasOwnedByFlux = recorded?.owner === "flux" || seen?.helmRelease !== undefined;
    if (isOwnedByFlux && wasOwnedByFlux) return;
    refuseSuspended(wanted);
    if (!isOwnedByFlux) refuseFaults(wanted);
    if (seen?.release !== undefined) refuseForeign(context, wanted, seen.release);
  },

  async converge(context, wanted, _observed, recorded) {
    const state = await applySeed(context, wanted, recorded);
    if (state.owner === "flux" && recorded !== undefined) {
      context.log.warning(context.urn, handedOverText(wanted, await lookAt(context, wanted)));
    }
    return state;
  },

  /** A failed installation belongs to this resource, and the next run continues it. */
  owned: ({ owner, status }) => owner === "pulumi" && !isPending(status),

  remove(context, wanted, state) {
    const name = `the Helm release ${releaseKey(wanted)}`;
    const fate = fateOfRelease(state?.owner, wanted.adopter !== undefined);
    context.log.info(context.urn, `${name} left the state; ${fate}`);
    return Promise.resolve();
  },
};
