/** The candidates for a Tab, from the files of a project. */
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { shellCompletionScript, listShellCompletions } from "../../../src/cli/completion";
import { makeProgram } from "../../../src/cli/program";
import { makeStdioTerminal } from "../../../src/commands/terminal/terminal";
import { read } from "../../documents";

const root = mkdtempSync(join(tmpdir(), "pulumi-microvm-completion-"));
const project = join(root, "site");
afterAll(() => rmSync(root, { recursive: true }));

function put(path: string, text: string): void {
  mkdirSync(dirname(join(project, path)), { recursive: true });
  writeFileSync(join(project, path), text, { mode: 0o755 });
}

beforeAll(() => {
  const site = read("templates/site/stacks/prod.yaml");
  put("Pulumi.yaml", "name: site\n");
  put("stacks/prod.yaml", site);
  put("stacks/test.yaml", site.replaceAll("kw1", "tw1"));
  put("stacks/broken.yaml", "vms: [");
  put("stacks/$(date).yaml", "");
});

function offered(line: string, directory = project): string[] {
  const program = makeProgram(makeStdioTerminal(), "0", () => undefined);
  const lines = listShellCompletions(program, ["-C", directory, ...line.split(" ")]);
  return lines.map((one) => one.split(" ")[0] ?? "");
}

test.each<[string, string[]]>([
  ["res", ["restart", "restore"]],
  ["comp", ["completion"]],
  ["backup f", ["fetch"]],
  ["pv", ["pvc"]],
  ["c", ["completion", "copy"]],
  ["pvc re", ["restore", "rescue", "reattach"]],
  ["backup check --j", ["--json"]],
  ["reattach --p", ["--pvc"]],
  ["restart --", ["--yes", "--help", "--version", "--cwd", "--stack"]],
  ["-s ", ["broken", "prod", "test"]],
  ["status --stack=p", ["--stack=prod"]],
  ["-s prod restart ", ["kc1", "kw1"]],
  ["restart --stack=test kc1 ", ["tw1"]],
  ["logs ", ["kc1", "kw1", "tw1"]],
  ["logs kw1 ", []],
  ["-s prod ssh ", ["hv1", "kc1", "kw1"]],
  ["ssh kw1 ls -", []],
  ["drain ", ["hv1"]],
  ["-s broken logs ", []],
  ["init --storage ", ["local", "ceph"]],
  ["restore ", [":files"]],
  ["validate --site st", [":files"]],
  ["up -- --", []],
])("%j", (line, expected) => {
  expect(offered(line)).toEqual(expected);
});

test("the package has the scripts", () => {
  expect(JSON.parse(read("package.json"))).toHaveProperty(
    "files",
    expect.arrayContaining(["templates/completion"]),
  );
});

test("outside a project, there are commands but no names", () => {
  expect(offered("resta", root)).toEqual(["restart"]);
  expect(offered("restart ", root)).toEqual([]);
  expect(offered("-s ", join(root, "missing"))).toEqual([]);
});

test("bash asks the program of the project, and is silent elsewhere", () => {
  put("node_modules/.bin/pulumi-microvm", '#!/bin/sh\necho "--stack=$#:$3 a description"\n');
  const tab = 'COMP_POINT=${#COMP_LINE}; _pulumi_microvm; echo "${COMPREPLY[*]}"';
  const inBash = (cwd: string) =>
    spawnSync("bash", ["--norc", "-c", `${shellCompletionScript("bash")}\n${tab}`], {
      cwd,
      env: { PATH: process.env["PATH"], COMP_LINE: "npx pulumi-microvm status --stack=" },
      encoding: "utf8",
    });
  expect(inBash(join(project, "stacks"))).toMatchObject({ stdout: "4:status\n", stderr: "" });
  expect(inBash(root)).toMatchObject({ stdout: "\n", stderr: "" });
});
