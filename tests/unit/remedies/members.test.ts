/** The remedies for members of a cluster, each followed to an empty preview. */
import { KubeClient } from "../../../src/clients/kube/client";
import { ONE, THREE, each, operatorOf } from "../../remedies/cluster/common";
import { ipOf, members } from "../../remedies/cluster/site";
import { followRemedy } from "../../remedies/follow";
import { pod } from "../provider/clusterStandIns";

afterEach(() => jest.restoreAllMocks());

const TWO_WORKERS = members("kc1", "kw1", "kw2");
const NEW_IP = "198.18.0.77";

describe("a member", () => {
  test.each([
    ["kw1", "controller"],
    ["kc3", "worker"],
  ])("leaves and joins for another role: %s as %s", async (name, role) => {
    const first = { ...THREE, "vms.kw1.labels": { a: "b" } };
    const without = {
      ...first,
      [`vms.${name}.role`]: undefined,
      [`vms.${name}.labels`]: undefined,
    };
    const wanted = { ...without, [`vms.${name}.role`]: role };
    const operator = await operatorOf(first);
    await followRemedy(operator, {
      refused: wanted,
      says: ["would change its role", "run up, then set the new role"],
      steps: [without, wanted],
    });
    expect(operator.machines.api.etcd.has(name)).toBe(role === "controller");
    expect(operator.machines.api.nodes.has(name)).toBe(role === "worker");
  });

  test.each([
    ["kw1", "ip", NEW_IP],
    ["kw1", "hostName", "other"],
    ["kc3", "ip", NEW_IP],
    ["kc3", "hostName", "other"],
  ])("leaves and joins for another identity: %s, %s", async (name, key, value) => {
    const wanted = { ...THREE, [`vms.${name}.${key}`]: value };
    await followRemedy(await operatorOf(THREE), {
      refused: wanted,
      says: ["cannot be changed", "Then set the new value"],
      steps: [{ ...THREE, [`vms.${name}.role`]: undefined }, wanted],
    });
  });

  test("that is the endpoint hands it over before it gets another ip", async () => {
    const moved = { ...THREE, "cluster.api.endpoint": ipOf("kc2") };
    await followRemedy(await operatorOf(THREE), {
      refused: { ...THREE, "vms.kc1.ip": NEW_IP, "cluster.api.endpoint": NEW_IP },
      says: [`set cluster.api.endpoint: ${ipOf("kc2")}`, "and set them again with the new value"],
      steps: [moved, { ...moved, "vms.kc1.role": undefined }, { ...moved, "vms.kc1.ip": NEW_IP }],
    });
  });

  test("that is the only controller becomes a worker after another has joined", async () => {
    const two = { ...ONE, ...members("kc2"), "cluster.api.endpoint": ipOf("kc2") };
    const wanted = { ...two, "vms.kc1.role": "worker" };
    await followRemedy(await operatorOf(ONE), {
      refused: wanted,
      says: ["Keep its role until another controller has joined"],
      steps: [two, { ...two, "vms.kc1.role": undefined }, wanted],
    });
  });

  test("with the host name of a stranger gets another", async () => {
    const operator = await operatorOf(ONE);
    operator.machines.api.nodes.set("kw2", { address: NEW_IP, version: "v1.36.3+k0s" });
    await followRemedy(operator, {
      refused: TWO_WORKERS,
      says: [`already used by ${NEW_IP}`, "Set another hostName"],
      steps: [{ ...TWO_WORKERS, "vms.kw2.hostName": "other" }],
    });
  });

  test.each([
    ["kw2 cannot join", members("kc1", "kw1"), TWO_WORKERS],
    ["kw1 cannot be drained", TWO_WORKERS, { ...TWO_WORKERS, "vms.kw1.restart": "1" }],
  ])("changes after the alarm of etcd is disarmed: %s", async (what, first, wanted) => {
    const operator = await operatorOf(first);
    const { alarms } = operator.machines;
    alarms.add("NOSPACE");
    await followRemedy(operator, {
      refused: wanted,
      says: [`${what} while etcd of production has the alarm NOSPACE`, "disarm the alarm"],
      steps: [() => alarms.clear(), wanted],
    });
  });

  const [UPGRADE, NODE] = [
    { "cluster.k0sVersion": "1.37" },
    { "vms.kc1.role": "controller+worker" },
  ];
  const [LIVE, RESTART] = [{ "vms.kc1.updatePolicy": "live" }, { "vms.kc1.restart": "1" }];

  test.each([
    [UPGRADE, LIVE],
    [UPGRADE, RESTART],
    [NODE, LIVE],
    [NODE, RESTART],
  ])("with onNextBoot gets its change now: %j, %j", async (change, remedy) => {
    const first = { ...ONE, "vms.kc1.updatePolicy": "onNextBoot" };
    await followRemedy(await operatorOf(first), {
      refused: { ...first, ...change },
      says: ["Set updatePolicy: live for kc1, or change its `restart`"],
      steps: [{ ...first, ...change, ...remedy }],
    });
  });

  test("whose pods end slowly is drained with a longer limit", async () => {
    const operator = await operatorOf(TWO_WORKERS);
    // Its pod ends 50 minutes after the eviction: later than the time limit of a `K0sNode`.
    let endsAt = Infinity;
    jest.spyOn(KubeClient.prototype, "evict").mockImplementation(() => {
      endsAt = Math.min(endsAt, Date.now() + 50 * 60_000);
      return Promise.resolve();
    });
    jest
      .spyOn(KubeClient.prototype, "listPods")
      .mockImplementation(() => Promise.resolve(Date.now() < endsAt ? [pod("slow")] : []));
    const wanted = { ...TWO_WORKERS, "vms.kw1.restart": "1" };
    await followRemedy(operator, {
      refused: wanted,
      says: ["the drain did not end in 600 s", "raise cluster.drain.timeout"],
      steps: [{ ...wanted, "cluster.drain.timeout": "1h" }],
    });
  });
});

