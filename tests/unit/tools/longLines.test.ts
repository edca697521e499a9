/** The limit of 100 columns: ESLint for TypeScript, `verify` for scripts, Nix and documents. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { longLines } from "../../../dev/tools/longLines";
import { checkout } from "../../../dev/lab/paths";
import { verifySource } from "../../../dev/tools/verify";

test("a line over 100 columns is found, with any content", () => {
  const text = [`# ${"a".repeat(98)}`, `# ${"a".repeat(99)}`, "é".repeat(100), "é".repeat(101)];
  expect(longLines("a.sh", text.join("\n"))).toEqual(["a.sh:2", "a.sh:4"]);
});

test("a line with a URL may be longer", () => {
  expect(longLines("a.nix", `# https://example.com/${"a".repeat(100)}`)).toEqual([]);
});

test("of a document only the prose is limited", () => {
  const long = "a ".repeat(60);
  const text = ["```yaml", long, "```", `| ${long} |`, `<img ${long}>`, `- ${long}`, long];
  expect(longLines("a.md", text.join("\n"))).toEqual(["a.md:6", "a.md:7"]);
});

describe("verify", () => {
  let root: string;
  const path = process.env["PATH"];
  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), "pulumi-microvm-verify-"));
    mkdirSync(join(root, "programs"));
    for (const program of ["tsc", "eslint", "prettier", "shellcheck", "flake8"]) {
      writeFileSync(join(root, "programs", program), "#!/bin/sh\n", { mode: 0o755 });
    }
    process.env["PATH"] = `${join(root, "programs")}:${path ?? ""}`;
  });
  afterEach(() => {
    process.env["PATH"] = path;
    rmSync(root, { recursive: true });
  });

  test.each([
    ["a.sh", ""],
    ["a.nix", ""],
    ["a.md", ""],
    ["program", "#!/bin/sh\n"],
  ])("fails if %s has a line over 100 columns", async (file, head) => {
    writeFileSync(join(root, file), `${head}# ${"a".repeat(98)}\n`);
    expect(await verifySource(root)).toMatchObject({ failed: 0, code: 0 });
    writeFileSync(join(root, file), `${head}# ${"a".repeat(99)}\n`);
    expect(await verifySource(root)).toMatchObject({ failed: 1, code: 1 });
  });

  test("fails if the compiler finds a wrong type", async () => {
    writeFileSync(join(root, "programs", "tsc"), "#!/bin/sh\nexit 2\n");
    expect(await verifySource(root)).toMatchObject({ causes: ["tsc"], code: 1 });
  });

  test("gives each Python file to flake8, and fails with it", async () => {
    writeFileSync(join(root, "programs", "flake8"), '#!/bin/sh\n[ "$2" != programs/a.py ]\n');
    writeFileSync(join(root, "programs", "a.py"), "");
    expect(await verifySource(root)).toMatchObject({ causes: ["flake8"], code: 1 });
  });

  test("counts a program that is not installed as skipped", async () => {
    rmSync(join(root, "programs", "shellcheck"));
    process.env["PATH"] = join(root, "programs");
    expect(await verifySource(root)).toMatchObject({ failed: 0, skipped: 1, code: 0 });
  });
});

test("ESLint limits code, comments and strings in the product, the tests and .mjs files", () => {
  const files = ["src/provider/protocol/server.ts", __filename, "eslint.config.mjs"];
  // One process for all files, because ESLint takes seconds to load.
  const program = `
    const eslint = new (require("eslint").ESLint)();
    Promise.all(process.argv.slice(1).map((file) => eslint.calculateConfigForFile(file)))
      .then((all) => console.log(JSON.stringify(all.map(({ rules }) => rules["max-len"]))));`;
  const printed = execFileSync(process.execPath, ["-e", program, ...files], {
    cwd: checkout,
    encoding: "utf8",
  });
  const limit = { code: 100, ignoreUrls: true };
  expect(JSON.parse(printed)).toEqual(files.map(() => [2, limit]));
});
