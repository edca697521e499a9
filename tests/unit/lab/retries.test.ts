/** Steps of the lab that download files get another attempt. */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { attemptGo } from "../../../dev/lab/install/goModule";
import { startLabs } from "../../../dev/lab/suites/testLabs";

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-retries-"));
  jest.spyOn(process.stderr, "write").mockReturnValue(true);
});
afterEach(() => {
  jest.restoreAllMocks();
  rmSync(directory, { recursive: true });
});

const calls = (name: string): string[] =>
  readFileSync(join(directory, name), "utf8").trim().split("\n");

/** Logs its first argument in $LOG, and fails until that has more than $FAILS lines. */
const PROGRAM = [
  ...["sh", "-c"],
  'echo "$1" >>"$LOG"; [ "$(wc -l <"$LOG")" -le "$FAILS" ] || exit 0; ' +
    'if [ -n "$SAYS" ]; then echo "$SAYS" >&2; fi; exit "${CODE:-1}"',
  "sh",
];
const lab = (name: string, fails: number, more = {}) => ({
  LOG: join(directory, name),
  FAILS: String(fails),
  ...more,
});

describe("the start of the labs", () => {
  test("is repeated only for the lab that failed", async () => {
    const result = await startLabs([lab("a", 0), lab("b", 1)], PROGRAM);
    expect(result).toMatchObject({ failed: 0, repeated: ["the start of a lab"], code: 0 });
    expect([calls("a"), calls("b")]).toEqual([["hosts-up"], ["hosts-up", "down", "hosts-up"]]);
  });

  test("has the cause of a second failure in its result", async () => {
    const result = await startLabs([lab("a", 9, { SAYS: "no space" })], PROGRAM);
    expect(result).toMatchObject({
      failed: 1,
      code: 1,
      causes: [expect.stringMatching(/no space$/)],
    });
  });

  test("is not repeated after a cancellation", async () => {
    expect(await startLabs([lab("a", 1, { CODE: "130" })], PROGRAM)).toMatchObject({ code: 130 });
    expect(calls("a")).toEqual(["hosts-up"]);
  });
});

describe("a build with Go", () => {
  const DOWNLOAD = "a@v1: reading http://127.0.0.1/a/@v/v1.zip: 502 Bad Gateway";
  const build = (fails: number, SAYS: string) =>
    attemptGo([...PROGRAM, "build"], { env: { ...process.env, ...lab("go", fails, { SAYS }) } }, 0);

  test("continues after a failed download", async () => {
    expect(await build(2, DOWNLOAD)).toMatchObject({ code: 0 });
    expect(calls("go")).toHaveLength(3);
  });

  test.each([
    [DOWNLOAD, 4],
    ["main.go:3:1: syntax error", 1],
  ])("ends with %s", async (error, attempts) => {
    expect(await build(9, error)).toMatchObject({ code: 1, stderr: `${error}\n` });
    expect(calls("go")).toHaveLength(attempts);
  });
});
