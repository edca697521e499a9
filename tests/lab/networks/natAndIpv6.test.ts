/**
 * Named networks and IPv6, with the real systemd-networkd and nftables, and the files that our
 * modules generate. hv1 is a rented server with a dual-stack cluster behind NAT. hv2 has a LAN.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { followProcedure, followRemedy } from "../../remedies/follow";
import { soakTest } from "../../selection";
import { awaitNodes, kubectl } from "../cluster";
import { answers, awaitBuilt, bootId, execute, expectNoChanges, failingPreview } from "../lab";
import { failingUp, ok, on, preview, previewText, program, reboot } from "../lab";
import { until, up } from "../lab";
import { operatorOf } from "../operator";
import type { Changes } from "../operator";
import { SYSTEM } from "../ownSystem";
import { FlakeCopy, SiteCopy } from "../site";

const site = new SiteCopy();
const flake = new FlakeCopy();
const scratch = mkdtempSync(join(tmpdir(), "pulumi-microvm-networks-"));

/** The operator's machine is the router of the LAN. */
const ROUTER = ["198.18.0.1", "2001:2::1"] as const;
const ROUTES = ["198.19.9.0/24 via 198.18.0.11", "2001:2:0:9::/64 via 2001:2::11"];

const vm = (hypervisor: string, network: string | undefined, ip: string | string[]) => ({
  ...{ hypervisor, network, ip, vcpu: 1, memory: "192MiB" },
});
const member = (role: string, number: number, size: string) => ({
  ...vm("hv1", "private", [`198.19.1.${number}`, `2001:2:0:1::${number}`]),
  ...{ role, volumes: { var: { size, mountPoint: "/var", onDelete: "delete" } } },
});

const SYSTEMS = { "hypervisors.hv1.system": SYSTEM, "hypervisors.hv2.system": SYSTEM };
const BASE: Changes = {
  ...SYSTEMS,
  flake: flake.reference,
  "network.gateway": ROUTER,
  networks: {
    private: {
      kind: "nat",
      cidr: ["198.19.1.0/24", "2001:2:0:1::/64"],
      forward: [{ port: 6443, to: "c1" }],
    },
    other: { kind: "nat", cidr: "198.19.2.0/24" },
    public: { kind: "routed" },
  },
  "hypervisors.hv1.hostIp": ["198.18.0.11/32", "2001:2::11/64"],
  "hypervisors.hv1.gateway": ROUTER,
  "hypervisors.hv2.hostIp": ["198.18.0.12/24", "2001:2::12/64"],
  cluster: {
    name: "lab",
    k0sVersion: "1.36",
    network: {
      pods: ["10.244.0.0/16", "fd00:10:244::/56"],
      services: ["10.96.0.0/12", "fd00:10:96::/108"],
    },
  },
  gitops: { seeds: { cilium: { skip: true } } },
  vms: {
    c1: member("controller", 21, "512MiB"),
    w1: member("worker", 31, "64MiB"),
    alone: vm("hv1", "other", "198.19.2.21"),
    web: vm("hv1", "public", ["198.19.9.21", "2001:2:0:9::21"]),
    dual: vm("hv2", undefined, ["198.18.0.71", "2001:2::71"]),
    // The host answers ARP for it.
    near: vm("hv2", "public", "198.18.0.72"),
  },
};
const operator = operatorOf(site, BASE);

const asRouter = async (verb: "replace" | "delete"): Promise<void> => {
  const address = `address ${verb} ${ROUTER[1]}/64 dev fabric${verb === "replace" ? " nodad" : ""}`;
  const commands = ROUTES.map((route) => `route ${verb} ${route}`);
  for (const words of verb === "replace" ? [address, ...commands] : [...commands, address]) {
    await execute("ip", ...words.split(" "));
  }
};

