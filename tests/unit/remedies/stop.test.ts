/** `cluster.running: false`: the order of a stop, what waits meanwhile, and interrupted runs. */
import { ProviderError } from "../../../src/base/errors";
import { ONE, THREE, each, foreign, importing, operatorOf } from "../../remedies/cluster/common";
import { ClusterOperator } from "../../remedies/cluster/operator";
import { members } from "../../remedies/cluster/site";
import { followProcedure, followRemedy } from "../../remedies/follow";

afterEach(() => jest.restoreAllMocks());

const OFF = { "cluster.running": false };
const SITE = {
  ...THREE,
  ...members("kw2"),
  "vms.kw2.hypervisor": "hv2",
  "vms.kc3.role": "controller+worker",
};
const STOPPED = { ...SITE, ...OFF };
const STEPS = [
  ...["kc3", "kw1", "kw2", "kc3", "kw1", "kw2"].map((name) => `k0s-end-clients ${name}`),
  ...["kc3", "kw1", "kw2"].map((name) => `k0s-end-containers ${name}`),
  ...["kw1", "kw2", "kc1", "kc2", "kc3"].map((name) => `microvm-stop ${name}`),
];

/** Collects the steps of a stop. The operation `failing` fails once. */
function watch({ machines }: ClusterOperator, failing = ""): string[] {
  const steps: string[] = [];
  const toFail = new Set([failing]);
  const answer = machines.answer.bind(machines);
  jest.spyOn(machines, "answer").mockImplementation((name, script, parameters, isQuestion) => {
    const step = `${script} ${parameters["name"] ?? name}`;
    if (toFail.delete(step)) throw new ProviderError("operation", `${step} has failed`);
    if (STEPS.includes(step)) steps.push(step);
    return answer(name, script, parameters, isQuestion);
  });
  return steps;
}

/** The VMs that run, or would start with their host. */
const awake = ({ machines }: ClusterOperator): string[] =>
  [...machines.vms].flatMap(([name, vm]) => (vm.booted !== undefined || vm.autostart ? name : []));

test("one up stops all members in the order of its preview, and one starts them", async () => {
  const operator = await operatorOf(SITE);
  const { etcd, nodes } = operator.machines.api;
  const before = JSON.stringify([...etcd, ...nodes]);
  expect((await operator.explanation(STOPPED)).split("\n").slice(1, 4)).toEqual([
    "1. the pods on kc3, kw1, kw2 end without a drain, their storage last",
    "2. kw1, kw2 stop",
    "3. kc1, kc2, kc3 stop",
  ]);
  const steps = watch(operator);
  await followProcedure(operator, [STOPPED]);
  expect(steps).toEqual(STEPS);
  expect(awake(operator)).toEqual([]);
  expect(operator.waitedSeconds).toBe(0);
  expect(await operator.explanation(SITE)).toMatch(
    /^cluster production:\n1\. kc1, kc2, kc3, kw1, kw2 start with their data: .* 0 -> 3 of 3.*$/,
  );
  await followProcedure(operator, [SITE]);
  expect(operator.machines.running()).toHaveLength(5);
  expect(JSON.stringify([...etcd, ...nodes])).toBe(before);
});

test("no member asks the API that the same run has stopped", async () => {
  const operator = await operatorOf(SITE);
  const steps = watch(operator);
  const { api } = operator.machines;
  const answer = api.answer.bind(api);
  jest.spyOn(api, "answer").mockImplementation((address, request) => {
    if (steps.length > 0) steps.push(request.path);
    return answer(address, request);
  });
  await operator.up(STOPPED);
  expect(steps).toEqual(STEPS);
});

test("a node whose pods cannot be ended shuts down while the storage still runs", async () => {
  const operator = await operatorOf(SITE);
  const steps = watch(operator, "k0s-end-clients kw2");
  await operator.up(STOPPED);
  expect(steps.slice(2, 4)).toEqual(["microvm-stop kw2", "k0s-end-clients kc3"]);
  expect(awake(operator)).toEqual([]);
});

describe.each([
  ["stopped", STOPPED, 0],
  ["running", SITE, 5],
])("one up leads to a %s cluster", (_, site, count) => {
  test.each([
    ["stop", "microvm-stop kw1"],
    ["stop", "microvm-stop kc3"],
    ["stop", "microvm-apply kc2"],
    ["start", "microvm-apply kc2"],
  ])("after a %s has failed at %s", async (verb, step) => {
    const operator = await operatorOf(SITE);
    if (verb === "start") await operator.up(STOPPED);
    watch(operator, step);
    expect(await operator.refusal(verb === "stop" ? STOPPED : SITE)).toContain(step);
    await followProcedure(operator, [site]);
    expect(awake(operator)).toHaveLength(count);
    expect(operator.machines.running()).toHaveLength(count);
  });
});

