/** An app that is down because a finalizer keeps its ended pod. */
import { selectUnreadyApps } from "../../../../src/clients/apps/unready";
import { parseKubeObject } from "../../../../src/clients/kube/objectClient";
import { pod, workload } from "./objects";

test("a StatefulSet names the finalizer of its deleted pod", () => {
  const held = { deletionTimestamp: "2026-01-01T00:00:00Z", finalizers: ["a.org/b"] };
  const app = parseKubeObject({ ...workload("web", {}), kind: "StatefulSet" });
  const ended = parseKubeObject(pod("web", { phase: "Succeeded" }, {}, held));
  expect(selectUnreadyApps([app], [ended])).toMatchObject([
    { isDown: true, cause: expect.stringContaining("has the finalizer a.org/b") },
  ]);
});
