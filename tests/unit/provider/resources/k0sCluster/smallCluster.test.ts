/** Clusters of one or two controllers: k0s stopped by hand or by the site, and a new identity. */
import { clusterSchema } from "../../../../../contract/resources/config";
import type { Inputs } from "../../../../../contract/resources/k0sCluster";
import type { Context } from "../../../../../provider/lifecycle/resource";
import { withoutStoppedApi } from "../../../../../provider/lifecycle/stoppedApi";
import { k0sCluster } from "../../../../../provider/resources/k0sCluster";
import { lossWarnings } from "../../../../../provider/resources/k0sCluster/health";
import { refuseNewIdentity } from "../../../../../provider/resources/k0sCluster/newIdentity";
import { stateOf } from "../../../../../provider/resources/k0sCluster/observed";
import {
  awaitedControllers,
  planOfCluster,
} from "../../../../../provider/resources/k0sCluster/plan";
import { k0sNode } from "../../../../../provider/resources/k0sNode";
import { JOINING } from "../../../../../provider/resources/k0sNode/state";
import { parseFacts } from "../../../../../clients/host/facts/hostFacts";
import { vmFacts } from "../../../../grpc/vmFacts";
import { wantedOf } from "../../clusterStandIns";
import { contextOf } from "../../context";
import { EMPTY, RUNNING, address, view, wanted } from "./clusterViews";
import type { Given } from "./clusterViews";

const IDLE = { ...RUNNING, unit: "inactive", isApiReady: false };
const SILENT = { ...RUNNING, isApiReady: false };

function contextWith(members: object): Context {
  const context = contextOf("urn");
  const cluster = clusterSchema.parse({ name: "production", members, drain: {} });
  Object.assign(context.pool.config, { cluster });
  return context;
}

describe("k0s that was stopped by hand", () => {
  function started(...given: Given[]): string[] {
    const site = wanted(given.length);
    const urn = "urn:pulumi:lab::pulumi-microvm::microvm:index:K0sCluster::cluster";
    const state = stateOf({ urn }, site, view(given), undefined);
    const drift = state === undefined ? [] : k0sCluster.drift(site, state);
    return drift.filter((path) => path.startsWith("unavailable"));
  }

  test("is drift of the cluster while no API answers", () => {
    expect(started(IDLE)).toEqual(["unavailable.kc1"]);
    expect(started(SILENT, { ...IDLE, unit: "failed" })).toEqual([
      "unavailable.kc1",
      "unavailable.kc2",
    ]);
    expect(started(RUNNING, RUNNING, IDLE)).toEqual([]);
  });

  test("is not started without data, in a foreign unit, or after a leave", () => {
    const left = { ...IDLE, stopped: "it left the cluster" };
    expect(awaitedControllers(view([EMPTY, { ...IDLE, cluster: "" }, left]))).toEqual([]);
  });

  test("does not block the steps that follow its start", () => {
    const plan = planOfCluster(wanted(1, 1), view([IDLE]), wanted(1));
    expect(plan.steps).toMatchObject([{ action: "join", names: ["kw1"] }]);
  });

  test("is no reason for a restore, unlike lost data", () => {
    expect(lossWarnings(wanted(3), view([IDLE, IDLE, EMPTY]))).toEqual([]);
    expect(lossWarnings(wanted(3), view([IDLE, EMPTY, EMPTY]))).toEqual([
      expect.stringMatching(/data is gone on kc2, kc3.*restore a backup/),
    ]);
  });
});

test("while the site stops the API, a worker keeps its state and cannot change", async () => {
  const kc1 = { host: "h", address: address(1), role: "controller", running: false };
  const context = contextWith({ kc1 });
  const resource = withoutStoppedApi(k0sNode);
  const worker = wantedOf("kw1");
  expect(await resource.observe(context, worker, JOINING)).toBe(JOINING);
  await expect(resource.observe(context, worker, undefined)).rejects.toMatchObject({
    reason: "input",
    remedy: "Remove running: false of kc1, and run up. Then set it again.",
  });
  expect(() => resource.refuse?.(context, worker, JOINING, JOINING, worker)).toThrow("kw1");
});

describe("a new identity", () => {
  function refusal(before: Inputs, change: object, k0s: Given = RUNNING): Promise<void> {
    const [seen] = view([k0s]).controllers;
    const { kc1 } = before.members;
    const members = { ...before.members, ...(kc1 && { kc1: { ...kc1, ...change } }) };
    const context = contextWith({ kc1: { host: "h", role: "controller", ...kc1, ...change } });
    const host = parseFacts("h", vmFacts({ name: "kc1", phase: "ready", hostKey: "" }), 1);
    const reading = (facts: object) => () => ({ read: () => Promise.resolve(facts) });
    Object.assign(context.pool, { get: reading(host), guest: reading({ k0s: seen?.k0s }) });
    return refuseNewIdentity(context, { ...before, members }, before);
  }
  const MOVED = { address: address(5) };

  test.each([
    ["ip", MOVED],
    ["hostName", { hostName: "other" }],
  ])("%s of the only controller needs a second one", async (key, change) => {
    await expect(refusal(wanted(1), change)).rejects.toThrow(
      new RegExp(`kc1: ${key} cannot change.*add a second controller`, "s"),
    );
  });

  test("of the endpoint needs another endpoint", async () => {
    await expect(refusal(wanted(2, 0, { endpoint: address(1) }), MOVED)).rejects.toThrow(
      `set cluster.api.endpoint: ${address(2)}`,
    );
  });

  test("is left to K0sNode if the controller can leave, or has no data", async () => {
    await expect(refusal(wanted(2), MOVED)).resolves.toBeUndefined();
    await expect(refusal(wanted(1), MOVED, EMPTY)).resolves.toBeUndefined();
    await expect(refusal(wanted(1), {})).resolves.toBeUndefined();
  });
});
