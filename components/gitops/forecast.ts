/**
 * Reports what Flux does with the tree, and refuses an accident. This is no resource, so the state
 * and a saved plan have only the renames of PVCs that it finds.
 */
import { isDeepStrictEqual } from "node:util";
import { printableLines } from "../../src/base/printable";
import { ownCommand } from "../../src/contract/commands";
import { errorText } from "../../src/contract/errors";
import type { FluxPlan } from "../../src/contract/fluxPlan";
import { fluxPlanLines } from "../../src/contract/fluxPlanText";
import type { PvcRename } from "../../src/pvcs/contract";
import { forecast, forecastWithoutCommit } from "../../src/gitops/forecast/forecast";
import type { FluxForecast } from "../../src/gitops/forecast/forecast";
import type { FluxTreeReading } from "../../src/gitops/forecast/versions";
import { DETACHED_HEAD_TEXT } from "../../src/gitops/repository";
import { dig, mapAt, textAt } from "../../src/gitops/tree/json";
import type { JsonMap } from "../../src/gitops/tree/json";
import { dataTexts, isKustomization, isSame, kubeKey } from "../../src/gitops/tree/objects";
import { CLUSTER_SECRETS, SETTINGS_MAP } from "../../src/gitops/tree/pulumiObjects";
import { enforceFluxPlan, writeCliNotice } from "../confirmed";
import { addFluxPlan } from "../plan";
import { announceFluxPlan } from "../runJudge";
import { lastOutputsOfOwnObjects, lastOutputsOfType } from "../sdk/lastState";
import * as pulumi from "../sdk/pulumi";
import { awaitRegistrations, knownOutput, errorWithoutStack } from "../sdk/registration";
import { kubeApiForResource } from "./clusterAccess";

/** The input `renames` of the resources of Flux. */
export type RenamesInput = pulumi.Input<PvcRename[]> | undefined;

/** Asks the cluster after these resources. Rejects with a RunError if the run must not go on. */
export type FluxForecaster = (
  parent: pulumi.Resource,
  caFingerprint: pulumi.Output<string>,
  after: pulumi.Input<pulumi.Resource>[],
  onRenames?: (renames: RenamesInput) => void,
) => Promise<void>;

interface Push {
  commit: string;
  faults: readonly string[];
}

/**
 * Makes the forecaster of a tree. Without `push`, Flux reads another Git server. `managesFlux`:
 * Pulumi applies its root. `retainsVolumes`: the site has `cluster.retainVolumes`.
 */
export function fluxForecaster(
  reading: FluxTreeReading,
  push: Push | undefined,
  managesFlux: boolean,
  retainsVolumes = false,
): FluxForecaster {
  return async (parent, caFingerprint, after, onRenames) => {
    const cluster = kubeApiForResource(parent);
    if (cluster === undefined) return;
    const isPushed = push !== undefined;
    const last = isPushed ? await lastRun() : { seed: undefined, objects: [] };
    const isKnown = (dig(last.seed, "managesFlux") ?? managesFlux) === managesFlux;
    const isIdle = isPushed && isKnown && isAsRecorded(reading, push, last);
    await awaitRegistrations((await knownOutput(pulumi.all(after))) ?? []);
    const isAbsent = pulumi.isDryRun() && !(await knownOutput(caFingerprint));
    const isFirstPush = isPushed && (last.seed === undefined || !isKnown);
    const api = isAbsent ? undefined : cluster;
    const delivery = { isPushed, isFirstPush, managesFlux, retainsVolumes };
    // ClusterApi reports an API that does not answer. Without a push, the run can go on.
    const found = await (isIdle
      ? forecastWithoutCommit(reading, api, isPushed).catch(() => undefined)
      : forecast(reading, api, delivery).catch((error: unknown) => unknownAfter(error, isPushed)));
    if (found === undefined) return;
    await report(parent, found.plan);
    for (const text of found.warnings) await pulumi.log.warn(printableLines(text), parent);
    if (found.refusal !== undefined) throw errorWithoutStack(printableLines(found.refusal));
    if (isPushed) enforceFluxPlan(found.deletions ?? []);
    if (isPushed && !isIdle) await announceFluxPlan(parent, found.plan);
    if (found.renames === undefined) return;
    onRenames?.(hasSecretNames(found) ? pulumi.secret(found.renames) : found.renames);
  };
}

/** The plan shows each name of a rename that is not made from a secret variable. */
function hasSecretNames({ plan, renames = [] }: FluxForecast): boolean {
  const shown = (plan.renamed ?? []).flatMap(({ claim, from }) => [claim, from]);
  return renames.some(({ claim, from }) => !shown.includes(claim) || !shown.includes(from));
}

/** The recorded outputs of the GitSeed, and of the objects of the plugin `kubernetes`. */
interface LastRun {
  seed: JsonMap | undefined;
  objects: JsonMap[];
}

async function lastRun(): Promise<LastRun> {
  const seeds = await lastOutputsOfType("microvm:index:GitSeed");
  const objects = await lastOutputsOfOwnObjects();
  // In a program with several sites, the records cannot be told apart.
  return { seed: seeds.length === 1 ? seeds[0] : undefined, objects };
}

/** Whether the run gives Flux nothing new: no commit, no variable and no path. */
function isAsRecorded({ settings, path }: FluxTreeReading, push: Push, last: LastRun): boolean {
  const { seed, objects } = last;
  const hasData = (header: JsonMap, data: object | undefined): boolean => {
    const isIt = isSame.bind(undefined, kubeKey(header));
    if (dig(seed, "managesFlux") === false || settings.stated?.some(isIt) === true) return true;
    const found = objects.find((one) => isIt(kubeKey(one)));
    return isDeepStrictEqual(found && dataTexts(found), data && { ...data });
  };
  const roots = objects.filter((one) => isKustomization(kubeKey(one)));
  return (
    push.faults.every((fault) => fault === DETACHED_HEAD_TEXT) &&
    textAt(seed, "commit") === push.commit &&
    textAt(seed, "status") === "seeded" &&
    hasData(SETTINGS_MAP, settings.settings) &&
    hasData(CLUSTER_SECRETS, settings.secrets) &&
    roots.every((one) => mapAt(one, "spec")["path"] === `./${path}`)
  );
}

/** A preview goes on, because its `up` may repair the cluster. That `up` asks again. */
function unknownAfter(error: unknown, isPushed: boolean): FluxForecast {
  const [cause = ""] = errorText(error).split("\n");
  const plan = { isPushed, losses: [], kustomizations: [], unread: [] };
  if (pulumi.isDryRun() || !isPushed) {
    return { plan: { ...plan, unread: [`all Kustomizations: ${cause}`] }, warnings: [] };
  }
  const refusal =
    `Nothing is pushed, because it is unknown what Flux would delete: ${cause}\n` +
    `Check the cluster with ${ownCommand("status")}, and run up when its API answers.`;
  return { plan, warnings: [], refusal };
}

async function report(parent: pulumi.Resource, plan: FluxPlan): Promise<void> {
  if (fluxPlanLines(plan).length === 0) return;
  await addFluxPlan(parent, plan);
  writeCliNotice({ kind: "flux", urn: (await knownOutput(parent.urn)) ?? "", ...plan });
}