describe("running: false", () => {
  test("is removed from one of two controllers of three", async () => {
    await followRemedy(await operatorOf(THREE), {
      refused: { ...THREE, ...each(["kc2", "kc3"], "running", false) },
      says: ["kc2 and kc3 would be stopped", "emove `running: false` of a controller"],
      steps: [{ ...THREE, "vms.kc3.running": false }],
    });
  });

  test.each([
    ["a restart", { "vms.kw1.restart": "1" }],
    ["a join", members("kw2")],
    ["a leave", { "vms.kw1": undefined }],
    ["an upgrade", { "cluster.k0sVersion": "1.37" }],
  ])("of the only controller is suspended for %s", async (_, change) => {
    const operator = await operatorOf(ONE);
    await operator.up({ ...ONE, "vms.kc1.running": false });
    const wanted = { ...ONE, ...change, "vms.kc1.running": false };
    await followRemedy(operator, {
      refused: wanted,
      says: ["Remove running: false of kc1, and run up. Then set it again"],
      steps: [{ ...ONE, ...change }, wanted],
    });
  });

  test("stops the only controller although its API is down and a worker has drift", async () => {
    const operator = await operatorOf(ONE);
    const { machines, stack } = operator;
    machines.vm("kw1").isBroken = true;
    await stack.refresh();
    machines.vm("kc1").isBroken = true;
    const stopped = { ...ONE, "vms.kc1.running": false };
    await operator.up(stopped);
    expect(machines.vm("kc1").booted).toBeUndefined();
    await operator.expectEmptyPreview(stopped);
    expect(await operator.preview(ONE)).toContain("K0sNode kw1: status");
  });
});

describe("a member that is down", () => {
  test.each([
    ["a restart", { "vms.kc2.restart": "1" }, "repair them first, or remove them from the site"],
    ["a join", members("kc4"), "start kc3, or remove it from the site"],
  ])("is removed from the site for %s", async (_, change, remedy) => {
    const operator = await operatorOf(THREE);
    const first = { ...THREE, "vms.kc3.running": false };
    await operator.up(first);
    await followRemedy(operator, {
      refused: { ...first, ...change },
      says: [remedy],
      steps: [{ ...members("kc1", "kc2", "kw1"), ...change }],
    });
    expect(operator.machines.api.etcd.has("kc3")).toBe(false);
  });

  test("and has no vote yet is removed from the site for a join", async () => {
    const operator = await operatorOf(ONE);
    const { machines } = operator;
    const two = { ...ONE, ...members("kc2") };
    const admit = jest.spyOn(machines.api, "admit").mockImplementationOnce(() => {
      machines.api.etcd.set("kc2", { address: ipOf("kc2"), id: "2", isLearner: true });
    });
    expect(await operator.refusal(two)).toContain("waiting until it votes in etcd");
    admit.mockRestore();
    await followRemedy(operator, {
      refused: { ...two, ...members("kc3"), "vms.kc2.running": false },
      says: ["until kc2 has its vote", "or remove it from the site"],
      steps: [{ ...ONE, ...members("kc3") }],
    });
  });

  test("lets another change with a higher maxUnavailable", async () => {
    const first = { ...TWO_WORKERS, "vms.kw2.hypervisor": "hv2" };
    const operator = await operatorOf(first);
    operator.machines.vm("kw2").isBroken = true;
    const wanted = { ...first, "vms.kw1.restart": "1" };
    await followRemedy(operator, {
      refused: wanted,
      says: ["kw2 is down already", "raise cluster.maxUnavailable (1)"],
      steps: [
        async () => {
          // The up fails only for the member that is down.
          const raised = { ...wanted, "cluster.maxUnavailable": 2 };
          expect(await operator.refusal(raised)).toMatch(/^kw2: timed out/);
          expect(operator.machines.vm("kw1").record).toContain('"restart":"1"');
          operator.machines.vm("kw2").isBroken = false;
        },
        { ...wanted, "cluster.maxUnavailable": 2 },
      ],
    });
  });
});
