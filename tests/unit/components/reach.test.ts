/** Which files a flake reaches, and which systems reach them. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { groupsOf } from "../../../components/evaluation/groups";
import { reachOf } from "../../../components/evaluation/reach";
import { textTree, writeTree } from "../../../components/evaluation/seal";

const FILES = { "a.nix": "", "b.nix": "./a.nix", "c.nix": "", "d/e": "", "d/f.nix": "" };

function reach(flake: string, more: Record<string, string> = {}): ReturnType<typeof reachOf> {
  const root = mkdtempSync(join(tmpdir(), "pulumi-microvm-reach-"));
  try {
    writeTree(root, textTree({ ...FILES, ...more, "flake.nix": flake }, ""));
    return reachOf(root, "");
  } finally {
    rmSync(root, { recursive: true });
  }
}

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
])("%j reaches %j", (text, files) => {
  const found = reach(text);
  expect("entries" in found ? [...found.entries.keys()].sort() : found).toEqual(files);
});

test.each([
  ["../..", "includes the flake"],
  ["../flake.lock", "includes the flake"],
  ["../${x}", "includes the flake"],
  ["./${x}/../../y", '".."'],
  ['builtins."dirOf" x', "dirOf"],
  ["__curPos.file", "__curPos"],
  ["map __pathExists xs", "computed path"],
  ["toString (./e + x)", "toString"],
])("%j in a module is an obstacle, with its line", (text, words) => {
  expect(reach("./d", { "d/f.nix": `# one\n"two\n" ${text}` })).toEqual({
    place: "d/f.nix:3",
    reason: expect.stringContaining(words),
  });
});

test("a file of another name counts as code if it can test for files", () => {
  expect(reach("./d", { "d/e": 'cd "../x"' })).toHaveProperty("entries");
  expect(reach("./d", { "d/e": "x: builtins.pathExists x" })).toHaveProperty("place", "d/e:1");
});

test.each([
  ["modules = { all = ./c.nix; roles.worker = ./b.nix; };", { "roles.worker": ["a.nix", "b.nix"] }],
  ['modules.machines = { "k-1" = [ ./a.nix { x = ./c.nix; } ]; };', { "machines.k-1": ["a.nix"] }],
  [
    "modules = { machines.x = ./a.nix; machines.y = ./a.nix; hosts = ./a.nix; };",
    { "machines.x": ["a.nix"], "machines.y": ["a.nix"], hosts: ["a.nix"] },
  ],
  ["modules = { all = ./a.nix; guests = ./b.nix; };", {}],
  ["modules = { profiles.p = ./a.nix; machines.x = ./b.nix; };", {}],
  ["modules.roles = { worker = ./a.nix; controller = ./b.nix; };", {}],
  ["modules = rec { guests = ./a.nix; hosts = guests; };", {}],
  ["modules = f { guests = ./a.nix; };", {}],
  ["modules = { guests = ./a.nix; } // x;", {}],
  ["modules = { all = let a = 1; guests = ./a.nix; in guests; };", {}],
  ['modules = { machines."${x}" = ./a.nix; guests = f ./c.nix; };', {}],
  ["specialArgs.guests = ./a.nix;", {}],
  ["modules.guests = ./a.nix; other = mkSite;", {}],
])("the groups of %j are %j", (text, expected) => {
  const found = reach(`x.lib.mkSite { inherit site; ${text} }`);
  if ("reason" in found) throw new Error(found.reason);
  const { groups, common } = groupsOf(found);
  const named = groups.map(({ selector, files }) => [selector.join("."), [...files].sort()]);
  expect(Object.fromEntries(named)).toEqual(expected);
  const all = new Set([...common, ...groups.flatMap(({ files }) => [...files])]);
  expect(all).toEqual(new Set(found.entries.keys()));
});
