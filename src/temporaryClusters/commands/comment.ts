/**
 * `pulumi-microvm copy comment`: reports on a pull request how the test of its cluster has ended.
 */
import { addTargetToCommands } from "../../base/advice";
import { ownProjectCommand } from "../../contract/commands";
import { readProjectName } from "../../commands/pulumi/config";
import { EXIT, failUsage } from "../../commands/terminal/errors";
import type { ExitCode } from "../../commands/terminal/errors";
import { code, markdownLink } from "../../commands/terminal/escape";
import type { StackPlace } from "../../commands/terminal/target";
import type { Terminal } from "../../commands/terminal/terminal";
import { upsertStackComment } from "../../commands/forge/comments";
import { openForge, readCiWorkflowRun } from "../../commands/forge/environment";
import { formatCommentMarker } from "../../commands/forge/marker";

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
  failUsage(
    `${JSON.stringify(outcome)} is not the outcome of a step`,
    "Write success, failure, cancelled or skipped.",
  );

export async function temporaryCommentCommand(
  terminal: Terminal,
  { up, test, down }: Record<"up" | "test" | "down", string>,
  flags: StackPlace & { account?: string },
): Promise<ExitCode> {
  const { commit, jobUrl, pullRequest } = readCiWorkflowRun(process.env);
  const site = flags.stack ?? failUsage("the site is not known", "Pass --stack.");
  if (pullRequest === undefined) {
    failUsage("there is no pull request to comment on", "Run it in a workflow of a pull request.");
  }
  const stack = `${readProjectName(flags.directory)}/${site}`;
  const list = code(addTargetToCommands(ownProjectCommand(`--stack ${site} copy list`), {}));
  const body = [
    // It has no signature, because no command acts on it.
    formatCommentMarker({ kind: "copy", stack, commit, hash: "", entries: {} }, undefined),
    `### Tests in a temporary cluster of ${code(stack)}: ${resultOf(test)}\n`,
    `- Create the cluster: ${resultOf(up)}`,
    `- Remove the cluster: ${resultOf(down)}\n`,
    ...(down === "success"
      ? []
      : [`The temporary cluster may still be on the hosts. Check with ${list}.\n`]),
    `Commit ${code(commit.slice(0, 12))}${jobUrl === "" ? "" : `, ${markdownLink("job", jobUrl)}`}`,
  ].join("\n");
  const forge = openForge(process.env, flags.account, terminal);
  const done = await upsertStackComment(forge, pullRequest, stack, body, undefined, "copy");
  terminal.note(`comment on pull request ${pullRequest} ${done}`);
  return EXIT.done;
}
