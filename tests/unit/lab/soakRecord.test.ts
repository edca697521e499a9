/** The record of a soak run, with the real Jest and the files of tests/soak. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { checkout } from "../../../dev/lab/paths";
import { chooseSeed, passedIn } from "../../../dev/lab/suites/soakRecord";

/** Each test notes that it ran. The one that FAILING names fails. */
const TABLE = `
const run = (name) => {
  require("node:fs").appendFileSync("ran", name + " ");
  expect(name).not.toBe(process.env.FAILING);
};
test("check", () => run("check"));
describe("table (soak rows)", () => test.each(["a", "b"])("%s", (name) => run(name)));
`;

const root = mkdtempSync(join(tmpdir(), "pulumi-microvm-test-"));
const record = join(root, "record");
afterAll(() => rmSync(root, { recursive: true }));

/** Returns the tests that ran. */
function soak(failing: string, displayName = "first"): string {
  const config = {
    displayName,
    testEnvironment: join(checkout, "tests/soak/environment.mjs"),
    reporters: [join(checkout, "tests/soak/reporter.mjs")],
    testSequencer: join(checkout, "tests/sequencer.mjs"),
    cacheDirectory: join(root, "cache"),
    transform: {},
  };
  writeFileSync(join(root, "ran"), "");
  spawnSync(process.execPath, [require.resolve("jest/bin/jest"), "-c", JSON.stringify(config)], {
    cwd: root,
    env: { TEST_SOAK: "1", SOAK_RECORD: record, FAILING: failing },
  });
  return readFileSync(join(root, "ran"), "utf8").trim();
}

test("a repeated run skips the rows that have passed, and then the whole file", () => {
  writeFileSync(join(root, "table.test.js"), TABLE);
  expect(soak("b")).toBe("check a b");
  expect(passedIn(record)).toBe(1);
  expect(soak("")).toBe("check b");
  expect(passedIn(record)).toBe(3);
  expect(soak("")).toBe("");
  expect(soak("", "another project")).toBe("check a b");
});

describe("the seed of a run that was interrupted", () => {
  const interrupted = join(root, "interrupted");
  beforeEach(() => {
    chooseSeed(interrupted, { MODEL_SEED: "first" });
    writeFileSync(interrupted, "1 table.test.js\n");
  });

  test("stays, so that an unfinished file has the same rows", () => {
    expect(chooseSeed(interrupted, {})).toBe("first");
    expect(passedIn(interrupted)).toBe(1);
  });

  test.each(["MODEL_SEED", "TEST_SEED"])("ends with its record if %s is set", (name) => {
    expect(chooseSeed(interrupted, { [name]: "7" })).toMatch(/^\d+$/);
    expect(passedIn(interrupted)).toBe(0);
  });
});
