/** Which outputs of `nix flake metadata --json` of several Nix versions allow caching. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { identityOf, parseMetadata } from "../../../evaluation/identity";
import { scopesOf } from "../../../evaluation/scopes";
import { fileWith } from "../../../evaluation/tree";

const nix = { file: "/nix/store/x-nix-2.31.2/bin/nix", size: 1, modifiedMs: 1000 };
const NIXPKGS = {
  type: "github",
  owner: "NixOS",
  repo: "nixpkgs",
  rev: "b".repeat(40),
  narHash: "sha256-nixpkgs",
  lastModified: 2,
};
const GIT = {
  type: "git",
  url: "file:///srv/site",
  rev: "a".repeat(40),
  revCount: 7,
  lastModified: 3,
  narHash: "sha256-site-flake",
};
let source: string;

beforeEach(() => {
  source = mkdtempSync(join(tmpdir(), "pulumi-microvm-identity-"));
  writeLock("", NIXPKGS);
});
afterEach(() => rmSync(source, { recursive: true, force: true }));

function writeLock(directory: string, locked: object): void {
  mkdirSync(join(source, directory), { recursive: true });
  const nodes = { root: { inputs: { nixpkgs: "nixpkgs" } }, nixpkgs: { locked } };
  const text = JSON.stringify({ nodes, root: "root", version: 7 });
  writeFileSync(join(source, directory, "flake.lock"), text);
}

function metadata(locked: object = GIT, nixpkgs: object = NIXPKGS, site?: object): object {
  const siteLocked = {
    type: "path",
    path: "/srv/.site",
    lastModified: 1,
    narHash: "sha256-dir+/=",
  };
  return {
    url: "git+file:///srv/site?rev=a",
    path: source,
    locked,
    locks: {
      root: "root",
      nodes: {
        nixpkgs: { locked: nixpkgs, original: { type: "indirect", id: "nixpkgs" } },
        root: { inputs: { nixpkgs: "nixpkgs", site: "site" } },
        site: site ?? { flake: false, locked: siteLocked },
      },
    },
  };
}

function identify(of: object) {
  const { locks, locked } = parseMetadata(JSON.stringify(of));
  return identityOf(locks, locked, source);
}

/** The widest key. */
function key(of: object, siteJson = "{}", program = nix): string | undefined {
  const site = new Map([["site.json", fileWith(siteJson)]]);
  return scopesOf(identify(of), site, program, jest.fn()).tree?.keyOf();
}

test("the key changes with everything that the evaluation can read", () => {
  writeLock("", { ...NIXPKGS, rev: "c".repeat(40) });
  const other = key(metadata(GIT, { ...NIXPKGS, rev: "c".repeat(40) }));
  writeLock("", NIXPKGS);
  const keys = [
    key(metadata()),
    other,
    key(metadata({ ...GIT, lastModified: 4 })),
    key(metadata({ ...GIT, narHash: "sha256-another" })),
    key(metadata({ ...GIT, rev: undefined, dirtyRev: "a-dirty" })),
    key(metadata(), '{"version":1}'),
    key(metadata(), "{}", { ...nix, file: "/nix/store/y-nix-2.32.0/bin/nix" }),
  ];
  expect(keys).not.toContain(undefined);
  expect(new Set(keys).size).toBe(keys.length);
});

test("the key does not depend on the path and the times of the site's directory", () => {
  const locked = { type: "path", path: "/elsewhere", lastModified: 99, narHash: "sha256-dir+/=" };
  expect(key(metadata(GIT, NIXPKGS, { flake: false, locked }))).toBe(key(metadata()));
});

test("a flake below the root of its tree has its lock file in its own directory", () => {
  rmSync(join(source, "flake.lock"));
  expect(key(metadata({ ...GIT, dir: "nix" }))).toBeUndefined();
  writeLock("nix", NIXPKGS);
  expect(key(metadata({ ...GIT, dir: "nix" }))).toBeDefined();
});

test.each([
  [
    { locked: { type: "path", path: "./other" }, parent: [] },
    "has the input other with a relative",
  ],
  [{ locked: NIXPKGS, inputs: { data: ["site"] } }, 'lets the input data follow "site"'],
  [{ locked: NIXPKGS, inputs: { data: [] } }, 'lets the input data follow ""'],
])("the input %j can read the tree or the site", (other, reason) => {
  const root = { inputs: { other: "other", site: "site" } };
  const nodes = { root, other, site: { locked: { type: "path", narHash: "sha256-x" } } };
  const identity = identify({ ...metadata(), locks: { root: "root", nodes } });
  expect(identity.obstacle?.reason).toContain(reason);
});

test("there is no key for an input with another revision in the lock file", () => {
  expect(key(metadata(GIT, { ...NIXPKGS, rev: "c" }))).toBeUndefined();
});

test("an input needs a hash, or a revision as in the locks of Determinate Nix", () => {
  const lazy = { ...NIXPKGS, narHash: undefined };
  writeLock("", lazy);
  expect(key(metadata(GIT, lazy))).toMatch(/^[0-9a-f]{64}$/);
  expect(() => key(metadata(GIT, { ...lazy, rev: undefined }))).toThrow("nixpkgs has no hash");
});
