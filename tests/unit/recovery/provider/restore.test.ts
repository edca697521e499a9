/** When a backup is made by itself; which one may be restored, where, and beside which others. */
import { Readable } from "node:stream";
import { refuseRestoreWithQuorum } from "../../../../src/recovery/commands/restore";
import { clusterConfigSchema } from "../../../../src/contract/resources/config";
import { K0sGuest } from "../../../../src/clients/k0s/k0sGuest";
import { ProviderError } from "../../../../src/base/errors";
import type { K0sFacts } from "../../../../src/clients/host/facts/k0sFacts";
import { HostPool } from "../../../../src/provider/lifecycle/pool";
import { localConfigSchema } from "../../../../src/base/configSchema";
import {
  buildRestorePlan,
  planClusterRestore,
  refuseForeignBackup,
  restoreCluster,
} from "../../../../src/recovery/provider/restore";
import type { Controller } from "../../../../src/recovery/provider/restore";
import { finishClusterRestore } from "../../../../src/recovery/provider/endRestore";
import { isResumableK0sStop } from "../../../../src/provider/resources/member/data";
import { isK0sUpgradePending } from "../../../../src/backups/provider/beforeUpgrade";
import { contextOf } from "../../provider/context";
import { EMPTY, RUNNING, address, view } from "../../provider/resources/k0sCluster/clusterViews";

jest.mock("../../../../src/recovery/provider/nameHolder");

afterEach(() => jest.restoreAllMocks());

test("a backup is made while a controller has an older minor version than the site", () => {
  const running = (...versions: string[]) =>
    view(versions.map((version) => ({ ...RUNNING, version })));
  expect(isK0sUpgradePending(running("v1.35.5+k0s.0", "v1.35.5+k0s.0"))).toBe(true);
  // An upgrade that continues: the last backup may be old.
  expect(isK0sUpgradePending(running("v1.35.5+k0s.0", "v1.36.3+k0s.2"))).toBe(true);
  expect(isK0sUpgradePending(running("v1.36.1+k0s.0"))).toBe(false);
  expect(isK0sUpgradePending(view([EMPTY, "silent"]))).toBe(false);
});

test("an upgrade that has cost the API goes on without a backup: none can be made", () => {
  const away = (...versions: string[]) =>
    view(versions.map((version) => ({ ...RUNNING, version, isApiReady: false })));
  expect(isK0sUpgradePending(away("v1.35.5+k0s.0", "v1.36.3+k0s.2"))).toBe(false);
  // Nothing was upgraded yet.
  expect(isK0sUpgradePending(away("v1.35.5+k0s.0", "v1.35.5+k0s.0"))).toBe(true);
});

const CA = "AB:CD";
const origin = { cluster: "production", address: address(1), caFingerprint: CA };
const memberOf = (index: number, role: string) => ({ host: "hv1", address: address(index), role });
const config = clusterConfigSchema.parse({
  name: "production",
  drain: {},
  members: {
    kc1: memberOf(1, "controller"),
    kc2: memberOf(2, "controller+worker"),
    kw1: memberOf(11, "worker"),
  },
});

const seen = (index: number, more: Partial<Controller> = {}): Controller => ({
  name: `kc${index}`,
  host: "hv1",
  address: address(index),
  k0s: RUNNING,
  absence: undefined,
  error: undefined,
  ...more,
});
const absent = (absence: Controller["absence"]): Partial<Controller> => ({
  k0s: undefined,
  absence,
  error: new ProviderError("unreachable", "kc2: no answer"),
});
const namesOf = (places: readonly { name: string }[]): string[] => places.map(({ name }) => name);

test("the controller that made it gets it; the others are emptied, and kubelets restart", () => {
  const plan = buildRestorePlan(config, origin, [seen(1, { k0s: EMPTY }), seen(2)]);
  expect(plan.target.name).toBe("kc1");
  expect(namesOf(plan.others)).toEqual(["kc2"]);
  expect(namesOf(plan.kubelets)).toEqual(["kc2", "kw1"]);
});

test("another controller gets it if the hypervisor of the one that made it is gone", () => {
  const gone = { ...absent("not contacted"), isForgotten: true };
  const away = { k0s: { ...RUNNING, isApiReady: false } };
  const plan = buildRestorePlan(config, origin, [seen(1, gone), seen(2, away)]);
  expect(plan.target.name).toBe("kc2");
  expect(plan.others).toEqual([]);
  expect(plan.answering).toEqual([]);
  expect(() => buildRestorePlan(config, origin, [seen(1, gone), seen(2, gone)])).toThrow(
    "the backup is of kc1, and hv1 has forget: true; the site has no other controller",
  );
  expect(() =>
    buildRestorePlan(config, origin, [seen(1, gone), seen(2, absent("silent"))]),
  ).toThrow("kc2: no answer");
});

