/** The shell scripts around the tests: .ci/run, and dev/tools/compile. */
import { spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { checkout } from "../../../dev/lab/paths";

let root: string;
beforeEach(() => (root = fs.mkdtempSync(join(tmpdir(), "pulumi-microvm-entries-"))));
afterEach(() => fs.rmSync(root, { recursive: true }));

function write(path: string, text = ""): void {
  fs.mkdirSync(dirname(join(root, path)), { recursive: true });
  fs.writeFileSync(join(root, path), text, { mode: 0o755 });
}

const stub = (name: string, text: string): void => write(`stubs/${name}`, `#!/bin/sh\n${text}\n`);

function run(program: string, ...words: string[]): { status: number | null; stdout: string } {
  const env = { PATH: `${join(root, "stubs")}:/usr/bin:/bin` };
  return spawnSync(program, words, { cwd: root, env, encoding: "utf8" });
}

test.each([
  ["all pass", "echo 3 passed, 0 failed", "7 passed, 0 failed", 0],
  ["a test fails", "echo 3 passed, 2 failed; exit 1", "7 passed, 2 failed", 1],
  ["a command fails", "echo 3 passed, 0 failed; exit 1", "7 passed, 1 failed", 1],
  ["a sum is missing", "echo compiling", "4 passed, 1 failed", 1],
  ["a test is skipped", "echo 3 passed, 0 failed, 2 skipped", "7 passed, 1 failed, 2 skipped", 1],
])(".ci/run ends with the sum of verify, test and test:lab if %s", (_, first, sum, code) => {
  write(".ci/run", fs.readFileSync(join(checkout, ".ci", "run"), "utf8"));
  for (const entry of ["dev/tools/run", "dev/lab/run"]) write(entry, '#!/bin/sh\necho "$1"\n');
  for (const [one, other] of [
    ["test", "run verify"],
    ["run verify", "test"],
  ] as const) {
    const others = `'${other}' | 'run test:lab') echo 2 passed, 0 failed`;
    stub("npm", `case $* in '${one}') ${first} ;; ${others} ;; esac`);
    const { status, stdout } = run(join(root, ".ci", "run"));
    expect(stdout).toMatch(/\d+ +\d+ {2}npm run test:lab\n.*in all\ncosts\n/);
    expect([stdout.trimEnd().split("\n").at(-1), status]).toEqual([sum, code]);
  }
});

describe("dev/tools/compile", () => {
  const program = join(checkout, "dev", "tools", "compile");
  const outputs = ["src/site/a.js", "src/site/a.d.ts", "src/cli/a.js", "src/cli/a.d.ts"].map(
    (one) => `bin/${one}`,
  );

  beforeEach(() => {
    const files = ["index.ts", "tsconfig.json", "package-lock.json", "src/provider/scripts/a.sh"];
    const folders = ["components", "src/site", "src/cli", "dev/lab"];
    for (const file of [...files, ...folders.map((folder) => `${folder}/a.ts`)]) write(file);
    for (const file of [...outputs, "templates/site/.gitignore"]) write(file);
    write("src/evaluation/recorder/default.nix");
    const code = "echo code >>steps; mkdir -p bin/src/provider bin/src/evaluation";
    stub("esbuild", `case $* in *--outdir*) ${code} ;; esac`);
    stub("tsc", "echo declarations >>steps");
  });

  /** Returns what it has written. */
  function compile(option = "", ...variables: string[]): string[] {
    write("steps");
    expect(run("env", ...variables, program, option).status).toBe(0);
    return fs.readFileSync(join(root, "steps"), "utf8").split("\n").slice(0, -1);
  }

  const prepare = (command: string, from: string): string[] =>
    compile("--prepare", `npm_command=${command}`, `INIT_CWD=${fs.realpathSync(from)}`);

  test("compiles a moved source again, and removes its old output", () => {
    expect([compile(), compile()]).toEqual([["code"], []]);
    fs.renameSync(join(root, "src/site/a.ts"), join(root, "src/site/b.ts"));
    expect(compile()).toEqual(["code"]);
    expect(outputs.filter((one) => fs.existsSync(join(root, one)))).toEqual(["bin/src/cli/a.js"]);
  });

  test.each(["install", "ci"])("compiles once for `npm %s` and the next command", (command) => {
    expect([prepare(command, root), compile()]).toEqual([["code"], []]);
  });

  test.each([
    ["npm run build", () => compile("--declarations")],
    ["npm pack", () => prepare("pack", root)],
    ["an installation from Git", () => prepare("install", tmpdir())],
    ["another package manager", () => compile("--prepare")],
  ])("%s gets the declarations of the current source", (_, build) => {
    expect([build(), build()]).toEqual([["code", "declarations"], []]);
    write("src/site/b.ts");
    expect([compile(), build()]).toEqual([["code"], ["declarations"]]);
  });

  test("fails each time while a source does not compile", () => {
    compile();
    write("src/site/b.ts");
    stub("esbuild", "case $* in *--outdir*) exit 1 ;; esac");
    expect([run(program).status, run(program).status]).toEqual([1, 1]);
  });
});
