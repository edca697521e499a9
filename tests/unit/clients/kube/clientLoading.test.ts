/** @kubernetes/client-node takes 0.4 s to load, so only a drain loads it. */
import { KubeClient } from "../../../../clients/kube/client";
import { ApiConnection } from "../../../../clients/kube/connection";
import { Controllers } from "../../../../clients/kube/controllers";
import { identity, startApiServer } from "./apiServer";

jest.mock("@kubernetes/client-node", () => {
  throw new Error("the package was loaded");
});

test("a node is labelled and deleted without the package", async () => {
  const api = await startApiServer("kc1", "198.18.0.21");
  const controllers = new Controllers("production", [new ApiConnection(api.endpoint, identity)]);
  try {
    api.answer = () => [200, { metadata: { name: "kw1" } }];
    const limits = { deadline: Date.now() + 20_000, signal: new AbortController().signal };
    const client = new KubeClient(controllers, limits);
    await client.patchNode("kw1", { labels: { disk: "nvme" } });
    await client.deleteNode("kw1");
    expect(api.requests.map(({ method, path }) => `${method} ${path}`)).toEqual([
      "PATCH /api/v1/nodes/kw1?fieldManager=pulumi-microvm",
      "DELETE /api/v1/nodes/kw1",
    ]);
    await expect(client.listPods("kw1")).rejects.toThrow("the package was loaded");
  } finally {
    controllers.close();
    await api.stop();
  }
});
