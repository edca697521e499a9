/** The template's Ceph on VMs where it cannot work, and the remedies. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { loadGitOps } from "../../../src/gitops/readGitOps";
import { mapDisksByNode } from "../../../src/gitops/releases/cephDisks";
import type { DiskOwner } from "../../../src/gitops/releases/cephDisks";
import { checkout } from "../../../dev/lab/paths";
import { STORAGE_WORKER } from "./releaseTree";
import { removeTrees, simplePrograms, treeOf } from "./simpleTree";

afterAll(removeTrees);

const FILE = join(checkout, "templates/site/gitops/infrastructure/rook-ceph.yaml");
const TEMPLATE = readFileSync(FILE, "utf8");
const THREE = TEMPLATE.replace("size: 1", "size: 3");
const onAllNodes = (text: string): string => text.replaceAll(/(useAll\w+): false/g, "$1: true");
const UNNAMED = TEMPLATE.replace(/ +devices:\n.*\n.*\n/, "");
const ZONE = "topology.kubernetes.io/zone";
const tolerating = (text: string, ...keys: string[]): string =>
  text.replace(
    "placement:",
    `$&${keys.map((key) => `\n        ${key}: { tolerations: [${TOLERATION}] }`).join("")}`,
  );
const TOLERATION = "{ key: gpu, operator: Exists }";
const RACK = { labels: { "topology.rook.io/rack": "r1" } };
const TAINTED: Vm = { taints: [{ key: "gpu", value: "", effect: "NoSchedule" }] };

type Vm = Partial<DiskOwner>;

/** The warnings. Rejects with the refusal. */
async function check(
  text: string,
  vms: Vm[] = [{}],
  isInstalled = false,
  first: object = {},
): Promise<string> {
  const all = vms.map((vm, at) => ({
    ...{ ...STORAGE_WORKER, hostName: `kw${at + 1}`, hypervisor: `hv${at + 1}` },
    ...vm,
  }));
  const helmReleases = [{ namespace: "rook-ceph", name: "rook-ceph-cluster" }];
  const firstValues = { "rook-ceph/rook-ceph-cluster": first };
  const seeds = [
    { name: "rookCeph" as const, helmReleases, firstValues, releases: [], timeoutSeconds: 1 },
  ];
  const tree = { directory: treeOf({ "cluster/rook.yaml": text }), path: "cluster" };
  const warnings: string[] = [];
  const model = { tree, branch: "main", settings: {}, seeds };
  await loadGitOps(model, mapDisksByNode(all, []), {}, simplePrograms(), {
    warn: (warning) => void warnings.push(warning),
    isOffline: true,
    isInstalled: () => Promise.resolve(isInstalled),
  });
  return warnings.join("\n");
}

test.each<[string, string, Vm, string]>([
  ["needs 3 zones, and Ceph has 1, so its writes hang", THREE, {}, "  size: 3"],
  ["kw1 is in no zone", TEMPLATE, RACK, "name: kw1"],
  ["taint gpu:NoSchedule of kw1", TEMPLATE, TAINTED, "name: kw1"],
  ["kw1 has the role controller", TEMPLATE, { role: "controller" }, "name: kw1"],
  ["kw1 is in no zone.* other than kw1", TEMPLATE, { labels: { [ZONE]: "kw1" } }, "name: kw1"],
  ["no failure domain zones", TEMPLATE.replace("Domain: zone", "$&s"), {}, "Domain: zones"],
  ["kw1 has no raw volume", UNNAMED, { volumes: [] }, "name: kw1"],
  ["select no disk of kw1", UNNAMED, {}, "name: kw1"],
  [
    "requires useAllNodes: false",
    TEMPLATE.replace("Nodes: false", "Nodes: true"),
    {},
    "Nodes: true",
  ],
  [
    "mon needs 1 node and finds 0",
    tolerating(TEMPLATE, "osd", "prepareosd"),
    TAINTED,
    "placement:",
  ],
  ["requests of 3884MiB .osd, mon, mgr, each", TEMPLATE, { memoryMiB: 3840 }, "name: kw1"],
  ["4 vCPU, too little for requests of 4.73 ", TEMPLATE.replace("200m", "4500m"), {}, "name: kw1"],
])("a new Ceph is refused, and one that runs is not: %s", async (what, text, vm, place) => {
  const line = text.split("\n").findIndex((one) => one.endsWith(place)) + 1;
  const fault = new RegExp(`rook.yaml:${line} HelmRelease .*${what}`);
  await expect(check(text, [vm])).rejects.toThrow(fault);
  expect(await check(text, [vm], true)).toMatch(fault);
});

