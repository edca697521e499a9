/** Which worker reads a volume. */
import { placePvcs } from "../../../../src/backups/clients/placement";
import { PODS, VOLUMES, clusterWith, onNodes } from "../../clients/apps/objects";
import { CLAIMS, SETTINGS } from "../rules/bucket";

const HOST_NAME = "kubernetes.io/hostname";

const node = (name: string, status: string) => ({
  metadata: { name, labels: { [HOST_NAME]: name } },
  status: { conditions: [{ type: "Ready", status }] },
});

test.each([
  ["on a worker's disk", "kw3", undefined, "kw3"],
  ["on the disk of a worker that is down", "kw1", undefined, undefined],
  ["of the network that no pod has", undefined, undefined, "kw2"],
  ["of the network that a pod has", undefined, "kw3", "kw3"],
  // Another worker cannot mount it, and that pod may still write.
  ["of the network whose pod is on a worker that is down", undefined, "kw1", undefined],
])("a volume %s", async (_, disk, nodeName, expected) => {
  const metadata = { namespace: "shop", name: "data", uid: "1" };
  const volumes = [{ name: "v", persistentVolumeClaim: { claimName: "data" } }];
  const { objects } = clusterWith({
    [CLAIMS]: [{ metadata, spec: { volumeName: "pv" } }],
    [VOLUMES]: [{ metadata: { name: "pv" }, spec: disk ? onNodes(disk) : {} }],
    [PODS]: nodeName ? [{ metadata, spec: { nodeName, volumes } }] : [],
    "/api/v1/nodes": [node("kw1", "Unknown"), node("kw2", "True"), node("kw3", "True")],
  });
  expect(await placePvcs(objects, SETTINGS)).toMatchObject([{ node: expected }]);
});

const NODES = { "/api/v1/nodes": [node("kw1", "True"), node("kw2", "True")] };
const CLAIM = {
  metadata: { namespace: "shop", name: "data", uid: "1" },
  spec: { volumeName: "pv" },
};

test("a hostPath that no pod has is not guessed to be on the first worker", async () => {
  const volume = { metadata: { name: "pv" }, spec: { hostPath: { path: "/srv" } } };
  const { objects } = clusterWith({ ...NODES, [CLAIMS]: [CLAIM], [VOLUMES]: [volume] });
  expect(await placePvcs(objects, SETTINGS)).toMatchObject([{ node: undefined }]);
});

test("a shared volume is read on the worker of its writer", async () => {
  const podOn = (nodeName: string, readOnly: boolean) => ({
    metadata: { namespace: "shop", name: nodeName },
    spec: {
      nodeName,
      volumes: [{ name: "v", persistentVolumeClaim: { claimName: "data" } }],
      containers: [{ volumeMounts: [{ name: "v", readOnly }] }],
    },
  });
  const { objects } = clusterWith({
    ...NODES,
    [CLAIMS]: [CLAIM],
    [VOLUMES]: [{ metadata: { name: "pv" }, spec: {} }],
    [PODS]: [podOn("kw1", true), podOn("kw2", false)],
  });
  expect(await placePvcs(objects, SETTINGS)).toMatchObject([{ node: "kw2" }]);
});
