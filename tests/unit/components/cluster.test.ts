/** The cluster of a site: what waits for what, and which outputs the stack gets. */
import * as pulumi from "@pulumi/pulumi";
import { clusterJson } from "../../../components/providerInputs";
import { nodeLabels } from "../../../src/site/vm/nodeLabels";
import { siteOutputs } from "../../../components/site";
import { clusterConfigSchema } from "../../../src/contract/resources/config";
import { parseSite } from "../../siteFiles";
import type { SiteModel } from "../../../src/site/model";
import { propertiesOf, registerSite, until } from "./registrations";

const KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIK1BP2FxcZgl/MDbgbNVrmHOgZKU28m9OepzjxrxIP6q";
const FINGERPRINT = Array.from({ length: 32 }, () => "AB").join(":");

function site(
  roles: Record<string, string | undefined>,
  cluster = true,
  imported: readonly string[] = [],
): SiteModel {
  const vms = Object.entries(roles).map(
    ([name, role], index) => `
  ${name}:
    hypervisor: hv1
    vcpu: 1
    memory: 1GiB
    ip: 192.0.2.${31 + index}
    mac: "02:00:00:00:00:${31 + index}"
    volumes: { var: { size: 1GiB, mountPoint: /var } }
${role === undefined ? "" : `    role: ${role}`}
${imported.includes(name) ? "    import: true" : ""}`,
  );
  const text = cluster
    ? `cluster: { name: production, k0sVersion: "1.36", caFingerprint: "${FINGERPRINT}",
    api: { endpoint: 192.0.2.20 } }`
    : "";
  return parseSite(
    `
flake: path:/flake
${text}
hypervisors:
  hv1:
    address: 192.0.2.11
    ssh: { hostKey: ${KEY} }
    nic: eno1
    hostIp: 192.0.2.11/24
vms:${vms.join("")}
`,
    "/site.yaml",
  );
}

const CLUSTER = "microvm:index:K0sCluster";
const VM = "microvm:index:MicroVm";
const THREE = { kc1: "controller", kc2: "controller+worker", kw1: "worker", other: undefined };

test("the cluster waits for the VMs of its controllers, and for no other VM", async () => {
  let release: () => void = () => undefined;
  const held = new Promise<void>((go) => (release = go));
  const { requests } = await registerSite(site(THREE), (type, name) =>
    type === VM && name === "kc2" ? held : undefined,
  );
  const types = (): string[] => requests.map((one) => one.getType());
  await until(() => types().filter((type) => type === VM).length === 4);
  await new Promise((wake) => setTimeout(wake, 200));
  expect(types()).not.toContain(CLUSTER);
  release();
  await until(() => types().includes(CLUSTER));
  const request = requests.find((one) => one.getType() === CLUSTER);
  const dependencies = request?.getDependenciesList().map((urn) => urn.split("::").pop());
  expect(dependencies?.sort()).toEqual(["kc1", "kc2"]);
  expect(propertiesOf(request?.getObject()?.toJavaScript())).toMatchObject({
    name: "production",
    caFingerprint: FINGERPRINT,
    members: {
      kc1: { host: "hv1", address: "192.0.2.31", role: "controller", k0sVersion: "1.36.3+k0s.2" },
      kc2: { role: "controller+worker" },
      kw1: { role: "worker", k0sUnit: "u", closure: "/nix/store/x" },
    },
  });
});

test("an imported VM keeps what it runs, also as a member", async () => {
  const { requests } = await registerSite(site(THREE, true, ["kw1"]));
  const made = (type: string, name: string) =>
    requests.find((one) => one.getType() === type && one.getName() === name);
  const node = "microvm:index:K0sNode";
  await until(() => made(node, "kw1") !== undefined);
  const propertiesAt = (type: string, name: string) =>
    propertiesOf(made(type, name)?.getObject()?.toJavaScript());
  const { members } = propertiesAt(CLUSTER, "cluster");
  expect(propertiesOf(members)["kw1"]).toEqual({
    host: "hv1",
    address: "192.0.2.33",
    role: "worker",
  });
  expect(propertiesAt(node, "kw1")["imported"]).toBe(true);
  expect(propertiesAt(node, "kc1")).not.toHaveProperty("imported");
  const ignored = made(VM, "kw1")?.getIgnorechangesList();
  expect(ignored).toEqual(expect.arrayContaining(["runner", "toplevel", "running", "bridge"]));
});

