/** Re-attachment to an operation after a lost connection, and the limits of a silent operation. */
import { ProviderError } from "../../../../src/base/errors";
import { runScriptOperation } from "../../../../src/clients/host/operation";
import type { ScriptOperation } from "../../../../src/clients/host/operation";
import type { ScriptRun, ScriptStage } from "../../../../src/clients/ssh/exec";

const WAIT_SECONDS = 3_600;
const WORK_SECONDS = 10;
/** The time that the provider adds for the operation's report and its probe. */
const REPORT_SECONDS = 60;

type Attempt = (run: ScriptRun) => Promise<string[]>;

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

const fails = (reason: "outcome-unknown" | "unreachable") => (): Promise<string[]> =>
  Promise.reject(new ProviderError(reason, `kw1: ${reason}`));
const lost = fails("outcome-unknown");
const unreachable = fails("unreachable");
const hangs = (...stages: ScriptStage[]): Attempt => {
  return ({ wait, onSent, onStage }) => {
    onSent?.();
    for (const stage of stages) onStage?.(stage);
    return wait.until(new Promise(() => undefined));
  };
};

interface Result {
  result: string[] | ProviderError;
  seconds: number;
  /** The ids of the operation, and the boots of the machine, as they were sent. */
  sent: (string | undefined)[];
  boots: (string | undefined)[];
}

/** Runs an operation, and measures how long it takes. */
async function run(
  attempts: Attempt[],
  more: Partial<ScriptOperation> = {},
  signal = new AbortController().signal,
): Promise<Result> {
  const sent: (string | undefined)[] = [];
  const boots: (string | undefined)[] = [];
  const transport = {
    name: "kw1",
    run: (one: ScriptRun) => {
      sent.push(one.parameters["operation"]);
      boots.push(one.parameters["boot"]);
      const attempt = attempts[Math.min(sent.length, attempts.length) - 1] ?? lost;
      return attempt(one);
    },
  };
  const call = {
    urn: "",
    status: () => undefined,
    deadline: Infinity,
    signal,
  };
  const operation = {
    script: "guest-switch",
    machineId: "a",
    parameters: {},
    seconds: WORK_SECONDS,
    ...more,
  };
  const operator = { transport, probe: "guest-probe", waitSeconds: WAIT_SECONDS, bootId: "b1" };
  const started = Date.now();
  let seconds = 0;
  const result = runScriptOperation(operator, call, operation)
    .catch((error: unknown) => {
      if (error instanceof ProviderError) return error;
      throw error;
    })
    .finally(() => (seconds = Math.round((Date.now() - started) / 1000)));
  await jest.runAllTimersAsync();
  return { result: await result, seconds, sent, boots };
}

const done: Attempt = () => Promise.resolve(["probed"]);

test("after a lost connection, the provider attaches with the same id", async () => {
  const { result, sent } = await run([lost, unreachable, done]);
  expect(result).toEqual(["probed"]);
  expect(sent).toHaveLength(3);
  expect(new Set(sent).size).toBe(1);
});

test("work that has begun is not begun again in another boot", async () => {
  const lostAt = (...stages: ScriptStage[]): Attempt => {
    return (one) => {
      for (const stage of stages) one.onStage?.(stage);
      return lost();
    };
  };
  const working = await run([lostAt("waiting", "working"), unreachable, done]);
  expect(working.boots).toEqual([undefined, "b1", "b1"]);
  // It has only waited for a lock, for example while the machine was told to reboot.
  const waiting = await run([lostAt("waiting"), done]);
  expect(waiting.boots).toEqual([undefined, undefined]);
});

test("an operation waits for a session as long as for a lock", async () => {
  const refused =
    (minutes: number): Attempt =>
    async ({ wait, onStage, onSent }) => {
      onStage?.("connecting");
      onStage?.("refused");
      await wait.until(new Promise((resolve) => setTimeout(resolve, minutes * 60_000)));
      onStage?.("connecting");
      onSent?.();
      return ["probed"];
    };
  expect((await run([refused(10)])).result).toEqual(["probed"]);
  const { result } = await run([refused(90)]);
  // Nothing was sent, so nothing can still run on the host.
  expect(result).toMatchObject({ reason: "deadline", remedy: undefined });
});

