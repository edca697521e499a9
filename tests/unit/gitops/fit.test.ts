/** Values that describe other machines or another network than those of the site. */
import { loadSiteWithWarnings } from "../../../src/site/load";
import { kustomization, objectOf, saidAbout, yamlOf } from "./layouts";
import { removeTrees, siteTree, treeOf } from "./simpleTree";

afterAll(removeTrees);

/** kc1 has 192.0.2.21, and kw1 has 192.0.2.31. */
const site = loadSiteWithWarnings("tests/fixtures/gitops-cases/value-places/site.yaml").model;

const release = (chart: string, values: object, more = {}): object =>
  objectOf("HelmRelease", "x", { spec: { chart: { spec: { chart } }, values, ...more } });

async function warningsOf(objects: object[], of = site): Promise<string[]> {
  const said = await saidAbout(treeOf({ "cluster/a.yaml": yamlOf(...objects) }), { site: of });
  expect(said.error).toBe("");
  return said.warnings;
}

const HOST = "kubernetes.io/hostname";
const term = (name: string) => ({
  matchExpressions: [{ key: HOST, operator: "In", values: [name] }],
});

test.each<[type: string, wrong: string, right: string, (value: string) => object]>([
  ["cilium", "bond+", "en+", (devices) => ({ devices })],
  ["cilium", "enp0s31f6", "eth0", (one) => ({ devices: ["eno1", one] })],
  ["cilium", "10.0.0.5", "192.0.2.21", (k8sServiceHost) => ({ k8sServiceHost })],
  ["cilium", "old.example.org", "auto", (k8sServiceHost) => ({ k8sServiceHost })],
  ["cilium", "16443", "6443", (port) => ({ k8sServiceHost: "192.0.2.21", k8sServicePort: port })],
  ["cilium", "10.42.0.0/16", "10.0.0.0/8", (one) => ({ ipv4NativeRoutingCIDR: one })],
  ["cilium", "10.0.0.0/8", "10.42.0.0/16", (one) => ({ clusterPoolIPv4PodCIDRList: [one] })],
  ["cilium", "kubernetes", "cluster-pool", (mode) => ({ ipam: { mode }, ipv6: { enabled: true } })],
  ["coredns", "10.43.0.10", "10.96.0.10", (clusterIP) => ({ service: { clusterIP } })],
  ["metrics", "10.0.0.5", "192.0.2.21", (one) => ({ kubeEtcd: { endpoints: [one] } })],
  ["proxy", "10.42.0.0/16", "172.16.0.0/12", (one) => ({ trustedIPs: [one] })],
  ["csi", "/var/lib/kubelet", "/var/lib/k0s/kubelet", (kubeletDir) => ({ kubeletDir })],
  ["CiliumL2AnnouncementPolicy", "^eno[0-9]+", "^(eth|en)", (one) => ({ interfaces: [one] })],
  ["CiliumLoadBalancerIPPool", "10.0.6.0/24", "192.0.2.64/26", (cidr) => ({ blocks: [{ cidr }] })],
  ["IPAddressPool", "192.0.2.20", "192.0.2.40", (one) => ({ addresses: [`${one}-192.0.2.50`] })],
  ["BGPPeer", "10.0.0.1", "192.0.2.1", (peerAddress) => ({ peerAddress })],
  ["Service", "10.0.6.1", "192.0.2.60", (loadBalancerIP) => ({ loadBalancerIP })],
  ["NetworkAttachmentDefinition", "eth0.9", "wg0", (one) => ({ config: `{"master":"${one}"}` })],
  ["Pod", "eno1", "ens3", (value) => ({ env: [{ name: "vip_interface", value }] })],
  ["Pod", "kc1", "kw1", (nodeName) => ({ nodeName })],
  ["Pod", "old", "kw1", (name) => ({ nodeSelector: { [HOST]: name } })],
  ["Pod", "gpu", "nvidia.com/gpu.present", (key) => ({ nodeSelector: { [key]: "true" } })],
  ["PersistentVolume", "old", "kw1", (name) => ({ nodeSelectorTerms: [term("a"), term(name)] })],
  ["PersistentVolume", "/dev/sdb", "/var/sdb", (path) => ({ local: { path } })],
  ["CephCluster", "old", "kw1", (name) => ({ storage: { nodes: [{ name }] } })],
  ["CephCluster", "10.0.0.0/24", "192.0.2.0/24", (one) => ({ addressRanges: { public: [one] } })],
])("%s: %s gets a warning, and %s none", async (type, wrong, right, content) => {
  const made = (value: string): object =>
    /^[a-z]/.test(type)
      ? release(type, content(value))
      : objectOf(type, "x", { spec: content(value) });
  expect(await warningsOf([made(wrong), { ...made(right), metadata: { name: "y" } }])).toEqual([
    expect.stringMatching(/cluster\/a.yaml:1 \w+ flux-system\/x: .+; .+/),
  ]);
});

test("BGP, a disabled part and an imported cluster explain a value", async () => {
  const objects = [
    objectOf("IPAddressPool", "x", { spec: { addresses: ["10.0.6.0/24"] } }),
    objectOf("BGPPeer", "x", { spec: { peerAddress: "10.0.0.1", ebgpMultiHop: true } }),
    objectOf("Pod", "x", { spec: { nodeName: "old" } }),
    release("x", { service: { enabled: false, clusterIP: "10.43.0.1" } }),
  ];
  const vms = site.vms.map((vm) => ({ ...vm, import: true }));
  expect(await warningsOf(objects, { ...site, vms })).toEqual([]);
});

test("a value from a Secret is located, and not shown", async () => {
  const values = { cephClusterSpec: { storage: { nodes: [{ name: "${NODE}" }] } } };
  const postBuild = { substituteFrom: [{ kind: "Secret", name: "s" }] };
  const tree = treeOf({
    "cluster/a.yaml": yamlOf(
      kustomization("apps", "apps", undefined, { postBuild }),
      objectOf("Secret", "s", { stringData: { NODE: "hidden" } }),
    ),
    "apps/ceph.yaml": yamlOf(release("rook-ceph-cluster", values)),
  });
  expect((await saidAbout(tree, { site })).warnings).toEqual([
    expect.stringMatching(/^(?!.*hidden).*a.yaml:3 .* no VM with this host name/),
  ]);
});

test.each([
  ["dev/lab", "gitops/clusters/lab"],
  ["templates/site", "gitops/clusters/prod"],
])("the tree of %s fits", async (root, path) => {
  const more = { site, tree: { directory: siteTree(root), path }, settings: { CLUSTER_NAME: "a" } };
  expect(await saidAbout("", more, { ageKey: "k" })).toEqual({ error: "", warnings: [] });
});
