/** `up`, and `apply` outside a workflow: the person at the terminal reviews the plan. */
import { writeFileSync } from "node:fs";
import { place, run, ups, useStandIns } from "../../cli/standIns";

const mockQuestion = jest.fn();
jest.mock("node:readline/promises", () => ({
  createInterface: () => ({ question: mockQuestion, on: jest.fn(), close: jest.fn() }),
}));

useStandIns();
const { isTTY } = process.stdin;
beforeEach(() => {
  writeFileSync(place("outputs"), '{"deployment":{}}');
  delete process.env["GITHUB_API_URL"];
  process.stdin.isTTY = true;
});
afterEach(() => void (process.stdin.isTTY = isTTY));

test.each([
  ["apply", "y", 0, 1],
  ["apply", "n", 4, 0],
  ["up", "y", 0, 1],
  ["up", "", 4, 0],
])("%s: the answer %j ends with code %i, after %i up", async (command, answer, code, count) => {
  mockQuestion.mockResolvedValue(answer);
  const result = await run(command);
  expect(result.code).toBe(code);
  expect(result.out).toContain("1 to update");
  expect(ups()).toHaveLength(count);
});

test.each(["apply", "up"])("%s refuses a stack that changes meanwhile", async (command) => {
  mockQuestion.mockImplementation(() => {
    writeFileSync(place("outputs"), '{"deployment":{"resources":[]}}');
    return Promise.resolve("y");
  });
  expect((await run(command)).failure).toMatchObject({ exitCode: 4 });
  expect(ups()).toEqual([]);
});

test("without a terminal, the remedy is the hash that was printed", async () => {
  process.stdin.isTTY = false;
  const { out, failure } = await run("apply");
  expect(failure).toMatchObject({ exitCode: 2, remedy: expect.stringMatching(/--hash/) });
  expect(ups()).toEqual([]);
  const [hash = ""] = /\b[0-9a-f]{12,}\b/.exec(out) ?? [];
  expect((await run("apply", "--hash", hash)).code).toBe(0);
  expect(ups()).toHaveLength(1);
});

test("without a terminal, up needs --yes, and ends with its result and the next step", async () => {
  process.stdin.isTTY = false;
  expect((await run("up")).failure).toMatchObject({ exitCode: 2, remedy: "Pass --yes." });
  expect(ups()).toEqual([]);
  const { out } = await run("-s", "prod", "up", "--yes");
  expect(out).toMatch(
    /site\/prod is deployed. Next: npx pulumi-microvm -C \S+ --stack=prod status$/,
  );
});
