/** Clusters of one or two controllers: k0s stopped by hand or by the site, and a new identity. */
import { clusterConfigSchema } from "../../../../../src/contract/resources/config";
import type { Inputs } from "../../../../../src/contract/resources/k0sCluster";
import type { Context } from "../../../../../src/provider/lifecycle/resource";
import { guardAgainstStoppedApi } from "../../../../../src/provider/lifecycle/stoppedApi";
import { k0sClusterResource } from "../../../../../src/provider/resources/k0sCluster";
import { dataLossWarnings } from "../../../../../src/provider/resources/k0sCluster/health";
import * as newIdentity from "../../../../../src/provider/resources/k0sCluster/newIdentity";
import { k0sClusterState } from "../../../../../src/provider/resources/k0sCluster/observed";
import {
  awaitedControllers,
  planClusterSteps,
} from "../../../../../src/provider/resources/k0sCluster/plan";
import { k0sNodeResource } from "../../../../../src/provider/resources/k0sNode";
import { JOINING_STATE } from "../../../../../src/provider/resources/k0sNode/state";
import { parseHostFacts } from "../../../../../src/clients/host/facts/hostFacts";
import { vmFacts } from "../../../../grpc/vmFacts";
import { wantedOf } from "../../clusterStandIns";
import { contextOf } from "../../context";
import { EMPTY, RUNNING, address, view, wanted } from "./clusterViews";
import type { Given } from "./clusterViews";

const IDLE = { ...RUNNING, unit: "inactive", isApiReady: false };
const SILENT = { ...RUNNING, isApiReady: false };

function contextWith(members: object): Context {
  const context = contextOf("urn");
  const cluster = clusterConfigSchema.parse({ name: "production", members, drain: {} });
  Object.assign(context.pool.config, { cluster });
  return context;
}

describe("k0s that was stopped by hand", () => {
  function started(...given: Given[]): string[] {
    const site = wanted(given.length);
    const urn = "urn:pulumi:lab::pulumi-microvm::microvm:index:K0sCluster::cluster";
    const state = k0sClusterState({ urn }, site, view(given), undefined);
    const drift = state === undefined ? [] : k0sClusterResource.drift(site, state);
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
    const plan = planClusterSteps(wanted(1, 1), view([IDLE]), wanted(1));
    expect(plan.steps).toMatchObject([{ action: "join", names: ["kw1"] }]);
  });

  test("is no reason for a restore, unlike lost data", () => {
    expect(dataLossWarnings(wanted(3), view([IDLE, IDLE, EMPTY]))).toEqual([]);
    expect(dataLossWarnings(wanted(3), view([IDLE, EMPTY, EMPTY]))).toEqual([
      expect.stringMatching(/data is gone on kc2, kc3.\n.*restore a backup/),
    ]);
  });
});

test("while the site stops the API, a worker keeps its state and cannot change", async () => {
  const kc1 = { host: "h", address: address(1), role: "controller", running: false };
  const context = contextWith({ kc1 });
  const resource = guardAgainstStoppedApi(k0sNodeResource);
  const worker = wantedOf("kw1");
  expect(await resource.observe(context, worker, JOINING_STATE)).toBe(JOINING_STATE);
  await expect(resource.observe(context, worker, undefined)).rejects.toMatchObject({
    reason: "input",
    remedy: "Remove running: false of kc1, and run up. Then set it again.",
  });
  expect(() => resource.refuse?.(context, worker, JOINING_STATE, JOINING_STATE, worker)).toThrow(
    "kw1",
  );
});

describe("a new identity", () => {
  function refusal(before: Inputs, change: object, k0s: Given = RUNNING): Promise<void> {
    const [seen] = view([k0s]).controllers;
    const { kc1 } = before.members;
    const members = { ...before.members, ...(kc1 && { kc1: { ...kc1, ...change } }) };
    const context = contextWith({ kc1: { host: "h", role: "controller", ...kc1, ...change } });
    const host = parseHostFacts("h", vmFacts({ name: "kc1", phase: "ready", hostKey: "" }), 1);
    const reading = (facts: object) => () => ({ read: () => Promise.resolve(facts) });
    Object.assign(context.pool, { get: reading(host), guest: reading({ k0s: seen?.k0s }) });
    return newIdentity.refuseNewEtcdIdentity(context, { ...before, members }, before);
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
