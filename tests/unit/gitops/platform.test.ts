/** Values of charts that do not fit this platform: k0s, and disks that are volumes of the site. */
import type { SeedChart } from "../../../src/contract/gitops";
import { DOCS } from "../../../src/contract/manual";
import { mapDisksByNode, expectedOsdCount } from "../../../src/gitops/releases/cephDisks";
import type { Disks } from "../../../src/gitops/releases/cephDisks";
import {
  k0sFaults,
  rookValuesForK0s,
  ciliumRolloutFaults,
} from "../../../src/gitops/releases/k0sValues";
import { KUBELET_DIRECTORY } from "../../../src/gitops/releases/foreignValues";
import { readSeedReleases } from "../../../src/gitops/seeds";
import type { JsonMap } from "../../../src/gitops/tree/json";
import type { TreeObject } from "../../../src/gitops/tree/objects";
import { RELEASE, REPOSITORY, STORAGE_WORKER, reading, refusalOf } from "./releaseTree";
import type { Files } from "./releaseTree";
import { removeTrees } from "./simpleTree";

afterAll(removeTrees);

const WORKER = {
  ...STORAGE_WORKER,
  hostName: "worker-1",
  volumes: [
    { name: "var", fsType: "ext4" },
    { name: "osd", fsType: "none" },
    { name: "a-volume-with-a-long-name", fsType: "none" },
  ],
};
const DISKS = mapDisksByNode([WORKER], []);

const storage = (nodes: string): string => `  values:
    cephClusterSpec:
      storage:
        useAllNodes: false
        nodes:
          - name: worker-1
            devices:
${nodes}`;
const treeWith = (text: string): Files => ({
  "cluster/repository.yaml": REPOSITORY,
  "cluster/release.yaml": RELEASE.replace(/ {2}values:[^]*$/, text),
});
const device = (name: string): Files => treeWith(storage(`              - name: ${name}\n`));
const read = (files: Files) => reading(files, { name: "rookCeph" }, DISKS);

test.each([
  ["virtio-data", "worker-1 has no volume data; name a volume of the site that has fsType: none"],
  ["virtio-var", "the volume var of worker-1 has a file system, and Ceph takes raw disks"],
])("a disk that Ceph cannot have: %s", async (name, what) => {
  expect(await refusalOf(read(device(`/dev/disk/by-id/${name}`)))).toMatch(
    `cluster/release.yaml:22 HelmRelease kube-system/cilium: ${what}`,
  );
});

test("a disk by a name that changes, and a node that is not a VM of the site", async () => {
  expect(await refusalOf(read(device("vdb")))).toMatch(
    /:22 .*vdb may be another disk of worker-1 after its next start; write \/dev\/disk\/by-id/,
  );
  const elsewhere = device("vdb")["cluster/release.yaml"]?.replace("worker-1", "kw9") ?? "";
  const files = { ...device("vdb"), "cluster/release.yaml": elsewhere };
  expect(await refusalOf(read(files))).toMatch(/:20 .*no VM with the host name kw9; name a worker/);
});

test("the disks that are named are the OSDs that must be up", async () => {
  const serials = ["osd", "a-volume-with-a-long"];
  const names = serials.map((one) => `              - name: /dev/disk/by-id/virtio-${one}\n`);
  const files = treeWith(storage(names.join("")));
  expect((await read(files)).seeds[0]?.osds).toBe(2);
  expect((await reading(files, { name: "rookCeph", osds: 1 }, DISKS)).seeds[0]?.osds).toBe(1);
});

