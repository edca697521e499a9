/** The upgrade of a seed whose PVC is being deleted. */
import { NOTHING_CONFIRMED } from "../../../../src/contract/confirmation";
import type { DeletedPvc } from "../../../../src/contract/deletedPvcs";
import type { Context } from "../../../../src/provider/lifecycle/resource";
import { FakeSeeds, RECORDED, WANTED, bound } from "../../provider/resources/seed/fakeSeeds";

const DELETED = { deletionTimestamp: "2026-01-01T00:00:00Z" };
const LOSS: DeletedPvc = { name: "apps/data", uid: "u1", volume: "pv", isErased: true };

function seedsWith(namespace: string, ofPod: object = {}): FakeSeeds {
  const seeds = new FakeSeeds();
  seeds.release("deployed");
  seeds.api.set("/api/v1/persistentvolumeclaims/data", {
    metadata: { namespace, name: "data", uid: "u1", ...DELETED },
    spec: { volumeName: "pv" },
  });
  seeds.api.set(`/api/v1/namespaces/${namespace}/pods/demo-1`, {
    metadata: { namespace, name: "demo-1", ...ofPod },
    spec: {
      nodeName: "kw1",
      volumes: [{ name: "data", persistentVolumeClaim: { claimName: "data" } }],
    },
  });
  return seeds;
}

function upgrade(context: Context, isPreview: boolean): Promise<unknown> {
  const news = { ...WANTED, values: '{"a":1}' };
  return bound.update(context, { state: RECORDED, inputs: RECORDED }, news, isPreview);
}

const confirming = (seeds: FakeSeeds, claims: DeletedPvc[]): Context => ({
  ...seeds.pass(),
  confirmation: { ...NOTHING_CONFIRMED, claims },
});

test("the plan has the PVC as a loss, and the way to keep it", async () => {
  const seeds = seedsWith("apps");
  seeds.helm = () => Promise.resolve("");
  await expect(upgrade(seeds.pass(), true)).rejects.toThrow(/apps\/data .* not confirmed/);
  const context = { ...seeds.pass(), isAsking: true };
  const notice = jest.spyOn(context.log, "notice");
  await upgrade(context, true);
  expect(notice).toHaveBeenCalledWith(
    expect.objectContaining({ kind: "claimLoss", loss: { ...LOSS, node: "kw1" } }),
  );
  expect(seeds.said.join()).toMatch(/apps\/data is being deleted.*\n.*To keep its data/);
});

test("Helm runs only if the loss is confirmed", async () => {
  const seeds = seedsWith("apps");
  for (const context of [seeds.pass(), confirming(seeds, [])]) {
    await expect(upgrade(context, false)).rejects.toThrow(/apps\/data .* not confirmed/);
  }
  await expect(upgrade(confirming(seeds, [LOSS]), false)).rejects.toThrow("Helm ran");
});

test.each([
  ["is in another namespace", "other", {}],
  ["has a pod that is ending", "apps", DELETED],
])("a PVC that %s needs no confirmation", async (_, namespace, ofPod) => {
  const context = confirming(seedsWith(namespace, ofPod), []);
  await expect(upgrade(context, false)).rejects.toThrow("Helm ran");
});
