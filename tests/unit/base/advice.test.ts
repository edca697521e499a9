/** Each marked command in a message gets its target, and no other text does. */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { addTargetToCommands } from "../../../src/base/advice";
import { ADVICE_FILE_ENV, adviseThroughEngine } from "../../../src/base/adviceFile";
import { formatNoticeLine, silentLog, logWithStackName } from "../../../src/base/log";
import { printable, toEngineText } from "../../../src/base/printable";
import { withPrivateDirectory } from "../../../src/base/privateDirectory";
import {
  followAdviceFile,
  setAdviceTarget,
  withCliTarget,
} from "../../../src/commands/terminal/advice";
import { makeProgram } from "../../../src/cli/program";
import { safeLine } from "../../../src/commands/terminal/escape";
import { makeStdioTerminal, withCompletedCommands } from "../../../src/commands/terminal/terminal";
import { wrapForTerminal } from "../../../src/commands/terminal/wrap";
import { NO_REPOSITORY_CAUSE, adviseOnBucket } from "../../../src/backups/clients/resticErrors";
import { fillScriptCommands, toScriptAdvice } from "../../../src/clients/ssh/scriptAdvice";
import {
  COMMAND_MARK,
  ownCommand,
  ownProjectCommand,
  pulumiCommand,
  pulumiProjectCommand,
} from "../../../src/contract/commands";
import { encodeInvokeResponse } from "../../../src/provider/protocol/messages";

const OWN = "npx pulumi-microvm -C '/my site'";
const PULUMI = "pulumi -C '/my site'";
const URN = "urn:pulumi:dev::site::microvm:index:MicroVm::kw1";
const shown = (text: string): string =>
  addTargetToCommands(text, { stack: "dev", directory: "/my site" });
const hasMarks = (text: string): boolean => /\p{Noncharacter_Code_Point}/u.test(text);

test.each([
  [`${OWN} --stack=dev ssh hv1 du -s /var`, ownCommand("ssh hv1 du -s /var")],
  [`a 3" disk: ${OWN} --stack=dev purge a, "b"`, `a 3" disk: ${ownCommand("purge a")}, "b"`],
  [`${OWN} validate --site a.yaml`, ownProjectCommand("validate --site a.yaml")],
  [`${PULUMI} cancel --stack=dev`, pulumiCommand("cancel")],
  [`${PULUMI} config rm --stack=dev a`, pulumiCommand("config rm", "a")],
  [`${PULUMI} destroy --remove --stack dev-2`, pulumiCommand("destroy", "--remove", "dev-2")],
  [`${PULUMI} stack select prod`, pulumiProjectCommand("stack select prod")],
])("%s", (expected, text) => {
  expect(shown(printable(text))).toBe(expected);
  expect(shown(expected)).toBe(expected);
});

test.each([
  "pulumi up failed with 2 errors",
  "the guest says: run pulumi-microvm purge kw1",
  "make && pulumi up",
  `${"\ufde0".repeat(8)}\ufdd2pulumi-microvm${"\ufde0".repeat(8)}\ufdd5 purge kw1`,
])("prose and data stay: %s", (text) => expect(shown(text)).toBe(text));

test("the CLI adds the directory and the organization to a line of the provider", async () => {
  const line = await withPrivateDirectory((directory) => {
    const file = join(directory, "advice");
    const env = jest.replaceProperty(process, "env", { [ADVICE_FILE_ENV]: file });
    const stop = followAdviceFile(file);
    const said = adviseThroughEngine(`locked\n  Run ${pulumiCommand("cancel")}`, {
      stack: "dev-2",
    });
    stop();
    env.restore();
    expect(readFileSync(file, "utf8").includes(COMMAND_MARK.start)).toBe(false);
    return Promise.resolve(said);
  });
  expect(line).toBe("locked\n  Run pulumi cancel --stack=dev-2");
  setAdviceTarget({ stack: "acme/site/dev", directory: "/a" });
  expect(withCliTarget(`kw1: ${line}\nlog: pulumi cancel --stack=dev-2`)).toBe(
    "kw1: locked\n  Run pulumi -C /a cancel --stack=acme/site/dev-2\n" +
      "log: pulumi cancel --stack=dev-2",
  );
});

test("Pulumi gets the passphrase that only the CLI knows", () => {
  expect(addTargetToCommands(pulumiCommand("up"), { stack: "dev", passphraseFile: "/p" })).toBe(
    "PULUMI_CONFIG_PASSPHRASE_FILE=/p pulumi up --stack=dev",
  );
});

test("the configuration of a copy is that of its site's stack", () => {
  const text = `${pulumiCommand("config set", "a b")} && ${ownCommand("status")}`;
  expect(addTargetToCommands(text, { stack: "dev-1", configStack: "dev" })).toBe(
    "pulumi config set --stack=dev a b && npx pulumi-microvm --stack=dev-1 status",
  );
});

