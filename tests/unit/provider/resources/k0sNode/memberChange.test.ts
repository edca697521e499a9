/** Members whose VMs change: their turns end when they are back, and workers are upgraded last. */
import type { K0sFacts } from "../../../../../src/clients/k0s/k0sGuest";
import { ProviderError } from "../../../../../src/base/errors";
import { parseHostFacts } from "../../../../../src/clients/host/facts/hostFacts";
import type { ClosedHostReason } from "../../../../../src/base/configSchema";
import type { Context } from "../../../../../src/provider/lifecycle/resource";
import { k0sNodeResource } from "../../../../../src/provider/resources/k0sNode";
import { changeMember } from "../../../../../src/provider/resources/k0sNode/change";
import { refuseMemberChange } from "../../../../../src/provider/resources/k0sNode/preview";
import { joinCluster } from "../../../../../src/provider/resources/k0sNode/join";
import type { Inputs } from "../../../../../src/provider/resources/k0sNode/state";
import { ensureRecentBackup } from "../../../../../src/backups/provider/beforeUpgrade";
import { activate } from "../../../../../src/provider/resources/vm/activation";
import { memberVmSchema } from "../../../../../src/contract/resources/vm";
import { storePath } from "../../../../grpc/inputs";
import { urn } from "../../../../grpc/providerProcess";
import { MACHINE_ID } from "../../../../grpc/scriptedHost";
import { vmFacts } from "../../../../grpc/vmFacts";
import { contextOf } from "../../context";
import {
  ClusterStandIn,
  EMPTY,
  GuestStandIn,
  etcdMember,
  member,
  node,
  observedOf,
  wantedOf,
} from "../../clusterStandIns";

jest.mock("../../../../../src/provider/resources/k0sNode/join");
jest.mock("../../../../../src/backups/provider/beforeUpgrade");
jest.mock("../../../../../src/provider/resources/vm/activation");

const vm = memberVmSchema.parse({
  runner: storePath("runner"),
  mac: "",
  shareSources: [],
  running: true,
  restart: "2",
  hardware: "",
  hardwareParts: {},
  liveSwitch: false,
  switchTimeoutSeconds: 60,
  updatePolicy: "live",
});
const own = { machineId: MACHINE_ID, closure: storePath("system"), vm };
const kw1 = wantedOf("kw1", own);

const observed = observedOf([node("kw1")], [etcdMember("kc1")], ["kc1"]);
const endToken = (): Promise<void> => Promise.resolve();

/** `k0s`: what the guest of kw1 shows. `more`: more facts of its host. */
function contextWith(k0s: Partial<K0sFacts>, more: readonly string[] = []): Context {
  const context = contextOf(urn("K0sNode"));
  const { hasLostData, runs } = member("kw1");
  const worker = { name: "kw1", role: "worker" as const, isHealthy: true, hasLostData, runs };
  const controller = new GuestStandIn("kc1", EMPTY);
  const cluster = new ClusterStandIn(observed, [member("kc1"), worker], controller);
  const hostKey = "ssh-ed25519 AAAA";
  const lines = vmFacts({ name: "kw1", phase: "ready", hostKey, member: "production" });
  cluster.config.members["kc2"] = { host: "hv2", address: "192.0.2.22", role: "controller" };
  const read = () => Promise.resolve({ k0s: { ...EMPTY, ...k0s } });
  Object.assign(context.pool, {
    cluster: () => cluster,
    rollout: () => cluster.rollout,
    get: () => ({ read: () => Promise.resolve(parseHostFacts("h", [...lines, ...more], 1)) }),
    guest: () => ({ read, readAgain: read }),
  });
  return context;
}

test.each<[string, Partial<K0sFacts>, number]>([
  ["with its data comes back by itself", { hasData: true }, 0],
  ["with a new volume joins again", { hasData: false }, 1],
  ["whose leave was interrupted joins again", { hasData: true, stopped: "it left" }, 1],
])("a restarted member %s", async (_, k0s, times) => {
  jest.mocked(joinCluster).mockReset().mockResolvedValue({ observed, endToken });
  await changeMember(contextWith(k0s), kw1, undefined);
  expect(joinCluster).toHaveBeenCalledTimes(times);
});

