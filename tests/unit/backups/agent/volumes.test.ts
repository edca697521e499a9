/** How the agent gets at a volume of the network. The paths are those of the kubelet's CSI code. */
import fs from "node:fs";
import { openVolumeDirectory } from "../../../../src/backups/agent/volumes";
import type { VolumeAccess } from "../../../../src/backups/agent/volumes";
import { KubeRestClient } from "../../../../src/clients/kube/objectClient";
import type { KubeRequestSender } from "../../../../src/clients/kube/objectClient";
import { parsePersistentVolumeList } from "../../../../src/clients/kube/volumes";

const VOLUME = { metadata: { name: "pvc-1" }, spec: { claimRef: { namespace: "a", name: "db" } } };
const OUT_OF_MEMORY = "Pod was rejected: Node didn't have enough resource: memory";

const placeFor = (pod: string): string =>
  `/var/lib/k0s/kubelet/pods/${pod}/volumes/kubernetes.io~csi/pvc-1/mount`;

afterEach(() => jest.restoreAllMocks());

/** `pods`: how each pod has the volume mounted. The kubelet admits a holder, or gives `refusal`. */
async function openAndClose(access: VolumeAccess, pods: Record<string, string>, refusal?: string) {
  const mounts = { ...pods };
  const changes: string[] = [];
  const api: KubeRequestSender = {
    request(_, { method }) {
      if (method !== "GET") changes.push(method);
      if (method === "POST" && refusal === undefined) mounts["holder"] = "rw";
      const metadata = { namespace: "a", name: "holder", uid: "holder" };
      const status = { phase: refusal === undefined ? "Pending" : "Failed", message: refusal };
      const body = JSON.stringify({ metadata, status });
      return Promise.resolve({ status: 200, body });
    },
  };
  const read = fs.readFileSync;
  jest.spyOn(fs, "readFileSync").mockImplementation((path, options) =>
    path === "/proc/self/mounts"
      ? Object.entries(mounts)
          .map(([pod, how]) => `/dev/rbd0 ${placeFor(pod)} ext4 ${how},relatime 0 0\n`)
          .join("")
      : read(path, options),
  );
  const { signal } = new AbortController();
  const objects = new KubeRestClient(api, { deadline: Infinity, signal });
  const [volume] = parsePersistentVolumeList(JSON.stringify({ items: [VOLUME] }));
  if (volume === undefined) throw new Error("the list has no volume");
  const result = await openVolumeDirectory({ objects, node: "kw1", signal }, volume, access).then(
    ({ directory, close }) => close().then(() => directory),
    String,
  );
  return { result, changes };
}

test.each<[VolumeAccess, Record<string, string>, string]>([
  ["read", { viewer: "ro" }, "viewer"],
  ["read", {}, "holder"],
  ["write", { viewer: "ro", app: "rw" }, "app"],
  ["write", { viewer: "ro" }, "holder"],
])("to %s beside %j, it takes the mount of the %s", async (access, pods, pod) => {
  const changes = pod === "holder" ? ["POST", "DELETE"] : [];
  expect(await openAndClose(access, pods)).toEqual({ result: placeFor(pod), changes });
});

test("a holder that the kubelet refuses is deleted, and the error has the reason", async () => {
  const { result, changes } = await openAndClose("read", {}, OUT_OF_MEMORY);
  expect(result).toContain(`kw1 has refused the pod that mounts the volume: ${OUT_OF_MEMORY}`);
  expect(changes).toEqual(["POST", "DELETE"]);
});
