/** The command of the first guide that installs the tools, and how the CLI finds them later. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { findProgram } from "../../base/programs";
import { addTargetToCommands } from "../../base/advice";
import { adviceTargetFor } from "../../operations/terminal/advice";
import { addPulumiToPath } from "../../operations/terminal/programs";
import { pulumiCommand } from "../../contract/commands";
import { blocks, commands, read, section } from "../documents";

const TOOLS = ["nodejs", "git", "kubernetes-helm", "kubectl", "fluxcd", "age", "sops", "restic"];
const [command = ""] = blocks(section("docs/getting-started.md", "Install the tools"), "sh");

let home: string;
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), "pulumi-microvm-tools-"));
});
afterEach(() => rmSync(home, { recursive: true }));

function writeProgram(path: string, script = ""): string {
  const file = join(home, path);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  return dirname(file);
}

test("the command installs Pulumi without an edit of a startup file, and starts a shell", () => {
  writeProgram("bin/nix", `printf '%s\\n' "$NIX_CONFIG" "$@" >>log`);
  const bin = writeProgram("bin/curl", `echo 'echo "installer $*" >>log'`);
  const env = { HOME: home, PATH: `${bin}:${process.env["PATH"] ?? ""}` };
  execFileSync("bash", [], { input: command, cwd: home, env });
  const log = readFileSync(join(home, "log"), "utf8").trimEnd().split("\n");
  expect(log.join(" ")).toContain("nix-command flakes shell");
  expect(log.flatMap((word) => word.split("#").slice(1))).toEqual(TOOLS);
  expect(log[0]).toBe("installer --no-edit-path");
});

/** What the guide's shell gives, by the package if the program has another name. */
const PROGRAMS: Record<string, string[]> = {
  nodejs: ["node", "npm", "npx"],
  "kubernetes-helm": ["helm"],
  fluxcd: ["flux"],
  age: ["age", "age-keygen"],
};
/** Of each Linux machine that can follow the first guide. */
const BASIC = "cat cd curl export grep mkdir mv rm scp sed ssh sudo tar test xargs ls".split(" ");

test.each([
  ["getting-started", []],
  ["apps", []],
  // The page says how to get it on another Linux.
  ["operations", ["nixos-rebuild"]],
  // On the host.
  ["recovery", ["mount", "umount"]],
])("docs/%s.md needs only the tools of that shell", (page, others) => {
  const provided = ["nix", "pulumi", ...TOOLS.flatMap((tool) => PROGRAMS[tool] ?? tool)];
  const known = [...provided, ...BASIC, ...others];
  const used = commands(read(`docs/${page}.md`)).map(([program = ""]) => program.replace("(", ""));
  expect(used.filter((program) => !known.includes(program))).toEqual([]);
});

test("a new machine gets its tools from that command, and not from nix develop", () => {
  const text = section("docs/recovery.md", "A lost laptop");
  expect(text).toContain("(getting-started.md#install-the-tools)");
  expect(text).not.toContain("nix develop");
});

test("the command has no unquoted character that zsh takes for a pattern", () => {
  expect(command.replaceAll(/'[^']*'/g, "")).not.toMatch(/[#^~*?[]/);
});

test("the CLI finds the installer's Pulumi in a new shell, but prefers the one on PATH", () => {
  const own = join(home, "bin");
  const pathAfter = (): string => {
    const environment = { PATH: own };
    addPulumiToPath(environment, home);
    return environment.PATH;
  };
  expect(pathAfter()).toBe(own);
  writeProgram(".pulumi/bin/pulumi");
  expect(findProgram("pulumi", pathAfter())).toBeDefined();
  const advice = addTargetToCommands(pulumiCommand("cancel"), adviceTargetFor({ directory: "." }));
  expect(advice).toContain(join(home, ".pulumi/bin/pulumi"));
  writeProgram("bin/pulumi");
  expect(pathAfter()).toBe(own);
});
