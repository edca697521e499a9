/** A restore needs the nodes of the claim's pods. */
import { refusePodsOnSilentNodes } from "../../../../../operations/backups/claims/placement";

function checkWith(status: string): Promise<void> {
  const spec = { nodeName: "kw1", volumes: [{ persistentVolumeClaim: { claimName: "data" } }] };
  const objects = {
    list: () => Promise.resolve([{ metadata: { name: "app", uid: "1" }, spec }]),
    get: () => Promise.resolve({ status: { conditions: [{ type: "Ready", status }] } }),
  };
  return refusePodsOnSilentNodes(objects, { namespace: "shop", name: "data" });
}

test("a pod on a dead node is refused before anything changes", async () => {
  await checkWith("True");
  await expect(checkWith("Unknown")).rejects.toThrow(/is on kw1[^]*forget: true/);
});