test("an OSD of a stopped VM, or of a closed hypervisor, may be down", () => {
  const names = ["worker-1", "worker-2", "worker-3", "worker-4"];
  const nodes = names.map((name) => ({ name, devices: [{ name: "/dev/disk/by-id/virtio-osd" }] }));
  const values = { cephClusterSpec: { storage: { useAllNodes: false, nodes } } };
  const stopped = { ...WORKER, hostName: "worker-2", running: false };
  const vms = [
    WORKER,
    stopped,
    { ...WORKER, hostName: "worker-3", hypervisor: "hv2" },
    { ...WORKER, hostName: "worker-4", hypervisor: "hv3" },
  ];
  const closed = [
    { name: "hv1", maintenance: false, forget: false },
    { name: "hv2", maintenance: true, forget: false },
    { name: "hv3", maintenance: false, forget: true },
  ];
  const count = (disks: Disks) => expectedOsdCount("rook-ceph-cluster", values, disks);
  expect(count(mapDisksByNode(vms, []))).toBe(3);
  expect(count(mapDisksByNode(vms, closed))).toBe(1);
  expect(
    count(mapDisksByNode([{ ...WORKER, running: false }, ...vms.slice(1)], closed)),
  ).toBeUndefined();
});

test.each<[string, JsonMap]>([
  [
    "all disks",
    { useAllNodes: false, useAllDevices: true, nodes: [{ name: "a", devices: [{ name: "sdb" }] }] },
  ],
  [
    "a pattern",
    { useAllNodes: false, deviceFilter: "^sd", nodes: [{ name: "a", devices: [{ name: "sdb" }] }] },
  ],
  ["a node without names", { useAllNodes: false, nodes: [{ name: "a" }] }],
  ["all nodes", { nodes: [{ name: "a", devices: [{ name: "sdb" }] }] }],
  ["nothing", {}],
])("with %s, at least one OSD must be up", (_, values) => {
  expect(
    expectedOsdCount("rook-ceph-cluster", { cephClusterSpec: { storage: values } }, DISKS),
  ).toBe(1);
});

test("a release without OSDs of its own waits for none", () => {
  expect(expectedOsdCount("rook-ceph", {}, DISKS)).toBeUndefined();
  const external = { cephClusterSpec: { external: { enable: true } } };
  expect(expectedOsdCount("rook-ceph-cluster", external, DISKS)).toBeUndefined();
});

test("a CephCluster of the tree that names no disks waits for an OSD", async () => {
  const files = treeWith("  values: { cephClusterSpec: { storage: { useAllDevices: true } } }\n");
  const text = files["cluster/release.yaml"] ?? "";
  const release = text.replace("chart: cilium", "chart: rook-ceph-cluster");
  expect((await read({ ...files, "cluster/release.yaml": release })).seeds[0]?.osds).toBe(1);
});

