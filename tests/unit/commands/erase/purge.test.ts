/** `purge` and the members of the cluster. */
import { isVmRecreatedElsewhere, refusePurgeOfMember } from "../../../../src/commands/erase/purge";
import { ProviderError } from "../../../../src/base/errors";
import { makeOwnershipRecord } from "../../../../src/base/ownership";
import type { Context } from "../../../../src/provider/lifecycle/resource";
import type { Orphan } from "../../../../src/commands/stack/orphans";
import { contextOf } from "../../provider/context";
import {
  ClusterStandIn,
  EMPTY,
  GuestStandIn,
  etcdMember,
  observedOf,
} from "../../provider/clusterStandIns";
import { urnOf } from "../plan/eventLog";

const ADDRESS = "198.18.0.22";
const record = makeOwnershipRecord(urnOf("MicroVm", "kc2"), {
  member: "production",
  address: ADDRESS,
});
const facts = { machineId: "m1", records: new Map([["vms/kc2", record]]) };
const vm: Orphan = { host: "h", kind: "VM", name: "kc2", urn: "", text: "" };
const volume: Orphan = { ...vm, kind: "volume", name: "kc2.var" };
const REFUSED = /kc2 may still be a member of production, so kc2(.var)? stays/;

let cluster: ClusterStandIn;
let context: Context;

beforeEach(() => {
  const etcd = [etcdMember("kc1"), etcdMember("kc2", { peerAddress: ADDRESS })];
  const guest = new GuestStandIn("kc1", EMPTY);
  cluster = new ClusterStandIn(observedOf([], etcd, ["kc1", "kc2"]), [], guest);
  context = contextOf("urn");
  const config = { ...context.pool.config, cluster: cluster.config };
  Object.assign(context.pool, { config, cluster: () => cluster });
});

test.each([vm, volume])("a member that the site lacks stays: $name", async (orphan) => {
  await expect(refusePurgeOfMember(context, orphan, facts)).rejects.toThrow(REFUSED);
  cluster.observe = () => Promise.reject(new ProviderError("unreachable", "no controller answers"));
  await expect(refusePurgeOfMember(context, orphan, facts)).rejects.toThrow(REFUSED);
});

test("a VM that the cluster does not list can be removed", async () => {
  cluster.observed = observedOf([], [etcdMember("kc1")], ["kc1"]);
  await expect(refusePurgeOfMember(context, vm, facts)).resolves.toBeUndefined();
});

test("a VM can be removed if another member of the site has its address now", async () => {
  cluster.config.members["kc9"] = { host: "h", address: ADDRESS, role: "controller" };
  // The member may still be kc2, if kc9 has not joined.
  await expect(refusePurgeOfMember(context, vm, facts)).rejects.toThrow(REFUSED);
  const kc9 = etcdMember("kc9", { peerAddress: ADDRESS });
  cluster.observed = observedOf([], [etcdMember("kc1"), kc9], ["kc1", "kc9"]);
  await expect(refusePurgeOfMember(context, vm, facts)).resolves.toBeUndefined();
});

test("a VM can be removed if the site has no cluster", async () => {
  Object.assign(context.pool, { config: { ...context.pool.config, cluster: undefined } });
  await expect(refusePurgeOfMember(context, vm, facts)).resolves.toBeUndefined();
});

test("a retained volume of a member in the site can be removed", async () => {
  cluster.config.members["kc2"] = { host: "h", address: ADDRESS, role: "controller" };
  await expect(refusePurgeOfMember(context, volume, facts)).resolves.toBeUndefined();
  await expect(refusePurgeOfMember(context, vm, facts)).rejects.toThrow(REFUSED);
});

test("a VM is replaced as soon as its successor on another host has joined", () => {
  const isReplacedBy = (host: string, status: string, machineId = "m2"): boolean => {
    const inputs = { host, machineId, name: "kc2" };
    const node = { urn: "", type: "microvm:index:K0sNode", id: "", inputs, outputs: { status } };
    return isVmRecreatedElsewhere(vm, facts, [node]);
  };
  for (const status of ["ready", "cordoned", "draining", "drained"]) {
    expect(isReplacedBy("h2", status)).toBe(true);
  }
  expect(isReplacedBy("h2", "incomplete")).toBe(false);
  expect(isReplacedBy("h", "ready")).toBe(false);
  // The same machine under its old name.
  expect(isReplacedBy("h2", "ready", "m1")).toBe(false);
});
