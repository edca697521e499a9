/** Who reboots a hypervisor: its NixosSystem, or HypervisorReboot after the cluster's members. */
import type { RegisterResourceRequest } from "@pulumi/pulumi/proto/resource_pb";
import { parseSite } from "../../siteFiles";
import { propertiesOf, registerAll } from "./registrations";

const KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIK1BP2FxcZgl/MDbgbNVrmHOgZKU28m9OepzjxrxIP6q";

const hypervisor = (number: number, policy: string): string => `
  hv${number}: { address: 192.0.2.1${number}, ssh: { hostKey: ${KEY} }, nic: eno1,
         hostIp: 192.0.2.1${number}/24, system: { rebootPolicy: ${policy} } }`;
const vm = (name: string, host: string, address: number, role?: string): string => `
  ${name}: { hypervisor: ${host}, vcpu: 1, memory: 1GiB, ip: 192.0.2.${address},
         mac: "02:00:00:00:00:${address}", ${role === undefined ? "" : `role: ${role},`}
         volumes: { var: { size: 1GiB, mountPoint: /var } } }`;

const SITE = `
flake: path:/flake
cluster: { name: production, k0sVersion: "1.36" }
hypervisors:${hypervisor(1, "ifRequired")}${hypervisor(2, "ifRequired")}${hypervisor(3, "never")}
vms:${vm("kc1", "hv1", 31, "controller")}${vm("kw1", "hv1", 32, "worker")}${vm("db", "hv1", 33)}
${vm("web", "hv2", 34)}${vm("kw2", "hv3", 35, "worker")}
`;

const inputsOf = (one: RegisterResourceRequest | undefined): Record<string, unknown> =>
  propertiesOf(one?.getObject()?.toJavaScript());

test("a host with members reboots after all of them, and any other by its system", async () => {
  const { requests, outputs } = await registerAll(parseSite(SITE, "/site.yaml"));
  const all = (type: string): RegisterResourceRequest[] =>
    requests.filter((one) => one.getType() === `microvm:index:${type}`);
  const policies = all("NixosSystem").map((one) => [one.getName(), inputsOf(one)["rebootPolicy"]]);
  expect(Object.fromEntries(policies)).toEqual({
    hv1: "afterDrain",
    hv2: "ifRequired",
    hv3: "never",
  });
  const reboots = all("HypervisorReboot");
  expect(reboots.map((one) => one.getName())).toEqual(["hv1"]);
  expect(inputsOf(reboots[0])).toMatchObject({
    host: "hv1",
    toplevel: "/nix/store/x",
    bootHash: "b",
    stopOrder: ["db", "kw1", "kc1"],
  });
  // The program waits for the members. The state has one dependency for that, so that the engine
  // skips the reboot if the user excludes the cluster and its dependents.
  const types = requests.map((one) => one.getType());
  const lastMember = types.lastIndexOf("microvm:index:K0sNode");
  expect(types.indexOf("microvm:index:HypervisorReboot")).toBeGreaterThan(lastMember);
  const dependencies = reboots[0]?.getDependenciesList().map((urn) => urn.split("$").pop());
  expect(dependencies).toEqual(["microvm:index:K0sCluster::cluster"]);
  // The mocks say that each NixosSystem requires a reboot, and that no HypervisorReboot does.
  expect(outputs).toMatchObject({
    hypervisors: {
      hv1: { rebootRequired: false },
      hv2: { rebootRequired: true },
      hv3: { rebootRequired: true },
    },
  });
});

test("roles without a cluster make no members, and the system of a host reboots it", async () => {
  const { requests } = await registerAll(parseSite(SITE.replace(/^cluster:.*/m, ""), "/site.yaml"));
  const all = (type: string): Record<string, unknown>[] =>
    requests.filter((one) => one.getType() === `microvm:index:${type}`).map(inputsOf);
  expect(["K0sCluster", "K0sNode", "HypervisorReboot"].flatMap(all)).toEqual([]);
  expect(all("MicroVm").map((vm) => vm["member"])).toEqual(Array(5).fill(undefined));
  expect(all("NixosSystem").find((one) => one["host"] === "hv1")).toMatchObject({
    rebootPolicy: "ifRequired",
    stopOrder: ["db", "kw1", "kc1"],
  });
});
