/** The grammar of `copy`. */
import type { Command } from "commander";
import type { TemporaryClusterFlags } from "../commands/command";
import type { StackFlags } from "../../commands/terminal/target";
import type { CliContext } from "../../cli/commandLine/invocation";
import { parseNonEmptyText } from "../../cli/commandLine/values";

export function addTemporaryClusterCommands(
  program: Command,
  { terminal, place, withStack, end }: CliContext,
): void {
  const temporary = program
    .command("copy")
    .description("create, list and erase temporary clusters");
  const command = (name: string, description: string): Command =>
    temporary.command(name).description(description).option("--json", "print the result as JSON");
  const ofHolder = (name: string, description: string): Command =>
    command(name, description)
      .argument(
        "<holder>",
        "who or what uses the cluster: any text, such as pr-17",
        parseNonEmptyText,
      )
      .option("--unlock", "remove the locks that a killed command of this holder has left");
  ofHolder(
    "up",
    "create a temporary cluster for a holder such as a pull request; " +
      "if it exists, update it and extend its lifetime",
  )
    .option("--kubeconfig <file>", "default: kubeconfig-STACK in the project", parseNonEmptyText)
    .action(async (holder: string, flags: Partial<TemporaryClusterFlags>) => {
      const { temporaryUpCommand } = await import("../commands/command.js");
      end(await temporaryUpCommand(terminal, holder, await withStack(flags)));
    });
  command("list", "list the temporary clusters, their holders and when they expire").action(
    async (flags: Partial<TemporaryClusterFlags>) => {
      const { temporaryListCommand } = await import("../commands/command.js");
      end(await temporaryListCommand(terminal, await withStack(flags)));
    },
  );
  ofHolder("down", "erase the holder's temporary cluster, with all its data").action(
    async (holder: string, flags: Partial<TemporaryClusterFlags>) => {
      const { temporaryDownCommand } = await import("../commands/command.js");
      end(await temporaryDownCommand(terminal, holder, await withStack(flags)));
    },
  );
  command("sweep", "erase the expired temporary clusters").action(
    async (flags: Partial<TemporaryClusterFlags>) => {
      const { temporarySweepCommand } = await import("../commands/command.js");
      end(await temporarySweepCommand(terminal, await withStack(flags)));
    },
  );
  temporary
    .command("comment")
    .description("in a workflow, report the result of the tests on the pull request")
    .argument("<up>", "the outcome of copy up: success, failure, cancelled or skipped")
    .argument("<test>", "the outcome of the tests")
    .argument("<down>", "the outcome of copy down")
    .option("--account <name>", "owner of the comment; default: the token's account")
    .action(async (up: string, test: string, down: string, flags: { account?: string }) => {
      const { temporaryCommentCommand } = await import("../commands/comment.js");
      end(await temporaryCommentCommand(terminal, { up, test, down }, { ...flags, ...place() }));
    });
}

/** For `--holder` of another command: the stack of that holder's cluster, if the flag is given. */
export async function selectByHolder(flags: StackFlags, holder?: string): Promise<StackFlags> {
  if (holder === undefined) return flags;
  const { selectHeldCluster } = await import("../commands/command.js");
  return selectHeldCluster(flags, holder);
}
