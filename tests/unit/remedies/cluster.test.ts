/** The remedies for a whole cluster, each followed to an empty preview. */
import { backUpCluster } from "../../../src/backups/provider/backups";
import { errorText } from "../../../src/base/errors";
import { fingerprint } from "../../grpc/scriptedCluster";
import { ONE, THREE, each, operatorOf } from "../../remedies/cluster/common";
import { BALANCER } from "../../k0s/machines";
import { ClusterOperator } from "../../remedies/cluster/operator";
import { ipOf, members } from "../../remedies/cluster/site";
import type { Site } from "../../remedies/cluster/site";
import { followProcedure, followRemedy } from "../../remedies/follow";

afterEach(() => jest.restoreAllMocks());

const NO_ROLES = { ...ONE, ...each(["kc1", "kw1"], "role", undefined), cluster: undefined };
const UPGRADE = { "cluster.k0sVersion": "1.37" };

describe("a new cluster", () => {
  test("is created without caFingerprint", async () => {
    await followRemedy(new ClusterOperator(), {
      refused: { ...ONE, "cluster.caFingerprint": fingerprint },
      says: ["To create a new cluster, remove cluster.caFingerprint"],
      steps: [ONE],
    });
  });

  test.each([
    ["runs", {}],
    ["has no role", { "vms.kc3.running": false, "vms.kc3.role": undefined }],
  ])("waits until a stopped controller %s", async (_, remedy) => {
    await followRemedy(new ClusterOperator(), {
      refused: { ...THREE, "vms.kc3.running": false },
      says: ["kc3: the VM does not run", "Start these VMs first", "or remove their roles"],
      steps: [{ ...THREE, ...remedy }],
    });
  });

  test.each([
    ["is back", {}],
    ["is forgotten", { "hypervisors.hv2.forget": true }],
  ])("waits until a hypervisor in maintenance %s", async (_, remedy) => {
    await followRemedy(new ClusterOperator(), {
      refused: { ...ONE, "hypervisors.hv2.maintenance": true },
      says: ["End the maintenance first. If hv2 is gone for good, set forget: true"],
      steps: [{ ...ONE, ...remedy }],
    });
  });

  test.each([
    ["the flake", { flakeK0s: "1.36" }],
    ["the site", UPGRADE],
  ])("gets one version of k0s by a change of %s", async (_, remedy) => {
    await followRemedy(new ClusterOperator(), {
      refused: { ...ONE, flakeK0s: "1.37" },
      says: ["change the k0s of the flake or cluster.k0sVersion"],
      steps: [{ ...ONE, flakeK0s: "1.37", ...remedy }],
    });
  });
});

describe("a cluster", () => {
  test.each([
    ["stays", ONE],
    ["ends", NO_ROLES],
  ])("whose section is missing %s", async (_, site) => {
    await followRemedy(await operatorOf(ONE), {
      refused: { ...ONE, cluster: undefined },
      says: ["Restore cluster; to remove the cluster, remove the roles too"],
      steps: [site],
    });
  });

  test.each([
    ["stays", ONE],
    ["ends", NO_ROLES],
  ])("without a controller in the site %s", async (what, site) => {
    const operator = await operatorOf(ONE);
    await followRemedy(operator, {
      refused: { ...ONE, "vms.kc1.role": undefined },
      says: ["set role: controller", "to remove a cluster, remove cluster, gitops, and all roles"],
      steps: [site],
    });
    expect(operator.machines.running()).toHaveLength(what === "ends" ? 0 : 2);
  });

  test("that is missing in the state is recorded again before it ends", async () => {
    const operator = await operatorOf(ONE);
    operator.stack.state.delete("K0sCluster cluster");
    await followRemedy(operator, {
      refused: NO_ROLES,
      says: ["configuration has no cluster", "Set `cluster` and the roles in the site again"],
      steps: [ONE, NO_ROLES],
    });
  });

  test("whose only controller has lost its data is refused in the preview, and ends", async () => {
    const operator = await operatorOf(ONE);
    operator.machines.loseData("kc1");
    const lost = "no controller has data of the cluster";
    await expect(operator.preview(ONE)).rejects.toThrow(lost);
    await followRemedy(operator, {
      refused: ONE,
      says: [lost, "#end-the-cluster-and-keep-the-vms"],
      steps: [NO_ROLES],
    });
  });

  test("is backed up for an upgrade", async () => {
    const operator = await operatorOf(ONE);
    // A backup of today does not replace that one.
    await operator.stack.command(backUpCluster);
    await operator.up({ ...ONE, ...UPGRADE });
    expect(operator.machines.backups).toEqual(["hv1", "hv1"]);
  });

  test("without a key for backups is upgraded only with one", async () => {
    const keyless = { ...ONE, "cluster.backup": undefined };
    const operator = await operatorOf(keyless);
    const remedy = "set cluster.backup.recipients";
    expect(await operator.stack.command(backUpCluster).catch(errorText)).toContain(remedy);
    await followRemedy(operator, {
      refused: { ...keyless, ...UPGRADE },
      says: ["cannot be upgraded without a backup", remedy],
      steps: [{ ...ONE, ...UPGRADE }],
    });
    expect(operator.machines.backups).toEqual(["hv1"]);
  });

  test.each([
    ["is back", {}],
    ["is forgotten", { "hypervisors.hv2.forget": true }],
  ])("is upgraded when the hypervisor of a controller %s", async (what, remedy) => {
    const first = { ...THREE, "vms.kc3.hypervisor": "hv2" };
    const operator = await operatorOf(first);
    if (what === "is forgotten") operator.machines.silent.add("hv2");
    await followRemedy(operator, {
      refused: { ...first, ...UPGRADE, "hypervisors.hv2.maintenance": true },
      says: ["End the maintenance first. If hv2 is gone for good, set forget: true"],
      steps: [{ ...first, ...UPGRADE, ...remedy }],
    });
  });
});