/** Whether a machine gets a TCP connection. */
const connects = (from: string, address: string, port = 22): Promise<boolean> => {
  const command = `timeout 5 bash -c '</dev/tcp/${address}/${port}'`;
  const attempt = from === "operator" ? execute("sh", "-c", command) : on(from, command);
  return attempt.then(
    () => true,
    () => false,
  );
};
const awaitConnection = (from: string, address: string, port = 22): Promise<boolean> =>
  until(
    `${from} to reach ${address}`,
    60,
    async () => (await connects(from, address, port)) || undefined,
  );

const boots = (...names: string[]): Promise<string[]> => Promise.all(names.map(bootId));
const links = (host: string): Promise<string> => on(host, "ip -br link | cut -d ' ' -f 1");

awaitBuilt("k0s");
beforeAll(async () => {
  await site.use();
  flake.addModules();
  await asRouter("replace");
  await operator.up({});
});
afterAll(async () => {
  await asRouter("delete");
  await site.release();
  flake.remove();
  rmSync(scratch, { recursive: true, force: true });
});

soakTest("a dual-stack cluster behind NAT answers at a forwarded port of its host", async () => {
  await expectNoChanges();
  expect(await on("hv1", "ip -o link show dev eno1")).not.toContain("master");
  expect(await on("hv1", "ip route show default")).toMatch(/via 198\.18\.0\.1 dev eno1 .*onlink/);
  await awaitNodes("c1", ["w1"]);
  const file = join(scratch, "kubeconfig");
  await ok(program("kubeconfig", file));
  const fields = "jsonpath={.spec.podCIDRs} {.status.addresses[*].address}";
  expect(await execute("kubectl", "--kubeconfig", file, "get", "node", "w1", "-o", fields)).toMatch(
    /\["10\.244\.0\.0\/24","fd00:10:244::\/64"\] 198\.19\.1\.31 2001:2:0:1::31/,
  );
  // A member can use the forwarded port too.
  expect(await connects("w1", "198.18.0.11", 6443)).toBe(true);
  expect(await connects("operator", "2001:2::11", 6443)).toBe(true);
});

soakTest("VMs reach the LAN, and only routed ones are reached from there", async () => {
  // Neither has a route into the nat network.
  await on("w1", `ping -c 1 -w 30 ${ROUTER[0]}`);
  await awaitConnection("w1", "2001:2::71");
  for (const address of ["198.19.9.21", "2001:2:0:9::21", "198.18.0.72"]) {
    await awaitConnection("operator", address);
  }
  await on("web", `ping -c 1 -w 30 ${ROUTER[1]}`);
  await awaitConnection("alone", "198.19.9.21");
  expect(await connects("alone", "198.19.1.31")).toBe(false);
  expect(await connects("w1", "198.19.2.21")).toBe(false);
  expect(await connects("web", "198.19.1.31")).toBe(false);
  expect(await connects("web", "2001:2:0:1::31")).toBe(false);
});

soakTest("up restores bridges, rules, taps and routes, and restarts no VM", async () => {
  const before = await boots("c1", "w1", "alone", "web", "dual", "near");
  await on(
    "hv1",
    `set -e; ip link delete br-other; nft delete table inet microvm-networks
    ip link set vn-w1 nomaster; ip -6 route delete 2001:2:0:9::21`,
  );
  await on(
    "hv2",
    `set -e; ip link set vb-dual nomaster; ip link set vn-near down
    echo 0 >/proc/sys/net/ipv4/conf/br0/proxy_arp`,
  );
  await on("hv1", "ip xfrm policy flush; systemd-run --unit=own-service /usr/bin/nc -dlk 6443");
  const text = await previewText();
  await on("hv1", "systemctl stop own-service");
  expect(text).toContain("hv1: nc listens on the tcp port 6443");
  expect(text).toContain("an IPsec policy that isolates a network is missing");
  expect(text).toMatch(/hv1: its networks are restored: there is no bridge br-other; the rules/);
  for (const name of ["w1", "alone", "web", "dual", "near"]) {
    expect(text).toContain(`${name}: its tap is connected to`);
  }
  await up();
  await expectNoChanges();
  expect(await boots("c1", "w1", "alone", "web", "dual", "near")).toEqual(before);
  expect(await connects("operator", "198.18.0.11", 6443)).toBe(true);
  expect(await connects("alone", "198.19.1.31")).toBe(false);
  await awaitConnection("operator", "2001:2:0:9::21");
});

