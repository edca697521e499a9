/** A cluster that is down, is full, or was destroyed: what a preview says, and `up` does. */
import { ONE, THREE, each, operatorOf } from "../../remedies/cluster/common";
import { ipOf } from "../../remedies/cluster/site";
import { followProcedure, followRemedy } from "../../remedies/follow";

afterEach(() => jest.restoreAllMocks());

const CONTROLLERS = ["kc1", "kc2", "kc3"];

describe("a disk", () => {
  test.each([
    ["kc1", [90, 1], "kc1: its disk /var is nearly full: it runs out of space"],
    ["kc1", [1, 100], "kc1: its disk /var is full: no inodes left"],
    ["kc3", [100, 1], "kc3: its disk /var is full: no space left. Without room, etcd"],
    ["kw1", [86, 1], "kw1: its disk /var is nearly full: it runs out of space"],
  ] as const)("of %s at %j percent is a warning, and no change", async (name, used, text) => {
    const operator = await operatorOf(THREE);
    operator.machines.disk("kc2").used = [84, 84];
    operator.machines.disk(name).used = used;
    await operator.expectEmptyPreview(THREE);
    expect(operator.stack.warnings).toEqual([expect.stringContaining(text)]);
  });

  test("that only the kubelet reports is a warning too", async () => {
    const operator = await operatorOf(ONE);
    operator.machines.api.pressed.add("kw1");
    await operator.expectEmptyPreview(ONE);
    expect(operator.stack.warnings).toEqual([expect.stringMatching(/^kw1: .* DiskPressure/)]);
  });

  test("that has stopped the API is the error of up", async () => {
    const operator = await operatorOf(ONE);
    const { machines } = operator;
    const fill = (isFull: boolean): void => {
      machines.disk("kc1").used = [isFull ? 100 : 50, 1];
      machines.vm("kc1").isBroken = isFull;
      machines.failing[isFull ? "add" : "delete"]("k0s-found");
    };
    fill(true);
    await followRemedy(operator, {
      refused: ONE,
      says: ["kc1: k0s does not come up, because its disk /var is full", "Delete files there"],
      steps: [() => fill(false), ONE],
    });
  });
});

describe("a preview waits only once", () => {
  test.each([
    ["one controller is frozen", ["kc1", ipOf("kc1")]],
    ["all controllers are frozen", [...CONTROLLERS, ...CONTROLLERS.map(ipOf)]],
    ["all APIs hang", CONTROLLERS.map(ipOf)],
  ])("if %s", async (_, hanging) => {
    const operator = await operatorOf(THREE);
    for (const one of hanging) operator.machines.hanging.add(one);
    expect((await operator.preview(THREE)).join()).toContain("K0sNode kc1");
    expect(operator.waitedSeconds).toBeLessThanOrEqual(40);
  });
});

describe("one up waits for an API", () => {
  test.each([
    ["whose VM it starts", ONE, ["kc1"], "kc1: the VM does not run: up starts it, and waits"],
    ["whose quorum it starts", THREE, ["kc2", "kc3"], "kc3: the VM does not run: up starts it"],
    ["that is starting", ONE, [], "its API does not answer: up waits for it"],
  ])("%s", async (_, site, stopped, text) => {
    const operator = await operatorOf(site);
    for (const name of stopped) operator.machines.vm(name).booted = undefined;
    operator.machines.api.isStarting = true;
    expect(await operator.explanation(site)).toContain(text);
    await followProcedure(operator, [site]);
  });

  test("so the preview shows no later step as blocked", async () => {
    const operator = await operatorOf(ONE);
    operator.machines.vm("kc1").booted = undefined;
    const site = { ...ONE, "vms.kw1.memory": "3GiB" };
    expect(await operator.explanation(site)).toContain("1. kw1 changes");
    await followProcedure(operator, [site]);
  });
});

describe.each([
  ["a destroy", { cluster: undefined }],
  [
    "the removal of all roles",
    { ...ONE, ...each(["kc1", "kw1"], "role", undefined), cluster: undefined },
  ],
])("the preview after %s", (_, ended) => {
  test.each([
    [[], /1\. kc1, kw1 resume the previous cluster with their data[^\n]*$/],
    [["kw1"], /1\. kc1 resumes the previous cluster.*\n2\. kw1 joins/],
    [["kc1", "kw1"], /1\. kc1 creates the cluster.*\n2\. kw1 joins/],
  ])("says what up does if %j lost their data", async (lost, text) => {
    const operator = await operatorOf(ONE);
    const { machines } = operator;
    const member = machines.api.etcd.get("kc1");
    await operator.up(ended);
    for (const name of lost) machines.loseData(name);
    expect(await operator.explanation(ONE)).toMatch(text);
    await followProcedure(operator, [ONE]);
    expect(machines.api.etcd.get("kc1") === member).toBe(lost.length < 2);
  });
});

describe("the preview of kept data", () => {
  test("refuses another version, and warns of workers without their controller", async () => {
    const operator = await operatorOf(ONE);
    await operator.up({ cluster: undefined });
    await expect(operator.preview({ ...ONE, "cluster.k0sVersion": "1.37" })).rejects.toThrow(
      "was stopped with k0s v1.36",
    );
    operator.machines.loseData("kc1");
    await operator.preview(ONE);
    expect(operator.stack.warnings.join()).toContain("data of a previous cluster is on kw1");
  });
});
