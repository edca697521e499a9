/** The model of a copy, and what a site with copies cannot have. */
import { parseSiteWithWarnings } from "../../../../src/site/load";
import { renderSiteJson } from "../../../../src/site/siteJson";
import { faultsOf } from "../../site/cases";
import { devSite } from "./site";
import type { Edits } from "./site";

const copyOf = (number: number, edits: Edits = {}, of = "dev") =>
  parseSiteWithWarnings(devSite(edits), "dev.yaml", { copy: { of, number } }).model;

test("names and addresses follow from the number", () => {
  const chart = { repository: "https://example.org", name: "gitea", version: "1.0.0" };
  const model = copyOf(2, {
    "cluster.api.endpoint": "192.0.2.101",
    "vms.kw.network.nameservers": ["192.0.2.101", "192.0.2.53"],
    gitops: { settings: { NAS: "192.0.2.9" }, seeds: { gitea: { chart, node: "kw2" } } },
  });
  expect(model).toMatchObject({
    onDestroy: "erase",
    cluster: { name: "test-2", endpoint: "192.0.2.111", virtualIp: { address: "192.0.2.110" } },
    vms: [
      { name: "dev-2-kc1", card: { addresses: ["192.0.2.111/24", "2001:db8::10b/64"] } },
      { name: "dev-2-kw2", hostName: "kw2", nameservers: ["192.0.2.111", "192.0.2.53"] },
      { ip: "192.0.2.114", volumes: [{ image: "/var/lib/microvms/dev-2-kw3/var.img" }] },
    ],
    gitOps: {
      settings: { CLUSTER_NAME: "test-2", COPY: "2", INGRESS_IP: "192.0.2.115", NAS: "192.0.2.9" },
      seeds: [{ node: "dev-2-kw2" }],
    },
  });
  expect(model.hypervisors).toEqual(copyOf(1).hypervisors);
});

test("the count and the lifetime change no system", () => {
  const json = renderSiteJson(copyOf(2));
  expect(JSON.parse(json)).toMatchObject({ version: 7 });
  expect(renderSiteJson(copyOf(2, { "copies.count": 1, "copies.lifetime": "1h" }))).toBe(json);
});

const nat = { kind: "nat", cidr: "10.0.0.0/24", forward: [{ port: 80, to: "10.0.0.2" }] };

test.each<[string, unknown, string]>([
  ["vms.kc1.mac", "02:00:00:00:00:21", "would have the same"],
  ["vms.kc1.vsockCid", 7, "would have the same"],
  ["vms.kc1.pciDevices", ["0000:01:00.0"], "would have the same"],
  ["profiles.small.volumes.var.image", "/a.img", "would have the same"],
  ["cluster.api.virtualRouterId", 7, "would have the same"],
  ["networks.lab", nat, "forward: cannot go with copies"],
  ["vms.kc1.import", true, "takes nothing over"],
  ["vms.kc1.renamedFrom", "old", "takes nothing over"],
  ["hypervisors.hv1.renamedFrom", "old", "takes nothing over"],
  ["cluster.caFingerprint", "ab".repeat(32), "takes nothing over"],
  ["vms.kw.protect", true, "is erased"],
  ["profiles.small.volumes.var.protect", true, "is erased"],
  ["onDestroy", "keep", "is erased"],
  ["profiles.small.shares.a", { source: "/a", mountPoint: "/a" }, "set readOnly: true"],
  ["hypervisors.hv1.system", {}, "must not change its host"],
  ["hypervisors.hv1.shared", undefined, "set shared: true"],
  ["hypervisors.hv1.memory", "8GiB", "the VMs of 3 temporary clusters need 9GiB"],
  ["hypervisors.hv1.disk", "8GiB", "the VMs of 3 temporary clusters need 9GiB"],
  ["cluster.api.endpoint", "k8s.example.org", "the same for all temporary clusters"],
  ["cluster.api.endpoint", "192.0.2.7", "the same for all temporary clusters"],
  ["cluster.name", "c".repeat(62), "shorten it by 1"],
  ["gitops.settings.INGRESS_IP", "a", "its own value"],
  ["gitops.settings.CLUSTER_NAME", "a", "its own value"],
  ["copies.addresses.A", "192.0.2.300", "above 255"],
  ["copies.lifetime", "366d", "more than a year"],
  ["copies.count", 0, "out of range"],
  ["copies.addressStep", undefined, "is missing; set it (a number)"],
])("%s: %j is one fault", (path, value, expected) => {
  const faults = faultsOf(devSite({ [path]: value }));
  expect(faults).toEqual([expect.stringContaining(expected)]);
  expect(faults[0]).toMatch(new RegExp(`^stacks/x.yaml:\\d+:\\d+ ${path}`));
});

test.each<[Edits, string]>([
  [
    { "copies.addressStep": 2 },
    "kc1 of temporary cluster 2 gets 192.0.2.103, which kw2 of temporary cluster 1 has",
  ],
  [
    { "copies.addressStep": 75 },
    "INGRESS_IP of temporary cluster 3 gets 192.0.2.255, which is not a host",
  ],
  [{ "network.nameservers": ["192.0.2.123"] }, "192.0.2.123, which a name server has"],
  [{ "network.gateway": "192.0.2.115" }, "192.0.2.115, which the gateway has"],
  [{ "network.cidr": "192.0.0.0/16", "copies.addressStep": 256 }, "the VRRP router id 100"],
])("%j is one fault with two remedies that work", (edits, expected) => {
  const faults = faultsOf(devSite(edits));
  expect(faults).toEqual([expect.stringContaining(expected)]);
  const remedies = [...faults.join().matchAll(/set (?:copies\.)?(\w+): (\d+)/g)];
  const left = remedies.map(([, key = "", value]) =>
    faultsOf(devSite({ ...edits, [`copies.${key}`]: Number(value) })),
  );
  expect(left).toEqual([[], []]);
});

test("the name of the stack must fit into the names of VMs", () => {
  expect(() => copyOf(1, {}, "My_Dev")).toThrow("the names of VMs cannot start with My_Dev-3");
  expect(() => copyOf(1, {}, "d".repeat(58))).toThrow(/vms.kc1: .* by 1\n.* vms.kw: [^\n]*by 1$/);
  expect(copyOf(1, {}, "d".repeat(57)).vms[0]?.name).toHaveLength(63);
});
