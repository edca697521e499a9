/** What the hypervisor and the guest of a member that leaves tell about it. */
import type { ErrorReason } from "../../../../../src/base/errors";
import { ProviderError } from "../../../../../src/base/errors";
import { parseGuestFacts } from "../../../../../src/clients/host/facts/guestFacts";
import { parseHostFacts } from "../../../../../src/clients/host/facts/hostFacts";
import type { Context } from "../../../../../src/provider/lifecycle/resource";
import * as refusals from "../../../../../src/provider/resources/k0sCluster/refusals";
import { k0sNodeResource } from "../../../../../src/provider/resources/k0sNode";
import { vmFacts } from "../../../../grpc/vmFacts";
import { contextOf } from "../../context";
import { wanted as siteOf } from "../k0sCluster/clusterViews";
import {
  ClusterStandIn,
  EMPTY,
  GuestStandIn,
  member,
  node,
  observedOf,
  wantedOf,
} from "../../clusterStandIns";

const wanted = wantedOf("kw1");
const RUNNING = { name: "kw1", phase: "ready", hostKey: "ssh-ed25519 AAAA" } as const;

let context: Context;
let cluster: ClusterStandIn;

beforeEach(() => {
  context = { ...contextOf("urn"), workSeconds: 0.05 };
  const healthy = [member("kc1"), member("kw1", { role: "worker" })];
  cluster = new ClusterStandIn(observedOf([], [], []), healthy, new GuestStandIn("kc1", EMPTY));
  Object.assign(context.pool, { cluster: () => cluster, rollout: () => cluster.rollout });
  const facts = parseHostFacts("h", vmFacts(RUNNING), 1);
  jest.spyOn(context.pool.get("h"), "readAgain").mockResolvedValue(facts);
});

const nodeIs = (isReady: boolean): void => {
  cluster.observed = observedOf([node("kw1", { isReady })], [], []);
};

function guestFails(reason: ErrorReason): void {
  const failure = new ProviderError(reason, `kw1: ${reason}`);
  jest.spyOn(context.pool.guest("h", wanted), "readAgain").mockRejectedValue(failure);
}

/** `deadline`: its VM runs, and its sshd accepts the connection without a greeting. */
const SILENCES = ["unreachable", "deadline"] as const;

test.each(SILENCES)("a silent guest (%s) is dead if the cluster says so too", async (reason) => {
  guestFails(reason);
  nodeIs(true);
  await expect(k0sNodeResource.remove(context, wanted, undefined)).rejects.toThrow(
    "cannot be stopped there",
  );
  expect(cluster.done).toEqual([]);
  nodeIs(false);
  await k0sNodeResource.remove(context, wanted, undefined);
  expect(cluster.done).toEqual(["delete node kw1"]);
});

test("a guest that refuses the login is not dead", async () => {
  guestFails("authentication");
  nodeIs(false);
  await expect(k0sNodeResource.remove(context, wanted, undefined)).rejects.toThrow(
    "kw1: authentication",
  );
  expect(cluster.done).toEqual([]);
});

test("an imported guest stays: its k0s would start again at the next boot", async () => {
  const machine = [`machine-id\t${"b".repeat(32)}`, "hostname\tkw1", "clock\t1", "taken\t100"];
  const k0s = ["k0s\trole\tworker", "k0s\tcluster\t", "k0s\tunit\tactive", "k0s\tdata\tyes"];
  const lines = [...machine, "boot-id\t0-1", "system\t", ...k0s, "probed"];
  const guest = context.pool.guest("h", wanted);
  jest.spyOn(guest, "readAgain").mockResolvedValue(parseGuestFacts("kw1", lines, 1));
  jest.spyOn(guest, "read").mockResolvedValue(parseGuestFacts("kw1", lines, 1));
  nodeIs(true);
  const words = "kw1 cannot leave the cluster: it was imported";
  await expect(k0sNodeResource.remove(context, wanted, undefined)).rejects.toThrow(words);
  expect(cluster.done).toEqual([]);
  const site = siteOf(1);
  const kw1 = { host: "h", address: wanted.address, role: wanted.role };
  const before = { ...site, members: { ...site.members, kw1 } };
  const facts = await context.pool.get("h").readAgain(context);
  jest.spyOn(context.pool.get("h"), "read").mockResolvedValue(facts);
  await expect(refusals.refuseUnremovableMembers(context, site, before)).rejects.toThrow(words);
  await refusals.refuseUnremovableMembers(context, before, before);
});

test("a guest that was busy is looked at again before k0s stops there", async () => {
  const machine = [`machine-id\t${"b".repeat(32)}`, "hostname\tkw1", "clock\t1", "taken\t100"];
  const k0s = ["role\tworker", "cluster\tproduction", "unit\tactive", "data\tyes"];
  const lines = ["boot-id\t0-1", "system\t", ...k0s.map((line) => `k0s\t${line}`), "probed"];
  const facts = parseGuestFacts("kw1", [...machine, ...lines], 1);
  const guest = context.pool.guest("h", wanted);
  const look = jest.spyOn(guest, "readAgain").mockResolvedValue(facts);
  jest.spyOn(guest, "read").mockResolvedValue(facts);
  const late = new ProviderError("late", "it had to wait");
  const stop = jest.spyOn(guest, "operate").mockRejectedValueOnce(late).mockResolvedValue(facts);
  cluster.healthy = ["kc1", "kc2", "kc3"].map((name) => member(name));
  nodeIs(true);
  await k0sNodeResource.remove(context, wanted, undefined);
  expect([look.mock.calls.length, stop.mock.calls.length]).toEqual([2, 2]);
  expect(cluster.done.at(-1)).toBe("delete node kw1");
});

test("a forgotten host that still runs keeps its members", async () => {
  jest.spyOn(context.pool, "closed").mockReturnValue("forgotten");
  nodeIs(true);
  await expect(k0sNodeResource.forget?.(context, wanted)).rejects.toThrow(
    /there: h is not contacted/,
  );
  expect(cluster.done).toEqual([]);
  nodeIs(false);
  await k0sNodeResource.forget?.(context, wanted);
  expect(cluster.done).toEqual(["delete node kw1"]);
});
