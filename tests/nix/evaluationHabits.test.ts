/** Flakes as users write them. Every result is compared with a plain evaluation. */
import { chmodSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import * as pulumi from "@pulumi/pulumi";
import { soakTest } from "../selection";
import { documented } from "../troubleshooting";
import { HELPERS, SiteRepository } from "./siteRepository";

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
const addMemory = (name: string): void => repository.addMemory(name);
const workersRead = (expression: string): void => repository.workersRead(expression);
const addHelpers = (): void => repository.addInput("helpers", HELPERS);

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
  repository.addSubmodule();
  workersRead("builtins.readFile ../shared/motd");
  repository.commit();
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

/** The edit changes a system, although no path names its file. */
async function expectNoticed(file: string, text: string): Promise<void> {
  const first = await repository.pass();
  repository.write(file, text);
  expect((await repository.checkedPass()).output).not.toEqual(first.output);
}

test("an input that lists the files beside a path sees an edit of an empty one", async () => {
  const read = '(readDir (dirOf p)).b == "regular" && readFile (dirOf p + "/b") != ""';
  repository.addInput("lister", `{ outputs = _: with builtins; { read = p: ${read}; }; }`);
  for (const file of ["app/a", "app/b"]) repository.write(file, "");
  workersRead("inputs.lister.read ../app/a");
  await expectNoticed("app/b", "filled");
});

test("a path from data finds a new file", async () => {
  repository.write("app/ca", "/../ca.pem");
  workersRead("let file = ../app + builtins.readFile ../app/ca; in builtins.pathExists file");
  await expectNoticed("ca.pem", "");
});

test("a warning follows the state of the tree", async () => {
  const warnings = 'if inputs.self ? dirtyRev then [ "dirty" ] else [ ]';
  repository.write("modules/worker.nix", `{ inputs, ... }: { warnings = ${warnings}; }`);
  repository.commit();
  await expectNoticed("README.md", "edited");
});

test("a note names an updated input and a removed file that change no system", async () => {
  repository.addInput("unused", "{ outputs = _: { }; }");
  for (const file of ["motd/old", "motd/kept"]) repository.write(file, "");
  workersRead('builtins.pathExists ../motd/${"new"}');
  await repository.pass();
  repository.write("motd/old", undefined);
  expect((await repository.pass()).notes.join()).toMatch(/^motd.old was removed.*\(kw1, kw2\)/);
  writeFileSync(join(repository.at.directory, "unused", "new"), "");
  repository.lock();
  expect((await repository.pass()).notes.join()).toMatch(/^flake.lock:\d+ has changed/);
});

test("a search that is spread over several files finds a new file", async () => {
  repository.write("gitops/old.yaml", "");
  repository.write("text.nix", "toString ./text.nix");
  repository.write("root.nix", 'builtins.replaceStrings [ "/text.nix" ] [ "" ]');
  repository.write(
    "find.nix",
    'root: (builtins.readDir root).gitops == "directory" && ' +
      'builtins.readDir "${root}/gitops" ? new',
  );
  workersRead("import ../find.nix (import ../root.nix (import ../text.nix))");
  await expectNoticed("gitops/new", "");
});

soakTest.each([
  ["hashes a path", 'map (file: builtins.hashString "md5" (toString file)) [ ../data/a ]'],
  ["skips hidden files", 'map (file: builtins.match ".*/[.].*" (toString file)) [ ../data/a ]'],
  ["has `imports` as data", "{ imports = [ ../data ]; }"],
  [
    "has its own readFile",
    'let readFile = p: builtins.hashString "md5" (toString p); in readFile ../data',
  ],
  ["hashes its position", 'builtins.hashString "md5" __curPos.file'],
  ["imports a file of another type", "import ../data/a"],
])("a module that %s gives the system of the flake", async (_, expression) => {
  repository.write("data/a", '"${./.}"');
  repository.write("data/b", "");
  workersRead(expression);
  await repository.checkedPass();
});

test("a source filter that skips hidden files gives the files, and follows an edit", async () => {
  repository.write("files/app.conf", "one");
  workersRead('builtins.filterSource (path: _: builtins.match ".*/[.].*" path == null) ../files');
  const first = await repository.checkedPass();
  repository.write("files/app.conf", "two");
  const second = await repository.checkedPass();
  expect(second.evaluated).toEqual(WORKERS);
  expect(second.output).not.toEqual(first.output);
});

test("a flake with the usual habits evaluates only what an edit concerns", async () => {
  repository.addInput("sops", '{ outputs = _: { hash = builtins.hashFile "sha256"; }; }');
  repository.replace("flake.nix", "devShells =", "nixosModules.base = ./base.nix; devShells =");
  repository.write("base.nix", '{ facts.base = { rev = "v1"; file = ./common.yaml; }; }');
  repository.write("common.yaml", "");
  repository.write("tuning.nix", "{ facts.tuning = ./common.yaml; }");
  for (const name of WORKERS) {
    const list = `[ inputs.self.nixosModules.base { imports = [ ./vms/${name} ]; } ]`;
    repository.replace("flake.nix", "hosts =", `machines.${name} = ${list}; hosts =`);
    const set = "{ imports = [ ../../tuning.nix ]; facts.one = inputs.sops.hash ./secret; }";
    repository.write(`vms/${name}/default.nix`, `{ inputs, ... }: ${set}`);
    repository.write(`vms/${name}/secret`, name);
  }
  await repository.pass();
  repository.write("NOTES.md", "new");
  repository.commit();
  expect((await repository.pass()).processes).toBe(0);
  repository.replace("vms/kw1/default.nix", "one", "two");
  expect(await repository.checkedPass()).toMatchObject({ evaluated: ["kw1"], notes: [] });
  repository.write("tuning.nix", "{ }");
  expect(await repository.checkedPass()).toMatchObject({ evaluated: WORKERS, notes: [] });
});

test("a note names the line that gives a VM's module to others; its remedy works", async () => {
  const computed = "machines = builtins.mapAttrs (n: _: ./vms/${n}) (builtins.readDir ./vms);";
  const edited = async (value: number) => {
    repository.write("vms/kw1/default.nix", `{ facts.value = ${value}; }`);
    return repository.pass();
  };
  repository.replace("flake.nix", "hosts =", `${computed} hosts =`);
  await edited(1);
  expect((await edited(2)).notes).toEqual([
    expect.stringMatching(/^flake.nix:42 leads to the edited vms.kw1.default.nix.*\(kc1, kw2\)/),
  ]);
  repository.replace("flake.nix", computed, "machines.kw1 = ./vms/kw1;");
  expect((await edited(2)).notes).toEqual([expect.stringMatching(/^flake.nix:42 was edited/)]);
  expect(await edited(3)).toMatchObject({ evaluated: ["kw1"], notes: [] });
});

describe("self", () => {
  test("as a path names its module, not the line that passes it on", async () => {
    repository.replace("flake.nix", "inherit inputs", "inherit (inputs) self; inherit inputs");
    repository.write("modules/worker.nix", '{ self, ... }:\n{ facts.a = self + "/README.md"; }');
    const { notes } = await repository.checkedPass();
    expect(notes.join()).toMatch(documented("slow previews"));
    expect(notes).toEqual([
      expect.stringMatching(/^modules.worker.nix:2 uses `self`.* write a relative path/),
    ]);
    workersRead("../README.md");
    expect((await repository.pass()).notes).toEqual([]);
    repository.commit();
    expect((await repository.pass()).processes).toBe(0);
  });

  test("has no revision in a commit, and the remedy of that error works", async () => {
    workersRead("let inherit (inputs) self; in self.rev or self.dirtyRev");
    repository.commit();
    const error = await repository.pass().then(() => "", String);
    expect(error).toMatch(documented("no revision"));
    const remedy = /as in `(.*)`\.$/.exec(error)?.[1];
    repository.replace("modules/worker.nix", "self.rev or self.dirtyRev", remedy ?? "no remedy");
    repository.commit();
    await repository.checkedPass();
  });

  soakTest("that is only asked whether it is dirty follows a commit", async () => {
    workersRead("inputs.self ? dirtyRev");
    const { output } = await repository.checkedPass();
    repository.commit();
    expect((await repository.checkedPass()).output).not.toEqual(output);
  });
});
