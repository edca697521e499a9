/** The lock of a holder, with a backend in memory and a simulated clock. */
import { HolderLock, lockOf } from "../../../cli/copy/lock";
import type { Watchdog } from "../../../cli/copy/watchdog";

const mockExtend = jest.fn();
jest.mock("../../../cli/copy/watchdog", () => ({
  Watchdog: jest.fn(() => ({ isRunning: true, extend: mockExtend, stop: () => undefined })),
}));

const stacks = new Map<string, Record<string, string>>();

/** A command for the holder `a`. After `kill`, its heartbeats no longer reach the backend. */
function command(recover = jest.fn(() => Promise.resolve())) {
  let isKilled = false;
  const backend = {
    base: "dev",
    watchdogs: new Set<Watchdog>(),
    stacks: () => Promise.resolve([...stacks.keys()]),
    create: (stack: string) => {
      const isNew = !stacks.has(stack);
      if (isNew) stacks.set(stack, {});
      return Promise.resolve(isNew);
    },
    remove: (stack: string) => {
      stacks.delete(stack);
      return Promise.resolve();
    },
    cancel: () => Promise.resolve(),
    tags: (stack: string) => Promise.resolve(stacks.get(stack)),
    setTag: (stack: string, name: string, value: string) => {
      if (isKilled || !stacks.has(stack)) return Promise.reject(new Error("unreachable"));
      stacks.set(stack, { [name]: value });
      return Promise.resolve();
    },
  };
  const terminal = { note: jest.fn(), during: <T>(_: string, work: () => Promise<T>) => work() };
  const lock = new HolderLock(backend, "a", { terminal, signal: new AbortController().signal });
  const kill = (): void => {
    isKilled = true;
  };
  return { lock, recover, kill, acquire: (isForced = false) => lock.acquire(isForced, recover) };
}

async function after<T>(seconds: number, work: Promise<T>): Promise<T> {
  await jest.advanceTimersByTimeAsync(seconds * 1000);
  return work;
}

async function leaveLock(): Promise<void> {
  const killed = command();
  await killed.acquire();
  killed.kill();
}

beforeEach(() => {
  stacks.clear();
  mockExtend.mockClear();
  jest.useFakeTimers();
});
afterEach(() => {
  jest.clearAllTimers();
  jest.useRealTimers();
});

test("a command keeps its lock for as long as it runs, and leaves nothing", async () => {
  const first = command();
  expect(await after(3600, first.acquire())).toBe(true);
  expect(mockExtend).toHaveBeenLastCalledWith(Date.now() + 90_000);
  const second = command();
  expect(await after(20, second.acquire())).toBe(false);
  await second.lock.release();
  expect(stacks.has(lockOf("dev", "a"))).toBe(true);
  await first.lock.release();
  expect([...stacks.keys()]).toEqual([]);
});

test("the lock of a killed command ends, but only after its watchdog has acted", async () => {
  await leaveLock();
  const next = command();
  const acquired = next.acquire();
  await jest.advanceTimersByTimeAsync(119_000);
  expect(next.recover).not.toHaveBeenCalled();
  expect(await after(5, acquired)).toBe(true);
  expect(next.recover).toHaveBeenCalledTimes(1);
  await next.lock.release();
  expect([...stacks.keys()]).toEqual([]);
});

test("a failed heartbeat does not extend the life of the command", async () => {
  await after(60, leaveLock());
  expect(mockExtend).not.toHaveBeenCalled();
});

test.each([0, 60, 119])("a command that comes %i s later does not also take over", async (late) => {
  await leaveLock();
  const first = command().acquire();
  await jest.advanceTimersByTimeAsync(late * 1000);
  const results = await after(300, Promise.all([first, command().acquire()]));
  expect(results).not.toEqual([true, true]);
});

test("after a failed recovery, the next command takes over again", async () => {
  await leaveLock();
  const failing = command(jest.fn((): Promise<void> => Promise.reject(new Error("unreachable"))));
  expect(await after(125, failing.acquire().catch(String))).toContain("unreachable");
  await failing.lock.release();
  expect(await after(125, command().acquire())).toBe(true);
});

test("the lock of 0.7.0 has no heartbeat, so only --unlock takes it over", async () => {
  stacks.set("dev.lock.ca978112ca1bbdca", {});
  const plain = command();
  expect(await plain.acquire()).toBe(false);
  await plain.lock.release();
  const forced = command();
  expect(await forced.acquire(true)).toBe(true);
  expect(forced.recover).toHaveBeenCalledTimes(1);
  await forced.lock.release();
  expect([...stacks.keys()]).toEqual([]);
});
