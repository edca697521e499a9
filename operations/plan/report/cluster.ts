/** The plan of the k0s cluster in a comment. Without a cluster that changes, nothing. Pure. */
import type { ClusterAction, ClusterPlan, ClusterStep } from "../../../contract/notices";
import { code, safeLine } from "../../terminal/escape";
import type { CommentSection } from "./sections";

/** The most important facts about the cluster, without Markdown. */
export interface ClusterPlanOverview {
  /** What -> a sentence about it. */
  facts: [string, string][];
  /** What -> names. */
  lists: [string, string[]][];
}

export function summarizeClusterPlan(cluster: ClusterPlan | undefined): ClusterPlanOverview {
  if (cluster === undefined) return { facts: [], lists: [] };
  const { interruption, unread } = cluster;
  const blocked = blockedSteps(cluster).map(
    ({ names, blockers }) => `${names.join(", ")}: ${blockers.join("; ")}`,
  );
  return {
    facts: [
      ["A step of the cluster is blocked", blocked.join("; ")],
      ["The cluster was not read", unread],
      ["The cluster's API can be unavailable", interruption],
    ],
    lists: [
      ["Members that leave the cluster", namesOf(cluster, "leave")],
      ["Dead members that are removed", namesOf(cluster, "remove")],
    ],
  };
}

export function clusterHeadlineParts(cluster: ClusterPlan | undefined): string[] {
  if (cluster === undefined) return [];
  return [
    ...(blockedSteps(cluster).length > 0 ? ["a blocked step of the cluster"] : []),
    ...(cluster.interruption === "" ? [] : ["an interruption of the API"]),
  ];
}

export function clusterStepsSection(cluster: ClusterPlan | undefined): CommentSection {
  if (cluster === undefined) return { head: "", items: [] };
  const { unread, remark, steps } = cluster;
  const said = [...given(unread), ...given(remark)].map((text) => `${code(text, MAX_TEXT)}\n\n`);
  return { head: said.join(""), items: steps.map(item) };
}

/** The lines of a terminal. `detailsOf`: what happens to the VMs of a step. */
export function clusterPlanLines(
  cluster: ClusterPlan | undefined,
  detailsOf: (step: ClusterStep) => string[],
): string[] {
  if (cluster === undefined) return [];
  const { name, steps, unread, remark } = cluster;
  const note = (text: string): string => safeLine(`cluster ${name}: ${text}`, MAX_TEXT);
  return [
    ...given(unread).map(note),
    ...(steps.length === 0 ? [] : [`cluster ${name}:`]),
    ...steps.flatMap((step, index) => [
      `  ${index + 1}. ${safeLine(step.text, MAX_TEXT)}`,
      ...step.blockers.map((blocker) => `     blocked: ${safeLine(blocker, MAX_TEXT)}`),
      ...detailsOf(step).map((line) => `     ${line}`),
    ]),
    ...given(remark).map(note),
  ];
}

const MAX_TEXT = 600;

function item({ text, blockers }: ClusterStep, index: number): string {
  const blocked = blockers.length === 0 ? "" : "**blocked**: ";
  const reasons = blockers.map((blocker) => `   - ${code(blocker, MAX_TEXT)}\n`);
  return `${index + 1}. ${blocked}${code(text, MAX_TEXT)}\n${reasons.join("")}`;
}

export function blockedSteps({ steps }: ClusterPlan): ClusterStep[] {
  return steps.filter(({ blockers }) => blockers.length > 0);
}

function namesOf({ steps }: ClusterPlan, action: ClusterAction): string[] {
  return steps.filter((step) => step.action === action).flatMap(({ names }) => names);
}

const given = (text: string): string[] => (text === "" ? [] : [text]);
