/** Faults of networks, of cards, and of the networks of hosts. */
import { siteWith, testOneFault } from "./site";
import type { Changes } from "./site";

const forward = (...ports: object[]) => ({ "networks.private.forward": ports });
const BOND = { "hypervisors.hv2.bonds.bond0": { nics: ["eno1", "eno2"] } };

describe("a named network", () => {
  testOneFault([
    [{ "networks.servers.kind": "macvtap" }, "networks.servers.kind: is not one of"],
    [{ "networks.servers.kind": undefined }, "networks.servers.kind: is missing"],
    [{ "networks.servers.id": undefined }, "networks.servers.id: is missing"],
    [{ "networks.servers.id": 4095 }, "networks.servers.id: is out of range"],
    [{ "networks.private.id": 5 }, "id: a network of the kind nat cannot have this key"],
    [{ "networks.servers.allowFrom": ["private"] }, "the kind vlan cannot have this key"],
    [{ "networks.private.cidr": undefined }, "networks.private.cidr: is missing"],
    [{ "networks.private.cidr": "10.0.0.5/24" }, "write 10.0.0.0/24"],
    [{ "networks.private.cidr": ["10.0.0.0/24", "10.1.0.0/24"] }, "several values of one family"],
    [{ "networks.private.cidr": ["10.0.0.0/24", "fd00::"] }, '"fd00::" is not an IPv6 network'],
    [{ "networks.private.cidr": ["10.0.0.0/24", "ff02::/64"] }, "it is reserved"],
    [{ "networks.private.gateway": "10.0.1.1" }, "10.0.1.1 is not a host address of 10.0.0.0/24"],
    [{ "networks.private.advertise": true }, "requires an IPv6 network of the size /64"],
    [{ "networks.other": { kind: "nat", cidr: "10.0.0.0/16" } }, "overlaps the network other"],
    [{ "networks.private.allowFrom": ["servers"] }, "there is no nat network servers"],
    [
      { "networks.other": { kind: "nat", cidr: "169.254.10.0/24" } },
      "169.254.10.0/24 is link-local",
    ],
    [forward({ to: "kc1" }), "forward[0].port: is missing"],
    [forward({ port: 80 }), "forward[0].to: is missing"],
    [forward({ port: 80, to: "kc2" }), "there is no VM kc2; did you mean kc1?"],
    [forward({ port: 80, to: "web" }), "web is not in the network private"],
    [forward({ port: 80, to: "10.0.1.5" }), "10.0.1.5 is not in the network private"],
    [forward({ port: 22, to: "kc1" }), "the provider logs in to hv1 at the port 22"],
    [forward({ port: 80, to: "kc1" }, { port: 80, to: "10.0.0.9" }), "tcp port 80 of hv1"],
    [forward({ port: 80, to: 'kc1"; flush ruleset' }), "forward[0].to: is not an IPv4 address"],
  ]);
});

describe("the card of a VM", () => {
  testOneFault([
    [{ "vms.web.network": "server" }, "there is no network server; did you mean servers?"],
    [{ "vms.kc1.ip": "10.0.1.21" }, "10.0.1.21 is not a host address of the network 10.0.0.0/24"],
    [{ "vms.old.ip": "198.51.100.31" }, "set network: servers for old"],
    [
      { "networks.open": { kind: "routed" }, "vms.web.network": "open", "vms.web.ip": "10.0.0.9" },
      "vms.web.ip: is in the nat network private",
    ],
    [{ "vms.old.ip": "dhcp" }, "vms.old.ip: must be a static address"],
    [
      { "network.cidr": "2001:db8::/64", "vms.old.ip": "2001:db8::31" },
      "hostIp: has no IPv6 address, from which hv2 reaches old",
    ],
    [{ "vms.kc1.ip": "10.0.0.1" }, "address 10.0.0.1 is already used by networks.private"],
    [{ "vms.kc1.ip": ["10.0.0.21", "fd00::21"] }, "add their network to networks.private.cidr"],
    [{ "vms.old.ip": ["192.0.2.31", "fd00::21"] }, "add their network to network.cidr"],
    [{ "vms.web.ip": ["198.51.100.30", "fe80::30"] }, "only a gateway can be link-local"],
    [{ "vms.web.ip": ["198.51.100.30", "2001:db8:20:::30"] }, "is not an IPv6 address"],
    [{ "vms.web.ip": "2001:db8:20::30" }, "set an IPv6 address, from which hv2 reaches web"],
    [{ "vms.web.network": { name: "servers", cidr: "198.51.100.0/25" } }, "decides this"],
    [
      { "vms.old.network": "servers", "vms.old.ip": ["198.51.100.31", "2001:db8:20:0::30"] },
      "address 2001:db8:20::30 is already used by vms.old",
    ],
  ]);
});

