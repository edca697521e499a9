/** What the program answers to a wrong command line. Nothing runs. */
import { findMeantCommand } from "../../../src/cli/commandLine/nearMisses";
import { listAllCommands, listVisibleCommands, fullCommandName } from "../../../src/cli/help";
import { makeProgram } from "../../../src/cli/program";
import { makeStdioTerminal } from "../../../src/commands/terminal/terminal";
import { parseCommandLine } from "./commandLine";

const program = makeProgram(makeStdioTerminal(), "0", () => undefined);
const parse = (line: string): Promise<void> => parseCommandLine(line.split(" "));

test.each([
  ["deploy", "up"],
  ["delpoy --yes", "up"],
  ["-s prod update", "up"],
  ["plan", "preview"],
  ["up --dry-run", "preview"],
  ["apply --check", "preview"],
  ["backup setpu", "backup setup"],
  ["backup setpu rest:https://nas -n shop", "backup setup"],
  ["pvc setup", "backup setup"],
  ["claims list", "pvc"],
  ["pvc ls", "pvc list"],
  ["pvc snapshots shop/data", "pvc list"],
  ["claim", "pvc"],
  ["kube", "kubeconfig"],
  ["password", "pvc password"],
  ["restor", "backup --help"],
  ["rollback", "backup --help"],
])("%s leads to %s", (line, meant) =>
  expect(parse(line)).rejects.toThrow(`\nDid you mean \`${meant}\`?`),
);

test.each(["destory", "prune", "down", "remove", "copy donw", "destroy --dry-run"])(
  "%s gets no suggestion",
  (line) => expect(parse(line)).rejects.toThrow(/^error: unknown \w+ '[\w-]+'$/),
);

test("no slip in the name of any command leads to one that deletes", () => {
  const all = listAllCommands(program);
  const slips = all
    .map((command) => command.name())
    .flatMap((name) => Array.from(name, (_, at) => name.slice(0, at) + name.slice(at + 1)));
  const groups = [program, ...all].filter(({ commands }) => commands.length > 0);
  const meant = groups.flatMap((group) => slips.map((word) => findMeantCommand(group, word)));
  expect(meant).toContain("copy list");
  expect(meant.join("\n")).not.toMatch(/destroy|purge|down|sweep|recover|^(backup )?restore/m);
});

test.each(
  listVisibleCommands(program)
    .filter((command) => command.registeredArguments.some(({ required }) => required))
    .map(fullCommandName),
)("%s alone shows its usage and an example", (name) =>
  expect(parse(name)).rejects.toThrow(
    new RegExp(`\nUsage: pulumi-microvm ${name} .*<.*\nExample: pulumi-microvm ${name} `),
  ),
);
