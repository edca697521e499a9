/** The guides name only commands, options, files and keys that there are. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { z } from "zod";
import { guides, variants } from "../../dev/lab/contract/nixos/sites";
import { checkout } from "../../dev/lab/paths";
import { formatSiteIssue, SiteError } from "../../src/site/parse/issues";
import { parseSite } from "../siteFiles";
import {
  EVERY_PAGE,
  PAGES,
  blocks,
  commands,
  inlineCode,
  overlaid,
  read,
  section,
} from "../documents";
import { firstSite } from "../firstRepository";
import { parseCommandLine } from "./cli/commandLine";
import { siteKeys } from "./site/keys";

const FIRST_STEPS = join("docs", "getting-started.md");
const TEMPLATE = join("templates", "site");
const at = (...path: string[]): string => join(checkout, ...path);
const scripts = z
  .object({ scripts: z.record(z.string(), z.string()) })
  .parse(JSON.parse(read(join(TEMPLATE, "package.json")))).scripts;

/** Files that a command of the guides, Pulumi or npm makes in the user's repository. */
const MADE = [
  ".pulumi/",
  ".site/",
  "node_modules/",
  "Pulumi.prod.yaml",
  "flake.lock",
  "hypervisors/hv2.nix",
  "vendor/",
  "./vendor/",
  "hosts/",
  "./microvm-host/",
  "configuration.nix",
  "package-lock.json",
  "pnpm-workspace.yaml",
  "stack.json",
  "gitops/apps/dns.sops.yaml",
  "apps/dns.sops.yaml",
  "gitops/apps/files.sops.yaml",
  "apps/files.sops.yaml",
  "gitops/infrastructure-staging/",
  "gitops/apps-staging/",
  "../apps/files.yaml",
];

/** Where a file without its directory is. */
const PLACES = ["", join(".github", "workflows"), join("gitops", "apps")];
/** Of Ansible, in the guide about it. */
const PLAYBOOK = /^(\w+-microvms|(bootstrap|git-push)-[\w-]+)\.yaml$|^(kubernetes|bootstrap)\//;

/** An annotation of Cilium, or the claim of the examples. */
const OF_CLUSTER =
  /^lbipam\.cilium\.io\/|^(shop|other|default)\/|^pulumi-microvm\/(holder|former-policy)$/;

function exists(path: string): boolean {
  if (MADE.some((made) => path === made || (made.endsWith("/") && path.startsWith(made)))) {
    return true;
  }
  return PLACES.some((place) => existsSync(at(TEMPLATE, place, path)));
}

/** What looks like a file of the user's repository: `stacks/prod.yaml`, `./gitops/`. */
function pathsIn(words: readonly string[]): string[] {
  const isPath = /^(\.\/)?[.\w][\w.-]*\/[\w./-]*$|^[\w.-]+\.(nix|ya?ml|js|json|lock)$/;
  const isOther = (word: string): boolean =>
    PLAYBOOK.test(word) || OF_CLUSTER.test(word) || word.includes("STACK");
  return words.filter((word) => isPath.test(word) && !isOther(word));
}

const NPM = ["ci", "install", "pack", "update"];
const GIT = ["add", "clone", "commit", "init", "push", "switch"];

/** How each program's words are checked. A program without an entry is a failure. */
const CHECK: Record<string, (words: string[]) => Promise<void> | void> = {
  npx: (words) => {
    // npm 12 refuses a Git URL without the option.
    const start = words[0] === "pulumi-microvm" ? [words[0]] : ["--allow-git=root", "git+URL"];
    expect(words.slice(0, start.length)).toEqual(start);
    return parseCommandLine(words.slice(start.length));
  },
  "pulumi-microvm": parseCommandLine,
  npm: ([command = "", script = ""]) => {
    if (command === "run") expect(Object.keys(scripts)).toContain(script);
    else expect(NPM).toContain(command);
  },
  git: ([command]) => expect(GIT).toContain(command),
  // The lab's test asks the engine: tests/lab/pulumi/mistakes.test.ts.
  pulumi: ([command]) => expect(command).toMatch(/^[a-z]+$/),
  nix: () => undefined,
  "nixos-rebuild": (words) => {
    const [, host = ""] = /^\.#(.+)$/.exec(words[words.indexOf("--flake") + 1] ?? "") ?? [];
    expect(existsSync(at(TEMPLATE, "hypervisors", `${host}.nix`))).toBe(true);
  },
};
/** Programs of every machine, whose options are not ours to check. */
const COMMON = [
  "age-keygen",
  "cat",
  "cd",
  "chmod",
  "cp",
  "curl",
  "export",
  "grep",
  "kubectl",
  "ls",
  "mkdir",
  "restic",
  "mount",
  "mv",
  "nc",
  "node",
  "openssl",
  "printf",
  "rm",
  "scp",
  "sed",
  "sops",
  "ssh",
  "ssh-keygen",
  "sudo",
  "ssh-keyscan",
  "test",
  "umount",
  "xargs",
];

