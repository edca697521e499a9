/** The template's Ceph on VMs where it cannot work, and the remedies. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { readGitOps } from "../../../../components/gitops/readGitOps";
import { disksOf } from "../../../../components/gitops/releases/cephDisks";
import type { DiskOwner } from "../../../../components/gitops/releases/cephDisks";
import { checkout } from "../../../../lab/paths";
import { STORAGE_WORKER } from "./releaseTree";
import { removeTrees, simplePrograms, treeOf } from "./simpleTree";

afterAll(removeTrees);

const FILE = join(checkout, "templates/site/gitops/infrastructure/rook-ceph.yaml");
const TEMPLATE = readFileSync(FILE, "utf8");
const THREE = TEMPLATE.replace("size: 1", "size: 3");
const onAllNodes = (text: string): string =>
  text.replace("useAllNodes: false", "useAllNodes: true");
const RACK = { labels: { "topology.rook.io/rack": "r1" } };
const TAINTED: Vm = { taints: [{ key: "gpu", value: "", effect: "NoSchedule" }] };

type Vm = Partial<DiskOwner>;

/** The warnings. Rejects with the refusal. */
async function check(text: string, vms: Vm[] = [{}], isInstalled = false): Promise<string> {
  const all = vms.map((vm, at) => ({
    ...{ ...STORAGE_WORKER, hostName: `kw${at + 1}`, hypervisor: `hv${at + 1}` },
    ...vm,
  }));
  const helmReleases = [{ namespace: "rook-ceph", name: "rook-ceph-cluster" }];
  const seeds = [{ name: "rookCeph" as const, helmReleases, releases: [], timeoutSeconds: 1 }];
  const tree = { directory: treeOf({ "cluster/rook.yaml": text }), path: "cluster" };
  const warnings: string[] = [];
  const model = { tree, branch: "main", settings: {}, seeds };
  await readGitOps(model, disksOf(all, []), {}, simplePrograms(), {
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
  ["too little for requests of 2048MiB", TEMPLATE, { memoryMiB: 2048 }, "name: kw1"],
  ["4 vCPU, too little", TEMPLATE.replace("200m", "4500m"), {}, "name: kw1"],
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
  const labels = { ...RACK.labels, "topology.kubernetes.io/zone": "a" };
  expect(await check(TEMPLATE, [{ labels }])).toBe("");
  const tolerating = (key: string): string =>
    TEMPLATE.replace(
      "placement:",
      `$&\n        ${key}: { tolerations: [{ key: gpu, operator: Exists }] }`,
    );
  expect(await check(tolerating("all"), [TAINTED])).toBe("");
  await expect(check(tolerating("osd"), [TAINTED])).rejects.toThrow("placement.all.tolerations");
});

test("the only worker also needs room for the monitor and the manager", async () => {
  expect(await check(TEMPLATE, [{ memoryMiB: 3072 }])).toMatch("3584MiB (osd, mon, mgr)");
  expect(await check(TEMPLATE, [{ memoryMiB: 6144, vcpu: 2 }])).toBe("");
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