describe("values that k0s needs", () => {
  const chart = (name: string, version = "1.0.0"): SeedChart => ({
    kind: "repository",
    url: "https://charts",
    name,
    version,
  });
  const says = (of: SeedChart, values: JsonMap): string[] =>
    k0sFaults(of, values).map(({ remedy }) => remedy);
  const ofRook = { csi: { kubeletDirPath: KUBELET_DIRECTORY } };

  test("Cilium without kube-proxy reaches the API by itself", () => {
    expect(says(chart("cilium"), {})).toEqual([
      "set kubeProxyReplacement: true",
      expect.stringMatching(/^set k8sServiceHost: localhost and k8sServicePort: 7443/),
      "set ipam.mode: kubernetes",
    ]);
    const ipam = { mode: "kubernetes" };
    const right = { kubeProxyReplacement: "true", k8sServiceHost: "localhost", ipam };
    expect(says(chart("cilium"), right)).toEqual([]);
    expect(says({ kind: "oci", url: "oci://quay.io/cilium", version: "1.19.3" }, right)).toEqual(
      [],
    );
    const pool = { operator: { clusterPoolIPv4PodCIDRList: ["10.244.0.0/16"] } };
    expect(says(chart("cilium"), { ...right, ipam: pool })).toEqual([]);
  });

  test("changed values of Cilium restart its pods, unless the user decides otherwise", () => {
    const remedies = (values: JsonMap) =>
      ciliumRolloutFaults(chart("cilium"), values).map((one) => one.remedy);
    expect(remedies({}).join()).toMatch(
      "set rollOutCiliumPods: true, operator.rollOutPods: true, envoy.rollOutPods: true",
    );
    const part = { rollOutPods: true };
    expect(remedies({ rollOutCiliumPods: true, operator: part, envoy: part })).toEqual([]);
    expect(
      remedies({ rollOutCiliumPods: false, operator: part, envoy: { enabled: false } }),
    ).toEqual([]);
  });

  const network = {
    endpoint: "192.0.2.20",
    nodeLocalLoadBalancing: true,
    podNetwork: "10.244.0.0/16",
  };
  const ofCilium = (more: JsonMap, nodeLocalLoadBalancing = true): string[] => {
    const api = { k8sServiceHost: "127.0.0.1", k8sServicePort: 7443 };
    const values = { kubeProxyReplacement: true, ipam: { mode: "kubernetes" }, ...api, ...more };
    const faults = k0sFaults(chart("cilium"), values, { ...network, nodeLocalLoadBalancing });
    return faults.map(({ what, remedy }) => `${what}; ${remedy}`);
  };

  test.each<[JsonMap, RegExp]>([
    [{ k8sServicePort: 7445 }, /on Talos.*localhost and k8sServicePort: 7443$/],
    [{ k8sServicePort: "6444" }, /on k3s.*k8sServicePort: 7443$/],
    [{ k8sServicePort: 6443 }, /on a worker.*k8sServicePort: 7443$/],
    [{ cni: { binPath: "/var/lib/rancher/k3s/data/cni" } }, /set cni.binPath: \/opt\/cni\/bin$/],
    [{ cni: { confPath: "/var/lib/rancher/k3s/agent/etc/cni/net.d" } }, /: \/etc\/cni\/net.d$/],
    [{ ipv4NativeRoutingCIDR: "10.42.0.0/16" }, /set ipv4NativeRoutingCIDR: 10.244.0.0\/16$/],
  ])("Cilium with %j of another cluster gets the right value", (values, expected) => {
    expect(ofCilium(values)).toEqual([expect.stringMatching(expected)]);
  });

  test("Cilium's address of the API depends on the load balancer of the nodes", () => {
    const fitting = { cni: { binPath: "/opt/cni/bin/" }, ipv4NativeRoutingCIDR: "10.0.0.0/8" };
    expect(ofCilium(fitting)).toEqual([]);
    expect(ofCilium({}, false)).toEqual([expect.stringMatching(/Host: 192.0.2.20 and .*: 6443$/)]);
    expect(ofCilium({ k8sServiceHost: "192.0.2.20", k8sServicePort: 6443 }, false)).toEqual([]);
  });

  test("the CSI engines of OpenEBS need the directory of the kubelet", () => {
    const engines = (enabled: boolean) => ({ engines: { local: { zfs: { enabled } } } });
    expect(says(chart("openebs"), engines(true))).toEqual([
      `set zfs-localpv.zfsNode.kubeletDir: ${KUBELET_DIRECTORY}/`,
    ]);
    expect(says(chart("openebs"), engines(false))).toEqual([]);
  });

  test.each<[JsonMap, string[]]>([
    [{ devicePathFilter: "/dev/disk/by-id/nvme-Micron_.*" }, ["devicePathFilter"]],
    [{ deviceFilter: "^sd[b-c]" }, ["deviceFilter"]],
    [{ nodes: [{ name: "kw1", devices: [{ name: "/dev/sdb" }] }] }, ["nodes.0.devices.0.name"]],
    [{ devicePathFilter: "^/dev/disk/by-id/virtio-nvme$" }, []],
    [{ deviceFilter: "^(sd|vd)[b-z]|^nvme" }, []],
  ])("Rook's storage %j has physical disks at %j", (storage, expected) => {
    const faults = k0sFaults(chart("rook-ceph-cluster"), { cephClusterSpec: { storage } });
    expect(faults.map(({ path }) => path.slice(2).join("."))).toEqual(expected);
    for (const { remedy } of faults) expect(remedy).toContain("/dev/disk/by-id/virtio-VOLUME");
  });

  test("values in the site are checked too", async () => {
    const stated = { chart: { repository: "https://charts", name: "cilium", version: "1.20.0" } };
    const values = { k8sServicePort: 7445 };
    const releases = [{ ...stated, namespace: "kube-system", releaseName: "cilium", values }];
    const seed = {
      name: "cilium" as const,
      helmReleases: [],
      releases,
      timeoutSeconds: 9,
      network,
    };
    expect((await readSeedReleases([seed], undefined, new Map())).warnings).toEqual([
      expect.stringMatching(/^site gitops.seeds.cilium.values.k8sServicePort: .*Talos.*: 7443$/),
    ]);
  });

  test("the directory of the kubelet moved to another chart with Rook 1.20", () => {
    expect(says(chart("rook-ceph", "v1.19.5"), {})).toEqual([
      `set csi.kubeletDirPath: ${KUBELET_DIRECTORY}`,
    ]);
    expect(says(chart("rook-ceph", "v1.19.5"), ofRook)).toEqual([]);
    expect(says(chart("rook-ceph", "v1.20.0"), ofRook)).toEqual([
      expect.stringContaining("in the release of ceph-csi-drivers"),
    ]);
    expect(says(chart("rook-ceph", ">=1.19"), {})).toEqual([]);
    expect(says(chart("ceph-csi-drivers"), {})).toEqual([
      expect.stringMatching(/^set operatorConfig\..*: \/var\/lib\/k0s\/kubelet$/),
      expect.stringContaining("Rook's deploy/charts/ceph-csi-drivers/values.yaml"),
      expect.stringContaining("nodePlugin.priorityClassName: system-node-critical"),
    ]);
  });

  test("the drivers of a stated release have the names that Rook gives them", () => {
    const names = { releaseName: "csi", namespace: "storage", storageNamespace: "storage" };
    const drivers = chart("ceph-csi-drivers");
    const values = rookValuesForK0s({ ...names, chart: drivers, values: "{}" });
    expect(values).toMatchObject({
      operatorConfig: {
        namespace: "storage",
        driverSpecDefaults: { imageSet: { name: "rook-csi-operator-image-set-configmap" } },
      },
      drivers: { cephfs: { enabled: true, name: "storage.cephfs.csi.ceph.com" } },
    });
    expect(says(drivers, values)).toEqual([]);
    expect(rookValuesForK0s({ ...names, chart: chart("rook-ceph"), values: "{}" })).toEqual(ofRook);
  });
});

