/** The plan of the k0s cluster in a comment. Without a cluster that changes, nothing. Pure. */
import type { ClusterPlan, ClusterStep } from "../../../contract/notices";
import { code } from "../../terminal/escape";
import type { CommentSection } from "./sections";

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

const MAX_TEXT = 600;

function item({ text, blockers }: ClusterStep, index: number): string {
  const blocked = blockers.length === 0 ? "" : "**blocked**: ";
  const reasons = blockers.map((blocker) => `   - ${code(blocker, MAX_TEXT)}\n`);
  return `${index + 1}. ${blocked}${code(text, MAX_TEXT)}\n${reasons.join("")}`;
}

export function blockedSteps({ steps }: ClusterPlan): ClusterStep[] {
  return steps.filter(({ blockers }) => blockers.length > 0);
}

const given = (text: string): string[] => (text === "" ? [] : [text]);
