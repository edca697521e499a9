/** Each way in which Nix code can read the repository, with a flake that has no inputs. */
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { evaluateSite } from "../../src/evaluation/evaluate";
import { plainLabModel } from "../siteFiles";
import { spread } from "../selection";
import { Workplace, flakeText, run } from "./flakes";

const lab = plainLabModel();
let at: Workplace;

beforeEach(() => {
  at = new Workplace();
  for (const file of ["data/a", "data/default.nix", "data/deep/b"]) write(file, "1");
  symlinkSync("data", join(at.flake, "link"));
  symlinkSync("data/new", join(at.flake, "dangling"));
});
afterEach(() => at.remove());

function write(file: string, text: string): void {
  mkdirSync(dirname(join(at.flake, file)), { recursive: true });
  writeFileSync(join(at.flake, file), text);
}

/** Gives all systems one value, which Nix computes only for the first. */
function share(expression: string, more = ""): void {
  const text = flakeText("deployment name // { hardware = value; }", more);
  const value = `value = with builtins; unsafeDiscardStringContext (toJSON (${expression}));`;
  at.write(text.replace("{ site,", "{ self, site,").replace("data =", () => `${value} data =`));
}

/** The value in the last system, and whether Nix has evaluated. */
async function pass(): Promise<{ value: string | undefined; isCached: boolean }> {
  const counted = jest.fn(run);
  const model = { ...lab, flake: `path:${at.flake}` };
  const note = (text: string): void => expect(text).not.toMatch(/is off|version of Nix/);
  const output = await evaluateSite(model, at.site, counted, run, { progress: note, note });
  return { value: output.machines["kw2"]?.hardware, isCached: counted.mock.calls.length === 0 };
}

/** They keep the hash of the repository's path whole, or drop it. */
const PATH_OPERATIONS = [
  "(substring (stringLength self) (-1) (toString ./data))",
  '(replaceStrings [ "${self}" ] [ "" ] (toString ./data))',
  '(length (split "/" (toString ./data)))',
  '(match ".*/[0-9a-z]{32}-(.*)" (toString ./data))',
].join(" ");

const OF_SOME_FILES: [expression: string, followed: string, ignored: string][] = [
  ["import ./data", "data/default.nix", "data/new"],
  ['import (toFile "f" "builtins.readFile") ./data/a', "data/a", "data/new"],
  ["scopedImport { } ./link/a", "data/a", "data/new"],
  ['tryEval (__readFile "${self}/data/deep/../a")', "data/a", "data/new"],
  ['builtins.builtins.hashFile "md5" ./link/a', "data/a", "data/new"],
  ['pathExists (dirOf ./data + "/gitops/app.yaml")', "gitops/app.yaml", "gitops/other.yaml"],
  ["pathExists ./dangling/file", "data/new/file", "data/a"],
  ['tryEval (assert readFile ./data/a == "2"; 0)', "data/a", "data/new"],
  [`[ ./data/a ${PATH_OPERATIONS} ]`, "data/a", "README.md"],
  ["readDir ./.", "NOTES.md", "data/new"],
  ['"${./data}"', "data/deep/b", "README.md"],
  ["path { path = ./data; }", "data/deep/new", "README.md"],
  ['filterSource (p: _: baseNameOf p != "a") ./data', "data/deep/new", "data/a"],
  [
    'path { name = "a"; path = self; filter = p: _: baseNameOf p != "deep"; }',
    "data/a",
    "data/deep/b",
  ],
];

test.each(spread(OF_SOME_FILES, 7))(
  "%s follows %s, and ignores %s",
  async (expression, followed, ignored) => {
    share(expression);
    const { value } = await pass();
    write(ignored, "2");
    expect(await pass()).toEqual({ value, isCached: true });
    write(followed, "2");
    expect((await pass()).value).not.toBe(value);
  },
);

test("a test of a prefix or a suffix that cuts the hash ignores other files", async () => {
  const prefix = 'substring 0 (stringLength storeDir + 3) (toString ./data) == "/run/secrets/"';
  share(`[ (${prefix}) (substring (stringLength self - 12) 99 (toString ./data) == ".yaml") ]`);
  const { value } = await pass();
  write("README.md", "new");
  expect(await pass()).toEqual({ value, isCached: true });
});

test("the digest of a prefix that cuts the hash follows any file", async () => {
  share('hashString "md5" (substring 0 (stringLength storeDir + 9) self)');
  const { value } = await pass();
  write("README.md", "new");
  expect((await pass()).value).not.toBe(value);
});

const OF_ANY_FILE = [
  "self.narHash",
  'hashString "md5" (toString ./data)',
  "substring 0 5 (baseNameOf self)",
  "substring (stringLength storeDir + 9) (-1) self",
  'match ".*(.{8})-source" "${self}"',
  'split "(.)" (baseNameOf self)',
  'replaceStrings [ "" ] [ " " ] "${self}"',
  "splitVersion (baseNameOf (toString ./.))",
  'toFile "f" (substring 0 0 self)',
  'toFile "f" "${self}"',
  'readFile (build "listing" "ls ${self} > $out")',
  'readDir "${./.}"',
];

test.each(spread(OF_ANY_FILE, 4))("%s follows any file", async (expression) => {
  share(expression);
  const { value } = await pass();
  write("README.md", "new");
  expect((await pass()).value).not.toBe(value);
});

test.each([
  'seq getFlake ""',
  `readFile (fetchurl { url = "file://\${toString ./data/a}"; sha256 = hashString "sha256" "1"; })`,
])("%s is evaluated again after any edit", async (expression) => {
  share(expression);
  await pass();
  write("README.md", "new");
  expect((await pass()).isCached).toBe(false);
});

test("a directory counts with a file whose name is not UTF-8", async () => {
  const file = Buffer.concat([Buffer.from(join(at.flake, "data", "caf")), Buffer.of(0xe9)]);
  share("./data");
  writeFileSync(file, "1");
  const { value } = await pass();
  writeFileSync(file, "2");
  expect((await pass()).value).not.toBe(value);
});

test("the flake's nixConfig applies", async () => {
  const setting = "nixConfig.allow-import-from-derivation = false;";
  share('readFile (build "empty" ": > $out")', setting);
  process.env["NIX_CONFIG"] = "accept-flake-config = true";
  try {
    await expect(pass()).rejects.toThrow("'allow-import-from-derivation' is disabled");
  } finally {
    Reflect.deleteProperty(process.env, "NIX_CONFIG");
  }
});
