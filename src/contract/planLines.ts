/**
 * What a plan does to machines and apps, as lines of a terminal. Our report and the block of a
 * plain `pulumi preview` both have them. Pure.
 */
import type { ClusterPlan, ClusterStep, ServiceOutage } from "./notices";
import { serviceOutageLines } from "./outages";

export interface MachineLine {
  /** Absent: the line is not about a VM. */
  vm?: string | undefined;
  text: string;
  /** For a step that names only this VM. Default: `text`. */
  withoutName?: string | undefined;
}

export interface EffectsToShow {
  machines: readonly MachineLine[];
  cluster?: ClusterPlan | undefined;
  unreachableServices?: readonly ServiceOutage[] | undefined;
  stoppedApps?: readonly ServiceOutage[] | undefined;
}

export interface PlanStyle {
  /** Marks words that announce an outage. */
  alert(words: string): string;
  /** Makes one safe line of a text that others can choose. */
  safe(text: string): string;
}

/** Each member below its last step of the cluster, then the other machines, then the outages. */
export function plannedEffectLines(effects: EffectsToShow, style: PlanStyle): string[] {
  const { machines, cluster, unreachableServices = [], stoppedApps = [] } = effects;
  const stepOf = ({ vm }: MachineLine): ClusterStep | undefined =>
    cluster?.steps.findLast(({ names }) => vm !== undefined && names.includes(vm));
  const linesBelow = (step: ClusterStep): string[] =>
    machines
      .filter((machine) => stepOf(machine) === step)
      .map(({ text, withoutName = text }) => (step.names.length > 1 ? text : withoutName));
  const outageLines = (words: string, outages: readonly ServiceOutage[]): string[] =>
    serviceOutageLines(outages).map((line) => `${style.alert(words)} ${style.safe(line)}`);
  return [
    ...(cluster === undefined ? [] : clusterLines(cluster, linesBelow, style)),
    ...machines.filter((machine) => stepOf(machine) === undefined).map(({ text }) => text),
    ...outageLines("can be unreachable", unreachableServices),
    ...outageLines("app stops", stoppedApps),
  ];
}

function clusterLines(
  { name, steps, unread, remark }: ClusterPlan,
  linesBelow: (step: ClusterStep) => string[],
  style: PlanStyle,
): string[] {
  const note = (text: string): string[] =>
    text === "" ? [] : [style.safe(`cluster ${name}: ${text}`)];
  return [
    ...note(unread),
    ...(steps.length === 0 ? [] : [`cluster ${name}:`]),
    ...steps.flatMap((step, index) => [
      `  ${index + 1}. ${style.safe(step.text)}`,
      ...step.blockers.map((blocker) => `     blocked: ${style.safe(blocker)}`),
      ...linesBelow(step).map((line) => `     ${line}`),
    ]),
    ...note(remark),
  ];
}