test("the checks of the pages find their commands, in blocks and in the text", () => {
  const texts = PAGES.map((page) => read(page));
  expect(texts.flatMap((text) => commands(text)).map(([program]) => program)).toContain("pulumi");
  expect(texts.flatMap((text) => inlineCode(text))).toContainEqual(
    expect.stringMatching(/pulumi-microvm \w/),
  );
});

describe.each(PAGES)("%s", (page) => {
  const text = read(page);

  test("has commands that there are", async () => {
    for (const [program = "", ...words] of commands(text)) {
      const check = CHECK[program];
      if (check === undefined) expect(COMMON).toContain(program.replace(/^\(/, ""));
      else await check(words);
    }
  });

  test("names commands and options in its text that there are", async () => {
    const named = inlineCode(text)
      .map((code) => code.replace(/^npx /, "").split(" "))
      .filter(([program, command]) => program === "pulumi-microvm" && command !== undefined);
    for (const [, ...words] of named) await parseCommandLine(words);
  });

  test("names files that there are", () => {
    const words = [...commands(text).flat(), ...inlineCode(text)];
    expect(pathsIn(words).filter((path) => !exists(path))).toEqual([]);
  });

  test("has site files, and parts of them, without a fault", () => {
    const sites = blocks(text, "yaml").filter((yaml) => !yaml.startsWith("# gitops/"));
    for (const yaml of sites) expect(faults(yaml)).toEqual([]);
  });

  test("names keys of the site file that there are", () => {
    const known = siteKeys();
    const named = inlineCode(text).filter((code) => /^(vms|hypervisors|profiles)\.\*\./.test(code));
    const keys = named.map((code) => code.replace(/:.*$/, ""));
    const missing = keys.filter(
      (key) => !known.some((one) => one === key || one.startsWith(`${key}.`)),
    );
    expect(missing).toEqual([]);
  });
});

test("the README starts with the commands of the first steps, which a lab test runs", () => {
  const first = (page: string): string[][] => commands(read(page)).slice(0, 4);
  expect(first("README.md")).toEqual(first(FIRST_STEPS));
  expect(read("README.md")).toContain(blocks(read(FIRST_STEPS), "sh")[0]);
});

test.each(EVERY_PAGE)("%s installs no package that is not published", (page) => {
  const installs = /\bnpm (?:i|install|add|update)\b[^\n`]* pulumi-microvm(?![\w-])/;
  expect(read(page)).not.toMatch(installs);
});

test("the guides have commands and site files at all", () => {
  const all = PAGES.map((page) => read(page));
  expect(all.flatMap(commands).length).toBeGreaterThan(60);
  expect(all.flatMap((text) => blocks(text, "yaml")).length).toBeGreaterThan(4);
});

test("the pages have the sites and modules that the NixOS contract suite evaluates", () => {
  const machines = guides().map(({ json }) => Object.keys(json.machines));
  expect(machines).toEqual([["vm1"], ["kc1", "kw1"]]);
  expect(variants().modules).toContain("i8042=off");
});

test("the sample program returns each stack output", () => {
  const page = read(join("docs", "cli.md"));
  const [table = ""] = /^\| stack output [^]*?\n\n/m.exec(page) ?? [];
  const outputs = table.split("\n").flatMap((row) => inlineCode(row.split("|")[1] ?? ""));
  const [, returned = ""] = /return \{ (.*) \}/.exec(blocks(page, "js").join()) ?? [];
  expect(
    returned
      .replace(/:[^,]*/g, "")
      .split(", ")
      .sort(),
  ).toEqual(outputs.sort());
});

test("the README has a complete site file", () => {
  const [site = ""] = blocks(read("README.md"), "yaml");
  expect(parseSite(site, "stacks/prod.yaml").vms).toHaveLength(2);
});

/** A part of a site file is laid over the site of the page, or else over the template's site. */
function faults(yaml: string): string[] {
  const isWhole = z.looseObject({ flake: z.string() }).safeParse(parse(yaml)).success;
  const whole = isWhole ? yaml : overlaid(siteFor(yaml), yaml);
  try {
    parseSite(whole, "stacks/prod.yaml");
    return [];
  } catch (error) {
    if (!(error instanceof SiteError)) throw error;
    // A tree above the repository is the reader's own.
    const isOutside = /^ +tree: \.\.\/\.\.\//m.test(yaml);
    return error.issues
      .map(formatSiteIssue)
      .filter((issue) => !(isOutside && /gitops\.tree: .* does not exist/.test(issue)));
  }
}

/** The example of a single VM has a site of its own. A later step needs the earlier edit. */
function siteFor(part: string): string {
  if (/^ {2}vm1:/m.test(part)) return read(join("examples", "recipes", "one-vm.yaml"));
  const template = firstSite();
  const [address = ""] = blocks(
    section("docs/operations.md", "From one controller to three"),
    "yaml",
  );
  if (/^ {2}kc3:/m.test(part)) return overlaid(template, address);
  const [worker = ""] = blocks(section("docs/operations.md", "Add a worker"), "yaml");
  return /^ {2}kw9:/m.test(part) ? overlaid(template, worker) : template;
}