describe("a hypervisor", () => {
  testOneFault([
    [
      { "vms.old.hypervisor": "hv1", "vms.old.network": { gateway: null } },
      "set a nat or routed network for old",
    ],
    [{ "hypervisors.hv1.nic": undefined }, "hypervisors.hv1.nic: is missing"],
    [{ "hypervisors.hv2.hostIp": undefined }, "hypervisors.hv2.hostIp: is missing"],
    [{ "hypervisors.hv2.hostIp": "dhcp" }, "add their network to network.cidr"],
    [{ "hypervisors.hv1.hostIp": "dhcp" }, "requires another static IPv4 address in hostIp"],
    [{ "hypervisors.hv1.hostIp": "10.0.5.5/16" }, "the network private overlaps 10.0.5.5/16"],
    [{ "hypervisors.hv2.networks.server": {} }, "there is no network server"],
    [{ "hypervisors.hv1.networks.private.nic": "eno2" }, "the kind nat cannot have this key"],
    [{ "hypervisors.hv2.networks.servers.hostIp": "192.0.3.1" }, "is not a host address of"],
    [{ "hypervisors.hv2.networks.servers.gateway": "198.51.100.1" }, "hv2 does not reach"],
    [{ "hypervisors.hv2.networks.servers.bridge": "br0" }, "the interface br0 is already used"],
    [{ "hypervisors.hv2.networks.servers.bridge": "vm-x" }, "is the name of a card or a tap"],
    [
      { "networks.servers.kind": "bridge", "networks.servers.id": undefined },
      "set the card of hv2",
    ],
    [
      {
        "networks.second": { kind: "bridge", cidr: "10.9.0.0/24" },
        "hypervisors.hv1.networks.second.nic": "eno1",
      },
      "the card eno1 is already used",
    ],
    [
      {
        "networks.twin": { kind: "vlan", id: 20, cidr: "10.9.0.0/24" },
        "hypervisors.hv2.networks.twin": {},
      },
      "the card eno1.20 is already used",
    ],
    [{ "hypervisors.hv2.networks": ["servers"] }, "hypervisors.hv2.networks: must be a map"],
    [{ "hypervisors.hv2.bonds.bond0": { nics: ["bond0", "eno2"] } }, "bond0 is a bond"],
    [{ "hypervisors.hv2.bonds.bond0": {} }, "set the cards of the bond"],
    [
      { ...BOND, "hypervisors.hv2.nic": "bond0", "hypervisors.hv2.networks.servers.nic": "eno2" },
      "eno2 is a card of a bond",
    ],
  ]);
});

describe("a host that would be cut off", () => {
  const warningsOf = (changes: Changes): string[] =>
    siteWith(changes).lockOuts.map(({ what, remedy }) => `${what}; ${remedy}`);

  test("is reached in a VLAN where it has no address", () => {
    const reached = { "hypervisors.hv2.address": "198.51.100.12" };
    const key = "hypervisors.hv2.networks.servers.hostIp";
    expect(warningsOf(reached)).toEqual([expect.stringContaining(`set ${key} to 198.51.100.12`)]);
    expect(warningsOf({ ...reached, [key]: "198.51.100.12" })).toEqual([]);
  });

  test("has a /32, and only the site has its gateway", () => {
    expect(warningsOf({})).toEqual([]);
    expect(warningsOf({ "hypervisors.hv1.gateway": undefined })).toEqual([
      expect.stringContaining("hv1 has no gateway, so it is cut off; set gateway of hv1"),
    ]);
  });
});