soakTest("a nat network stays closed while its unit is stopped", async () => {
  await on("hv1", "systemctl stop microvm-networks");
  expect(await connects("hv1", "198.19.1.31")).toBe(true);
  expect(await connects("web", "198.19.1.31")).toBe(false);
  expect(await connects("web", "2001:2:0:1::31")).toBe(false);
  await up();
  await expectNoChanges();
  expect(await connects("operator", "198.18.0.11", 6443)).toBe(true);
});

soakTest("a firewall that cuts the VMs off gets the rules of the remedy", async () => {
  await on("hv1", "iptables -P FORWARD DROP");
  await expect(on("w1", `ping -c 1 -w 3 ${ROUTER[0]}`)).rejects.toThrow();
  const cure = (await operator.refusal({})).match(/iptables -t filter .*?ACCEPT/g) ?? [];
  // With a switch ahead, the preview cannot know whether the new system has the rules.
  const next = { "networks.private.advertise": true };
  await followRemedy(operator, {
    refused: next,
    says: ["drops the packets of the VMs on br-private", "set checks.bridge to warn until it runs"],
    steps: [
      { ...next, "hypervisors.hv1.checks.bridge": "warn" },
      () => on("hv1", cure.join(";")),
      {},
    ],
  });
  await on("w1", `ping -c 1 -w 30 ${ROUTER[0]}`);
  await on("hv1", "iptables -P FORWARD ACCEPT; iptables -F FORWARD");
});

soakTest("a service keeps its port if the site forwards another one", async () => {
  await on("hv1", "systemd-run --unit=own-server /usr/bin/nc -dlk 2222");
  const from = (port: number): Changes => ({
    "networks.other.forward": [{ port, to: "alone", toPort: 22 }],
  });
  await site.set({ ...BASE, ...from(2222) });
  expect(await previewText()).toMatch(/nc listens on the tcp port 2222.*forward another port/);
  await followProcedure(operator, [from(2223)]);
  expect(await previewText()).not.toContain("listens on");
  for (const port of [2222, 2223]) await awaitConnection("operator", "198.18.0.11", port);
  await on("hv1", "systemctl stop own-server");
  await operator.up({});
});

soakTest("allowFrom opens one direction, and a network leaves with its last VM", async () => {
  const before = await boots("c1", "w1", "web");
  await operator.up({ "networks.private.allowFrom": ["other"] });
  expect(await connects("alone", "198.19.1.31")).toBe(true);
  expect(await connects("w1", "198.19.2.21")).toBe(false);
  const moved = { "vms.alone.network": "private", "vms.alone.ip": "198.19.1.41" };
  await operator.up(moved);
  await operator.expectEmptyPreview(moved);
  expect(await links("hv1")).not.toContain("br-other");
  expect(await connects("alone", "198.19.1.31")).toBe(true);
  expect(await boots("c1", "w1", "web")).toEqual(before);
  await operator.up({});
});

