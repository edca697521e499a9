/** The remedies of `restore` that require an `up` while the cluster has no data or no quorum. */
import { Readable } from "node:stream";
import { errorText } from "../../../src/base/errors";
import { planClusterRestore, restoreCluster } from "../../../src/recovery/provider/restore";
import { fingerprint } from "../../grpc/scriptedCluster";
import { ONE, THREE, foreign, importing, operatorOf } from "../../remedies/cluster/common";
import type { ClusterOperator } from "../../remedies/cluster/operator";
import { ipOf, members } from "../../remedies/cluster/site";
import type { Site } from "../../remedies/cluster/site";
import { followProcedure } from "../../remedies/follow";
import type { Step } from "../../remedies/follow";

afterEach(() => jest.restoreAllMocks());

/** Restores a backup that this controller has made. */
const restore = (operator: ClusterOperator, maker: string): Promise<void> =>
  operator.stack.command(async (_, context) => {
    const origin = { cluster: "production", address: ipOf(maker), caFingerprint: fingerprint };
    const plan = await planClusterRestore(context, origin, fingerprint);
    await restoreCluster(context, plan, () => Readable.from(["archive"]));
  });

/** The refusal of the restore, an `up` that passes its preview and fails, `restore` and `up`. */
const steps = (
  operator: ClusterOperator,
  says: string,
  site: Site,
  maker = "kc1",
): Step<Site>[] => [
  async () => {
    expect(await restore(operator, maker).catch(errorText)).toContain(says);
    await operator.preview(site);
    expect(await operator.refusal(site)).toMatch(/no controller (has data|of the cluster answers)/);
  },
  () => restore(operator, maker),
  site,
];

describe("after the loss of all data", () => {
  test("the controller that made the backup is added", async () => {
    const operator = await operatorOf(ONE);
    operator.machines.loseData("kc1");
    await followProcedure(
      operator,
      steps(operator, "Add a controller with", { ...ONE, ...members("kc2") }, "kc2"),
    );
    expect([...operator.machines.api.etcd.keys()]).toEqual(["kc2", "kc1"]);
  });

  test("the VM of the controller is started", async () => {
    const operator = await operatorOf(ONE);
    operator.machines.loseData("kc1");
    operator.machines.vm("kc1").booted = undefined;
    await followProcedure(operator, steps(operator, "Run pulumi-microvm up to start the VM", ONE));
  });

  test.each([
    ["alone", {}],
    ["with another change", members("kw2")],
  ])("a maintenance ends %s", async (_, change) => {
    const site = { ...ONE, "vms.kc1.hypervisor": "hv2" };
    const operator = await operatorOf(site);
    await operator.up({ ...site, "hypervisors.hv2.maintenance": true });
    operator.machines.loseData("kc1");
    await followProcedure(
      operator,
      steps(operator, "end the maintenance first", { ...site, ...change }),
    );
  });

  test("an imported controller gets our system", async () => {
    const operator = await foreign(ONE, "kc1", "kw1");
    await operator.up(importing(ONE, "kc1", "kw1"));
    operator.machines.loseData("kc1");
    await followProcedure(
      operator,
      steps(operator, "run pulumi-microvm up to install its system", importing(ONE, "kw1")),
    );
  });
});

test("after the loss of the quorum, imported controllers get our system", async () => {
  const controllers = ["kc1", "kc2", "kc3"];
  const operator = await foreign(THREE, ...controllers, "kw1");
  await operator.up(importing(THREE, ...controllers, "kw1"));
  for (const name of ["kc2", "kc3"]) operator.machines.loseData(name);
  await followProcedure(
    operator,
    steps(operator, "run pulumi-microvm up to install its system", importing(THREE, "kw1")),
  );
});