test("after a restart, a join that is refused stops the changes of the others", async () => {
  const refusal = new ProviderError("checks", "kw1: its clock is 60 s from kc1's clock");
  jest.mocked(joinCluster).mockReset().mockRejectedValue(refusal);
  const context = contextWith({ hasData: false });
  await expect(changeMember(context, kw1, undefined)).rejects.toThrow("its clock is 60 s");
  await expect(changeMember(context, kw1, undefined)).rejects.toThrow(
    "skipped: the change of kw1 failed earlier in this run",
  );
});

const STOPPED = "active\tmicrovm@kw1.service\tinactive";
const ELSEWHERE = `guest\tkw1\t${storePath("system")}\t192.0.2.99\tkw1`;
test.each<[string, string, readonly string[]]>([
  ["does not run", "the VM changes", [STOPPED]],
  ["has its old address", "the VM changes", [ELSEWHERE]],
  ["can be reached", "it joins", []],
])("a member that is not in the state %s: first %s", async (_, first, more) => {
  jest.mocked(joinCluster).mockReset().mockRejectedValue(new Error("it joins"));
  jest.mocked(activate).mockReset().mockRejectedValue(new Error("the VM changes"));
  const creation = k0sNodeResource.converge(contextWith({}, more), kw1, undefined, undefined);
  await expect(creation).rejects.toThrow(first);
});

test("a member that is not in the state restarts to join, also with onNextBoot", async () => {
  jest.mocked(joinCluster).mockReset().mockRejectedValue(new Error("it joins"));
  jest.mocked(activate).mockReset().mockRejectedValue(new Error("the VM changes"));
  const booted = `link\tkw1/booted\t${storePath("old")}`;
  const system = `guest-system\tkw1\t2\t${storePath("system")}`;
  const context = contextWith({}, [booted, system, ELSEWHERE]);
  const policy = { ...vm, restart: "", updatePolicy: "onNextBoot" as const };
  const waiting = wantedOf("kw1", { ...own, vm: policy });
  const creation = k0sNodeResource.converge(context, waiting, undefined, undefined);
  await expect(creation).rejects.toThrow("the VM changes");
});

test("a restart that had to wait on its host passes the gate again", async () => {
  const context = contextWith({ hasData: true });
  const gate = jest.spyOn(context.pool.cluster(), "members");
  const waits = (): Promise<never> => {
    gate.mockClear();
    return Promise.reject(new ProviderError("late", "it had to wait"));
  };
  jest.mocked(activate).mockReset().mockImplementationOnce(waits);
  await changeMember(context, kw1, undefined);
  expect(activate).toHaveBeenCalledTimes(2);
  expect(gate).toHaveBeenCalled();
});

test("a restart that had to wait for its slot passes the gate again", async () => {
  const context = contextWith({ hasData: true });
  jest.mocked(activate).mockReset();
  await changeMember(context, kw1, undefined);
  const found = jest.mocked(activate).mock.calls[0]?.[2];
  await expect(found?.requireAllowed?.()).resolves.toBeUndefined();
  const down = [member("kc1", { isHealthy: false })];
  jest.spyOn(context.pool.cluster(), "members").mockResolvedValue(down);
  await expect(found?.requireAllowed?.()).rejects.toMatchObject({ reason: "late" });
});

test("a member is not drained if its host lacks the new runner, as with --target", async () => {
  const context = contextWith({}, [`closure\tkw1/runner\t${storePath("runner")}`]);
  const gate = jest.spyOn(context.pool.cluster(), "members");
  const next = { ...own, vm: { ...vm, runner: storePath("next") } };
  await expect(changeMember(context, wantedOf("kw1", next), undefined)).rejects.toThrow(
    `VM kw1 needs ${storePath("next")}, which was not copied to the host; nothing was changed`,
  );
  expect(gate).not.toHaveBeenCalled();
});