describe("while the cluster is stopped", () => {
  test.each([
    ["a join", members("kw2"), "kw2"],
    ["a label", { "vms.kw1.labels": { tier: "a" } }, "kw1"],
    ["a role", { "vms.kc1.role": "controller+worker" }, "kc1"],
    ["an upgrade", { "cluster.k0sVersion": "1.37" }, "kc1"],
  ])("%s waits for the start", async (_, change, name) => {
    const operator = await operatorOf(ONE);
    const refused = { ...ONE, ...change, ...OFF };
    await expect(operator.preview(refused)).rejects.toThrow(`${name} cannot change`);
    await operator.up({ ...ONE, ...OFF });
    await followRemedy(operator, {
      refused,
      says: [`${name} cannot change`, "Remove cluster.running: false, and run up"],
      steps: [{ ...ONE, ...change }, refused],
    });
  });

  test("a leave waits until the cluster runs", async () => {
    const operator = await operatorOf(ONE);
    const refused = { ...ONE, "vms.kw1": undefined };
    await operator.up({ ...ONE, ...OFF });
    await expect(operator.preview({ ...refused, ...OFF })).rejects.toThrow("kw1 cannot change");
    await followRemedy(operator, {
      refused,
      says: ["kw1 cannot leave before", "Then remove them"],
      steps: [ONE, refused],
    });
  });

  test("new systems are installed, and the start restarts nothing", async () => {
    const operator = await operatorOf(SITE);
    const changed = { ...SITE, ...each(["kc1", "kw1"], "memory", "3GiB") };
    await followProcedure(operator, [STOPPED, { ...changed, ...OFF }]);
    expect(awake(operator)).toEqual([]);
    expect(await operator.explanation(changed)).not.toContain("2. ");
    await followProcedure(operator, [changed]);
  });

  test("a member that was started by hand is drift, and stops again", async () => {
    const operator = await operatorOf(SITE);
    await operator.up(STOPPED);
    const vm = operator.machines.vm("kw1");
    vm.booted = vm.runner;
    expect(await operator.explanation(STOPPED)).toContain("2. kw1 stops\n");
    await followProcedure(operator, [STOPPED]);
    expect(awake(operator)).toEqual([]);
  });
});

test("a member with its own running: false stays off at the start", async () => {
  const operator = await operatorOf(SITE);
  await followProcedure(operator, [
    STOPPED,
    { ...SITE, ...each(["kc2", "kw1"], "running", false) },
  ]);
  expect(awake(operator).sort()).toEqual(["kc1", "kc3", "kw2"]);
});

test("running: false of the only controller drains it, and leaves the workers", async () => {
  const site = { ...ONE, "vms.kc1.role": "controller+worker" };
  const stopped = { ...site, "vms.kc1.running": false };
  const operator = await operatorOf(site);
  expect(await operator.explanation(stopped)).toMatch(/after a drain[^]*other nodes keep running/);
  await followProcedure(operator, [stopped]);
  expect(awake(operator)).toEqual(["kw1"]);
  const { patched } = operator.machines.api.nodes.get("kc1") ?? {};
  expect(patched).toMatchObject({ spec: { unschedulable: true } });
  await followProcedure(operator, [{ ...stopped, ...OFF }, site]);
});

test("the preview names what blocks that drain, and the whole cluster still stops", async () => {
  const site = { ...ONE, "vms.kc1.role": "controller+worker" };
  const stopped = { ...site, "vms.kc1.running": false };
  const operator = await operatorOf(site);
  operator.machines.vm("kw1").booted = undefined;
  expect(await operator.explanation(stopped)).toMatch(/1\. blocked: the pods on kc1.*\n.*kw1/);
  expect(await operator.explanation({ ...site, ...OFF })).not.toContain("blocked");
  await followProcedure(operator, [{ ...site, ...OFF }]);
  expect(awake(operator)).toEqual([]);
});

describe("the stop is refused", () => {
  test("for a new cluster", async () => {
    await followRemedy(new ClusterOperator(), {
      refused: { ...ONE, ...OFF },
      says: ["production is not in the state yet", "Remove cluster.running: false"],
      steps: [ONE, { ...ONE, ...OFF }],
    });
  });

  test("for a member on a host in maintenance, which may follow the stop", async () => {
    const refused = { ...STOPPED, "hypervisors.hv2.maintenance": true };
    await followRemedy(await operatorOf(SITE), {
      refused,
      says: ["kw2 may run on hv2", "End the maintenance of hv2"],
      steps: [STOPPED, refused],
    });
  });

  test("for imported members", async () => {
    const operator = await foreign(ONE, "kc1", "kw1");
    await operator.up(importing(ONE, "kc1", "kw1"));
    await followRemedy(operator, {
      refused: { ...importing(ONE, "kc1", "kw1"), ...OFF },
      says: ["cannot stop kc1 and kw1", "remove import: true"],
      steps: [ONE, { ...ONE, ...OFF }],
    });
  });
});