soakTest("a change of a network affects only its VMs, as the table of changes says", async () => {
  const others = await boots("c1", "w1", "web");
  const [before] = await boots("alone");
  const live = {
    "networks.other.cidr": "198.19.2.0/23",
    "networks.other.gateway": "198.19.2.2",
    "networks.other.nameservers": [ROUTER[0]],
    "networks.other.forward": [{ port: 2222, to: "alone", toPort: 22 }],
    "networks.private.advertise": true,
  };
  await operator.up(live);
  await operator.expectEmptyPreview(live);
  expect(await on("alone", "ip route show default")).toContain("via 198.19.2.2");
  expect(await connects("operator", "198.18.0.11", 2222)).toBe(true);
  expect(await boots("alone")).toEqual([before]);

  const bridge = { "hypervisors.hv1.networks.other.bridge": "br-new" };
  await followRemedy(operator, {
    refused: bridge,
    says: ["cannot get another bridge while VMs use br-other", "Set running: false for its VMs"],
    steps: [{ "vms.alone.running": false }, bridge],
  });

  const [last] = await boots("alone");
  const routed = { "networks.other": { kind: "routed" }, "vms.alone.network": { name: "other" } };
  await site.set({ ...BASE, ...routed });
  expect(await previewText()).toMatch(/alone: restarts: /);
  await up();
  await expectNoChanges();
  expect(await boots("alone")).not.toEqual([last]);
  expect(await links("hv1")).not.toMatch(/br-other|br-new/);
  expect(await boots("c1", "w1", "web")).toEqual(others);
  await operator.up({});
});

soakTest("a network that overlaps an interface of the host gets another cidr", async () => {
  await on("hv1", "ip link add taken type bridge; ip address add 198.19.4.1/24 dev taken");
  const third = (cidr: string): Changes => ({
    "networks.third": { kind: "nat", cidr },
    "hypervisors.hv1.networks.third": {},
  });
  await followRemedy(operator, {
    refused: third("198.19.4.0/24"),
    says: ["the network third overlaps 198.19.4.0/24 on taken", "Give the network another cidr"],
    steps: [third("198.19.3.0/24")],
  });
  await on("hv1", "ip link delete taken");
  await operator.up({});
});

soakTest("a rented server keeps the address at which it is reached", () =>
  followRemedy(operator, {
    refused: { "hypervisors.hv1.hostIp": ["198.18.0.19/32", "2001:2::11/64"] },
    says: ["198.18.0.11", "hostIp"],
    steps: [{}],
  }),
);

soakTest("the cluster cannot lose a family", async () => {
  await site.set({ ...BASE, "cluster.network": undefined });
  expect(await failingPreview()).toMatch(/network\.pods.*k0s cannot change it/s);
});

soakTest("a switch that cuts the host off is rolled back with its networks", async () => {
  const before = await boots("c1", "alone");
  flake.write("hypervisor/start.sh", "systemctl stop ssh.service ssh.socket\n");
  const third = {
    "networks.third": { kind: "nat", cidr: "198.19.3.0/24" },
    "hypervisors.hv1.networks.third": {},
    "hypervisors.hv1.system": { ...SYSTEM, confirmTimeout: "15s" },
    "hypervisors.hv2.system": undefined,
  };
  await site.set({ ...BASE, ...third });
  expect(await failingUp()).toContain("rolled back");
  flake.reset();
  expect(await links("hv1")).not.toContain("br-third");
  await operator.up({});
  await expectNoChanges();
  expect(await boots("c1", "alone")).toEqual(before);
  expect(await kubectl("c1", "get --raw /readyz")).toBe("ok");
});

soakTest("the VMs have their networks after a reboot of the host", async () => {
  await reboot("hv1");
  for (const name of ["c1", "w1", "alone", "web"]) await answers(name);
  await awaitConnection("operator", "198.18.0.11", 6443);
  await awaitNodes("c1", ["w1"], 180);
  expect(await preview()).toEqual({});
});

soakTest("the last VM of the LAN moves while the host keeps its bridge", async () => {
  const moved = { "vms.dual.network": "public" };
  await followRemedy(operator, {
    refused: moved,
    says: ["no bridge for the LAN, where VMs still run: dual", "Set bridge: br0"],
    steps: [{ ...moved, "hypervisors.hv2.bridge": "br0" }, moved],
  });
  expect(await links("hv2")).not.toContain("br0");
  await awaitConnection("operator", "198.18.0.71");
});
