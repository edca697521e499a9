/** The commands for temporary clusters. */
import type { Command } from "commander";
import type { CopyFlags } from "../../operations/copies/command";
import type { CliContext } from "./invocation";
import { parseNonEmptyText } from "./values";

export function addCopyCommands(
  program: Command,
  { terminal, place, withStack, end }: CliContext,
): void {
  const copy = program
    .command("copy")
    .description("take, list and remove the throw-away copies of a site with `copies`");
  const command = (name: string, description: string): Command =>
    copy.command(name).description(description).option("--json", "print the result as JSON");
  const ofHolder = (name: string, description: string): Command =>
    command(name, description)
      .argument("<holder>", "any text, such as pr-17", parseNonEmptyText)
      .option("--unlock", "remove the locks that a killed command of this holder has left");
  ofHolder("up", "bring up a free copy, or update and extend the holder's copy")
    .option("--kubeconfig <file>", "default: kubeconfig-STACK in the project", parseNonEmptyText)
    .action(async (holder: string, flags: Partial<CopyFlags>) => {
      const { copyUpCommand } = await import("../../operations/copies/command.js");
      end(await copyUpCommand(terminal, holder, await withStack(flags)));
    });
  command("list", "list holders and expiry").action(async (flags: Partial<CopyFlags>) => {
    const { copyListCommand } = await import("../../operations/copies/command.js");
    end(await copyListCommand(terminal, await withStack(flags)));
  });
  ofHolder("down", "erase the holder's copy, with all its data").action(
    async (holder: string, flags: Partial<CopyFlags>) => {
      const { copyDownCommand } = await import("../../operations/copies/command.js");
      end(await copyDownCommand(terminal, holder, await withStack(flags)));
    },
  );
  command("sweep", "erase the expired copies").action(async (flags: Partial<CopyFlags>) => {
    const { copySweepCommand } = await import("../../operations/copies/command.js");
    end(await copySweepCommand(terminal, await withStack(flags)));
  });
  copy
    .command("comment")
    .description("in a workflow, report the test of a copy on the pull request")
    .argument("<up>", "the outcome of that step: success, failure, cancelled or skipped")
    .argument("<test>", "the same for the tests")
    .argument("<down>", "the same for copy down")
    .option("--account <name>", "owner of the comment; default: the token's account")
    .action(async (up: string, test: string, down: string, flags: { account?: string }) => {
      const { copyCommentCommand } = await import("../../operations/forge/copyComment.js");
      end(await copyCommentCommand(terminal, { up, test, down }, { ...flags, ...place() }));
    });
}
