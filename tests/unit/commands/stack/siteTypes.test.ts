/** `validate`, `preview` and `up` check a typed site with the project's real compiler. */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { place, run, ups, useStandIns } from "../../cli/standIns";
import { soakTest } from "../../../selection";

useStandIns();

function put(path: string, text: string): void {
  mkdirSync(dirname(place(path)), { recursive: true });
  writeFileSync(place(path), text);
}

const TSC = "node_modules/typescript/bin/tsc";
const SITE = `import * as shared from "../shared.ts";
export default { flake: "path:/flake", hypervisors: {}, vms: { ...shared.db } };
`;
const validate = (...more: string[]) => run("validate", "--no-flake", ...more);
const compilerRuns = (): number => readFileSync(place("runs")).length;

beforeEach(() => {
  process.env["XDG_CACHE_HOME"] = place("cache");
  put("Pulumi.yaml", "name: site\n");
  put("stacks/prod.ts", SITE);
  put("shared.ts", "export const dbs = {};");
  put("runs", "");
  put("outputs", '{ "deployment": {} }');
  put("node_modules/@types/node/index.d.ts", "");
  put(
    TSC,
    `require("fs").appendFileSync(${JSON.stringify(place("runs"))}, "x");
    require(${JSON.stringify(require.resolve("typescript/lib/tsc.js"))});`,
  );
  rmSync(place("tsconfig.json"), { force: true });
});

test("a misspelled member fails validate, and runs warn of it, with one compilation", async () => {
  const error = "stacks/prod.ts:2:74: TS\\d+: Property 'db' does not exist";
  const { failure } = await validate();
  expect(failure).toMatchObject({ exitCode: 5, message: expect.stringMatching(error) });

  const preview = await run("preview", "--out", place("out"));
  const up = await run("up", "--yes");
  for (const { code, out, failure } of [preview, up]) {
    expect({ code, failure }).toEqual({ code: 0 });
    expect(out).toMatch(new RegExp(`^warning: .*${error}.*\nsite/prod: `));
  }
  expect(ups()).toHaveLength(1);
  expect(readFileSync(place("out/comment.md"), "utf8")).toContain("stacks/prod.ts:2:74");
  expect(compilerRuns()).toBe(1);

  put("shared.ts", 'export const db = {}; export const vcpu: number = "2";');
  const mended = await validate();
  expect(mended.code).toBe(0);
  expect(mended.out).toMatch(/^warning: .*shared.ts:1:36: TS2322: .*\n.*no errors$/);
}, 120_000);

soakTest(
  "only reads fail, with the paths and declarations of a project in CommonJS",
  async () => {
    const compilerOptions = {
      module: "commonjs",
      target: "es2016",
      strict: true,
      composite: true,
      paths: { "@/*": ["./*"] },
    };
    put("base.json", JSON.stringify({ compilerOptions }));
    put("tsconfig.json", '{ "extends": "./base" }');
    put("types/own.d.ts", "interface Math { own?: number }");
    put("other.ts", "Math.notImported;");
    const reads = [
      "shared.db;",
      'shared["other"];',
      "const { a = 1 } = shared;",
      "shared?.b === 1;",
      "Object()[shared.name] = 1;",
      "Math.later;",
    ];
    const writes = ["shared.dbs.a = 1;", 'shared.dbs["b"] = 1;', 'shared["dbs"]["c"] = 1;'];
    const valid = ['import * as shared from "@/shared";', "export default await [Math.own].at(0);"];
    put("stacks/prod.ts", [...reads, ...writes, ...valid].join("\n"));
    expect(JSON.parse((await validate("--json")).out)).toMatchObject({
      errors: reads.map((_, index) => ({ line: index + 1 })),
      warnings: [7, 8, 9].map((line) => ({ message: expect.stringContaining(`prod.ts:${line}:`) })),
    });

    put("types/later.d.ts", "interface Math { later?: number }");
    expect(JSON.parse((await validate("--json")).out)).toMatchObject({
      errors: reads.slice(0, -1).map((_, index) => ({ line: index + 1 })),
    });

    put("base.json", '{ "compilerOptions": { "strictly": true } }');
    expect((await validate()).out).toMatch(/^warning: the types of .* are not checked: .*strictly/);
  },
  120_000,
);

test("without a compiler that works, the site loads, and the output says so", async () => {
  put(TSC, 'throw new Error("broken");');
  expect(await validate()).toMatchObject({
    code: 0,
    out: expect.stringMatching(/not checked: .*broken/),
  });
  rmSync(place("node_modules"), { recursive: true });
  expect(await validate()).toMatchObject({
    code: 0,
    out: expect.stringMatching(/^To check .* --save-dev typescript@5 .*\n.*no errors$/),
  });
}, 120_000);
