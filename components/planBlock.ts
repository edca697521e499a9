/**
 * The plan as plain Pulumi shows it. Pure.
 *
 *     cluster lab:
 *       1. kw2 changes (hardware)
 *          kw2: restarts: the hardware changes (memory 4GiB -> 8GiB); drained first
 *     app stops shop/db: while kw2 restarts (a local volume)
 *     Flux makes these changes after the push:
 *       ...
 */
import { printable } from "../src/base/printable";
import { parseUrn } from "../src/base/urn";
import type { FluxPlan } from "../src/contract/fluxPlan";
import { fluxDataLossLines, fluxPlanLines } from "../src/contract/fluxPlanText";
import { readNotices } from "../src/contract/notices";
import type { ClusterStep, Notice } from "../src/contract/notices";
import { mergeOutages } from "../src/contract/outages";
import { plannedEffectLines } from "../src/contract/planLines";
import type { MachineLine, PlanStyle } from "../src/contract/planLines";
import type { ProviderPlan } from "../src/contract/readPlan";
import type { ResourceType } from "../src/contract/resources";

export interface PlanBlock {
  /** The data that Flux deletes or releases. These lines come first. */
  losses: string[];
  effects: string[];
}

const PLAIN: PlanStyle = { alert: (words) => words, safe: printable };

const isOfType = (urn: string, ...types: ResourceType[]): boolean =>
  types.some((type) => parseUrn(urn).type === `microvm:index:${type}`);

/** Has only what the run does. The provider has previewed no resource that it does not target. */
export function buildPlanBlock(
  { notices: text, targeted }: ProviderPlan,
  fluxPlans: readonly FluxPlan[],
): PlanBlock {
  const notices = readNotices(text);
  const reachesFlux = targeted.some((urn) => isOfType(urn, "GitSeed", "FluxWatch"));
  const flux = reachesFlux ? fluxPlans : [];
  const whole = notices("cluster").at(-1);
  const cluster = withTargetedSteps(whole, targeted);
  // The outages of the cluster count on all its steps. It removes a member itself.
  const isPartial = cluster?.steps.length !== whole?.steps.length;
  const isValid = ({ urn }: Notice<"services">): boolean =>
    !isPartial || urn !== cluster?.urn || cluster.steps.some(({ action }) => action === "leave");
  const outages = [
    ...notices("services").filter(isValid),
    ...(isPartial ? notices("memberAlone") : []),
  ];
  const explanations = notices("explanation").sort((a, b) => a.urn.localeCompare(b.urn, "en"));
  const effects = {
    machines: explanations.flatMap(machineLines),
    cluster,
    unreachableServices: mergeOutages(outages.flatMap(({ services }) => services)),
    stoppedApps: mergeOutages(outages.flatMap(({ apps = [] }) => apps)),
  };
  return {
    losses: flux.flatMap(fluxDataLossLines),
    effects: [
      ...plannedEffectLines(effects, PLAIN),
      ...flux.flatMap((plan) => fluxPlanLines(plan).slice(fluxDataLossLines(plan).length)),
    ],
  };
}

/** `K0sCluster` plans all steps, but each member joins and changes through its `K0sNode`. */
function withTargetedSteps(
  cluster: Notice<"cluster"> | undefined,
  targeted: readonly string[],
): Notice<"cluster"> | undefined {
  const nodes = targeted.filter((urn) => isOfType(urn, "K0sNode")).map((urn) => parseUrn(urn).name);
  const isTaken = ({ action, names }: ClusterStep): boolean =>
    !["join", "change"].includes(action) || names.some((name) => nodes.includes(name));
  return cluster && { ...cluster, steps: cluster.steps.filter(isTaken) };
}

/** Each line begins with its subject, because the block does not show the resources. */
function machineLines({ urn, text }: Notice<"explanation">): MachineLine[] {
  const { type, name } = parseUrn(urn);
  const vm = isOfType(urn, "MicroVm", "K0sNode") ? name : undefined;
  const [first = "", ...others] = text.split("\n");
  const withoutName = first.startsWith(`${name}: `) ? first.slice(name.length + 2) : first;
  const subject = vm ?? `${type.split(":").pop() ?? ""} ${name}`;
  return [
    { vm, text: `${subject}: ${withoutName}` },
    ...others.map((line) => ({ vm, text: `  ${line}` })),
  ];
}
