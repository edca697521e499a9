/** Ctrl-C during a command that has to clean up. */
import {
  handleClosedTerminal,
  runInterruptibly,
} from "../../../../src/commands/terminal/interrupt";

afterEach(() => jest.useRealTimers());

test("the SIGINT that npm repeats does not end the cleanup, and a later one does", async () => {
  jest.useFakeTimers();
  const before = process.listenerCount("SIGINT");
  await runInterruptibly(async (signal) => {
    process.emit("SIGINT");
    expect(signal.aborted).toBe(true);
    process.emit("SIGINT");
    // Without a listener, Node ends at the next SIGINT.
    expect(process.listenerCount("SIGINT")).toBe(before + 1);
    await jest.advanceTimersByTimeAsync(1_000);
    expect(process.listenerCount("SIGINT")).toBe(before);
  });
});

test("SIGTERM cancels the work too", async () => {
  await runInterruptibly((signal) => {
    process.emit("SIGTERM");
    // Without a listener, Node would end before the cleanup.
    process.emit("SIGTERM");
    expect(signal.aborted).toBe(true);
    return Promise.resolve();
  });
});

test("after the work, nothing listens", async () => {
  const listeners = (): number[] =>
    (["SIGINT", "SIGTERM", "SIGHUP"] as const).map((name) => process.listenerCount(name));
  const before = listeners();
  await expect(runInterruptibly(() => Promise.reject(new Error("failed")))).rejects.toThrow(
    "failed",
  );
  expect(listeners()).toEqual(before);
});

test("a closed terminal cancels the running work, and all later work", async () => {
  await runInterruptibly((signal) => {
    handleClosedTerminal();
    expect(signal.aborted).toBe(true);
    return Promise.resolve();
  });
  expect(await runInterruptibly(({ aborted }) => Promise.resolve(aborted))).toBe(true);
});
