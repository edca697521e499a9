/** Cards and the networks of hosts in the model, and in the files for Nix. */
import { setups } from "../../../../dev/lab/contract/nixos/sites";
import { siteFilesForNix } from "../../../../src/site/siteJson";
import { siteWith } from "./site";
import type { Changes } from "./site";

const vm = (name: string, changes: Changes = {}) =>
  siteWith(changes).model.vms.find((one) => one.name === name);
const host = (name: string, changes: Changes = {}) =>
  siteWith(changes).model.hypervisors.find((one) => one.name === name);

test("a VM in a VLAN has both families, and the name servers of the site", () => {
  expect(vm("web")).toMatchObject({
    ip: "198.51.100.30",
    prefixLength: 24,
    gateway: "198.51.100.1",
    nameservers: ["192.0.2.53"],
    card: {
      addresses: ["198.51.100.30/24", "2001:db8:20::30/64"],
      gateways: ["198.51.100.1", "fe80::1"],
      network: { name: "servers", kind: "vlan", bridge: "br-servers" },
    },
  });
});

test.each([
  [["2001:DB8:20:0::30", "198.51.100.30"]],
  ["198.51.100.30/24, 2001:db8:20::30/64"],
  [["inet 198.51.100.30/24 brd 198.51.100.255", "inet6 2001:db8:20::30/64 scope global"]],
])("%j is another spelling of its addresses", (ip) => {
  expect(vm("web", { "vms.web.ip": ip })).toEqual(vm("web"));
});

test("a VM with only IPv4 in the LAN has no card, also if the LAN has IPv6", () => {
  const dual = {
    "network.gateway": ["192.0.2.1", "fe80::1"],
    "hypervisors.hv2.hostIp": ["192.0.2.12/24", "2001:db8::12/64"],
  };
  expect(vm("old")).not.toHaveProperty("card");
  expect(vm("old", dual)).toEqual(vm("old"));
  expect(vm("old", { ...dual, "vms.old.ip": "2001:db8::31" })).toMatchObject({
    ip: "2001:db8::31",
    prefixLength: 64,
    gateway: "fe80::1",
  });
  expect(host("hv2", dual)?.uplink).toMatchObject({
    addresses: ["2001:db8::12/64"],
    gateways: ["fe80::1"],
  });
});

test("a VM inherits its network, and null puts it back into the LAN", () => {
  const inherited = { "network.name": "private", "vms.kc1.network": undefined };
  expect(vm("kc1", { ...inherited, "vms.old.network": { name: null } })).toEqual(vm("kc1"));
  expect(vm("old", { ...inherited, "vms.old.network": { name: null } })).toEqual(vm("old"));
});

test("the uplink of a host without a VM in the LAN is in no bridge", () => {
  expect(host("hv1")).toMatchObject({
    lacksLan: true,
    uplink: { nic: "eno1", addresses: ["203.0.113.5/32"], gateways: ["203.0.113.1"] },
    networks: [
      {
        name: "private",
        addresses: ["10.0.0.1/24"],
        forward: [{ protocol: "tcp", port: 6443, to: "10.0.0.21", toPort: 6443 }],
      },
    ],
  });
  expect(host("hv2")).not.toHaveProperty("lacksLan");
  expect(host("hv2", { "vms.old": undefined })?.uplink?.gateways).toEqual(["192.0.2.1"]);
  const kept = host("hv2", { "vms.old": undefined, "hypervisors.hv2.bridge": "br0" });
  expect(kept).not.toHaveProperty("lacksLan");
});

test("a host with only nat needs neither nic nor hostIp", () => {
  const bare = Object.fromEntries(
    ["nic", "hostIp", "gateway"].map((key) => [`hypervisors.hv1.${key}`, undefined]),
  );
  expect(host("hv1", bare)).toMatchObject({ nic: "", hostIp: "", lacksLan: true });
  expect(host("hv1", bare)).not.toHaveProperty("uplink");
});

test("a host has a link-local address in a VLAN, unless it has one of its own", () => {
  expect(host("hv2")?.networks?.[0]?.addresses).toEqual([expect.stringMatching(/^169\.254\./)]);
  const own = { "hypervisors.hv2.networks.servers.hostIp": "198.51.100.12" };
  expect(host("hv2", own)?.networks?.[0]?.addresses).toEqual(["198.51.100.12/24"]);
  expect(vm("web", own)).toEqual(vm("web"));
});

test("the host answers ARP only for a routed VM in its own network", () => {
  const routed = (ip: string) => ({
    "networks.public": { kind: "routed" },
    "vms.web.network": "public",
    "vms.web.ip": ip,
  });
  expect(vm("web", routed("192.0.2.40"))?.card).toMatchObject({
    addresses: ["192.0.2.40/32"],
    gateways: ["169.254.0.1"],
  });
  expect(host("hv2", routed("192.0.2.40"))?.networks?.[0]?.proxyArp).toBe("br0");
  expect(host("hv2", routed("198.51.100.40"))?.networks?.[0]).not.toHaveProperty("proxyArp");
});

test("allowFrom takes one address, and everyone", () => {
  const allowFrom = ["192.0.2.7", "2001:DB8::7", "0.0.0.0/0", "::/0"];
  const { networks } = host("hv1", { "networks.private.allowFrom": allowFrom }) ?? {};
  expect(networks?.[0]?.allowFrom).toEqual([
    "192.0.2.7/32",
    "2001:db8::7/128",
    "0.0.0.0/0",
    "::/0",
  ]);
});

test("a new VM in a network changes no host and no other VM", () => {
  const files = (changes: Changes): unknown =>
    JSON.parse(siteFilesForNix(siteWith(changes).model)["site.json"] ?? "");
  const added = { hypervisor: "hv2", profile: "small", network: "servers", ip: "198.51.100.31" };
  expect(files({ "vms.new": added })).toMatchObject(Object(files({})));
});

test("long names of networks get different bridges of at most 15 characters", () => {
  const bridges = ["a-very-long-name-1", "a-very-long-name-2"].map(
    (name) =>
      vm("web", {
        [`networks.${name}`]: { kind: "nat", cidr: "10.9.0.0/24" },
        "vms.web.network": name,
        "vms.web.ip": "10.9.0.5",
      })?.card?.network?.bridge,
  );
  expect(bridges.map((name) => name?.length)).toEqual([15, 15]);
  expect(bridges[0]).not.toBe(bridges[1]);
});

test("the ten setups are valid", () => {
  const counts = setups().map(({ json }) => Object.keys(json.machines).length);
  expect(counts).toEqual([6, 3, 1, 4, 18, 4, 3, 17, 6, 2]);
});
