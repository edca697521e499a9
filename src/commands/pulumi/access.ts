/** Remedies for a state that Pulumi cannot find or decrypt, as in a colleague's new clone. */
import { homedir } from "node:os";
import { COLLEAGUE_DOCS_LINK, LOST_STATE_REMEDY } from "../../base/remedies";
import { pulumiCommand, pulumiProjectCommand } from "../../contract/commands";
import { defaultPassphraseFile } from "../terminal/passphrase";

/** Without a login, Pulumi assumes Pulumi Cloud. */
export const PULUMI_NOT_LOGGED_IN = /PULUMI_ACCESS_TOKEN must be set/;

export const isUnknownStack = (stderr: string): boolean => stderr.includes("no stack named");

const LOG_IN =
  `Log in to the backend that has the state of this stack: ${pulumiProjectCommand("login URL")}\n` +
  `  If it is on a colleague's machine, share it first: ${COLLEAGUE_DOCS_LINK}\n` +
  `  If it is in ~/.pulumi, where init puts it: ${pulumiProjectCommand("login --local")}`;

export const STACK_LOCK_REMEDY =
  "Wait for that run. If it was killed, remove its lock: " + pulumiCommand("cancel", "--yes");

/** What to do about this error of Pulumi. Undefined if it is not about the access to the state. */
export function stateAccessRemedy(stderr: string): string | undefined {
  if (stderr.includes("the stack is currently locked")) return STACK_LOCK_REMEDY;
  if (PULUMI_NOT_LOGGED_IN.test(stderr)) {
    const why = "Pulumi has no backend. Only Pulumi Cloud needs a token.";
    return [why, LOG_IN, LOST_STATE_REMEDY].join("\n  ");
  }
  if (isUnknownStack(stderr)) {
    return (
      `${LOG_IN}\n` +
      `  To list the stacks of the present backend: ${pulumiProjectCommand("stack ls")}\n` +
      `  ${LOST_STATE_REMEDY}`
    );
  }
  if (!/passphrase must be set|incorrect passphrase/.test(stderr)) return undefined;
  const file = defaultPassphraseFile()?.replace(`${homedir()}/`, "~/");
  return (
    "Get the passphrase of the stack from its creator. Name its file in " +
    `PULUMI_CONFIG_PASSPHRASE_FILE${file === undefined ? "" : `, or save it as ${file}`}`
  );
}