test("min_size decides between a refusal and a warning", async () => {
  const text = onAllNodes(THREE);
  await expect(check(text, [{}, { hypervisor: "hv1" }])).rejects.toThrow("for 2 more zones");
  expect(await check(text, [{}, {}, RACK])).toMatch(/kw3 is in no zone.*\n.*stays degraded/);
  expect(await check(text, [{}, {}, { running: false }])).toBe("");
  const lowered = THREE.replace(/( +)replicated:/, '$1parameters: { min_size: "1" }\n$&');
  expect(await check(lowered)).toMatch("stays degraded");
});

test("the remedies of a label and of a taint work", async () => {
  const labels = { ...RACK.labels, [ZONE]: "a" };
  expect(await check(TEMPLATE, [{ labels }])).toBe("");
  expect(await check(tolerating(TEMPLATE, "all"), [TAINTED])).toBe("");
  await expect(check(tolerating(TEMPLATE, "osd"), [TAINTED])).rejects.toThrow(
    "placement.all.tolerations",
  );
});

test("with onlyApplyOSDPlacement, the pods of an OSD need their own tolerations", async () => {
  const text = TEMPLATE.replace(/( +)useAllNodes/, "$1onlyApplyOSDPlacement: true\n$&");
  await expect(check(tolerating(text, "all"), [TAINTED])).rejects.toThrow(
    /placement.prepareosd.tolerations and .*placement.osd.tolerations/,
  );
  expect(await check(tolerating(text, "all", "prepareosd", "osd"), [TAINTED])).toBe("");
});

test("the monitor and the manager count unless another worker can run them", async () => {
  const small = { memoryMiB: 3072 };
  expect(await check(TEMPLATE, [small, {}])).toBe("");
  await expect(check(TEMPLATE, [small, TAINTED])).rejects.toThrow("3884MiB");
  expect(await check(TEMPLATE, [{ memoryMiB: 6144, vcpu: 2 }])).toBe("");
});

test("only the requests of a node replace those of the cluster", async () => {
  const own = (key: string): string =>
    TEMPLATE.replace(/( +)devices:/, `$1resources: { ${key}: { memory: 1Gi } }\n$&`);
  await expect(check(own("limits"), [{ memoryMiB: 2048 }, {}])).rejects.toThrow("2148MiB");
  expect(await check(own("requests"), [{ memoryMiB: 2048 }, {}])).toBe("");
});

test("a node inherits the filter of the cluster", async () => {
  expect(await check(UNNAMED.replace(/( +)nodes:/, "$1devicePathFilter: osd\n$&"))).toBe("");
});

test("labels that Rook rejects cause a warning", async () => {
  const vm = (zone: string, rack: string): Vm => ({
    labels: { [ZONE]: zone, "topology.rook.io/rack": rack },
  });
  expect(await check(TEMPLATE, [vm("a", "r"), vm("b", "r")])).toMatch("r is in a and in b");
  expect(await check(TEMPLATE, [vm("a", "r"), vm("b", "a")])).toMatch("a is a zone and a rack");
  expect(await check(TEMPLATE, [vm("a", "r"), vm("b", "s")])).toBe("");
});

test("a fault of firstValues names the site, and not the tree", async () => {
  const first = { cephBlockPools: [{ name: "p", spec: { replicated: { size: 3 } } }] };
  await expect(check(TEMPLATE, [{}], false, first)).rejects.toThrow(
    "gitops.seeds.rookCeph.firstValues.cephBlockPools[0].spec.replicated.size: the pool p",
  );
});

test("an imported node may have its zone, and is never refused", async () => {
  expect(await check(TEMPLATE, [{ import: true }])).toBe("");
  expect(await check(THREE, [{ import: true }])).toMatch("its writes hang");
});

test("the defaults count only for Rook's own chart", async () => {
  const bare = TEMPLATE.slice(0, TEMPLATE.lastIndexOf("  values:"));
  await expect(check(bare)).rejects.toThrow(/3 monitors[^]*set cephFileSystems to \[\]/);
  expect(await check(bare, [{}, {}, {}])).toBe("");
  expect(await check(bare.replace("charts.rook.io", "example.org"))).toBe("");
});
