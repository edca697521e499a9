/** What makes the runs of Jest cheap, and what they print meanwhile. */
import { spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { checkout } from "../../../dev/lab/paths";
import { SLOW_FILES } from "../../../dev/lab/suites/slowFiles";
import { makeScratchDirectory } from "../../../dev/lab/suites/tuning";

let root: string;
beforeEach(() => (root = fs.mkdtempSync(join(tmpdir(), "pulumi-microvm-tuning-"))));
afterEach(() => fs.rmSync(root, { recursive: true }));

const node = (...words: string[]) =>
  spawnSync(process.execPath, words, { cwd: checkout, encoding: "utf8" });

test("each slow file exists", () => {
  expect(SLOW_FILES.filter((file) => !fs.existsSync(join(checkout, file)))).toEqual([]);
});

test("temporary files are in memory only if that directory exists and has room", () => {
  const made = [
    makeScratchDirectory(root, 1),
    makeScratchDirectory(root, Infinity),
    makeScratchDirectory(join(root, "missing"), 1),
  ];
  for (const directory of made) fs.rmSync(directory, { recursive: true });
  expect(made.map((directory) => dirname(directory))).toEqual([root, tmpdir(), tmpdir()]);
  expect(fs.readdirSync(root)).toEqual([]);
});

test("a file gets no modules, mocks, globals or clock from the previous file of its worker", () => {
  const text = `test("begins clean", () => {
    const state = require("./state");
    for (const holder of [state, globalThis, process.env, Error]) {
      expect(holder.left).toBeUndefined();
      holder.left = "yes";
    }
    expect(Date.now()).not.toBe(0);
    expect(Math.random()).not.toBe(2);
    jest.doMock("./state", () => ({ left: "yes" }));
    jest.useFakeTimers({ now: 0 });
    jest.spyOn(Math, "random").mockReturnValue(2);
  });`;
  fs.writeFileSync(join(root, "state.js"), "");
  for (const name of ["a.test.js", "b.test.js"]) fs.writeFileSync(join(root, name), text);
  const config = { rootDir: root, transform: {}, runtime: join(checkout, "tests/runtime.cjs") };
  const { stderr } = node("node_modules/.bin/jest", "-i", "--config", JSON.stringify(config));
  expect(stderr).toMatch(/Tests: +2 passed, 2 total/);
});

test("`npm test` shows its progress while no file ends", () => {
  const program = `
    const { mock } = require("node:test");
    mock.timers.enable({ apis: ["setInterval", "Date"] });
    require("node:module").syncBuiltinESMExports();
    import("./tests/quietReporter.mjs").then(({ default: Reporter }) => {
      const reporter = new Reporter();
      reporter.onRunStart({ numTotalTestSuites: 3, startTime: 0 });
      reporter.onTestCaseResult();
      mock.timers.tick(10_000);
      reporter.onRunComplete();
      mock.timers.tick(10_000);
    });`;
  expect(node("-e", program).stdout).toMatch(/\ntests: 0 of 3 files, 1 tests, 10 s\n$/);
});