describe("Rook without the chart of its CSI drivers", () => {
  const stated = (name: string, version: string, values: JsonMap = {}) => ({
    chart: { repository: "https://charts", name, version },
    namespace: "rook-ceph",
    releaseName: name,
    values,
  });
  const warningsFor = async (releases: ReturnType<typeof stated>[], inTree: string[] = []) => {
    const objects = inTree.map((name): TreeObject => ({
      apiVersion: "helm.toolkit.fluxcd.io/v2",
      kind: "HelmRelease",
      namespace: "rook-ceph",
      name,
      origin: { file: "", kustomization: "" },
      isEncrypted: true,
      read: () => Promise.reject(new Error("encrypted")),
    }));
    const tree = { objects, excluded: [], unread: [] };
    const context = { tree, objects, root: "/", locate: () => "" };
    const seed = { name: "rookCeph" as const, helmReleases: [], releases, timeoutSeconds: 900 };
    return (await readSeedReleases([seed], context, new Map())).warnings;
  };

  test("is a warning since 1.20", async () => {
    expect(await warningsFor([stated("rook-ceph", "v1.20.0")], ["rook-ceph"])).toEqual([
      "gitops.seeds.rookCeph: rook-ceph v1.20.0 has no CSI drivers, so pods get no volumes of " +
        `Ceph; add the chart ceph-csi-drivers: ${DOCS}/gitops.md#ceph`,
    ]);
    expect(await warningsFor([stated("rook-ceph", "v1.19.5")])).toEqual([]);
  });

  test("is none if the seed or the tree installs them, or if Rook runs without them", async () => {
    const rook = stated("rook-ceph", "v1.20.0");
    expect(await warningsFor([rook, stated("ceph-csi-drivers", "1.0.4")])).toEqual([]);
    expect(await warningsFor([rook], ["ceph-csi-drivers"])).toEqual([]);
    const alone = stated("rook-ceph", "v1.20.0", { csi: { installCsiOperator: false } });
    expect(await warningsFor([alone])).toEqual([]);
  });
});
