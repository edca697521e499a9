/** The command of the first guide that installs the tools, and how the CLI finds them later. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { findProgram } from "../../src/base/programs";
import { addTargetToCommands } from "../../src/base/advice";
import { adviceTargetFor } from "../../src/commands/terminal/advice";
import { INSTALL_PULUMI_REMEDY, addPulumiToPath } from "../../src/commands/terminal/programs";
import { pulumiCommand } from "../../src/contract/commands";
import { EVERY_PAGE, blocks, commands, read, section } from "../documents";

const TOOLS = [
  "nodejs",
  "git",
  "openssh",
  "curl",
  "pulumi",
  "pulumiPackages.pulumi-nodejs",
  "kubernetes-helm",
  "kubectl",
  "fluxcd",
  "age",
  "sops",
  "restic",
];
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

test("the command needs only Nix, and takes the tools from the release of the template", () => {
  const bin = writeProgram("bin/nix", `printf '%s\\n' "$NIX_CONFIG" "$@"`);
  const options = { input: command, env: { PATH: bin }, encoding: "utf8" } as const;
  const printed = execFileSync("/bin/bash", [], options);
  const [settings, verb, ...packages] = printed.trimEnd().split("\n");
  expect([settings, verb]).toEqual(["extra-experimental-features = nix-command flakes", "shell"]);
  const [, nixpkgs = ""] = /nixpkgs\.url = "(.*)"/.exec(read("templates/site/flake.nix")) ?? [];
  expect(packages).toEqual(TOOLS.map((tool) => `${nixpkgs}#${tool}`));
  expect(INSTALL_PULUMI_REMEDY).toContain(`${nixpkgs}#pulumi'`);
});

test.each(EVERY_PAGE)("%s pipes no download into a shell", (page) => {
  expect(read(page)).not.toMatch(/curl .*\| *(ba)?sh\b/);
});

test("at most nine commands lead from NixOS on one host to an app with backups", () => {
  const guide = read("docs/getting-started.md");
  const way = guide.slice(0, guide.indexOf("\n## Look around"));
  // A command is what one pastes at once. Each must be in a block, and not in a sentence.
  const typed = ["", "sh"]
    .flatMap((language) => blocks(way, language))
    .flatMap((block) =>
      block
        .replaceAll(/(\\|&&|\|)\n/g, " ")
        .trim()
        .split("\n"),
    );
  expect(typed.length).toBeLessThanOrEqual(9);
  for (const step of [
    "nix shell",
    "init --gitops",
    "nixos-rebuild switch",
    "microvm up",
    "curl ",
  ]) {
    expect(typed).toContainEqual(expect.stringContaining(step));
  }
  expect(way).toMatch(/`up`[^.]* first backups/);
});

/** What the guide's shell gives, by the package if the program has another name. */
const PROGRAMS: Record<string, string[]> = {
  openssh: ["ssh", "scp"],
  nodejs: ["node", "npm", "npx"],
  "kubernetes-helm": ["helm"],
  fluxcd: ["flux"],
  age: ["age", "age-keygen"],
};
/** Of each Linux machine that can follow the first guide. */
const BASIC = "cat cd export grep mkdir mv rm sed sudo tar test xargs ls".split(" ");

test.each([
  ["getting-started", []],
  ["apps", []],
  // The page says how to get it on another Linux.
  ["operations", ["nixos-rebuild"]],
  // On the host.
  ["recovery", ["mount", "umount"]],
])("docs/%s.md needs only the tools of that shell", (page, others) => {
  const provided = ["nix", ...TOOLS.flatMap((tool) => PROGRAMS[tool] ?? tool)];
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
