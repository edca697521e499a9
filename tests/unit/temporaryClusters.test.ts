/** Few files outside of the feature know of temporary clusters. The others read values. */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";

const ROOT = join(__dirname, "..", "..");
const LIMIT = 15;

const NOT_PRODUCT = /^(tests|dev|examples|docs|templates|nixos)\//;
const FEATURE = /^src\/temporaryClusters\//;

/** They declare the keys of the site, the flags, and the fields of stored formats. */
const DECLARATIONS = [
  /site\/(schema|module\/definition)\.ts$/,
  /cli\/(commandLine\/|program\.ts$)/,
  /contract\/(resources\/|confirmation\.ts$)/,
];

/** The ways in which code reads the kind of a site, a stack or a tenancy. */
const READS_KIND = [
  /\b(isTemporary|erasesCopy)\b|\.copyOf\b|"copyOf"|"copy":\{/,
  /\b(model|site|draft|loaded|facts|flags|other)\??\.cop(y|ies)\b/,
  /\{[^{}]*\bcop(y|ies)\b[^{}]*\}(: (Site\w+|LoadedSite|StackSite|FitFacts)| = (model|site)\b)/,
  /Pick<SiteModel,[^>]*"cop(y|ies)"|\.at\("copies"\)/,
];

function knowsFeature(file: string): boolean {
  const code = readFileSync(join(ROOT, file), "utf8").replace(/\/\*[^]*?\*\/|^\s*\/\/.*/gm, "");
  const imports = [...code.matchAll(/(?:from |import\()"(\.[^"]+)"/g)];
  return (
    imports.some(([, path = ""]) => FEATURE.test(join(dirname(file), path))) ||
    READS_KIND.some((pattern) => pattern.test(code))
  );
}

test(`at most ${LIMIT} files outside of the feature know of temporary clusters`, () => {
  const knowing = execFileSync("git", ["ls-files", "*.ts", "*.sh"], { cwd: ROOT, encoding: "utf8" })
    .trim()
    .split("\n")
    .filter((file) => ![NOT_PRODUCT, FEATURE, ...DECLARATIONS].some((one) => one.test(file)))
    .filter(knowsFeature);
  expect(knowing).toContainEqual(expect.stringMatching(/site\/traits\.ts$/));
  expect(knowing.length > LIMIT ? knowing : []).toEqual([]);
});
