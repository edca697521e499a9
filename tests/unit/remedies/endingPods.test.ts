/** Each step that ends pods asks the cluster first: in its plan, and again before it acts. */
import { ProviderError, errorText } from "../../../src/base/errors";
import type { Admission } from "../../../src/clients/kube/admission";
import { KubeClient } from "../../../src/clients/kube/client";
import { NOTHING_CONFIRMED } from "../../../src/contract/confirmation";
import type { DeletedPvc } from "../../../src/contract/deletedPvcs";
import { planRestart, restartVms } from "../../../src/provider/commands/restart";
import { drainHost } from "../../../src/provider/rollout/hostDrain";
import { operatorOf } from "../../remedies/cluster/common";
import type { ClusterOperator } from "../../remedies/cluster/operator";
import { members } from "../../remedies/cluster/site";
import type { Site } from "../../remedies/cluster/site";
import { documented } from "../../troubleshooting";
import { pod } from "../provider/clusterStandIns";

afterEach(() => jest.restoreAllMocks());

const ALONE = members("kc1", "kw1");
const TWO = members("kc1", "kw1", "kw2");
const RESTART = { "vms.kw1.restart": "now" };

const CLAIM: DeletedPvc = { name: "default/data", uid: "1", volume: "pvc-1", isErased: true };
const QUOTA: Admission = { verdict: "refused", by: "quota", message: "full", webhook: undefined };

/** Runs one pod with a PVC on kw1. The test changes what the cluster says about it. */
async function siteWithApp(site: Site) {
  const operator = await operatorOf(site);
  const owner = { apiVersion: "apps/v1", kind: "ReplicaSet", name: "web", uid: "web" };
  let pods = [pod("web-1", { owner, node: "kw1", pvcs: ["data"] })];
  const kube = KubeClient.prototype;
  jest
    .spyOn(kube, "listPods")
    .mockImplementation((node) => Promise.resolve(node === "kw1" ? pods : []));
  const evict = jest
    .spyOn(kube, "evict")
    .mockImplementation(() => Promise.resolve(void (pods = [])));
  const boots = jest.spyOn(operator.machines.api, "register");
  return {
    operator,
    admission: jest.spyOn(kube, "askForReplacement").mockResolvedValue({ verdict: "admitted" }),
    deleted: jest.spyOn(kube, "listDeletedPvcs").mockResolvedValue([]),
    expectUntouched: (): void => {
      expect(evict).not.toHaveBeenCalled();
      expect(boots).not.toHaveBeenCalledWith("kw1");
      expect(operator.machines.vm("kw1").booted).toBeDefined();
    },
  };
}

const DRAINS: [string, Site, Site][] = [
  ["a restart", TWO, { ...TWO, ...RESTART }],
  ["a restart of the only worker", ALONE, { ...ALONE, ...RESTART }],
  ["a stop", TWO, { ...TWO, "vms.kw1.running": false }],
  ["a leave", TWO, { ...TWO, "vms.kw1.role": undefined }],
];
const CLUSTER_STOP = { ...TWO, "cluster.running": false };

test.each(DRAINS)("%s is refused while a pod would not come back", async (_, site, edited) => {
  const { operator, admission, expectUntouched } = await siteWithApp(site);
  admission.mockResolvedValue(QUOTA);
  await expect(operator.preview(edited)).rejects.toThrow(documented("refused replacement"));
  await expect(operator.upWithoutPreview(edited)).rejects.toThrow(/default\/web: full/);
  expectUntouched();
  admission.mockResolvedValue({ verdict: "admitted" });
  await operator.up(edited);
  await operator.expectEmptyPreview(edited);
});

test.each([...DRAINS, ["a stop of the cluster", TWO, CLUSTER_STOP]])(
  "%s names a deleted PVC, and ends its pod only if that is confirmed",
  async (_, site, edited) => {
    const { operator, deleted, expectUntouched } = await siteWithApp(site);
    deleted.mockResolvedValue([CLAIM]);
    await expect(operator.preview(edited)).rejects.toThrow(documented("deleted PVC"));
    operator.stack.isAsking = true;
    await operator.preview(edited);
    expect(operator.stack.warnings.join("\n")).toMatch(documented("deleted PVC"));
    await expect(operator.upWithoutPreview(edited)).rejects.toThrow(documented("deleted PVC"));
    const removals = new Proxy({}, { get: () => ({}) });
    const confirm = (claim: DeletedPvc): void => {
      operator.stack.confirmation = { ...NOTHING_CONFIRMED, removals, claims: [claim] };
    };
    for (const other of [{ uid: "of an earlier PVC" }, { isErased: false }]) {
      confirm({ ...CLAIM, ...other });
      await expect(operator.upWithoutPreview(edited)).rejects.toThrow(/data .*was not confirmed/);
    }
    expectUntouched();
    confirm(CLAIM);
    await operator.upWithoutPreview(edited);
    await operator.expectEmptyPreview(edited);
  },
);

