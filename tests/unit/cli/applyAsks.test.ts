/** `apply` outside a workflow: the person at the terminal reviews the plan. */
import { writeFileSync } from "node:fs";
import { place, run, ups, useStandIns } from "./standIns";

const mockQuestion = jest.fn();
jest.mock("node:readline/promises", () => ({
  createInterface: () => ({ question: mockQuestion, close: jest.fn() }),
}));

useStandIns();
const { isTTY } = process.stdin;
beforeEach(() => {
  writeFileSync(place("outputs"), "{}");
  delete process.env["GITHUB_API_URL"];
  process.stdin.isTTY = true;
});
afterEach(() => void (process.stdin.isTTY = isTTY));

test.each([
  ["y", 0, 1],
  ["n", 4, 0],
  ["", 4, 0],
])("the answer %j ends with code %i, after %i up", async (answer, code, count) => {
  mockQuestion.mockResolvedValue(answer);
  const result = await run("apply");
  expect(result.code).toBe(code);
  expect(result.out).toContain("1 to update");
  expect(ups()).toHaveLength(count);
});

test("a stack that changes while the question is open is left alone", async () => {
  mockQuestion.mockImplementation(() => {
    writeFileSync(place("outputs"), '{"deployment":{}}');
    return Promise.resolve("y");
  });
  expect((await run("apply")).failure).toMatchObject({ exitCode: 4 });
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
