/** Where the recorder cannot be sure, a pass says so, and has the systems of plain Nix. */
import * as pulumi from "@pulumi/pulumi";
import { soakTest } from "../selection";
import { documented } from "../troubleshooting";
import { imitate } from "./otherNix";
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
  Reflect.deleteProperty(process.env, "NIX_CONFIG");
});

const WHOLE_SITE = /^the flake reads the input `site` or the systems outside of mkSite/;

async function expectNote(note: RegExp): Promise<void> {
  expect((await repository.checkedPass()).notes).toEqual([expect.stringMatching(note)]);
}

/** Gives the flake these outputs. `on "stable"` is a second call of mkSite, with other systems. */
function withTwoCalls(outputs: string): void {
  repository.replace("flake.nix", "systems = pulumi", 'systems = on "new"; on = channel: pulumi');
  repository.replace("flake.nix", "./modules/all.nix", "{ facts = { inherit channel; }; }");
  repository.replace("flake.nix", /inherit \(systems\).*;/, outputs);
}

test("two calls of mkSite that are joined with `//` depend on the whole site", async () => {
  const vms = 'removeAttrs systems.pulumiMicrovm [ "hypervisors" ]';
  withTwoCalls(`pulumiMicrovm = (on "stable").pulumiMicrovm // ${vms};`);
  await expectNote(WHOLE_SITE);
  repository.write("README.md", "edited");
  expect((await repository.pass()).processes).toBe(0);
});

test("an output among the flake's packages comes first, as for Nix", async () => {
  const packages = 'legacyPackages.x86_64-linux = { inherit (on "stable") pulumiMicrovm; };';
  withTwoCalls(`inherit (systems) pulumiMicrovm; ${packages}`);
  await expectNote(WHOLE_SITE);
});

test("mkSite reads the directory with which the flake has replaced that of the site", async () => {
  const edit = `builtins.replaceStrings [ ''"vcpu": '' ] [ ''"vcpu": 1'' ]`;
  const read = 'builtins.readFile "${site}/site.json"';
  repository.write("edit.nix", `site: builtins.toFile "site.json" (${edit} (${read}))`);
  const script = '"mkdir $out; cp ${import ./edit.nix site} $out/site.json"';
  const edited = `derivation { name = "site"; system = "x86_64-linux"; PATH = "/usr/bin:/bin";
    builder = "/bin/sh"; args = [ "-c" ${script} ]; }`;
  const replaced = `; site = site // { outPath = (${edited}).outPath; };`;
  repository.replace("flake.nix", /site\n +;/, replaced);
  repository.replace("flake.nix", "hypervisors = ./hypervisors;", "");
  await expectNote(WHOLE_SITE);
});

soakTest(
  "a system that fails only with the recorder is evaluated plainly, and not kept",
  async () => {
    repository.workersRead('if inputs.site ? unsealed then throw "recorded" else 1');
    await expectNote(/^the cache of evaluations is off: .*\(recorded\)$/);
    expect((await repository.pass()).evaluated).toEqual(["hv1", "kw1", "kw2"]);
  },
);

test("an evaluation that a setting makes impure is not kept", async () => {
  process.env["NIX_CONFIG"] = "accept-flake-config = true";
  repository.replace("flake.nix", "inputs = {", "nixConfig.pure-eval = false; inputs = {");
  repository.workersRead('builtins.getEnv "HOME"');
  await expectNote(/^the cache of evaluations is off: .*not pure/);
});

soakTest("a relative input is left to Nix until the remedy has locked it", async () => {
  repository.write("tool/flake.nix", "{ outputs = _: { }; }");
  repository.replace("flake.nix", "site.flake", 'tool.url = "path:./tool"; site.flake');
  repository.workersRead("builtins.attrNames inputs.tool");
  await expectNote(/^the cache of .* off: .*\(flake.lock lacks tool\); run `nix flake lock`/);
  repository.lock();
  expect((await repository.checkedPass()).notes).toEqual([]);
});

soakTest("an input of an unknown kind is left to Nix", async () => {
  imitate("an input of build time", repository.at);
  await expectNote(/^the cache of evaluations is off: .*the input microvm has `buildTime`/);
});

test("if a warm cache of Nix hides a read, all files count, and the note names Nix", async () => {
  imitate("a warm fetcher cache", repository.at);
  repository.write("motd", "one");
  repository.workersRead('"${../motd}"');
  const { notes } = await repository.pass();
  expect(notes).toEqual([expect.stringMatching(/^this version of Nix does not report/)]);
  expect(notes.join()).toMatch(documented("slow previews"));
  expect((await repository.pass()).processes).toBe(0);
  // Nix reports the new flake.nix, but not the known motd.
  repository.replace("flake.nix", "Our", "The");
  await repository.pass();
  repository.write("motd", "two");
  expect((await repository.checkedPass()).evaluated).toEqual(ALL);
});

test("a setting of Nix that a module can see is not answered from the cache", async () => {
  const module = "{ facts.hasFeature = builtins ? fetchClosure; }";
  repository.replace("flake.nix", "./modules/all.nix", module);
  repository.commit();
  const before = await repository.checkedPass();
  process.env["NIX_CONFIG"] = "max-jobs = 7";
  expect((await repository.pass()).evaluated).toEqual([]);
  process.env["NIX_CONFIG"] = "extra-experimental-features = fetch-closure";
  expect((await repository.checkedPass()).output).not.toEqual(before.output);
});

test("nothing is cached for a Nix that does not list its builtins", async () => {
  imitate("a wrapper that rejects expressions", repository.at);
  await expectNote(/^the cache of evaluations is off: `nix eval --expr 1` fails/);
  expect((await repository.pass()).evaluated).toEqual(ALL);
});
