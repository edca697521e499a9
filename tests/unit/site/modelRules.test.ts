/** A model that a program has changed gets the rules of the site file. */
import type { HostNetwork } from "../../../src/contract/resources/network";
import type { ClusterModel, HypervisorModel, SiteModel, VmModel } from "../../../src/site/model";
import { checkSiteModel } from "../../../src/site/modelRules";
import { plainLabModel } from "../../siteFiles";

const lab = plainLabModel();

const withVm = (change: Partial<VmModel>, name = "kw1", model = lab): SiteModel => ({
  ...model,
  vms: model.vms.map((vm) => (vm.name === name ? { ...vm, ...change } : vm)),
});
const withTwoVms = (change: Partial<VmModel>, other = "kc1"): SiteModel =>
  withVm(change, other, withVm(change));
const withHost = (change: Partial<HypervisorModel>): SiteModel => ({
  ...lab,
  hypervisors: lab.hypervisors.map((one) => (one.name === "hv2" ? { ...one, ...change } : one)),
});
const withCluster = (change: Partial<ClusterModel>): SiteModel => ({
  ...lab,
  ...(lab.cluster && { cluster: { ...lab.cluster, ...change } }),
});

const NAT: HostNetwork = {
  name: "dmz",
  kind: "nat",
  bridge: "dmz",
  addresses: ["10.1.0.1/24"],
  gateways: [],
  forward: [],
  allowFrom: [],
  advertise: false,
};
const card = { addresses: ["10.1.0.2/24"], gateways: [], network: NAT };
const WEB = { protocol: "tcp", port: 80, to: "10.1.0.2", toPort: 80 } as const;
const ofController = lab.vms[0]?.volumes ?? [];
const SHARE = { tag: "a", source: "/srv", mountPoint: "/var", readOnly: false };

const faults = (...args: Parameters<typeof checkSiteModel>): string[] =>
  checkSiteModel(...args).map(({ path, code }) => `${path.join(".")} ${code}`);

test.each<[string, SiteModel]>([
  ["vms.kw1.hypervisor unknown-reference", withVm({ hypervisor: "hv7" })],
  ["vms.kw1.movedFrom inconsistent", withVm({ movedFrom: "hv7" })],
  ["vms.kw1.card.network unknown-reference", withVm({ ip: "10.1.0.2", card })],
  ["vms.kw1.renamedFrom rename", withVm({ renamedFrom: "kc1", volumes: [] })],
  ["vms not-unique", withVm({ name: "kc1" })],
  ["vms.kw1.ip not-unique", withVm({ ip: "198.18.0.12" })],
  ["vms.kw1.mac not-unique", withTwoVms({ mac: "02:00:00:00:00:aa" })],
  ["vms.kw1.hostName not-unique", withVm({ hostName: "hv1" })],
  ["vms.kw1.vsockCid not-unique", withTwoVms({ vsockCid: 7 })],
  ["vms.kw1.pciDevices not-unique", withTwoVms({ pciDevices: ["0000:01:00.0"] })],
  ["vms.kw1.volumes.var.image not-unique", withVm({ volumes: ofController })],
  ["vms.kw1.volumes not-unique", withVm({ volumes: [...ofController, ...ofController] })],
  ["vms.kw1.shares.a.mountPoint not-unique", withVm({ shares: [SHARE] })],
  ["hypervisors not-unique", withHost({ name: "hv1" })],
  ["hypervisors.hv2.renamedFrom rename", withHost({ renamedFrom: "hv1" })],
  [
    "hypervisors.hv2.endpoint.address not-unique",
    withHost({ ...lab.hypervisors[0], name: "hv2", hostIp: "198.18.0.12/24" }),
  ],
  ["hypervisors.hv2.networks.dmz.bridge not-unique", withHost({ bridge: "dmz", networks: [NAT] })],
  [
    "hypervisors.hv2.networks.dmz.forward.1.port not-unique",
    withHost({ networks: [{ ...NAT, forward: [WEB, WEB] }] }),
  ],
  ["cluster missing", withVm({ role: "worker" }, "kc1")],
  [
    "cluster.virtualIp not-unique",
    withCluster({ virtualIp: { address: "198.18.0.31", prefixLength: 24 } }),
  ],
  [
    "cluster.loadBalancer.range not-unique",
    withCluster({ loadBalancer: { range: ["198.18.0.1"], addresses: {} } }),
  ],
  ["cluster.podNetwork network", withCluster({ podNetwork: "198.18.0.0/16" })],
])("%s", (fault, model) => {
  expect(faults(model)).toEqual([fault]);
});

test("the node of Gitea must be a worker", () => {
  expect(["kw1", "kc1", "kw7"].map((node) => faults(lab, [{ name: "gitea", node }]))).toEqual([
    [],
    ["gitOps.seeds.gitea.node inconsistent"],
    ["gitOps.seeds.gitea.node unknown-reference"],
  ]);
});

test.each<[string, SiteModel]>([
  ["one vsock CID on two hosts", withTwoVms({ vsockCid: 7 }, "kw2")],
  ["a move", withVm({ hypervisor: "hv2", movedFrom: "hv1", pciDevices: [] })],
  ["a profile that only the flake knows", withVm({ profile: "other" })],
  ["a VM in a new network", withVm({ ip: "10.1.0.2", card }, "kw2", withHost({ networks: [NAT] }))],
])("%s is right", (_, model) => {
  expect(faults(model)).toEqual([]);
});