test.each([
  ["1.37.3+k0s.2", "a backup is made"],
  ["1.36.4+k0s.0", "the VM changes"],
])("the change of a controller to k0s %s: first %s", async (k0sVersion, first) => {
  jest.mocked(ensureRecentBackup).mockRejectedValue(new Error("a backup is made"));
  jest.mocked(activate).mockReset().mockRejectedValueOnce(new Error("the VM changes"));
  const context = contextWith({ version: "v1.36.3+k0s.2" });
  const controller = wantedOf("kw1", { ...own, role: "controller+worker", k0sVersion });
  await expect(changeMember(context, controller, undefined)).rejects.toThrow(first);
});

test.each(["worker", "controller"] as const)("no %s is downgraded", async (role) => {
  const context = contextWith({ version: "v1.36.3+k0s" });
  const wanted = wantedOf("kw1", { ...own, role, k0sVersion: "1.35.4+k0s.0" });
  await expect(refuseMemberChange(context, wanted, undefined)).rejects.toThrow(
    "kw1 would go back from k0s v1.36.3+k0s to 1.35.4+k0s.0",
  );
});

test("a controller becomes a worker too only if its new system starts in this run", async () => {
  const refuse = (restart: string, was: Inputs["role"]): Promise<void> => {
    const policy = { ...vm, restart, updatePolicy: "onNextBoot" as const };
    const more = { ...own, closure: storePath("next"), vm: policy };
    const wanted = wantedOf("kw1", { ...more, role: "controller+worker" });
    return refuseMemberChange(contextWith({}), wanted, { ...wanted, role: was });
  };
  await expect(refuse("", "controller")).rejects.toThrow(/kw1: .*onNextBoot.*become a worker/);
  await expect(refuse("", "controller+worker")).resolves.toBeUndefined();
  await expect(refuse("2", "controller")).resolves.toBeUndefined();
});

test("a stopped controller is not contacted before it starts", async () => {
  const context = contextWith({}, [STOPPED]);
  jest.spyOn(context.pool.cluster(), "observe").mockResolvedValue(observedOf([], [], []));
  const contacted = jest.spyOn(context.pool, "guest");
  const wanted = wantedOf("kw1", { ...own, role: "controller" });
  await expect(refuseMemberChange(context, wanted, undefined)).resolves.toBeUndefined();
  expect(contacted).not.toHaveBeenCalled();
});

test("a worker is not upgraded while the host of a controller is in maintenance", async () => {
  const refuse = (k0sVersion: string, closed: ClosedHostReason, isReady = true): Promise<void> => {
    // The list has the version of a node that is Ready. Otherwise, its guest is asked.
    const context = contextWith({ version: isReady ? "v1.37.3+k0s.2" : "v1.36.3+k0s.2" });
    const version = isReady ? "v1.36.3+k0s" : "v1.37.3+k0s";
    const listed = observedOf([node("kw1", { isReady, version })], [], []);
    jest.spyOn(context.pool.cluster(), "observe").mockResolvedValue(listed);
    const closedOf = (host: string) => (host === "hv2" ? closed : undefined);
    Object.assign(context.pool, { closed: closedOf });
    return refuseMemberChange(context, wantedOf("kw1", { ...own, k0sVersion }), undefined);
  };
  await expect(refuse("1.37.3+k0s.2", "in maintenance")).rejects.toThrow(
    /kw1 is not upgraded.*kc2 may be older, and hv2/,
  );
  await expect(refuse("1.37.3+k0s.2", "in maintenance", false)).rejects.toThrow("may be older");
  await expect(refuse("1.36.4+k0s.0", "in maintenance")).resolves.toBeUndefined();
  await expect(refuse("1.37.3+k0s.2", "forgotten")).resolves.toBeUndefined();
});
