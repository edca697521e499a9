/** Which files a flake reaches, and which systems reach them. */
import { groupsOf } from "../../../evaluation/groups";
import { LeakSearch } from "../../../evaluation/leaks";
import { reachOf } from "../../../evaluation/reach";
import type { Reach } from "../../../evaluation/reach";
import { isInDoubt } from "../../../evaluation/scopes";
import { sightFrom, signsIn } from "../../../evaluation/sight";
import { tokensOf } from "../../../evaluation/tokens";
import { fileWith, withScratch, writeTree } from "../../../evaluation/tree";

const FILES = {
  ...{ "a.nix": "", "b.nix": "{ imports = [ ./a.nix ]; }", "c.nix": "", "d/e": "", "d/f.nix": "" },
  ...{ "m/default.nix": "", "m/README": "", "m0/default.nix": "" },
};

const reach = (flake: string): Promise<Reach> =>
  withScratch((root) => {
    const files = Object.entries({ ...FILES, "flake.nix": flake });
    writeTree(root, new Map(files.map(([path, text]) => [path, fileWith(text)])));
    const found = reachOf(root, "");
    return "reason" in found ? Promise.reject(new Error(found.reason)) : Promise.resolve(found);
  });

test.each([
  ["./b.nix", ["a.nix", "b.nix"]],
  ["d/e", ["d/e"]],
  ["./d", ["d", "d/e", "d/f.nix"]],
  ["./d/${x}.nix", ["d/e", "d/f.nix"]],
  ['./a + ".nix"', ["a.nix"]],
  ["./missing ./a.nix/below /etc/passwd", []],
  ["# ./a.nix\n/* ./b.nix */ x//y", []],
  ['"./a.nix \\${./b.nix} $${./b.nix} \\" # ${{ x = "}"; }.x + ./c.nix}"', ["c.nix"]],
  ["'' ./a.nix ''${./b.nix} ''' \" ''\\' ${./c.nix} '' x'' ./d/e", ["c.nix", "d/e"]],
  ["https://example.org/*/a.nix ./c.nix /* */", ["c.nix"]],
  ["import ./m", ["m", "m/default.nix"]],
  ["./. ./${x} ../x ./flake.lock", []],
])("%j reaches %j", async (text, files) => {
  expect([...(await reach(text)).entries.keys()].sort()).toEqual([...files, "flake.nix"].sort());
});

test.each([
  ['{ x, ... }: { imports = [ (x + "/y") ./b.nix ] ++ x; }', false],
  ['{ a = builtins.readFile ./d/e; b = "${./d}"; c = import ./c.nix; options = [ ]; }', false],
  ["{ a = ./d; }", true],
  ["{ a.imports = [ ./a.nix ]; }", true],
  ["f { imports = [ ./a.nix ]; }", true],
  ["rec { imports = [ ./a.nix ]; }", true],
  ["{ imports = [ (f ./a.nix) ]; }", true],
  ["import ./b.nix", true],
  ["f import ./a.nix", true],
  ["import: import ./a.nix", true],
  ["x.readFile ./d/e", true],
  ["builtins.readFile ./d/${x}", true],
  ["builtins.readDir ./.", true],
  ["x.self", true],
  ["options.x.files", true],
  ["__curPos.file", true],
])("whether %j is compared with the flake itself: %j", async (text, expected) => {
  const inputs = { names: [], lockFile: "", vendored: undefined, further: [] };
  expect(isInDoubt(await reach(text), inputs)).toBe(expected);
});

test.each([
  ["pathExists secret.file && f (/. + x) ../a (readDir ./d)", undefined],
  ['dirOf "/var/lib/app"', undefined],
  ["./${x}/../../y", "near"],
  ['builtins."dirOf" x', "near"],
  ["pathExists (x + y)", "near"],
  ['removeSuffix "a" (toString x)', "near"],
  ["let p = substring 0 50 x; in pathExists p", "near"],
  ["builtins.${name} x", "near"],
  ["readDir (dirOf x)", "all"],
  ["builtins.path { path = dirOf x; filter = f; }", "all"],
  ['readDir (removeSuffix "a" (toString x))', "all"],
  ["lib.sourceByRegex (dirOf x) y", "all"],
  ["lib.sourceFilesBySuffices (dirOf x) y", "all"],
  ["lib.packagesFromDirectoryRecursive { directory = dirOf x; }", "all"],
])("the names that %j can see outside its paths: %j", (text, range) => {
  expect(sightFrom(signsIn("a.nix", tokensOf(text)))?.range).toBe(range);
});

test("a derivation that is missing may contain the path of the copy", () => {
  expect(new LeakSearch().mayFind("hash", ["/nix/store/missing.drv"])).toBe(true);
});

test.each([
  ["modules = { all = ./c.nix; roles.worker = ./b.nix; };", { "roles.worker": ["a.nix", "b.nix"] }],
  ['modules.machines = { "k-1" = [ x.y { x = ./c.nix; } ]; };', { "machines.k-1": ["c.nix"] }],
  ["modules.machines.k.imports = with x; f ./c.nix;", { "machines.k": ["c.nix"] }],
  ["modules = { all = ./a.nix; guests = ./b.nix; };", { guests: ["a.nix", "b.nix"] }],
  ["modules.machines = f { k = ./a.nix; };", { machines: ["a.nix"] }],
  ["modules = rec { guests = ./a.nix; hosts = guests; };", {}],
  ["modules = rec { hosts = guests; }; modules.guests = ./a.nix;", {}],
  ["modules = f { guests = ./a.nix; };", {}],
  ["modules = { guests = ./a.nix; } // x;", {}],
  ["modules = { all = let a = with b; 1; guests = ./a.nix; in guests; };", {}],
  ['modules = { machines."${x}" = ./a.nix; };', {}],
  ["specialArgs.guests = ./a.nix;", {}],
  ["modules.guests = ./a.nix; other = mkSite;", {}],
])("the groups of %j are %j", async (text, expected) => {
  const found = await reach(`pulumi-microvm.lib.mkSite { inherit site; ${text} }`);
  const groups = groupsOf(found, true);
  const named = groups.map(({ selector, files }) => [selector.join("."), [...files].sort()]);
  expect(Object.fromEntries(named.slice(0, -1))).toEqual(expected);
  expect(new Set(groups.flatMap(({ files }) => [...files]))).toEqual(new Set(found.entries.keys()));
});
