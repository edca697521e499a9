/** A restore needs the nodes of the claim's pods. */
import { listPodsToEnd } from "../../../../src/pvcs/commands/placement";

function checkWith(status: string) {
  const spec = {
    nodeName: "kw1",
    volumes: [{ name: "data", persistentVolumeClaim: { claimName: "data" } }],
  };
  const objects = {
    list: () => Promise.resolve([{ metadata: { namespace: "shop", name: "app", uid: "1" }, spec }]),
    get: () => Promise.resolve({ status: { conditions: [{ type: "Ready", status }] } }),
  };
  return listPodsToEnd(objects, [{ namespace: "shop", name: "data" }]);
}

test("a pod on a dead node is refused before anything changes", async () => {
  expect(await checkWith("True")).toMatchObject([{ name: "app" }]);
  await expect(checkWith("Unknown")).rejects.toThrow(/is on kw1[^]*forget: true/);
});
