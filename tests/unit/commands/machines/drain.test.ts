/** What `drain` says while it waits. */
import { ProviderError } from "../../../../src/base/errors";
import { runDrain } from "../../../../src/commands/machines/drain";
import { withStackHosts } from "../../../../src/commands/stack/state";

jest.mock("../../../../src/commands/stack/state", () => ({ withStackHosts: jest.fn() }));
jest.mock("../../../../src/commands/stack/cluster");
beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

/** The notes during a drain that takes a minute. */
async function notesWith(facts: () => Promise<object>): Promise<string[]> {
  const drain = () => new Promise((resolve) => setTimeout(resolve, 60_000, ["kw2"]));
  const hosts = {
    facts,
    context: jest.fn(),
    refusePendingMoves: () => Promise.resolve(),
    drainOf: () => ({ refusals: () => [], describeQuorum: () => "", drain }),
  };
  jest.mocked(withStackHosts).mockImplementation((_, __, work) => work(hosts, { config: {} }));
  const notes: string[] = [];
  const terminal = {
    print: jest.fn(),
    note: (text: string) => notes.push(text),
    during: (_: string, work: () => Promise<unknown>) => work(),
  };
  const ended = runDrain(terminal, "hv2", { directory: ".", stack: "prod" });
  await jest.runAllTimersAsync();
  await ended;
  return notes;
}

test("a slow drain warns only if its host is off", async () => {
  const off = () => Promise.reject(new ProviderError("unreachable", "hv2: no route"));
  expect(await notesWith(off)).toEqual([expect.stringContaining("hv2 does not answer")]);
  expect(await notesWith(() => Promise.resolve({}))).toEqual([]);
});
