/**
 * The question before a stack without a state takes over the VMs of its name. That recovers a lost
 * state. But if the state is only in another backend, two states then undo each other's changes.
 */
import { COLLEAGUE_DOCS_LINK } from "../../base/remedies";
import { ownCommand } from "../../contract/commands";
import type { ConfirmedLosses } from "../../contract/confirmation";
import { shortList } from "../../contract/plural";
import type { EngineStep } from "../pulumi/events";
import { isResource } from "../pulumi/resources";
import { failUsage } from "../terminal/errors";
import { ask } from "../terminal/question";
import { bareStackName } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";
import type { PreviewModel } from "./model";
import { isCreateStep } from "./plan";

const NAMES_SHOWN = 5;

const REMEDY =
  `If a colleague has the state, log in to that backend: ${COLLEAGUE_DOCS_LINK}\n` +
  `  If the state is lost, take the VMs over: ${ownCommand("up --take-over")}\n` +
  `  If a host or its data is lost too, run: ${ownCommand("recover")}`;

/** Whether the plan has hypervisors, and the state has none. */
export function startsWithoutState(steps: readonly EngineStep[]): boolean {
  const hosts = steps.filter((one) => isResource(one, "Hypervisor"));
  return hosts.length > 0 && hosts.every(isCreateStep);
}

/** The confirmation of a run that may take VMs over. */
export const allowVmTakeover = (confirmation: ConfirmedLosses): ConfirmedLosses => ({
  ...confirmation,
  refusesTakeover: false,
});

/** Whether the user types the name of the stack. Throws if `mayAsk` is false: `--yes` is no yes. */
export async function askToTakeOverVms(
  terminal: Terminal,
  { stack, takenOverVms = [] }: PreviewModel,
  mayAsk: boolean,
): Promise<boolean> {
  const vms = shortList(NAMES_SHOWN, takenOverVms);
  const name = bareStackName(stack);
  const what = `the hosts have VMs of ${name} that its state lacks: ${vms}`;
  if (!mayAsk) failUsage(`${what}; --yes does not take them over`, REMEDY);
  terminal.note(`This backend may be the wrong one: ${what}.`);
  const answer = await ask(`Only if the state is lost, type ${name} to take them over: `, REMEDY);
  if (answer !== name) terminal.note(`Nothing was changed.\n  ${REMEDY}`);
  return answer === name;
}
