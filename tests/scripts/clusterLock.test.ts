/** The lock of a cluster, with its real script on two hosts. */
import * as fs from "node:fs";
import { once } from "node:events";
import { z } from "zod";
import { sha256 } from "../../src/base/hash";
import { parseProviderConfig } from "../../src/base/parseConfig";
import { HostPool } from "../../src/provider/lifecycle/pool";
import { hasLostClusterLock } from "../../src/provider/rollout/clusterLock";
import { newLockHolder } from "../../src/provider/rollout/lockHolder";
import { TwoHosts } from "./twoHosts";
import { documented } from "../troubleshooting";

const FILE = `run/locks/members.${sha256("urn:pulumi:prod::site::")}`;
const hosts = new TwoHosts();
const pools: HostPool[] = [];

beforeAll(() => hosts.each((box) => fs.mkdirSync(box.path("run/locks"))));
afterEach(() => {
  for (const pool of pools.splice(0)) pool.close();
  hosts.off.clear();
  hosts.each((box) => fs.rmSync(box.path(FILE), { force: true }));
});
afterAll(() => hosts.each((box) => box.remove()));

/** A process with its own lock. */
function caller(stack = "prod", status: (text: string) => void = () => undefined) {
  const pool = new HostPool(parseProviderConfig(hosts.config()));
  pools.push(pool);
  const { signal } = new AbortController();
  const call = { urn: `urn:pulumi:${stack}::site::`, status, signal, deadline: Infinity };
  const lock = pool.clusterLock;
  const hold = (work: (locked: typeof call) => unknown = () => "ran") =>
    lock.hold(call, (locked) => Promise.resolve(work(locked)), "restart kw2");
  const requireFree = () => lock.requireFree(call, "restart kw2");
  return { pool, lock, hold, requireFree, forecast: () => lock.forecast(call, "hv1") };
}

function heldBy(more: object, expiry = 999_999_999): void {
  const fields = z.looseObject({}).parse(JSON.parse(newLockHolder("drain hv1")));
  const holder = { ...fields, id: "1", ...more };
  hosts.each((box) => box.write(FILE, `${expiry} ${JSON.stringify(holder)}\n`));
}

test("a second caller learns who holds it, also with a host off", async () => {
  const first = caller();
  await first.hold();
  const refusal = new RegExp(`prod is locked by restart kw2 \\(\\S+@\\S+, process ${process.pid},`);
  await expect(caller().hold()).rejects.toThrow(refusal);
  hosts.off.add("hv1");
  await expect(caller().hold()).rejects.toThrow(refusal);
  expect(await caller("staging").hold()).toBe("ran");
  await first.lock.release();
  expect(await caller().hold()).toBe("ran");
});

test("a preview learns who holds it, and does not take it", async () => {
  expect(await caller().forecast()).toBeUndefined();
  expect(fs.existsSync(hosts.boxes.hv1.path(FILE))).toBe(false);
  const what = expect.stringContaining("prod is locked by drain hv1");
  heldBy({});
  expect(await caller().forecast()).toEqual({ what, isCertain: true });
  heldBy({ processTable: "another" });
  expect(await caller().forecast()).toEqual({ what, isCertain: false });
  heldBy({ startTicks: "0" });
  expect(await caller().forecast()).toBeUndefined();
});

test("the check before a question leaves no lease on a host whose answer is lost", async () => {
  const { pool, hold, requireFree } = caller();
  const slow = pool.get("hv2");
  const ask = slow.ask.bind(slow);
  jest.spyOn(slow, "ask").mockImplementationOnce(async (...question) => {
    await ask(...question);
    throw new Error("no answer");
  });
  await requireFree();
  expect(await hold()).toBe("ran");
  await expect(caller().requireFree()).rejects.toThrow("is locked by restart kw2");
});

test("a refused caller keeps no part of it", async () => {
  hosts.off.add("hv1");
  await caller().hold();
  hosts.off.clear();
  await expect(caller().hold()).rejects.toMatchObject({ reason: "checks" });
  expect(fs.existsSync(hosts.boxes.hv1.path(FILE))).toBe(false);
});

test("a cancelled run keeps it until its work has ended", async () => {
  const first = caller();
  await first.hold(async () => {
    await first.lock.release();
    await expect(caller().hold()).rejects.toThrow(documented("locked cluster"));
  });
  expect(await caller().hold()).toBe("ran");
});

test("a dead holder of this machine blocks nobody", async () => {
  heldBy({ startTicks: "0" });
  expect(await caller().hold()).toBe("ran");
});

test("a holder on another machine counts while it renews, and no longer", async () => {
  const elsewhere = { processTable: "another" };
  heldBy(elsewhere);
  const renew = () => heldBy(elsewhere, 999_999_998);
  await expect(caller("prod", renew).hold()).rejects.toThrow("locked by drain hv1");
  expect(await caller("prod", () => heldBy(elsewhere, 1)).hold()).toBe("ran");
});

test("a holder that has lost it stops at its next renewal", async () => {
  const interval = jest.spyOn(globalThis, "setInterval");
  const stopped = caller().hold(async (locked) => {
    heldBy({});
    interval.mock.lastCall?.[0]();
    await once(locked.signal, "abort");
    if (hasLostClusterLock(locked)) throw new Error("cancelled");
  });
  await expect(stopped).rejects.toThrow("it lost the lock of the cluster to drain hv1");
});

test("a reboot is no loss, but a holder that came and went is one", async () => {
  const { lock, hold } = caller();
  const { hv1 } = hosts.boxes;
  await hold();
  fs.rmSync(hv1.path(FILE));
  hv1.write("boot-id", "next\n");
  await lock.confirm();
  fs.rmSync(hv1.path(FILE));
  await expect(lock.confirm()).rejects.toThrow(documented("lost lock"));
  await expect(hold()).rejects.toThrow("it lost the lock");
});

test("nothing runs if no host answers", async () => {
  hosts.off.add("hv1").add("hv2");
  await expect(caller().hold()).rejects.toThrow("hv1 is off");
});