test("an operation that was never sent is an error at once", async () => {
  const { result, sent } = await run([unreachable, done]);
  expect(result).toMatchObject({ reason: "unreachable" });
  expect(sent).toHaveLength(1);
});

test("an unreachable host is an error after a few attempts", async () => {
  const { result, sent } = await run([lost, unreachable]);
  expect(result).toMatchObject({ reason: "outcome-unknown" });
  expect(sent).toHaveLength(5);
});

test("reconnectSeconds limits the wait for an unreachable machine", async () => {
  const away = { seconds: 600, reconnectSeconds: 120 };
  const { result, seconds } = await run([lost, unreachable], away);
  expect(result).toMatchObject({ reason: "outcome-unknown" });
  expect(seconds).toBeGreaterThanOrEqual(120);
  expect(seconds).toBeLessThan(126);
  const late = [lost, ...Array.from({ length: 20 }, () => unreachable), done];
  expect((await run(late, away)).result).toEqual(["probed"]);
});

test("after each new attachment, the limits for a lost connection start again", async () => {
  const drops: Attempt = async ({ onSent, onStage }) => {
    onSent?.();
    onStage?.("working");
    await new Promise((resolve) => setTimeout(resolve, 20_000));
    return lost();
  };
  const attempts = [...Array.from({ length: 10 }, () => drops), unreachable, done];
  for (const reconnectSeconds of [0, 60]) {
    const { result } = await run(attempts, { seconds: 600, reconnectSeconds });
    expect(result).toEqual(["probed"]);
  }
});

test("an operation that reports no stage ends long before the limit of waits", async () => {
  const { result, seconds } = await run([hangs()], { seconds: 600 });
  expect(result).toMatchObject({ reason: "deadline" });
  expect(seconds).toBe(REPORT_SECONDS);
  // A shorter work limit applies too.
  expect((await run([hangs()], { seconds: 10 })).seconds).toBe(10);
});

test.each<[ScriptStage[], number]>([
  [["waiting"], WAIT_SECONDS + REPORT_SECONDS],
  [["working"], WORK_SECONDS + REPORT_SECONDS],
  [["waiting", "working"], WORK_SECONDS + REPORT_SECONDS],
])("after %j the limit of that stage applies", async (stages, limit) => {
  expect((await run([hangs(...stages)])).seconds).toBe(limit);
});

test("after a cancellation, the error says that the operation may go on", async () => {
  const cancelled = new AbortController();
  const begins: Attempt = (one) => {
    setTimeout(() => cancelled.abort(), 1_000);
    return hangs("working")(one);
  };
  expect((await run([begins], {}, cancelled.signal)).result).toMatchObject({
    reason: "cancelled",
    remedy:
      "guest-switch may still be running on kw1. " +
      "The next up waits for it and continues from there.",
  });
});

test("each stage that an operation reports starts a limit of its own", async () => {
  const slow: Attempt = async ({ onSent, onStage, wait }) => {
    onSent?.();
    for (const stage of ["working", "working", "working"] as const) {
      onStage?.(stage);
      await wait.until(new Promise((resolve) => setTimeout(resolve, REPORT_SECONDS * 1000)));
    }
    return ["probed"];
  };
  expect((await run([slow])).result).toEqual(["probed"]);
});

test("a repeated stage after a new attachment does not extend the limit", async () => {
  const losing: Attempt = async ({ onSent, onStage, wait }) => {
    onSent?.();
    onStage?.("waiting");
    onStage?.("working");
    await new Promise((resolve) => setTimeout(resolve, 20_000));
    if (wait.signal.aborted) throw wait.over();
    throw new ProviderError("outcome-unknown", "kw1: lost");
  };
  const { result, seconds } = await run([losing], { reconnectSeconds: 1_000 });
  expect(result).toMatchObject({ reason: "deadline" });
  expect(seconds).toBeLessThan(WORK_SECONDS + REPORT_SECONDS + 30);
});
