/** The holders of a PVC, by the rules of Kubernetes' PVC protection controller. */
import { holdsPvc } from "../../../../src/pvcs/clients/heldPvcs";
import { parsePod } from "../../../../src/clients/kube/objects";

const ENDING = { deletionTimestamp: "2026-01-01T00:00:00Z", deletionGracePeriodSeconds: 30 };
const SHUT_DOWN = { ...ENDING, deletionGracePeriodSeconds: 0 };
const VOLUMES = [
  { name: "one", persistentVolumeClaim: { claimName: "data" } },
  { name: "cache", ephemeral: {} },
];

const podWith = ({ metadata = {}, spec = {}, status = {} }) =>
  parsePod({
    metadata: { namespace: "shop", name: "web", uid: "u1", ...metadata },
    spec: { nodeName: "kw1", volumes: VOLUMES, ...spec },
    status,
  });

test.each([
  ["runs", {}, true],
  ["has finished", { status: { phase: "Succeeded" } }, true],
  ["is shut down", { metadata: SHUT_DOWN }, true],
  ["has no node", { spec: { nodeName: undefined } }, false],
  ["is in another namespace", { metadata: { namespace: "other" } }, false],
])("a pod that mounts the PVC and %s", (_, pod, holds) => {
  expect(holdsPvc(podWith(pod), { name: "shop/data" })).toBe(holds);
});

test.each([
  ["is ending", ENDING, "u1", true],
  ["is shut down", SHUT_DOWN, "u1", false],
  ["is not its owner", {}, "u2", false],
])("the pod of an ephemeral PVC that %s", (_, metadata, owner, holds) => {
  expect(holdsPvc(podWith({ metadata }), { name: "shop/web-cache", owner })).toBe(holds);
});
