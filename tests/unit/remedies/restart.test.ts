/** `restart` on the machines in memory: its order, its gates, and what it leaves alone. */
import { errorText } from "../../../src/base/errors";
import { KubeClient } from "../../../src/clients/kube/client";
import { planRestart, restartVms } from "../../../src/provider/commands/restart";
import { printForeignCordons } from "../../../src/commands/stack/cluster";
import { Api } from "../../k0s/api";
import { ONE, THREE, foreign, importing, operatorOf } from "../../remedies/cluster/common";
import type { ClusterOperator } from "../../remedies/cluster/operator";
import { members } from "../../remedies/cluster/site";
import { pod } from "../provider/clusterStandIns";

afterEach(() => jest.restoreAllMocks());

const CORDON = '"unschedulable":true';

/** `events`: each boot, with the nodes that are cordoned at that time. */
async function restart(operator: ClusterOperator, ...names: string[]) {
  const { api } = operator.machines;
  const events: string[] = [];
  jest.spyOn(api, "register").mockImplementation((name) => {
    const cordoned = [...api.nodes].filter(([, node]) =>
      JSON.stringify(node.patched ?? {}).includes(CORDON),
    );
    events.push([name, ...cordoned.map(([node]) => `(${node} cordoned)`)].join(" "));
    Api.prototype.register.call(api, name);
  });
  const result = await operator.stack.withState(async (contextOf, resources) => {
    const plan = await planRestart(contextOf, resources, names);
    const errors = await restartVms(contextOf, plan, () => undefined);
    return { plan, errors: errors.map(errorText) };
  });
  return { ...result, events };
}

test("controllers restart in turn, then drained workers, and the preview is empty", async () => {
  const site = members("kc1", "kc2", "kc3", "kw1", "kw2");
  const operator = await operatorOf(site);
  const { plan, events, errors } = await restart(operator, "kw2", "kc3", "kw1", "kc1");
  expect(errors).toEqual([]);
  expect(events).toEqual(["kc1", "kc3", "kw1 (kw1 cordoned)", "kw2 (kw2 cordoned)"]);
  expect(plan?.clusterLines[0]).toMatch(/^1\. kc1 .*healthy controllers 3 -> 2 -> 3 of 3/);
  await operator.expectEmptyPreview(site);
});

test("a worker that was cordoned by hand stays so, and is named afterwards", async () => {
  const operator = await operatorOf(members("kc1", "kw1", "kw2"));
  const { nodes } = operator.machines.api;
  Object.assign(nodes.get("kw2"), { patched: { spec: { unschedulable: true } } });
  expect(await restart(operator, "kw1", "kw2")).toMatchObject({ errors: [] });
  const print = jest.fn();
  await operator.stack.withState((contextOf, [{ urn }]) =>
    printForeignCordons({ print }, contextOf(urn), ["kw1", "kw2"]),
  );
  expect(print.mock.calls).toEqual([[expect.stringMatching(/^kw2 .*\n +kubectl uncordon kw2$/)]]);
});

test("a VM outside the cluster restarts alone", async () => {
  const site = { ...THREE, "vms.kw1.role": undefined };
  const operator = await operatorOf(site);
  expect(await restart(operator, "kw1")).toMatchObject({
    plan: { clusterLines: [] },
    events: ["kw1"],
    errors: [],
  });
  await operator.expectEmptyPreview(site);
});

test("no controller restarts while another is down, unless that one goes first", async () => {
  const operator = await operatorOf(THREE);
  operator.machines.vm("kc3").isIdle = true;
  await expect(restart(operator, "kc1")).rejects.toThrow(/kc1 cannot restart now: .*kc3/);
  expect(await restart(operator, "kc1", "kc3")).toMatchObject({ events: ["kc3", "kc1"] });
  await operator.expectEmptyPreview(THREE);
});

