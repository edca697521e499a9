/** The findings of a stack in the report of a plan. Pure. */
import type { StackFinding } from "../../status/findings/finding";
import { findingMessage } from "../../status/findingsText";
import { code, markdownCodeBlock } from "../../terminal/escape";
import type { PreviewModel } from "../model";
import type { CommentSection } from "./sections";

export const findingsSection = (findings: readonly StackFinding[]): CommentSection => ({
  head: "",
  items: findings.map(
    (one) => `${code(one.object)}\n\n${markdownCodeBlock(findingMessage(one))}\n\n`,
  ),
});

/** Whether a message of a plan has the cause of the finding. */
export const isFindingInMessage = ({ what }: StackFinding, { text }: { text: string }): boolean =>
  what.split("\n")[0] === text.split("\n")[0];

/** The plan without the texts that the findings have too. */
export function withoutRepeatedFindings(
  model: PreviewModel,
  findings: readonly StackFinding[],
): PreviewModel {
  const isNew = (message: { text: string }): boolean =>
    !findings.some((one) => isFindingInMessage(one, message));
  const repeated = model.problems.filter((one) => !isNew(one));
  const refer = <T extends { text: string }>(one: T): T =>
    repeated.some(({ text }) => one.text.includes(text))
      ? { ...one, text: "see its fault", remedy: "" }
      : one;
  return {
    ...model,
    problems: model.problems.map(refer),
    unread: model.unread.map(refer),
    warnings: model.warnings.filter(isNew),
  };
}
