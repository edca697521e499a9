/** Flakes as users write them. Every result is compared with a plain evaluation. */
import { execFileSync } from "node:child_process";
import { chmodSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import * as pulumi from "@pulumi/pulumi";
import { soakTest } from "../selection";
import { SiteRepository } from "./siteRepository";

let repository: SiteRepository;

beforeEach(() => {
  repository = new SiteRepository();
  repository.passInputs();
  jest.spyOn(pulumi.log, "warn").mockResolvedValue();
});
afterEach(() => {
  repository.at.remove();
  jest.restoreAllMocks();
});

const WORKERS = ["kw1", "kw2"];
const fileOf = (path: string): string => join(repository.root, path);
const evaluated = async (): Promise<string[]> => (await repository.checkedPass()).evaluated;
const addMemory = (name: string): void =>
  repository.editVm(name, ({ memoryMiB }) => ({ memoryMiB: memoryMiB + 64 }));

function workersRead(expression: string): void {
  repository.write("modules/worker.nix", `{ inputs, ... }:\n{\n  facts.value = ${expression};\n}`);
}

/** The input `helpers`, which is not one of the template. */
function addHelpers(): void {
  const directory = join(repository.at.directory, "helpers");
  execFileSync("mkdir", [directory]);
  writeFileSync(join(directory, "flake.nix"), HELPERS);
  repository.replace("flake.nix", "site.flake", `helpers.url = "path:${directory}"; site.flake`);
  repository.lock();
}

const HELPERS = `{
  outputs = _: with builtins; rec {
    mkFlake = { inputs }: module: (module { inherit inputs; inherit (inputs) self; }).flake;
    secret = file: if pathExists file then { inherit file; hash = hashFile "sha256" file; } else 0;
    above = path: name: pathExists (dirOf path + "/\${name}");
    ignored = path: above path ".ignore" && readFile (dirOf path + "/.ignore") == "all";
    project = file: path { name = "project"; path = dirOf file; };
    id = file: hashString "md5" (toString file);
  };
}`;

soakTest("what Git has of a directory counts: modes and deletions, not other files", async () => {
  repository.write("hosts/default.nix", "{ listed = builtins.readDir ./.; copy = ./scripts; }");
  for (const name of ["a", "b"]) repository.write(`hosts/scripts/${name}`, name);
  repository.write(".gitignore", "ignored");
  workersRead("import ../hosts");
  repository.commit();
  expect((await repository.checkedPass()).notes).toEqual([]);
  for (const name of ["ignored", "untracked"]) writeFileSync(fileOf(`hosts/${name}`), "");
  expect(await evaluated()).toEqual([]);
  chmodSync(fileOf("hosts/scripts/a"), 0o755);
  expect(await evaluated()).toEqual(WORKERS);
  rmSync(fileOf("hosts/scripts/b"));
  expect(await evaluated()).toEqual(WORKERS);
});

soakTest("a submodule counts with its uncommitted changes", async () => {
  const git = (...words: string[]): void => {
    const who = ["-c", "user.name=t", "-c", "user.email=t@example.org"];
    execFileSync("git", [...who, ...words], { cwd: repository.root, stdio: "pipe" });
  };
  git("init", "-q", "shared");
  writeFileSync(fileOf("shared/motd"), "one");
  git("-C", "shared", "add", "-A");
  git("-C", "shared", "commit", "-q", "-m", "one");
  git("submodule", "add", fileOf("shared"), "shared");
  workersRead("builtins.readFile ../shared/motd");
  repository.commit();
  repository.model = { ...repository.model, flake: `git+file://${repository.root}?submodules=1` };
  const first = await repository.checkedPass();
  writeFileSync(fileOf("shared/motd"), "two");
  expect((await repository.checkedPass()).output).not.toEqual(first.output);
});

soakTest.each<[string, () => void]>([
  ["self + a name", () => repository.replace("flake.nix", "./modules/all.nix", SELF_PLUS)],
  ["self in a string", () => repository.replace("flake.nix", "./modules/all.nix", SELF_IN)],
  ["the revision", () => workersRead("inputs.self.rev or null")],
  ["a registry", () => workersRead(REGISTRY)],
  ["site.json in flake.nix", () => repository.replace("flake.nix", "hosts =", READS_SITE)],
  ["mkFlake", useMkFlake],
])("a flake with %s follows edits", async (_, arrange) => {
  arrange();
  repository.commit();
  await repository.checkedPass();
  addMemory("kc1");
  await repository.checkedPass();
  repository.write("modules/all.nix", "{ facts.edited = true; }");
  await repository.checkedPass();
  expect((await repository.pass()).processes).toBe(0);
});

const SELF_PLUS = 'inputs.self + "/modules/all.nix"';
const SELF_IN = '"${inputs.self}/modules/all.nix"';
const REGISTRY = "builtins.mapAttrs (_: flake: flake.outPath) inputs";
const READS_SITE =
  "machines.kw1.facts.peers = " +
  '(builtins.fromJSON (builtins.readFile "${site}/site.json")).machines; hosts =';

function useMkFlake(): void {
  addHelpers();
  const start = "in\n    inputs.helpers.mkFlake { inherit inputs; } (_: { flake = {";
  repository.replace("flake.nix", "in\n    {", start);
  repository.replace("flake.nix", /};\n}\n$/, "}; });\n}\n");
}

describe("a path that another input gets", () => {
  test("keeps the narrow key if the input stays within it", async () => {
    addHelpers();
    repository.write("secrets.yaml", "one");
    repository.write("gitops/old.yaml", "");
    workersRead("inputs.helpers.secret ../secrets.yaml");
    await evaluated();
    repository.write("README.md", "edited");
    repository.write("gitops/new.yaml", "");
    expect((await repository.pass()).processes).toBe(0);
    addMemory("kw1");
    expect(await evaluated()).toEqual(["kw1"]);
  });

  const leaves = async (_: string, expression: string, edited: string): Promise<void> => {
    addHelpers();
    for (const file of ["app/main.c", "app/Makefile", ".ignore", "gitops/old.yaml"]) {
      repository.write(file, "");
    }
    workersRead(expression);
    const first = await repository.checkedPass();
    repository.write(edited, "all");
    expect((await repository.checkedPass()).output).not.toEqual(first.output);
  };
  test.each([["a file above it", "inputs.helpers.ignored ../app", ".ignore"]])(
    "leads to %s",
    leaves,
  );
  soakTest.each([
    ["a new file above it", 'inputs.helpers.above ../app "flag"', "flag"],
    ["a new file elsewhere", 'inputs.helpers.above ../app "gitops/new.yaml"', "gitops/new.yaml"],
    ["its directory", "inputs.helpers.project ../app/Makefile", "app/main.c"],
    ["a hash of the repository's path", "inputs.helpers.id ../app", "README.md"],
  ])("leads to %s", leaves);
});

soakTest.each([
  ["hashes a path", 'map (file: builtins.hashString "md5" (toString file)) [ ../data/a ]'],
  ["skips hidden files", 'map (file: builtins.match ".*/[.].*" (toString file)) [ ../data/a ]'],
  ["imports a file of another type", "import ../data/a"],
])("a module that %s gives the system of the flake", async (_, expression) => {
  repository.write("data/a", '"${./.}"');
  repository.write("data/b", "");
  workersRead(expression);
  await repository.checkedPass();
});