test("controllers that answer are named, but not if an interrupted restore continues", () => {
  const answering = (one: Partial<K0sFacts>, other: Partial<K0sFacts> = {}): string[] =>
    buildRestorePlan(config, origin, [
      seen(1, { k0s: { ...RUNNING, ...one } }),
      seen(2, { k0s: { ...RUNNING, ...other } }),
    ]).answering;
  const away = { isApiReady: false };
  expect(answering({})).toEqual(["kc1", "kc2"]);
  expect(answering(away, away)).toEqual([]);
  const stopped = "a backup is restored on kc1";
  expect(answering({ ...away, stopped })).toEqual([]);
  expect(answering({ isRestored: true }, { ...away, stopped })).toEqual([]);
  // That restore has ended.
  expect(answering({}, { ...away, stopped })).toEqual(["kc1"]);
});

test("a cluster with a quorum is not restored by --yes alone", () => {
  const plan = { answering: ["kc1", "kc2"] };
  expect(() => refuseRestoreWithQuorum(plan, { yes: true, force: false })).toThrow(
    "the cluster has a quorum: the API of kc1 and kc2 answers; nothing was changed",
  );
  for (const flags of [
    { yes: true, force: true },
    { yes: false, force: false },
  ]) {
    expect(() => refuseRestoreWithQuorum(plan, flags)).not.toThrow();
  }
  expect(() =>
    refuseRestoreWithQuorum({ answering: [] }, { yes: true, force: false }),
  ).not.toThrow();
});

test.each([
  ["of another cluster", { cluster: "staging" }],
  ["of another CA", { caFingerprint: "EF:01" }],
])("a backup %s is refused", (_, more) => {
  expect(() => refuseForeignBackup(config, { ...origin, ...more }, CA)).toThrow(
    /not of production with the CA AB:CD; nothing was changed/,
  );
  expect(() => refuseForeignBackup(config, origin, CA)).not.toThrow();
});

test("a backup of another CA is refused before any host is contacted", async () => {
  const contacted: string[] = [];
  const context = contextOf("urn");
  const pool = new HostPool(localConfigSchema.parse({ hosts: {}, agent: false, cluster: config }));
  pool.get = (host) => {
    contacted.push(host);
    throw new ProviderError("unreachable", `${host}: no answer`);
  };
  const plan = (recordedCa: string) => planClusterRestore({ ...context, pool }, origin, recordedCa);
  await expect(plan("EF:01")).rejects.toThrow(/not of production with the CA EF:01/);
  expect(contacted).toEqual([]);
  await expect(plan(CA)).rejects.toThrow("hv1: no answer");
});

const hv1 = { address: "192.0.2.1", user: "root", hostKey: "ssh-ed25519 AAAA" };

test("no data moves if another controller has more to lose than the plan says", async () => {
  const pool = new HostPool(
    localConfigSchema.parse({ hosts: { hv1 }, agent: false, cluster: config }),
  );
  const aside = jest.spyOn(K0sGuest.prototype, "setControlPlaneAside");
  const refusal = new ProviderError("unconfirmed", "the cluster has a quorum again");
  const stop = jest.spyOn(K0sGuest.prototype, "stopAndForbidStart").mockRejectedValue(refusal);
  const away = { k0s: { ...RUNNING, isApiReady: false, etcdMembers: undefined } };
  const plan = buildRestorePlan(config, origin, [seen(1, { k0s: EMPTY }), seen(2, away)]);
  const archive = (): Readable => Readable.from(["k0s"]);
  await expect(restoreCluster({ ...contextOf("urn"), pool }, plan, archive)).rejects.toBe(refusal);
  const [, reason = "", listed] = stop.mock.calls[0] ?? [];
  expect(listed).toEqual({ hadData: true, hadQuorum: false, controllers: ["kc1", "kc2"] });
  expect(isResumableK0sStop(reason)).toBe(true);
  expect(aside).not.toHaveBeenCalled();
});

