/** The check of the drain before a restart or a reboot. */
import { asRead } from "../../../../../src/base/reading";
import { ProviderError } from "../../../../../src/base/errors";
import { checkDrainBeforeRestart } from "../../../../../src/provider/resources/member/drainCheck";
import {
  ClusterStandIn,
  EMPTY,
  GuestStandIn,
  member,
  node,
  observedOf,
  pod,
} from "../../clusterStandIns";
import { contextOf } from "../../context";

let cluster: ClusterStandIn;
let warnings: string[];

beforeEach(() => {
  const names = ["w1", "w2"];
  const nodes = names.map((name) => node(name));
  const workers = names.map((name) => member(name, { role: "worker" }));
  cluster = new ClusterStandIn(observedOf(nodes, [], []), workers, new GuestStandIn("c1", EMPTY));
  cluster.pods = [pod("debug", { controller: undefined })];
  warnings = [];
});

function check(names: string[], condition?: string): Promise<void> {
  const context = contextOf("urn", { warning: (_, text) => warnings.push(text) });
  Object.assign(context.pool, { cluster: () => cluster, rollout: () => cluster.rollout });
  const members = names.map((name) => ({ name, hostName: name }));
  return checkDrainBeforeRestart(context, members, condition);
}

test("refuses, and passes after the remedy", async () => {
  await expect(check(["w1"])).rejects.toThrow(/w1 cannot be drained, .*default\/debug/);
  cluster.config.drain.unmanagedPods = "delete";
  await check(["w1"]);
  expect([warnings, cluster.done]).toEqual([[], []]);
});

test("only warns of a reboot that is not certain", async () => {
  await check(["w1"], "if hv1 reboots");
  expect(warnings).toEqual([expect.stringMatching(/^if hv1 reboots: w1 cannot be drained/)]);
});

test("passes if no other node takes pods", async () => {
  await check(["w1", "w2"]);
  expect(warnings).toEqual([]);
});

test("says what it has not checked if the API does not answer", async () => {
  cluster.observe = () => Promise.reject(new ProviderError("unreachable", "no answer"));
  await check(["w1"]);
  expect(warnings).toEqual([expect.stringMatching(/^w1: not checked, .*the drain$/)]);
});

test("refuses during an alarm of etcd, also if no other node takes pods", async () => {
  const controller = new GuestStandIn("c1", { ...EMPTY, etcdAlarms: asRead(["NOSPACE"]) });
  cluster.survivor = () => Promise.resolve(controller);
  await expect(check(["w1", "w2"])).rejects.toThrow(/cannot be drained while .* alarm NOSPACE/);
  controller.isSilent = true;
  await expect(check(["w1"])).rejects.toThrow(/drained, because the alarms .* not read: c1: no/);
});

test("unread alarms do not refuse a repair, for which the API is down too", async () => {
  cluster.controller.isSilent = true;
  cluster.observeAgain = () => Promise.reject(new ProviderError("unreachable", "no answer"));
  await check(["w1"]);
  expect(warnings).toEqual([expect.stringMatching(/^w1: not checked/)]);
});
