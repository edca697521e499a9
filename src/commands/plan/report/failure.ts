/** Problems on a terminal. Pure. */
import { withRemedyBelow } from "../../../contract/faults";
import { plural } from "../../../contract/plural";
import type { PlanProblem } from "../model";

/** `WORD Hypervisor hv2: the cause`, and the remedy below it. */
export function problemText(word: string, { resource, text, remedy, others }: PlanProblem): string {
  const more = others === 0 ? "" : ` and ${others} more`;
  const where = resource === "" ? "" : `${resource}${more}: `;
  return withRemedyBelow(`${word} ${where}${text.trim()}`, remedy || undefined);
}

export function formatFailedRun(
  problems: readonly PlanProblem[],
  red: (text: string) => string,
  command = "up",
): string {
  const count = plural(problems.length, "problem");
  return [
    red(`pulumi ${command} failed with ${count}. The state has the changes that it completed.`),
    ...problems.map((problem) => problemText(red("failed"), problem)),
  ].join("\n");
}
