/** The commands that review changes, mostly in workflows. */
import type { Command } from "commander";
import type { ApplyFlags } from "../../commands/deploy/apply";
import type { DriftFlags } from "../../commands/deploy/drift";
import type { PreviewFlags } from "../../commands/deploy/preview";
import type { QueueFlags } from "../../commands/forge/queue";
import { CliError, EXIT } from "../../commands/terminal/errors";
import type { CliContext } from "./invocation";
import { parsePositiveInt } from "./values";

export function addReviewCommands(
  program: Command,
  { terminal, sharedWith, end }: CliContext,
): void {
  program
    .command("preview")
    .description("preview what up would change; can comment on a pull request")
    .argument("[pulumi-options...]", "options for pulumi preview, after --")
    .option("--out <directory>", "write comment.md, report.md and preview.json there")
    .option("--comment", "write the comment on the pull request")
    .option(
      "--pull-request <number>",
      "default: the pull request that has started the workflow",
      parsePositiveInt,
    )
    .option("--account <name>", "owner of the comment; default: the token's account")
    .option("--json", "print the report as JSON")
    .action(async (options: string[], flags: Partial<PreviewFlags>) => {
      const { target, args } = await sharedWith(options).catch(asFailedPreview);
      const given = { comment: false, json: false, ...flags, ...target };
      const { previewCommand } = await import("../../commands/deploy/preview.js");
      end(await previewCommand(terminal, given, args));
    });

  program
    .command("apply")
    .description("run pulumi up if the plan has not changed since its review")
    .argument("[pulumi-options...]", "options for pulumi preview and pulumi up, after --")
    .option("--hash <hash>", "hash of the reviewed plan; default: from the comment, or ask")
    .option(
      "--pull-request <number>",
      "default: the pull request that was merged as this commit",
      parsePositiveInt,
    )
    .option("--account <name>", "owner of the comment; default: the token's account")
    .option("--recover-lock", "remove the lock of a killed job, if that job also had this option")
    .action(async (options: string[], flags: Omit<ApplyFlags, "directory" | "stack">) => {
      const { applyCommand } = await import("../../commands/deploy/apply.js");
      const { target, args } = await sharedWith(options);
      end(await applyCommand(terminal, { ...flags, ...target }, args));
    });

  program
    .command("drift")
    .description("report differences between the hosts and the recorded state")
    .argument("[pulumi-options...]", "options for pulumi preview, after --")
    .option("--issue", "open, update or close the drift issue of the stack")
    .option("--account <name>", "owner of the issue; default: the token's account")
    .option("--json", "print the result as JSON")
    .action(async (options: string[], flags: Partial<DriftFlags>) => {
      const { driftCommand } = await import("../../commands/deploy/drift.js");
      const { target, args } = await sharedWith(options).catch(asFailedPreview);
      end(await driftCommand(terminal, { issue: false, ...flags, ...target }, args));
    });

  program
    .command("queue")
    .description("on Gitea or Forgejo, wait until earlier jobs of these workflows have ended")
    .argument("<workflows...>", "the file names of the workflows, including this job's own")
    .option("--same-ref", "wait only for jobs of the same pull request or branch")
    .action(async (workflows: string[], flags: QueueFlags) => {
      const { queue } = await import("../../commands/forge/queue.js");
      await queue(terminal, workflows, flags);
    });
}

/** Without its stack, a preview has errors. */
function asFailedPreview(error: unknown): never {
  if (!(error instanceof CliError) || error.exitCode !== EXIT.failed) throw error;
  throw new CliError(error.message, EXIT.blocked, error.remedy);
}
