/**
 * `Seed`: a Helm release that is installed once, in the same way as Flux would install it. It
 * belongs to Flux as soon as its HelmRelease exists in the cluster. After that, this resource only
 * reports it. Removing the resource does not remove the release.
 */
import { warnOfFault } from "../../../base/log";
import { ownCommand } from "../../../contract/commands";
import { declaration, releaseRemovalText } from "../../../contract/resources/seed";
import { isUnanswered, ProviderError } from "../../../base/errors";
import { hasObjectsToRestore } from "../../../clients/helm/inventory";
import { isPendingHelmStatus } from "../../../clients/helm/release";
import type { Context, ResourceDefinition } from "../../lifecycle/resource";
import { UNKNOWN_VALUE } from "../../../base/wire";
import { applySeedRelease } from "./apply";
import { observeGiteaVolume, refuseUnavailableGiteaNode } from "../../../pvcs/provider";
import { findReleaseDamage, warnOfReleaseHealth } from "./health";
import { observeSeed, observeSeedIfReachable, helmSeedState } from "./look";
import { explainSeedChange, handedOverText } from "./report";
import { checkSeedInputs, isHandedOver, refuseFaults, requireOwnSeed, releaseKey } from "./state";
import type { Inputs, SeenSeed, State } from "./state";

const ANOTHER = "Add another seed with the new value. Pulumi does not uninstall the old release.";

/** Refuses a release that must stay with Pulumi if a HelmRelease manages it too. */
function refuseFlux(wanted: Inputs, { helmRelease }: SeenSeed): void {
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
  const old = await observeSeedIfReachable(context, before);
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

export const helmSeedResource: ResourceDefinition<Inputs, State> = {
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
  check: (wanted) => checkSeedInputs(wanted),
  drift: (_wanted, { status, ready }) => [
    ...(["deployed", "handed over"].includes(status) ? [] : ["status"]),
    ...(ready ? [] : ["ready"]),
  ],

  predict(_wanted, state) {
    const ready = true;
    if (state?.owner === "flux" || state?.status === "deployed") return { ...state, ready };
    const versions = { revision: UNKNOWN_VALUE, generations: UNKNOWN_VALUE, uids: UNKNOWN_VALUE };
    if (state?.status === "incomplete") return { ...state, ...versions, status: "deployed", ready };
    const unknown = { ...versions, writers: UNKNOWN_VALUE };
    const made = { owner: "pulumi", status: "deployed", ready, adopted: false, restarted: [] };
    return { ...made, ...unknown };
  },

  explain: (context, { isNew, inputs: wanted, observed }) =>
    explainSeedChange(context, wanted, isNew ? undefined : observed),

  isInCluster: true,

  /** Returns undefined for a new seed if the cluster does not answer. */
  async observe(context, wanted, recorded, before) {
    try {
      const seen = await observeSeed(context, wanted);
      const state = await helmSeedState(context, wanted, seen, recorded);
      if (recorded?.adopted !== true) warnOfRestarts(context, wanted, state);
      const findings = await findReleaseDamage(context, seen);
      const isRefresh = recorded !== undefined && before === undefined;
      const fault = await observeGiteaVolume(context, wanted, seen.release, findings);
      if (isRefresh && fault === undefined) {
        await warnOfReleaseHealth(context, wanted, seen, recorded, findings);
      }
      // A plan says more, so only `status` warns.
      if (fault !== undefined && context.project !== undefined) {
        const remedy = `To give it a new one, and push again, run: ${ownCommand("up")}`;
        warnOfFault(context, `${wanted.releaseName}: ${fault.why}`, remedy);
      }
      const isDamaged = fault !== undefined || hasObjectsToRestore(findings);
      const isIncomplete = state?.status === "deployed" && isDamaged;
      return isIncomplete ? { ...state, status: "incomplete" } : state;
    } catch (error) {
      if (recorded === undefined && isUnanswered(error)) return undefined;
      throw error;
    }
  },

  async refuse(context, wanted, _observed, recorded, before) {
    const seen = await observeSeedIfReachable(context, wanted);
    if (seen !== undefined) refuseFlux(wanted, seen);
    const isOwnedByFlux =
      seen === undefined ? recorded?.owner === "flux" : isHandedOver(seen, recorded);
    await refuseMove(context, wanted, before, isOwnedByFlux);
    const wasOwnedByFlux = recorded?.owner === "flux" || seen?.helmRelease !== undefined;
    if (isOwnedByFlux && wasOwnedByFlux) return;
    refuseSuspended(wanted);
    if (!isOwnedByFlux) refuseFaults(wanted);
    if (seen?.release !== undefined) requireOwnSeed(context, wanted, seen.release);
    await refuseUnavailableGiteaNode(context, wanted, seen?.release);
  },

  async converge(context, wanted, _observed, recorded) {
    const state = await applySeedRelease(context, wanted, recorded);
    if (state.owner === "flux" && recorded !== undefined) {
      context.log.warning(context.urn, handedOverText(wanted, await observeSeed(context, wanted)));
    }
    return state;
  },

  /** A failed installation belongs to this resource, and the next run continues it. */
  owned: ({ owner, status }) => owner === "pulumi" && !isPendingHelmStatus(status),

  remove(context, wanted, state) {
    const name = `the Helm release ${releaseKey(wanted)}`;
    const fate = releaseRemovalText(state?.owner, wanted.adopter !== undefined);
    context.log.info(context.urn, `${name} left the state; ${fate}`);
    return Promise.resolve();
  },
};