describe("an older version", () => {
  test("returns for the systems, and for k0s if no member has run the new one", async () => {
    const operator = await operatorOf(ONE);
    const systems = () => operator.machines.running().map(({ toplevel }) => toplevel);
    const before = systems();
    await followProcedure(operator, [
      { ...ONE, flakeLock: "newer" },
      () => expect(systems().filter((one) => before.includes(one))).toEqual([]),
      ONE,
      // The upgrade is recorded, but ends before the first member restarts.
      async () => {
        operator.machines.failing.add("microvm-apply");
        expect(await operator.refusal({ ...ONE, ...UPGRADE })).toContain(
          "microvm-apply has failed",
        );
        const { inputs } = operator.stack.state.get("K0sCluster cluster") ?? {};
        expect(inputs).toMatchObject({ members: { kc1: { k0sVersion: "1.37.3+k0s.2" } } });
        operator.machines.failing.clear();
      },
      ONE,
    ]);
    expect(systems()).toEqual(before);
  });
});

describe("without node-local load balancing", () => {
  const DIRECT = { ...ONE, "cluster.nodeLocalLoadBalancing": false };

  test("a new endpoint gets into the certificates first", async () => {
    const wanted = { ...DIRECT, "cluster.api.endpoint": BALANCER };
    const sans = { "cluster.api.sans": [BALANCER] };
    await followRemedy(await operatorOf(DIRECT), {
      refused: wanted,
      says: [`Revert the change, add ${BALANCER} to cluster.api.sans`],
      steps: [
        { ...DIRECT, ...sans },
        { ...wanted, ...sans },
      ],
    });
  });

  test.each([
    ["a restart", {}, {}],
    ["onNextBoot", { "vms.kc1.updatePolicy": "onNextBoot" }, { "vms.kc1.restart": "sans" }],
  ])("the three steps lead to a new endpoint, with %s", async (_, policy, restart) => {
    const operator = await operatorOf({ ...DIRECT, ...policy });
    const first = { ...DIRECT, ...policy, ...restart, "cluster.api.sans": [BALANCER] };
    const api = { endpoint: BALANCER, sans: [BALANCER, ipOf("kc1")] };
    const second = { ...first, "cluster.api": api };
    const { nodes } = operator.machines.api;
    await followProcedure(operator, [
      first,
      second,
      { ...second, "vms.kw1.role": undefined },
      () => expect(nodes.size).toBe(0),
      second,
    ]);
    expect([...nodes.keys()]).toEqual(["kw1"]);
    expect(operator.stack.state.get("K0sCluster cluster")?.inputs["endpoint"]).toBe(BALANCER);
  });

  test("the old endpoint stays in the certificates", async () => {
    const wanted = { ...DIRECT, "cluster.api.endpoint": ipOf("kc1") };
    await followRemedy(await operatorOf({ ...DIRECT, "cluster.api.endpoint": BALANCER }), {
      refused: wanted,
      says: ["its workers would lose the API", `Add ${BALANCER} to cluster.api.sans`],
      steps: [{ ...wanted, "cluster.api.sans": [BALANCER] }],
    });
  });
});

describe("the retained data of a destroyed cluster", () => {
  async function ended(site: Site): Promise<ClusterOperator> {
    const operator = await operatorOf(site);
    await operator.up({ cluster: undefined, vms: {} });
    return operator;
  }

  test("resumes with its networks", async () => {
    await followRemedy(await ended(ONE), {
      refused: { ...ONE, "cluster.network.pods": "10.32.0.0/16" },
      says: ["Set in the site: cluster.network.pods: 10.244.0.0/16"],
      steps: [{ ...ONE, "cluster.network.pods": "10.244.0.0/16" }],
    });
  });

  test("resumes with its minor version", async () => {
    await followRemedy(await ended(ONE), {
      refused: { ...ONE, ...UPGRADE },
      says: ['Set cluster.k0sVersion: "1.36" in the site, and run up. Then upgrade.'],
      steps: [ONE, { ...ONE, ...UPGRADE }],
    });
  });

  test("resumes with all its controllers", async () => {
    const fewer = members("kc1", "kc2", "kw1");
    await followRemedy(await ended(THREE), {
      refused: fewer,
      says: [`not in the site: ${ipOf("kc3")}`, "Add them to the site as controllers"],
      steps: [THREE, fewer],
    });
  });
});

test("the preview says that the volumes stay retained with retainVolumes: false", async () => {
  const operator = await operatorOf(ONE);
  const site = { ...ONE, "cluster.retainVolumes": false };
  await operator.preview(site);
  expect(operator.stack.warnings.join("\n")).toMatch(/stay so\n.*#stop-retaining-volumes/);
  await followProcedure(operator, [site]);
});
