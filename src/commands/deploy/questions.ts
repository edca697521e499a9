/** The questions of `up` and `apply` about a plan. */
import { consentRemedy, readConsentWords } from "../../base/consent";
import { ownCommand } from "../../contract/commands";
import type { ConsentQuestion, ConsentTopic } from "../../contract/consent";
import { blockedSteps } from "../plan/report/cluster";
import { lostData } from "../plan/report/overview";
import { failUsage } from "../terminal/errors";
import { ask, askYesNo } from "../terminal/question";
import { bareStackName } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";
import type { Reported } from "./preview";

const PROMPTS: Record<ConsentTopic, (stack: string) => string> = {
  "take-over": (stack) => `Only if the state is lost, type ${stack} to take the VMs over: `,
  "new-cluster": (stack) => `Only if you do not need those backups, type ${stack} to start empty: `,
};

interface GivenAnswers {
  /** Nobody is asked. `--yes` is no consent to these cases. */
  yes?: boolean;
  takeOver?: boolean;
}

/** Whether the user types the name of the stack for each topic that still needs consent. */
export async function askForConsent(
  terminal: Terminal,
  { stack, questions }: Reported,
  { yes = false, takeOver = false }: GivenAnswers = {},
): Promise<boolean> {
  const name = bareStackName(stack);
  const open = questions.filter(
    ({ topic, word }) => !readConsentWords().includes(word) && !(takeOver && topic === "take-over"),
  );
  for (const topic of new Set(open.map((one) => one.topic))) {
    const cases = open.filter((one) => one.topic === topic);
    const remedy = describeRemedy(topic, cases);
    if (yes) failUsage(cases.map(({ what }) => `${what}. --yes is no consent`).join("\n"), remedy);
    if ((await ask(PROMPTS[topic](name), remedy)) === name) continue;
    terminal.note(`Nothing was changed.\n  ${remedy}`);
    return false;
  }
  return true;
}

function describeRemedy(topic: ConsentTopic, cases: readonly ConsentQuestion[]): string {
  const words = cases.map(({ word }) => word);
  const remedy = consentRemedy(topic, words);
  return topic === "take-over" ? `${remedy} Or run: ${ownCommand("up --take-over")}` : remedy;
}

/** Asks whether to apply the plan. `remedy`: how to answer without a terminal. */
export async function askToApplyPlan(
  terminal: Terminal,
  { model, stack }: Reported,
  remedy: string,
): Promise<boolean> {
  const loss = lostData(model).map((what) => `, and lose the data in ${what}`);
  const isBlocked = model.cluster !== undefined && blockedSteps(model.cluster).length > 0;
  if (isBlocked) terminal.note("A step is blocked. Unless its cause ends, the run fails there.");
  if (await askYesNo(`Apply this plan to ${stack}${loss.join("")}?`, remedy, false)) return true;
  terminal.note("Nothing was changed.");
  return false;
}