test("the only controller restarts also while its API is down", async () => {
  const operator = await operatorOf(ONE);
  operator.machines.vm("kc1").isIdle = true;
  await expect(restart(operator, "kw1")).rejects.toThrow("kw1 cannot restart now");
  expect(await restart(operator, "kc1")).toMatchObject({ events: ["kc1"], errors: [] });
});

test("after a member that does not come back, no other restarts", async () => {
  const operator = await operatorOf(THREE);
  const answer = operator.machines.answer.bind(operator.machines);
  jest.spyOn(operator.machines, "answer").mockImplementation((host, script, ...rest) => {
    if (script === "microvm-apply") operator.machines.vm("kc1").isBroken = true;
    return answer(host, script, ...rest);
  });
  const { events, errors } = await restart(operator, "kc1", "kc2", "kw1");
  expect(events).toEqual(["kc1"]);
  expect(errors?.join("\n")).toContain("kc2: other controllers are not healthy: kc1");
});

test("after a restart that fails, the others are skipped", async () => {
  const operator = await operatorOf(THREE);
  operator.machines.failing.add("microvm-apply");
  expect((await restart(operator, "kc1", "kc2", "kw1")).errors).toEqual([
    expect.stringContaining("microvm-apply has failed"),
    expect.stringContaining("kc2: skipped: the change of kc1 failed"),
  ]);
});

test("a pod that forbids the drain refuses the restart", async () => {
  const operator = await operatorOf(members("kc1", "kw1", "kw2"));
  const bare = pod("debug", { controller: undefined });
  jest.spyOn(KubeClient.prototype, "listPods").mockResolvedValue([bare]);
  await expect(restart(operator, "kw1")).rejects.toThrow("kw1 cannot be drained");
});

test("the plan says if the restart activates what an earlier up has only installed", async () => {
  const site = { ...ONE, "vms.kw1.updatePolicy": "onNextBoot" };
  const operator = await operatorOf(site);
  const larger = { ...site, "vms.kw1.memory": "3GiB" };
  await operator.up(larger);
  const { plan } = await restart(operator, "kw1", "kc1");
  expect(plan?.stages.flat().map(({ name, isStale }) => [name, isStale])).toEqual([
    ["kc1", false],
    ["kw1", true],
  ]);
  expect(operator.machines.vm("kw1").booted).toBe(operator.machines.vm("kw1").runner);
  await operator.expectEmptyPreview(larger);
});

test("a change that a failed up has not installed stays pending", async () => {
  const site = { ...THREE, "vms.kw1.role": undefined };
  const operator = await operatorOf(site);
  const { runner } = operator.machines.vm("kw1");
  const larger = { ...site, "vms.kw1.memory": "3GiB" };
  operator.machines.failing.add("microvm-apply");
  await expect(operator.up(larger)).rejects.toThrow("microvm-apply has failed");
  operator.machines.failing.clear();
  expect(await restart(operator, "kw1")).toMatchObject({ events: ["kw1"], errors: [] });
  expect(operator.machines.vm("kw1").booted).toBe(runner);
});

test("an imported member keeps its system", async () => {
  const operator = await foreign(ONE, "kc1", "kw1");
  await operator.up(importing(ONE, "kc1", "kw1"));
  const { runner } = operator.machines.vm("kw1");
  expect(await restart(operator, "kw1")).toMatchObject({ events: ["kw1 (kw1 cordoned)"] });
  expect(operator.machines.vm("kw1").booted).toBe(runner);
});

test("a member that is off starts, unless the site stops it", async () => {
  const site = { ...members("kc1", "kw1", "kw2"), "cluster.maxUnavailable": 2 };
  const operator = await operatorOf(site);
  operator.machines.vm("kw2").booted = undefined;
  expect(await restart(operator, "kw2")).toMatchObject({ events: ["kw2"], errors: [] });
  await operator.up({ ...site, "vms.kw1.running": false });
  await expect(restart(operator, "kw1")).rejects.toThrow("kw1 is stopped by the site");
});
