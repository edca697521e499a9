/** The gate of Ceph's CSI drivers, with the objects that Rook and ceph-csi-operator make. */
import { FakeSeeds, RECORDED } from "../../provider/resources/seed/fakeSeeds";
import { cephDriversGate } from "../../../../src/clients/readiness/cephDrivers";
import { contextOf } from "../../provider/context";

const RBD = "rook.rbd.csi.ceph.com";
const APPS = "/apis/apps/v1/namespaces/rook";
const CEPH = "/apis/ceph.rook.io/v1/namespaces/apps/cephclusters/ceph";

let seeds: FakeSeeds;
beforeEach(() => {
  seeds = new FakeSeeds();
  addClass("ceph-block", RBD);
});

function addClass(name: string, provisioner: string, clusterID = "apps"): void {
  const object = { metadata: { name }, provisioner, parameters: { clusterID } };
  seeds.api.set(`/apis/storage.k8s.io/v1/storageclasses/${name}`, object);
}

function addDriver(): void {
  const metadata = { name: RBD, namespace: "rook" };
  seeds.api.set(`/apis/csi.ceph.io/v1/drivers/${RBD}`, { metadata });
}

function pluginOf(name: string, status: object, driver = RBD): object {
  const template = { spec: { containers: [{ args: [`--drivername=${driver}`] }] } };
  const spec = { replicas: 2, selector: { matchLabels: { app: name } }, template };
  return { metadata: { name, namespace: "rook" }, spec, status };
}

function addPlugins(readyReplicas: number, numberReady: number, desiredNumberScheduled = 2): void {
  const controller = `${RBD}-ctrlplugin`;
  const node = `${RBD}-nodeplugin`;
  seeds.api.set(`${APPS}/deployments/${controller}`, pluginOf(controller, { readyReplicas }));
  const status = { numberReady, desiredNumberScheduled };
  seeds.api.set(`${APPS}/daemonsets/${node}`, pluginOf(node, status));
}

async function why(stopped: string[] = []): Promise<string | undefined> {
  const gate = cephDriversGate("apps", new Set(stopped));
  return (await gate.look(seeds.api.objects(contextOf("urn"))))?.why;
}

test("a Driver needs one controller plugin, and the node plugin on each node", async () => {
  addDriver();
  expect(await why()).toBe(
    `Deployment rook/${RBD}-ctrlplugin does not exist; ` +
      `DaemonSet rook/${RBD}-nodeplugin does not exist`,
  );
  addPlugins(0, 2);
  expect(await why()).toBe(`Deployment rook/${RBD}-ctrlplugin: no pod is ready`);
  addPlugins(1, 1);
  expect(await why()).toBe(`DaemonSet rook/${RBD}-nodeplugin: 1 of 2 pods are ready`);
  addPlugins(1, 0, 0);
  expect(await why()).toMatch("no node takes its pods");
  addPlugins(1, 2);
  expect(await why()).toBeUndefined();
});

test("a node that the site stops needs no plugin", async () => {
  addDriver();
  addPlugins(1, 1);
  seeds.api.set("/api/v1/nodes/kw2", { metadata: { name: "kw2" } });
  expect(await why(["kw2"])).toBeUndefined();
});

test("the classes of another Ceph, and those of buckets, need no driver", async () => {
  addDriver();
  addClass("ceph-block", RBD, "elsewhere");
  addClass("ceph-bucket", "apps.ceph.rook.io/bucket");
  expect(await why()).toBeUndefined();
});

test("a Rook without ceph-csi-operator has plugins with other names", async () => {
  const add = (driver: string): void => {
    const status = { numberReady: 1, desiredNumberScheduled: 1 };
    for (const path of ["/apis/apps/v1", APPS]) {
      seeds.api.set(`${path}/daemonsets/csi-rbdplugin`, pluginOf("csi-rbdplugin", status, driver));
    }
  };
  add(RBD);
  expect(await why()).toBe("Deployment rook/csi-rbdplugin-provisioner does not exist");
  add("rbd.csi.ceph.com");
  expect(await why()).toBeUndefined();
});

describe.each(["Pulumi", "Flux"])("the seed of a Ceph that %s manages", (owner) => {
  const gate = { cephCluster: { namespace: "apps", name: "ceph", osds: 1 } };
  const up = () => seeds.update({ ...RECORDED, ready: false }, { gate, timeoutSeconds: 1 });

  beforeEach(() => {
    seeds.release("deployed");
    if (owner === "Flux") seeds.helmRelease();
    seeds.api.set(CEPH, { status: { phase: "Ready" } });
    const status = { conditions: [{ type: "Available", status: "True" }] };
    seeds.api.set("/apis/apps/v1/namespaces/apps/deployments/osd", { status });
  });

  test("is ready only with its plugins, and says why they do not start", async () => {
    addDriver();
    addPlugins(1, 1);
    const waiting = { reason: "CrashLoopBackOff", message: "back-off 5m0s" };
    seeds.api.set("/api/v1/namespaces/rook/pods/plugin", {
      metadata: { name: "plugin", namespace: "rook" },
      status: { containerStatuses: [{ name: "csi-rbdplugin", state: { waiting } }] },
    });
    await expect(up()).rejects.toThrow(
      /drivers of Ceph are ready: .*1 of 2 pods.*\n.*container csi-rbdplugin: CrashLoopBackOff/,
    );
    addPlugins(1, 2);
    expect(await up()).toMatchObject({ ready: true });
    expect(seeds.said.join()).not.toContain("CSI driver rook");
  });

  test("warns of a driver that is not installed", async () => {
    expect(await up()).toMatchObject({ ready: true });
    expect(seeds.said.join()).toContain(
      `ceph-block get no volume: the CSI driver ${RBD} is missing`,
    );
  });
});
