/** What else refers to a member that restarts or leaves: pods, finalizers, and kubeconfigs. */
import { CONTROLLER_ADDRESS, awaitNodes, clusterSite, kubectl } from "../../cluster";
import { bootId, execute, expectNoChanges, failingPreview, previewText, up } from "../../lab";
import { siteWith } from "./site";

const finalizers = (value: string): Promise<string> =>
  kubectl("c1", `patch node/w2 --type merge -p '{"metadata":{"finalizers":${value}}}'`);

export function members(): void {
  test("the preview names a pod without a controller, before a restart and a leave", async () => {
    await kubectl("c1", `run debug --image=web --overrides='{"spec":{"nodeName":"w1"}}'`);
    const refusal = /w1 cannot be drained, .*default\/debug\s+.*unmanagedPods: delete/;
    await siteWith({ "vms.w1": undefined });
    expect(await failingPreview()).toMatch(refusal);
    await siteWith({ "vms.w1.restart": "1" });
    expect(await failingPreview()).toMatch(refusal);

    const boot = await bootId("w1");
    await siteWith({ "vms.w1.restart": "1", "cluster.drain": { unmanagedPods: "delete" } });
    await up();
    expect(await bootId("w1")).not.toBe(boot);
    expect(await kubectl("c1", "get pods -o name")).toBe("");
    await expectNoChanges();
    await siteWith();
    await up();
  });

  test("a worker does not join on its old Node while a finalizer keeps that", async () => {
    await finalizers('["example.org/storage"]');
    await siteWith({ "vms.w2.role": undefined });
    expect(await up()).toContain("w2 has left, but the finalizer example.org/storage keeps");
    await siteWith();
    const text = await failingPreview();
    expect(text).toContain("keeps the Node w2, which is being deleted");

    await kubectl("c1", /run: kubectl (.*)/.exec(text)?.[1] ?? "");
    await up();
    await awaitNodes("c1", ["w1", "w2"]);
    expect(await kubectl("c1", "get node w2 -o jsonpath={.metadata.deletionTimestamp}")).toBe("");
    await expectNoChanges();
  });

  test("the controller of the endpoint leaves only with another endpoint", async () => {
    const api = { "cluster.api": { endpoint: CONTROLLER_ADDRESS(2) } };
    await siteWith({ vms: clusterSite({ controllers: 2, workers: 2 })["vms"], ...api });
    await up();
    await siteWith(api);
    expect(await failingPreview()).toMatch(
      /endpoint 198.18.0.52 is the address of c2, which leaves.*controller: 198.18.0.51 \(c1\)/s,
    );

    await siteWith();
    expect(await previewText()).toContain("existing kubeconfigs stop working");
    await up();
    expect(await execute("kubectl", "get", "nodes")).toMatch(/^w1 +Ready /m);
    await expectNoChanges();
  });
}
