/** `pulumi-microvm copy comment`: reports on a pull request how the test of its copy has ended. */
import { EXIT, refuse } from "../errors";
import type { ExitCode } from "../errors";
import { code, link } from "../report/escape";
import { projectName } from "../state/pulumi";
import type { Place } from "../state/target";
import type { Terminal } from "../terminal";
import { writeComment } from "./comments";
import { forgeOf, workflowOf } from "./environment";
import { marker } from "./marker";

/** By the `outcome` of a step. It is empty for a step that a runner has not reached. */
const RESULTS = new Map([
  ["success", "passed"],
  ["failure", "**failed**"],
  ["cancelled", "**cancelled**"],
  ["skipped", "not run"],
  ["", "not run"],
]);

const resultOf = (outcome: string): string =>
  RESULTS.get(outcome) ??
  refuse(
    `${JSON.stringify(outcome)} is not the outcome of a step`,
    "Write success, failure, cancelled or skipped.",
  );

export async function copyComment(
  terminal: Terminal,
  { up, test, down }: Record<"up" | "test" | "down", string>,
  flags: Place & { account?: string },
): Promise<ExitCode> {
  const { commit, jobUrl, pullRequest } = workflowOf(process.env);
  const site = flags.stack ?? refuse("the site is not known", "Pass --stack.");
  if (pullRequest === undefined) {
    refuse("there is no pull request to comment on", "Run it in a workflow of a pull request.");
  }
  const stack = `${projectName(flags.directory)}/${site}`;
  const list = code(`npx pulumi-microvm --stack ${site} copy list`);
  const body = [
    // It has no signature, because no command acts on it.
    marker({ kind: "copy", stack, commit, hash: "", entries: {} }, undefined),
    `### Tests in a copy of ${code(stack)}: ${resultOf(test)}\n`,
    `- Create the cluster: ${resultOf(up)}`,
    `- Remove the cluster: ${resultOf(down)}\n`,
    ...(down === "success" ? [] : [`The copy may still be on the hosts. Check with ${list}.\n`]),
    `Commit ${code(commit.slice(0, 12))}${jobUrl === "" ? "" : `, ${link("job", jobUrl)}`}`,
  ].join("\n");
  const forge = forgeOf(process.env, flags.account, terminal);
  const done = await writeComment(forge, pullRequest, stack, body, undefined, "copy");
  terminal.note(`comment on pull request ${pullRequest} ${done}`);
  return EXIT.done;
}
