/** Flakes as users write them. Every result is compared with a plain evaluation. */
import { chmodSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import * as pulumi from "@pulumi/pulumi";
import { soakTest } from "../selection";
import { documented } from "../troubleshooting";
import { run } from "./flakes";
import { ALL, SiteRepository } from "./siteRepository";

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
const addHelpers = (): void => repository.addHelpers();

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
  expect(await evaluated()).toEqual(expect.arrayContaining(WORKERS));
  rmSync(fileOf("hosts/scripts/b"));
  expect(await evaluated()).toEqual(expect.arrayContaining(WORKERS));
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

soakTest(
  "further inputs cost no evaluation, also if they follow the flake or the site",
  async () => {
    addHelpers();
    repository.write("secrets.yaml", "one");
    repository.write("gitops/edited.yaml", "");
    workersRead("inputs.helpers.secret ../secrets.yaml");
    expect(await repository.pass()).toMatchObject({ evaluated: ALL, processes: 1, notes: [] });
    repository.write("README.md", undefined);
    for (const name of ["new", "edited"]) repository.write(`gitops/${name}.yaml`, name);
    repository.commit();
    expect((await repository.pass()).processes).toBe(0);
    addMemory("kw1");
    expect(await repository.checkedPass()).toMatchObject({ evaluated: ["kw1"], processes: 1 });
  },
);

soakTest("the warning of a shared value stays until no system uses the value", async () => {
  repository.write("old.nix", 'builtins.warn "deprecated" 1');
  for (const name of ["kc1", "kw1"]) {
    repository.write(`${name}.nix`, "{ facts.a = import ./old.nix; }");
    repository.replace("flake.nix", "hosts =", `machines.${name} = ./${name}.nix; hosts =`);
  }
  await repository.pass();
  repository.write("kc1.nix", "{ }");
  expect((await repository.pass()).output.warnings).toEqual(["deprecated"]);
  repository.write("kw1.nix", "{ }");
  expect((await repository.pass()).output.warnings).toEqual([]);
});

soakTest(
  "a misspelled option in a shared module takes one evaluation, and a plain one",
  async () => {
    repository.write("modules/worker.nix", "{ fatcs.a = 1; }");
    const counted = jest.fn(run);
    await expect(repository.pass(counted)).rejects.toThrow(/machines\.kw1: .*fatcs/s);
    expect(counted).toHaveBeenCalledTimes(2);
  },
);

/** The edit changes a system, although no path names its file. */
async function expectNoticed(file: string, text: string): Promise<void> {
  const first = await repository.pass();
  repository.write(file, text);
  expect((await repository.checkedPass()).output).not.toEqual(first.output);
}

test("an optional module reaches the system when it gets its first content", async () => {
  addHelpers();
  for (const name of ["key.pub", "extra.nix"]) repository.write(`hosts/${name}`, "{ }");
  const extra = 'inputs.helpers.optional (dirOf ./hosts/key.pub + "/extra.nix")';
  repository.replace("flake.nix", "hosts =", `machines.kw1 = ${extra}; hosts =`);
  await expectNoticed("hosts/extra.nix", "{ facts.port = 8443; }");
});

test("a VM's own module counts for other systems that import it", async () => {
  repository.replace("flake.nix", "hosts =", "machines.kc1 = ./kc1.nix; hosts =");
  repository.write("kc1.nix", "{ facts.port = 1; }");
  repository.write("modules/worker.nix", "{ facts.peer = (import ../kc1.nix).facts.port; }");
  await expectNoticed("kc1.nix", "{ facts.port = 2; }");
});

soakTest("a warning follows the state of the tree", async () => {
  const warnings = 'if inputs.self ? ${"dirty" + "Rev"} then [ "dirty" ] else [ ]';
  repository.write("modules/worker.nix", `{ inputs, ... }: { warnings = ${warnings}; }`);
  repository.commit();
  await expectNoticed("README.md", "edited");
});

soakTest("a flake with the usual habits evaluates only what an edit concerns", async () => {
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
  expect((await repository.pass()).processes).toBe(0);
  repository.replace("vms/kw1/default.nix", "one", "two");
  expect(await repository.checkedPass()).toMatchObject({ evaluated: ["kw1"], notes: [] });
  repository.write("tuning.nix", "{ }");
  expect(await repository.checkedPass()).toMatchObject({ evaluated: WORKERS, notes: [] });
});

test("a file that one VM reads evaluates later systems too, once and with a note", async () => {
  repository.replace("flake.nix", "hosts =", "machines.kw1.facts.motd = ./motd; hosts =");
  const edited = (text: string) => {
    repository.write("motd", text);
    return repository.pass();
  };
  await edited("one");
  expect((await edited("two")).notes).toEqual([
    expect.stringMatching(/^motd has changed.*\(kw2, hv1\)/),
  ]);
  expect(await edited("three")).toMatchObject({ evaluated: ["kw1"], notes: [] });
});

soakTest("the note for a new VM with its own module has the cause, and no advice", async () => {
  await repository.pass();
  repository.write("kw2.nix", "{ facts.a = 1; }");
  repository.replace("flake.nix", "hosts =", "machines.kw2 = ./kw2.nix; hosts =");
  expect((await repository.pass()).notes).toEqual([
    "flake.nix has changed, so the pass has evaluated systems that are unchanged (kc1, kw1, hv1)",
  ]);
});

describe("self", () => {
  soakTest("costs one evaluation of the first uncommitted edit, with a note", async () => {
    repository.replace("flake.nix", "./modules/all.nix", "inputs.self.nixosModules.base");
    repository.replace("flake.nix", "devShells =", "nixosModules.base = { }; devShells =");
    repository.commit();
    await repository.pass();
    const edited = (text: string) => {
      addMemory("kw1");
      repository.write("stacks/prod.yaml", text);
      return repository.pass();
    };
    expect((await edited("one")).notes).toEqual([expect.stringMatching(/^the flake uses `self`/)]);
    expect(await edited("two")).toMatchObject({ evaluated: ["kw1"], notes: [] });
  });

  soakTest("as a path names its derivation, and the remedy works", async () => {
    repository.replace("flake.nix", "inherit inputs", "inherit (inputs) self; inherit inputs");
    repository.write("modules/worker.nix", '{ self, ... }:\n{ facts.a = self + "/README.md"; }');
    const { notes } = await repository.checkedPass();
    expect(notes.join()).toMatch(documented("slow previews"));
    expect(notes).toEqual([
      expect.stringMatching(/^kw1 depends on the whole repository through the derivation facts/),
    ]);
    workersRead("../README.md");
    expect((await repository.pass()).notes).toEqual([]);
    repository.commit();
    expect((await repository.pass()).processes).toBe(0);
  });

  soakTest("has no revision in a commit, and the remedy of that error works", async () => {
    workersRead("let inherit (inputs) self; in self.rev or self.dirtyRev");
    repository.commit();
    const error = await repository.pass().then(() => "", String);
    expect(error).toMatch(documented("no revision"));
    const remedy = /as in `(.*)`\.$/.exec(error)?.[1];
    repository.replace("modules/worker.nix", "self.rev or self.dirtyRev", remedy ?? "no remedy");
    repository.commit();
    await repository.checkedPass();
  });

  test("and the inputs have the attributes that Nix gives them", async () => {
    repository.write("local/flake.nix", "{ outputs = _: { }; }");
    const local = 'local.url = "path:./local"; bare = { url = "path:./modules"; flake = false; };';
    repository.replace("flake.nix", "site.flake", `${local} site.flake`);
    repository.lock();
    workersRead(`with builtins; let
      simple = input: mapAttrs (_: value: if isAttrs value then attrNames value else value)
        (removeAttrs input [ "devShells" "pulumiMicrovm" ]);
    in [ (inputs.self ? dirtyRev) ]
      ++ map (input: attrValues (simple input)) (attrValues (removeAttrs inputs [ "site" ]))`);
    await repository.checkedPass();
    repository.commit();
    await repository.checkedPass();
  });

  test("gives its revision to an input that follows it, clean or dirty", async () => {
    addHelpers();
    workersRead("inputs.helpers.revision");
    repository.commit();
    await expectNoticed("README.md", "edited");
  });
});
