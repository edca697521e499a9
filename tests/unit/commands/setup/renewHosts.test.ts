/** `renew-hosts` gives the modules in hosts/ the versions of flake.lock, and keeps all edits. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { lockedFetcher } from "../../../../src/commands/setup/init/nixText";
import { renewHostsCommand } from "../../../../src/commands/setup/renewHosts";
import { removeTrees, treeOf } from "../../gitops/simpleTree";

afterAll(removeTrees);

function lockAt(rev: string, url = "https://git.example.org/ours"): string {
  const source = { type: "github", owner: "microvm-nix", repo: "microvm.nix" };
  const nodes = {
    root: { inputs: { microvm: "microvm", "pulumi-microvm": "ours" } },
    microvm: { locked: { ...source, rev, narHash: `sha256-${rev}=` } },
    ours: { locked: { type: "git", url, rev } },
  };
  return JSON.stringify({ root: "root", nodes });
}

const moduleAt = (rev: string, ours = lockedFetcher(lockAt(rev), "pulumi-microvm")): string => `let
  microvm = ${lockedFetcher(lockAt(rev), "microvm") ?? ""};
  pulumi-microvm = ${ours ?? ""};
in
{ my.own = { edit = true; }; }
`;

function renew(project: string): string[] {
  const lines: string[] = [];
  renewHostsCommand({ print: (line: string) => lines.push(line) }, project);
  return lines;
}

const read = (project: string, host: string): string =>
  readFileSync(join(project, "hosts", `${host}.nix`), "utf8");

test("each module gets the pins of flake.lock, once", () => {
  const project = treeOf({
    "flake.lock": lockAt("new"),
    "hosts/hv1.nix": moduleAt("old"),
    "hosts/hv2.nix": moduleAt("old", "./pulumi-microvm"),
    "hosts/hv3.nix": "{ }\n",
  });
  expect(renew(project).filter((line) => line.includes("is renewed"))).toHaveLength(2);
  expect(read(project, "hv1")).toBe(moduleAt("new"));
  expect(read(project, "hv2")).toBe(moduleAt("new", "./pulumi-microvm"));
  expect(renew(project)).toEqual([
    "hosts/hv1.nix is current.",
    "hosts/hv2.nix is current.",
    "hosts/hv3.nix does not pin microvm.nix.",
  ]);
});

test("a host keeps its pin of our modules if it could not fetch the new one", () => {
  const lock = lockAt("new", "ssh://git@git.example.org/ours");
  const project = treeOf({ "flake.lock": lock, "hosts/hv1.nix": moduleAt("old") });
  const print = jest.fn();
  expect(renewHostsCommand({ print }, project)).toBe(5);
  expect(print.mock.calls).toEqual([
    [expect.stringContaining("hv1.nix is renewed")],
    [expect.stringContaining("hv1.nix keeps its old pin")],
  ]);
  expect(read(project, "hv1")).toBe(
    moduleAt("new", lockedFetcher(lockAt("old"), "pulumi-microvm")),
  );
  writeFileSync(join(project, "flake.lock"), lockAt("new"));
  expect(renewHostsCommand({ print }, project)).toBe(0);
  expect(read(project, "hv1")).toBe(moduleAt("new"));
});

test("without a lock, nothing changes until it is written", () => {
  const project = treeOf({ "hosts/hv1.nix": moduleAt("old") });
  expect(() => renew(project)).toThrow("flake.lock pins no input microvm");
  expect(read(project, "hv1")).toBe(moduleAt("old"));
  writeFileSync(join(project, "flake.lock"), lockAt("new"));
  expect(renew(project)).toEqual([expect.stringContaining("is renewed")]);
});
