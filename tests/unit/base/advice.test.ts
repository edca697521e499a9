/** Each command in a message gets its target. */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { PROJECT_COMMANDS, fillSshMachineName, addTargetToCommands } from "../../../base/advice";
import { silentLog, logWithStackName } from "../../../base/log";
import { makeProgram } from "../../../cli/program";
import { makeStdioTerminal } from "../../../cli/terminal";
import { valueChange } from "../../../gitops/forecast/values";

const OWN = "npx pulumi-microvm -C '/my site'";
const PULUMI = "pulumi -C '/my site'";
const shown = (text: string): string =>
  addTargetToCommands(text, { stack: "dev", directory: "/my site" });

test.each([
  ["Erase it: pulumi-microvm purge kw1", `Erase it: ${OWN} --stack=dev purge kw1`],
  ["pulumi-microvm status lists it.", `${OWN} --stack=dev status lists it.`],
  ["Run `npx pulumi-microvm up`.", `Run \`${OWN} --stack=dev up\`.`],
  [
    "pulumi-microvm ssh a journalctl -t pulumi-microvm",
    `${OWN} --stack=dev ssh a journalctl -t pulumi-microvm`,
  ],
  ["Run pulumi up. Or pass --stack x", `Run ${PULUMI} up --stack=dev. Or pass --stack x`],
  [
    "run: pulumi config rm a && pulumi-microvm guest-key b",
    `run: ${PULUMI} config rm --stack=dev a && ${OWN} --stack=dev guest-key b`,
  ],
  ["failed\n  pulumi cancel", `failed\n  ${PULUMI} cancel --stack=dev`],
  ["run: pulumi stack select prod", `run: ${PULUMI} stack select prod`],
  ["run: pulumi destroy --stack dev-2", `run: ${PULUMI} destroy --stack dev-2`],
  ["pulumi-microvm purge dev-2 --stack dev-2", `${OWN} purge dev-2 --stack dev-2`],
  ["pulumi-microvm -s other copy down a", `${OWN} -s other copy down a`],
  ["pulumi-microvm validate --site a.yaml", `${OWN} validate --site a.yaml`],
])("%s", (text, expected) => {
  expect(shown(text)).toBe(expected);
  expect(shown(expected)).toBe(expected);
});

test.each([
  "pulumi up failed with 2 errors",
  "Nothing changes. pulumi up records outputs.",
  "this machine: pulumi stack output: no access",
  "Upgrade pulumi-microvm for that stack",
  "/var/lib/pulumi-microvm backup",
  'note: "run pulumi-microvm status" -> "say \\"a\\", run pulumi up"',
])("prose and data stay: %s", (text) => expect(shown(text)).toBe(text));

test("the CLI adds the directory and the organization to the stack of the provider", () => {
  const text = addTargetToCommands("Run pulumi up, or pulumi-microvm status.", { stack: "dev-2" });
  expect(
    addTargetToCommands(text, { stack: "acme/site/dev", directory: "/a", program: "/a/cli" }),
  ).toBe(
    "Run pulumi -C /a up --stack=acme/site/dev-2, or /a/cli -C /a --stack=acme/site/dev-2 status.",
  );
});

test("Pulumi gets the passphrase that only the CLI knows", () => {
  expect(addTargetToCommands("Run pulumi up", { stack: "dev", passphraseFile: "/p" })).toBe(
    "Run PULUMI_CONFIG_PASSPHRASE_FILE=/p pulumi up --stack=dev",
  );
});

test("the provider names the stack of the resource in its log and in its notices", () => {
  const urn = "urn:pulumi:dev::site::microvm:index:MicroVm::kw1";
  const said: unknown[] = [];
  const log = logWithStackName({
    ...silentLog,
    warning: (_, text) => void said.push(text),
    notice: (notice) => void said.push(notice),
  });
  log.warning(urn, "pulumi-microvm logs kw1");
  log.notice({ kind: "failure", urn, host: "", cause: "", what: "a", remedy: "pulumi cancel" });
  expect(said).toMatchObject([
    "npx pulumi-microvm --stack=dev logs kw1",
    { remedy: "pulumi cancel --stack=dev" },
  ]);
});

test("the remedy of a script gets the name of its machine", () => {
  expect(fillSshMachineName("Check NAME: pulumi-microvm ssh NAME ls", "hv1")).toBe(
    "Check NAME: pulumi-microvm ssh hv1 ls",
  );
});

test("it knows each command of the CLI that works on a project", () => {
  const names = makeProgram(makeStdioTerminal(), "0", () => undefined).commands.map((one) =>
    one.name(),
  );
  expect([...PROJECT_COMMANDS, "init", "queue", "completion", "complete"].sort()).toEqual(
    names.sort(),
  );
});

test("no message of the product has a command that it misses, or a placeholder for a host", () => {
  const folders = "base cli clients components contract evaluation gitops provider site";
  const pattern = String.raw`(run:?|Run:?|:) .?pulumi(-microvm)? [a-z]`;
  const found = execFileSync("git", ["grep", "-hE", pattern, "--", ...folders.split(" ")], {
    cwd: join(__dirname, "..", "..", ".."),
    encoding: "utf8",
  });
  const lines = found.split("\n").filter((line) => !/^\s*(\/\*|\*|\/\/|#|$)/.test(line));
  const advice = lines.flatMap((line) => line.match(/(?<=[Rr]un:? |[a-z]: )`?pulumi[^"]*/g) ?? []);
  const isMissed = (text: string): boolean => shown(`run ${text}`) === `run ${text}`;
  const needsNoTarget = /^pulumi (plugin|login) |^pulumi-microvm (does|reaches|reads|seals) /;
  expect(advice.length).toBeGreaterThan(50);
  expect(advice.filter((text) => isMissed(text) && !needsNoTarget.test(text))).toEqual([]);
  expect(advice.filter((text) => /(ssh|logs|drain) (HYPERVISOR|HOST)/.test(text))).toEqual([]);
});

test("the configuration of a copy is that of its site's stack", () => {
  const text = "Run: pulumi config set a b, then: pulumi-microvm status";
  expect(addTargetToCommands(text, { stack: "dev-1", configStack: "dev" })).toBe(
    "Run: pulumi config set --stack=dev a b, then: npx pulumi-microvm --stack=dev-1 status",
  );
});

test("a command in a changed value is data", () => {
  const script = (last: string): string => `${"echo\n".repeat(20)}make && pulumi ${last}`;
  const [line = ""] = valueChange("data.run", script("up"), script("refresh"));
  expect(shown(line)).toBe('data.run changes: "make && pulumi up" -> "make && pulumi refresh"');
});
