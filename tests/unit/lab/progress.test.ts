/** What the steps of the lab leave on the screen. */
import { hideSteps, step } from "../../../dev/support/progress";

/** The lines that a step writes, without its seconds. */
async function linesOf(action: () => Promise<void>): Promise<string[]> {
  const write = jest.spyOn(process.stderr, "write").mockImplementation(() => true);
  await step("booting hv1", action).catch(() => undefined);
  const text = write.mock.calls.map(([piece]) => String(piece)).join("");
  write.mockRestore();
  return [...text.matchAll(/booting hv1: \w+(?=.*\n)/g)].map(([line]) => line);
}

test("a step leaves its result, and a hidden one only a failure", async () => {
  expect(await linesOf(() => Promise.resolve())).toEqual(["booting hv1: done"]);
  hideSteps();
  expect(await linesOf(() => Promise.resolve())).toEqual([]);
  expect(await linesOf(() => Promise.reject(new Error("no")))).toEqual(["booting hv1: failed"]);
});
