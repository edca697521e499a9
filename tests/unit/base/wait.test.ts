/** Every wait has an end. */
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { PollAgain, Wait, poll, retry } from "../../../src/base/wait";

function collectGarbage(): void {
  setFlagsFromString("--expose-gc");
  const collect: unknown = runInNewContext("gc");
  if (typeof collect !== "function") throw new Error("this Node has no gc");
  Reflect.apply(collect, undefined, []);
}

test("a deadline survives a garbage collection", async () => {
  const never = new AbortController();
  const begin = (): Promise<unknown> => {
    const wait = new Wait("hv1", { deadline: Date.now() + 300, signal: never.signal });
    wait.doing = () => "waiting for nothing";
    return wait.until(new Promise(() => undefined));
  };
  const waiting = begin();
  await new Promise((resolve) => setTimeout(resolve, 50));
  collectGarbage();
  await expect(waiting).rejects.toThrow("hv1: timed out while waiting for nothing");
});

describe("poll", () => {
  const notYet = (count: number, onRetry?: () => void): Promise<PollAgain> =>
    Promise.resolve(new PollAgain(new Error(`cause ${count}`), onRetry));

  test("returns the first result, and reports each retry", async () => {
    const onRetry = jest.fn();
    const result = poll<string>({ pauseMs: 1 }, ({ count }) =>
      count < 3 ? notYet(count, onRetry) : Promise.resolve("done"),
    );
    expect(await result).toBe("done");
    expect(onRetry).toHaveBeenCalledTimes(2);
  });

  test("throws the last cause after the last attempt", async () => {
    await expect(poll({ attempts: 3 }, ({ count }) => notYet(count))).rejects.toThrow("cause 3");
  });

  test("begins no pause that would reach the deadline", async () => {
    const pace = { deadline: Date.now() + 60_000, pauseMs: 60_000 };
    await expect(poll(pace, ({ count }) => notYet(count))).rejects.toThrow("cause 1");
  });

  test.each([
    [{}, "cause 2"],
    [{ endsInPause: true }, "cause 1"],
    [{ name: "kw1" }, "kw1: cancelled"],
  ])("a cancellation ends the pause: with %j, it throws %j", async (more, text) => {
    const run = new AbortController();
    const pace = { signal: run.signal, pauseMs: 3_600_000, ...more };
    const cancel = (): void => void setImmediate(() => run.abort());
    await expect(poll(pace, ({ count }) => notYet(count, cancel))).rejects.toThrow(text);
  });

  test("retry repeats only transient errors", async () => {
    const work = jest
      .fn<Promise<void>, []>()
      .mockRejectedValueOnce(new RangeError("transient"))
      .mockRejectedValue(new TypeError("lasting"));
    const retried = retry({ attempts: 5 }, work, (error) => error instanceof RangeError);
    await expect(retried).rejects.toThrow("lasting");
    expect(work).toHaveBeenCalledTimes(2);
  });
});

test("a wait inside another says whether that one has timed out or was cancelled", async () => {
  const endOfInner = (deadline: number, signal: AbortSignal): Promise<never> => {
    const outer = new Wait("kc1", { deadline, signal });
    const inner = new Wait("hv1", { deadline: Infinity, signal: outer.signal });
    return inner.until(new Promise(() => undefined));
  };
  const cancellation = new AbortController();
  await expect(endOfInner(0, cancellation.signal)).rejects.toThrow("hv1: timed out while waiting");
  const cancelled = endOfInner(Infinity, cancellation.signal);
  cancellation.abort();
  await expect(cancelled).rejects.toThrow("hv1: cancelled while waiting");
});