test("a dry run without an answer is named in the plan, and stops the step", async () => {
  const { operator, admission, expectUntouched } = await siteWithApp(TWO);
  admission.mockRejectedValue(new ProviderError("deadline", "timed out"));
  await expect(operator.up({ ...TWO, ...RESTART })).rejects.toThrow(/not checked: .*timed out/);
  expect(operator.stack.warnings.join("\n")).toMatch(/kw1: not checked: .*default\/web/);
  expectUntouched();
});

test("a step waits for a webhook that comes back", async () => {
  const { operator, admission } = await siteWithApp(TWO);
  admission.mockResolvedValueOnce({ ...QUOTA, by: "silent webhook" });
  await operator.upWithoutPreview({ ...TWO, ...RESTART });
  expect(admission).toHaveBeenCalledTimes(2);
});

test("a refusal prevents neither the stop of the cluster nor the repair of a worker", async () => {
  const { operator, admission } = await siteWithApp(TWO);
  admission.mockResolvedValue(QUOTA);
  await operator.up(CLUSTER_STOP);
  expect(operator.stack.warnings.join("\n")).toMatch(/at the next start: .*default\/web: full/);
  await operator.up(TWO);
  operator.machines.vm("kw1").isIdle = true;
  await operator.up({ ...TWO, ...RESTART });
  await operator.expectEmptyPreview({ ...TWO, ...RESTART });
});

/** `meanwhile`: what happens while the question is open. */
const restart = (operator: ClusterOperator, meanwhile = (): unknown => undefined) =>
  operator.stack.withState(async (contextOf, resources) => {
    const plan = await planRestart(contextOf, resources, ["kw1"]);
    meanwhile();
    const errors = await restartVms(contextOf, plan, () => undefined);
    return { losses: plan.pvcLosses, errors: errors.map(errorText) };
  });

test("restart is bound to the PVCs of its plan", async () => {
  const { operator, deleted, admission, expectUntouched } = await siteWithApp(TWO);
  admission.mockResolvedValueOnce(QUOTA);
  await expect(restart(operator)).rejects.toThrow(documented("refused replacement"));
  expect(await restart(operator, () => deleted.mockResolvedValue([CLAIM]))).toEqual({
    losses: [],
    errors: [expect.stringMatching(documented("deleted PVC"))],
  });
  expectUntouched();
  expect(await restart(operator)).toEqual({ losses: [{ ...CLAIM, node: "kw1" }], errors: [] });
});

test.each([
  ["two workers", TWO],
  ["one worker", ALONE],
])("with %s, a PVC that is deleted after the first check stays", async (_, site) => {
  const { operator, deleted, expectUntouched } = await siteWithApp(site);
  const later = () => deleted.mockResolvedValue([CLAIM]).mockResolvedValueOnce([]);
  expect((await restart(operator, later))?.errors).toEqual([expect.stringContaining("data is")]);
  expectUntouched();
});

test("the drain of a host refuses both, and changes nothing", async () => {
  const { operator, deleted, admission, expectUntouched } = await siteWithApp(TWO);
  const drain = () =>
    operator.stack.withState((contextOf, [{ urn }]) => {
      const call = contextOf(urn);
      const own = [{ name: "kw1", hostName: "kw1", role: "worker" as const }];
      const access = { cluster: call.pool.cluster(), rollout: call.pool.rollout() };
      return drainHost({ call, ...access, host: "hv1", members: own });
    });
  admission.mockResolvedValueOnce(QUOTA);
  await expect(drain()).rejects.toThrow(documented("refused replacement"));
  deleted.mockResolvedValue([CLAIM]);
  await expect(drain()).rejects.toThrow(documented("deleted PVC"));
  expectUntouched();
  await operator.expectEmptyPreview(TWO);
});