test("the cluster knows which members only install a new system", async () => {
  const model = site(THREE);
  const vms = model.vms.map((vm) =>
    vm.name === "kw1" ? { ...vm, updatePolicy: "onNextBoot" as const } : vm,
  );
  const { requests } = await registerSite({ ...model, vms });
  const made = () => requests.find((one) => one.getType() === CLUSTER);
  await until(() => made() !== undefined);
  const { members } = propertiesOf(made()?.getObject()?.toJavaScript());
  expect(propertiesOf(members)["kw1"]).toMatchObject({ updatePolicy: "onNextBoot" });
  expect(propertiesOf(members)["kc1"]).not.toHaveProperty("updatePolicy");
});

test("the zone of a node is its hypervisor, unless the site describes the topology", () => {
  const { vms } = site(THREE, true, ["kw1"]);
  const zone = { "topology.kubernetes.io/zone": "hv1" };
  expect(Object.fromEntries(vms.map((vm) => [vm.name, nodeLabels(vm)]))).toEqual({
    kc1: {},
    kc2: zone,
    kw1: {},
    other: {},
  });
  const labelled = (labels: Record<string, string>) =>
    vms.filter(({ name }) => name === "kc2").map((vm) => nodeLabels({ ...vm, labels }));
  expect(labelled({ disk: "nvme" })).toEqual([{ ...zone, disk: "nvme" }]);
  for (const key of ["topology.kubernetes.io/zone", "topology.rook.io/rack"]) {
    expect(labelled({ [key]: "a" })).toEqual([{ [key]: "a" }]);
  }
});

// A member leaves before its volumes are removed: its VM uses them until then.
test("workers wait for all controllers, which wait for no other one", async () => {
  const roles = { kc2: "controller", kw1: "worker", kw2: "worker", kc1: "controller" };
  const { requests } = await registerSite(site(roles));
  const nodes = () => requests.filter((one) => one.getType() === "microvm:index:K0sNode");
  await until(() => nodes().length === 4);
  const after = nodes().map((one) => {
    const names = one.getDependenciesList().map((urn) => urn.split("::").slice(-2).join(" "));
    const short = names.map((name) => name.replace(/.*microvm:index:/, ""));
    return [one.getName(), [...new Set(short)].sort()] as const;
  });
  const cluster = ["Hypervisor hv1", "K0sCluster cluster"];
  expect(Object.fromEntries(after)).toEqual({
    kc1: [...cluster, "MicroVm kc1", "Volume kc1-var"],
    kc2: [...cluster, "MicroVm kc2", "Volume kc2-var"],
    kw1: [...cluster, "K0sNode kc1", "K0sNode kc2", "MicroVm kw1", "Volume kw1-var"],
    kw2: [...cluster, "K0sNode kc1", "K0sNode kc2", "MicroVm kw2", "Volume kw2-var"],
  });
  for (const node of nodes()) {
    expect(node.getDeletedwith()).toMatch(/K0sCluster::cluster$/);
  }
});

test("the kubeconfig is a secret output of the stack", async () => {
  const { site: made } = await registerSite(site(THREE));
  const { kubeconfig, cluster } = siteOutputs(made);
  if (kubeconfig === undefined || cluster === undefined) throw new Error("no outputs");
  expect(await pulumi.isSecret(kubeconfig)).toBe(true);
  const values = await new Promise((resolve) => {
    pulumi.all([kubeconfig, cluster]).apply(resolve);
  });
  expect(values).toEqual([
    "hunter2",
    { name: "production", endpoint: "192.0.2.20", caFingerprint: "AB:CD" },
  ]);
});

test("a site without a cluster has neither the outputs nor the configuration", async () => {
  const model = site({ kw1: undefined }, false);
  const { site: made } = await registerSite(model);
  expect(Object.keys(siteOutputs(made))).toEqual(["hypervisors", "vms"]);
  expect(clusterJson(model)).toBeUndefined();
});

test("the provider's configuration has the members", () => {
  const config = clusterConfigSchema.parse(JSON.parse(clusterJson(site(THREE)) ?? ""));
  expect(config).toMatchObject({
    name: "production",
    maxUnavailable: 1,
    drain: { timeoutSeconds: 600, localStorage: "delete", unmanagedPods: "refuse" },
  });
  expect(config.members["kc2"]).toEqual({
    host: "hv1",
    address: "192.0.2.32",
    role: "controller+worker",
    hostName: "kc2",
  });
  expect(Object.keys(config.members)).toEqual(["kc1", "kc2", "kw1"]);
});

test("the provider's configuration has the endpoint only if workers use it", () => {
  const model = site(THREE);
  const { cluster } = model;
  if (cluster === undefined) throw new Error("no cluster");
  const endpoints = [true, false].map((nodeLocalLoadBalancing) => {
    const json = clusterJson({ ...model, cluster: { ...cluster, nodeLocalLoadBalancing } });
    return clusterConfigSchema.parse(JSON.parse(json ?? "")).endpoint;
  });
  expect(endpoints).toEqual([undefined, "192.0.2.20"]);
});
