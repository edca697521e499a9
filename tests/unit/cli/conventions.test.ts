/** What holds for all commands, and the pattern of the commands for data. */
import { messageWithRemedy } from "../../../src/commands/terminal/errors";
import { fullCommandName, listHelpExamples, listVisibleCommands } from "../../../src/cli/help";
import { makeProgram } from "../../../src/cli/program";
import { makeStdioTerminal } from "../../../src/commands/terminal/terminal";
import { withCliTarget } from "../../../src/commands/terminal/advice";
import { withoutCommandMarks } from "../../../src/contract/commands";
import { commandsPage } from "../../../dev/tools/schema/commandsPage";
import { read } from "../../documents";
import { parseCommandLine } from "./commandLine";

const program = makeProgram(makeStdioTerminal(), "0", () => undefined);
const all = [program, ...listVisibleCommands(program)];
const LISTS_OR_CHECKS = /^(list|check|report|preview|show the hypervisors|run the daily check)\b/;

test.each(all.map((command) => ({ name: fullCommandName(command), command })))(
  "$name has examples that parse, a help of 80 columns, -y with --yes, and --json for a result",
  async ({ name, command }) => {
    let help = "";
    command.configureOutput({ writeOut: (more) => (help += more), getOutHelpWidth: () => 80 });
    command.outputHelp();
    expect(help).toContain(`Examples:\n  pulumi-microvm ${name}`);
    expect(help.split("\n").filter((line) => line.length > 80)).toEqual([]);
    for (const example of listHelpExamples(command)) {
      await parseCommandLine(
        example
          .replace(/ [<>].*/, "")
          .split(" ")
          .slice(1),
      );
    }
    const flags = command.options.map((option) => option.flags);
    expect(flags).not.toContain("--yes");
    if (LISTS_OR_CHECKS.test(command.description())) expect(flags).toContain("--json");
    expect(command.registeredArguments.filter(({ description }) => !description)).toEqual([]);
  },
);

test("docs/commands.md is what `npm run schema` writes", () => {
  expect(read("docs/commands.md")).toBe(commandsPage());
});

test.each([
  "backup check prod.age --identity key",
  "backup restore backups/prod.age --identity keys/mine -y",
  "restore --identity keys/mine provider/pulumi-resource-microvm",
  "pvc list shop/data",
  "pvc restore shop/data.age",
  "pvc restore provider/pulumi-resource-microvm",
  "pvc reattach shop/data -y",
])("%s is accepted", (line) => expect(parseCommandLine(line.split(" "))).resolves.toBeUndefined());

test.each([
  ["restore shop/data", "pvc restore shop/data"],
  ["restore -y --snapshot 5f1c2b0a shop/data", "pvc restore shop/data"],
  ["backup restore shop/data --identity key", "pvc restore shop/data"],
  ["backup shop/data", "pvc backup shop/data"],
  ["backup list shop/data", "pvc list shop/data"],
  ["backup check shop/data", "pvc check"],
  ["pvc restore prod.age", "restore prod.age"],
  ["pvc restore --identity key old/prod.age", "restore old/prod.age"],
  ["pvc check prod.age", "backup check prod.age"],
])("%s names %s", async (line, right) => {
  const error = await parseCommandLine([...line.split(" "), "-s", "dev"]).catch(
    (thrown: unknown) => thrown,
  );
  expect(error).toMatchObject({ exitCode: 2 });
  expect(withoutCommandMarks(withCliTarget(messageWithRemedy(error)))).toContain(
    `--stack=dev ${right}`,
  );
  await parseCommandLine(right.split(" "));
});