test("a restore goes on after a wait on a controller", async () => {
  const pool = new HostPool(
    localConfigSchema.parse({ hosts: { hv1 }, agent: false, cluster: config }),
  );
  jest.spyOn(K0sGuest.prototype, "stopAndForbidStart").mockResolvedValue(EMPTY);
  const aside = jest.spyOn(K0sGuest.prototype, "setControlPlaneAside").mockResolvedValue(EMPTY);
  aside.mockResolvedValueOnce(EMPTY).mockRejectedValueOnce(new ProviderError("late", "it waited"));
  jest.spyOn(K0sGuest.prototype, "restore").mockRejectedValue(new Error("the backup is read"));
  const plan = buildRestorePlan(config, origin, [seen(1), seen(2)]);
  const archive = (): Readable => Readable.from(["k0s"]);
  const restored = restoreCluster({ ...contextOf("urn"), pool }, plan, archive);
  await expect(restored).rejects.toThrow("the backup is read");
  expect(aside).toHaveBeenCalledTimes(3);
});

test("kubelets on hypervisors that the site closes are not contacted", async () => {
  const login = { address: "192.0.2.1", user: "root", hostKey: "ssh-ed25519 AAAA" };
  const hosts = {
    hv1: login,
    hv2: { ...login, forget: true },
    hv3: { ...login, maintenance: true },
  };
  const worker = (host: string, index: number) => ({ ...memberOf(index, "worker"), host });
  const members = { kw1: worker("hv1", 11), kw2: worker("hv2", 12), kw3: worker("hv3", 13) };
  const cluster = { name: "production", drain: {}, members };
  const pool = new HostPool(localConfigSchema.parse({ hosts, agent: false, cluster }));
  jest.spyOn(pool.get("hv1"), "read").mockResolvedValue({});
  const contacted: string[] = [];
  pool.guest = (_, { name }) => {
    contacted.push(name);
    throw new ProviderError("unreachable", `${name}: no answer`);
  };
  const { controllers } = view([{ ...RUNNING, isRestored: true }]);
  const finished = finishClusterRestore({ ...contextOf("urn"), pool }, controllers);
  await expect(finished).rejects.toThrow("kc1: no answer");
  expect(contacted).toEqual(["kw1", "kc1"]);
});

test("without a recorded cluster, only controllers without data get a backup", () => {
  const empty = seen(1, { k0s: EMPTY });
  const plan = (...controllers: Controller[]) =>
    buildRestorePlan(config, origin, controllers, false);
  expect(() => refuseForeignBackup(config, origin)).not.toThrow();
  expect(() => refuseForeignBackup(config, { ...origin, cluster: "staging" })).toThrow(
    /not of production/,
  );
  expect(plan(empty).target.name).toBe("kc1");
  expect(() => plan(empty, seen(2))).toThrow(
    "kc2 has data of a cluster that the stack has not recorded; nothing was changed",
  );
  // An interrupted restore continues.
  expect(plan(seen(1, { k0s: { ...RUNNING, isRestored: true } })).target.name).toBe("kc1");
});

test("a controller that the site does not have is refused", () => {
  expect(() =>
    buildRestorePlan(config, { ...origin, address: "192.0.2.99" }, [seen(1), seen(2)]),
  ).toThrow("the backup was made by the controller at 192.0.2.99, which is not in the site");
});

test("another controller that may run stops the restore", () => {
  const beside = (more: Partial<Controller>) => () =>
    buildRestorePlan(config, origin, [seen(1), seen(2, more)]);
  expect(beside(absent("silent"))).toThrow("kc2: no answer");
  expect(beside(absent("not contacted"))).toThrow("kc2: not contacted; nothing was changed");
  // Its VM starts again with the old data, also if it is made anew.
  expect(beside(absent("stopped"))).toThrow("kc2: stopped; nothing was changed");
  expect(beside(absent("no VM"))).toThrow("kc2: no VM; nothing was changed");
  for (const gone of [absent("no k0s"), { ...absent("not contacted"), isForgotten: true }]) {
    expect(beside(gone)().others).toEqual([]);
  }
  expect(() => buildRestorePlan(config, origin, [seen(1, absent("no VM")), seen(2)])).toThrow(
    "kc1: no VM",
  );
});

test("an imported controller stops the restore, also if another one gets the backup", () => {
  const imported = { k0s: { ...RUNNING, cluster: "" } };
  for (const controllers of [
    [seen(1, imported), seen(2)],
    [seen(1), seen(2, imported)],
  ]) {
    expect(() => buildRestorePlan(config, origin, controllers)).toThrow(
      /^kc\d was imported, and its k0s could create another cluster.*; nothing was changed/,
    );
  }
});
