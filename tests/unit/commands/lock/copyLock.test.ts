/** The lock of a holder, with a backend in memory and a simulated clock. */
import { hostname } from "node:os";
import { PULUMI_PROCESS_TAG, Locked } from "../../../../src/commands/lock/backend";
import { HeartbeatLock } from "../../../../src/commands/lock/lock";
import { holderLockName } from "../../../../src/commands/lock/markers";
import {
  CREATING_STACK_TAG,
  cancelKilledUpdate,
  findHalfCreatedStack,
} from "../../../../src/commands/lock/leftLocks";
import type { LockWatchdog } from "../../../../src/commands/lock/watchdog";

const mockExtend = jest.fn();
jest.mock("../../../../src/commands/lock/watchdog", () => ({
  LockWatchdog: jest.fn(() => ({ isRunning: true, extend: mockExtend, stop: () => undefined })),
}));

const LOCK = holderLockName("dev", "a");
const stacks = new Map<string, Record<string, string>>();

/** A command for the holder `a`. After `kill`, its heartbeats no longer reach the backend. */
function command(recover = jest.fn(() => Promise.resolve())) {
  let isKilled = false;
  const backend = {
    base: "dev",
    watchdogs: new Set<LockWatchdog>(),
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
  const lock = new HeartbeatLock(backend, LOCK, {
    terminal,
    signal: new AbortController().signal,
  });
  const kill = (): void => {
    isKilled = true;
  };
  return {
    backend,
    lock,
    recover,
    kill,
    acquire: (isForced = false) => lock.acquire(isForced, recover),
  };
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
  expect(stacks.has(LOCK)).toBe(true);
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

test("a lock that was released during the wait goes to only one command", async () => {
  await leaveLock();
  let intruder: boolean | undefined;
  const next = command(
    jest.fn(async () => {
      intruder = await command().acquire();
    }),
  );
  const acquired = next.acquire();
  await jest.advanceTimersByTimeAsync(1_000);
  stacks.delete(LOCK);
  expect([await after(150, acquired), intruder]).toEqual([true, false]);
});

test("the lock is taken over although a killed stack init has locked its stack", async () => {
  await leaveLock();
  const next = command();
  const { create } = next.backend;
  next.backend.create = (stack) =>
    stack === LOCK ? Promise.reject(new Locked("locked")) : create(stack);
  expect(await after(125, next.acquire())).toBe(true);
});

test("a marker without a lock is removed once it is known to be silent", async () => {
  await leaveLock();
  stacks.delete(LOCK);
  const { lock, recover } = command();
  expect(await lock.acquire(false, recover, [...stacks.keys()])).toBe(true);
  await lock.release();
  expect([...stacks.keys()]).toEqual([]);
});

/** Above the limit of Linux. */
const NO_PID = 2 ** 22 + 1;

const ENGINE = { hostName: hostname(), pid: NO_PID, timeMs: 1_000_000 };

test.each([
  ["the recorded process", true, [{ ...ENGINE, timeMs: 1_002_000 }]],
  ["another machine", false, [{ ...ENGINE, hostName: "other" }]],
  ["a container with the same host name", false, [{ ...ENGINE, pid: 7 }]],
  ["a later container with the same PID", false, [{ ...ENGINE, timeMs: 1_100_000 }]],
  ["that process and another", false, [ENGINE, { ...ENGINE, pid: 7 }]],
  ["nobody whom Pulumi names", false, []],
])("Pulumi's lock of %s is the killed command's: %s", (_, isLeft, owners) => {
  expect(new Locked("dev-1 is locked", undefined, owners).isOnlyOf(ENGINE)).toBe(isLeft);
});

test.each([
  ["has ended", ENGINE, ENGINE],
  ["still runs", { ...ENGINE, pid: process.pid }, undefined],
  ["is unknown", "", undefined],
])("a takeover if the recorded process %s", async (_, recorded, expected) => {
  stacks.set(LOCK, { [PULUMI_PROCESS_TAG]: JSON.stringify(recorded) });
  const backend = { ...command().backend, cancelLockOf: jest.fn() };
  await cancelKilledUpdate(backend, "dev-1", LOCK);
  expect(backend.cancelLockOf.mock.calls).toEqual([["dev-1", expected]]);
});

test("a stack without a lease is unfinished only if no other command has created it", async () => {
  const { backend } = command();
  const find = (...lacksLease: boolean[]) =>
    findHalfCreatedStack(backend, LOCK, () => Promise.resolve(lacksLease.shift() ?? true));
  stacks.set(LOCK, {});
  expect(await find()).toBeUndefined();
  stacks.set(LOCK, { [CREATING_STACK_TAG]: "dev-1" });
  expect(await find()).toBe("dev-1");
  expect(await find(true, false)).toBeUndefined();
  stacks.set(holderLockName("dev", "b"), { [CREATING_STACK_TAG]: "dev-1" });
  expect(await find()).toBeUndefined();
});
