/** The holder of a restore gets a node and a volume wherever the app does. */
import { podsApiPath } from "../../../src/clients/kube/podPaths";
import { PV_API, getPersistentVolume } from "../../../src/clients/kube/volumes";
import { claimSpec, podSpec, soon } from "../storage";
import { TAINTED, cluster } from "./harness";
import { BackupNamespace, annotated } from "./namespace";

const FILES = { file: "rows" };

async function backUpAndLose(space: BackupNamespace) {
  await space.backUp();
  await space.write("data", { file: "lost" });
  await space.lose("data");
}

async function expectOnTaintedNode(space: BackupNamespace) {
  const volume = await getPersistentVolume(cluster.objects, await space.volumeOf("data"));
  expect(JSON.stringify(volume?.spec.nodeAffinity)).toContain(`["${TAINTED.node}"]`);
  expect(await space.read("data")).toEqual(FILES);
}

export function testPlacement() {
  test.concurrent("a restore under a quota", async () => {
    const space = await BackupNamespace.create("with-quota");
    const allow = async (persistentvolumeclaims: string, pods: string) => {
      const hard = { "limits.cpu": "1", "limits.memory": "9Gi", persistentvolumeclaims, pods };
      await space.add("v1", "ResourceQuota", "all", { spec: { hard } });
      await soon("the quota", async () => {
        const quota = await cluster.objects.get("/api/v1/namespaces/with-quota/resourcequotas/all");
        return JSON.stringify(quota?.status).includes(JSON.stringify(hard));
      });
    };
    await allow("1", "0");
    await space.addClaim("data", FILES);
    await backUpAndLose(space);
    await allow("0", "0");
    expect(await space.restore("data", 1)).toMatch(/exceeded quota[^]*needs a second PVC/);
    await allow("2", "0");
    expect(await space.restore("data", 1)).toMatch(/exceeded quota.*pods=0\n.*wait for the data/);
    await allow("2", "1");
    await space.restore("data");
    expect(await space.read("data")).toEqual(FILES);
  });

  test.concurrent("a restore on a tainted node, without a pod of the app", async () => {
    const space = await BackupNamespace.create("scaled-down");
    await space.addClaim(
      "data",
      FILES,
      annotated({ "volume.kubernetes.io/selected-node": TAINTED.node }),
    );
    await backUpAndLose(space);
    await space.restore("data");
    await expectOnTaintedNode(space);

    // In a new cluster, the claim has no volume, and only the Deployment knows the node.
    await space.deleteClaim("data");
    await space.addUnboundClaim("data");
    const labels = { app: "db" };
    const spec = {
      ...podSpec({ name: "data", persistentVolumeClaim: { claimName: "data" } }),
      tolerations: [{ key: TAINTED.key, operator: "Exists" }],
      nodeSelector: { "kubernetes.io/hostname": TAINTED.node },
    };
    const template = { metadata: { labels }, spec };
    await space.add("apps/v1", "Deployment", "db", {
      spec: { replicas: 0, selector: { matchLabels: labels }, template },
    });
    await space.follow(await space.findings(), "pvc restore", " --yes");
    await expectOnTaintedNode(space);
  });

  test.concurrent("a restore of a volume without a node, beside hard anti-affinity", async () => {
    const space = await BackupNamespace.create("on-network");
    for (const name of ["network-1", "network-2"]) {
      const spec = {
        storageClassName: "network",
        accessModes: ["ReadWriteOnce"],
        capacity: { storage: "1Mi" },
        hostPath: { path: cluster.storage.directoryOf(name) },
      };
      await cluster.objects.create(PV_API, { metadata: { name }, spec });
    }
    await space.add("v1", "PersistentVolumeClaim", "data", { spec: claimSpec("1Mi", "network") });
    await space.write("data", FILES);
    const apart = {
      topologyKey: "kubernetes.io/hostname",
      labelSelector: { matchLabels: { app: "db" } },
    };
    const podAntiAffinity = { requiredDuringSchedulingIgnoredDuringExecution: [apart] };
    await space.addApp("db", ["data"], { affinity: { podAntiAffinity } });
    await backUpAndLose(space);
    await space.restore("data");
    expect(await space.read("data")).toEqual(FILES);
    expect(await cluster.objects.list(podsApiPath(space.name))).toEqual([]);
  });
}