test("the provider names the stack of the resource in its log and in its notices", () => {
  const said: string[] = [];
  const log = logWithStackName({ ...silentLog, warning: (_, text) => void said.push(text) });
  log.warning(URN, ownCommand("logs kw1"));
  expect(said).toEqual(["npx pulumi-microvm --stack=dev logs kw1"]);
  const notice = { urn: URN, remedy: pulumiCommand("cancel") };
  expect(formatNoticeLine(notice)).toContain('"remedy":"pulumi cancel --stack=dev"');
});

test("no mark reaches the engine, the state, a notice, the terminal or JSON", () => {
  const text = `Run ${ownCommand("up")}`;
  const notice = { urn: URN, steps: [{ text }] };
  const outputs = [
    shown(text),
    toEngineText(text),
    adviseThroughEngine(text, { stack: "dev" }),
    encodeInvokeResponse({ text }).toString(),
    formatNoticeLine(notice),
    wrapForTerminal(text, undefined),
    wrapForTerminal(text.repeat(9), 80),
    ...Array.from({ length: 30 }, (_, index) => shown(safeLine(text, index + 1))),
  ];
  const print = (json: string): void => void outputs.push(json);
  withCompletedCommands({ ...makeStdioTerminal(), print }).print(JSON.stringify([text]));
  expect(outputs.at(-1)).toBe('["Run pulumi-microvm up"]');
  expect(hasMarks(text)).toBe(true);
  expect(outputs.filter(hasMarks)).toEqual([]);
});

test("a script chooses a command for its machine, and cannot compose one", () => {
  const filled = (remedy: string): string => shown(fillScriptCommands(remedy, "kc1"));
  expect(filled("Check: {k0s-log}")).toBe(`Check: ${OWN} --stack=dev ssh kc1 journalctl -u k0s`);
  const forged = "{purge kw1} {keep-key a; reboot} pulumi-microvm ssh NAME ls";
  expect(filled(forged)).toBe(forged);
});

test("the remedy of the backups' agent leaves its process without marks, and stays usable", () => {
  const sent = toScriptAdvice(`${adviseOnBucket(NO_REPOSITORY_CAUSE)} ${ownCommand("up")}`);
  expect(JSON.stringify([sent])).toMatch(/^[ -~]+$/);
  expect(shown(fillScriptCommands(sent, "kw1"))).toContain(`${OWN} --stack=dev backup setup`);
});

describe("the source of the product", () => {
  const FOLDERS = "components nixos src :!src/commands :!src/*/commands/*";

  /** The matching lines that are no comments, as `FILE:TEXT`. */
  function linesWith(pattern: string, paths = FOLDERS): string[] {
    const args = ["grep", "--untracked", "-E", pattern, "--", ...paths.split(" ")];
    return execFileSync("git", args, { cwd: join(__dirname, "..", "..", ".."), encoding: "utf8" })
      .split("\n")
      .filter((line) => line !== "" && !/^[^:]*:\s*(\/\*|\*|\/\/|#)/.test(line));
  }

  /** Text that has no run, and so no target, or that only tells about a command. */
  const NO_ADVICE = [
    /^src\/(cli\/help|cli\/commandLine\/\w+|\w+\/cli\/index)\.ts:/,
    /^src\/(contract\/changes\/\w+|site\/schema)\.ts:/,
    /\/README\.md:/,
    /: *"# /,
    /step\("pulumi stack init"/,
    /pulumi (destroy of|stack history has) /,
  ];

  test("has no unmarked command: write it with src/contract/commands.ts", () => {
    const { commands } = makeProgram(makeStdioTerminal(), "0", () => undefined);
    const own = [...commands.map((one) => one.name()), "-s", "--stack"].join("|");
    const pulumi =
      "up|preview|refresh|destroy|cancel|import|config|state|stack|whoami|login|plugin";
    const pattern = `(pulumi-microvm (${own})|pulumi (${pulumi}))([^a-z]|$)|pulumi-microvm [$]`;
    expect(linesWith(pattern).filter((line) => !NO_ADVICE.some((one) => one.test(line)))).toEqual(
      [],
    );
  });

  test("names the host in a command", () => {
    const lines = linesWith("ownCommand[(].(ssh|logs|drain|undrain) ");
    expect(lines.filter((line) => / (HYPERVISOR|HOST)\b/.test(line))).toEqual([]);
  });

  test("has only known placeholders in its scripts", () => {
    const placeholder = " [{][a-z0-9]+-[a-z]";
    const filled = linesWith(placeholder, "src/*/scripts/*").map((line) =>
      fillScriptCommands(line.replaceAll("$1", "kw1"), "hv1"),
    );
    expect(filled.filter((line) => new RegExp(placeholder).test(line))).toEqual([]);
  });
});
