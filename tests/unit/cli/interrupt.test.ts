/** Ctrl-C during a command that has to clean up. */
import { EventEmitter } from "node:events";
import { exitOnClosedOutput, runInterruptibly } from "../../../cli/interrupt";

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

test.each(["SIGTERM", "SIGHUP"] as const)("%s cancels the work too", async (name) => {
  await runInterruptibly((signal) => {
    process.emit(name);
    // Without a listener, Node would end before the cleanup.
    process.emit(name);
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

test("a closed pipe cancels the work, and ends the program if there is none", async () => {
  const exit = jest.spyOn(process, "exit").mockImplementation(() => {
    throw new Error("exit");
  });
  const output = new EventEmitter();
  exitOnClosedOutput(output);
  const write = (): boolean => output.emit("error", new Error("write EPIPE"));
  await runInterruptibly((signal) => {
    write();
    expect(signal.aborted).toBe(true);
    return Promise.resolve();
  });
  expect(write).toThrow("exit");
  expect(exit).toHaveBeenCalledWith(1);
  exit.mockRestore();
});
