import { isAbortError, isProgramMissing, outputOf, runProgram } from "../../../src/base/process";

test("any exit code is a result, with the end of the standard error", async () => {
  const script = "cat; printf abcdef >&2; exit 3";
  const finished = await runProgram("sh", ["-c", script], { input: "ä", errorLength: 2 });
  expect(finished).toEqual({ code: 3, signal: null, stdout: "ä", stderr: "ef" });
});

test("a program ends at its time limit, and when it is aborted", async () => {
  await expect(outputOf("sleep", ["600"], { timeoutMs: 1 })).rejects.toThrow("SIGTERM");
  expect(
    await runProgram("sleep", ["600"], { signal: AbortSignal.abort() }).catch(isAbortError),
  ).toBe(true);
});

test("the time limit of a missing program does not keep this process alive", async () => {
  const timers = () => process.getActiveResourcesInfo().filter((one) => one === "Timeout");
  const before = timers();
  const missing = runProgram("no-such-program", [], { timeoutMs: 600_000 });
  expect(timers()).toEqual(before);
  expect(await missing.catch(isProgramMissing)).toBe(true);
});
