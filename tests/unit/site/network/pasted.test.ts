/** Values for the network and PCI keys, as the usual tools print them. */
import * as fc from "fast-check";
import { overlap } from "../../../../src/contract/ip";
import { createCidrOverlapSearch } from "../../../../src/site/network/overlaps";
import { faultsOf } from "../cases";
import { siteWith, testOneFault, textWith } from "./site";
import type { Changes } from "./site";

const ALLOW = "networks.private.allowFrom";
const FORWARD = "networks.private.forward";
const DNS = "network.nameservers";
const PCI = "vms.web.pciDevices";
const HOST = "hypervisors.hv2.hostIp";
const GPU = "01:00.0 VGA compatible controller: Example GPU (rev a1)";

test.each<[string, unknown, unknown]>([
  [ALLOW, ["192.0.2.0/255.255.255.0"], ["192.0.2.0/24"]],
  [ALLOW, "192.0.2.0 255.255.254.0, 10.9.0.0/16", ["192.0.2.0/23", "10.9.0.0/16"]],
  [DNS, "# a, b\nnameserver 192.0.2.1\nnameserver 192.0.2.2\n", ["192.0.2.1", "192.0.2.2"]],
  [DNS, "DNS=192.0.2.1:53 [2001:db8::1]:53", ["192.0.2.1", "2001:db8::1"]],
  ["network.gateway", "default via 192.0.2.2 dev eno1 proto dhcp metric 100", "192.0.2.2"],
  [HOST, "inet 192.0.2.12 netmask 0xfffffe00 broadcast 192.0.3.255", "192.0.2.12/23"],
  [
    HOST,
    ["192.0.2.12/24", "inet6 2001:db8::12  prefixlen 56  scopeid 0x0<global>"],
    ["192.0.2.12/24", "2001:db8::12/56"],
  ],
  [PCI, ["00000000:01:00.0"], ["0000:01:00.0"]],
])("%s: %j is understood", (key, pasted, clean) => {
  expect(siteWith({ [key]: pasted }).model).toEqual(siteWith({ [key]: clean }).model);
});

describe("a forwarded port", () => {
  const entry = (value: unknown): Changes => ({ [FORWARD]: [value] });
  testOneFault([
    [entry({ port: 8080, to: "10.0.0.21:80" }), "write to: 10.0.0.21, toPort: 80"],
    [entry({ port: 8080, to: "kc1:80/udp" }), "write to: kc1, toPort: 80, protocol: udp"],
    [entry({ port: 8080, to: "[fd00::21]:80" }), 'write to: "fd00::21", toPort: 80'],
    [entry({ port: 8080, to: 80 }), "write toPort: 80"],
    [entry({ port: "30000-30010", to: "kc1" }), "no ranges"],
    [entry({ port: "80-90", to: "kc1", toPort: "80-90" }), "for each port"],
    [entry({ port: [80, 443], to: "kc1" }), "for each port"],
    [entry({ port: "80,443", to: "kc1" }), "for each port"],
    [entry({ port: "8080:80", to: "kc1" }), "write port: 8080, toPort: 80. For a range"],
    [entry({ port: "53/udp", to: "kc1" }), "write port: 53, protocol: udp"],
    [entry({ port: 53, to: "kc1", toPort: "54/udp" }), "write toPort: 54, protocol: udp"],
    [entry({ port: 53, to: "kc1", protocol: "tcp/udp" }), "For both"],
    [entry({ port: "https", to: "kc1" }), "port: must be a number; write one whole number"],
    [entry({ port: 80, to: "kc1", toport: 81 }), "did you mean toPort?"],
    [entry("8080:80/udp"), "port: 8080, toPort: 80, protocol: udp"],
    [entry({ port: 80, to: "http://10.0.0.21:81/" }), "write to: 10.0.0.21, toPort: 81"],
    [entry({ port: "192.0.2.1:80", to: "kc1" }), "open on all of them"],
    [entry("127.0.0.1:8080:80"), "open on all of them"],
    [entry({ sourcePort: 8080, destination: "10.0.0.21:80", proto: "tcp" }), "toPort"],
  ]);
});

describe("a remedy keeps all that an address says", () => {
  testOneFault([
    [{ [ALLOW]: ["192.0.2.0/33"] }, "write a number of 1 to 32 after the /"],
    [{ [ALLOW]: ["192.0.2.0/255.0.255.0"] }, "no valid prefix length or netmask"],
    [{ [ALLOW]: ["2001:db8::/129"] }, "1 to 128"],
    [{ [ALLOW]: ["[2001:db8::]/48"] }, "write 2001:db8::/48"],
    [{ [ALLOW]: "192.0.2.0 0.0.1.255" }, "write 192.0.2.0/23"],
    [{ [ALLOW]: ["192.0.2.10-192.0.2.20"] }, "is a range"],
    [{ [ALLOW]: "192.0.2.10 - 192.0.2.20" }, "is a range"],
    [{ [ALLOW]: ["192.0.2.*"] }, "a network such as"],
    [{ [ALLOW]: ["192.0.2.1 192.0.2.2"] }, "[192.0.2.1, 192.0.2.2]"],
    [{ [ALLOW]: "-s 192.0.2.0/23 -j ACCEPT" }, "write only 192.0.2.0/23"],
    [{ [ALLOW]: "! -s 192.0.2.0/23" }, 'has "!"'],
    [{ [ALLOW]: "ip saddr 192.0.2.0/24 accept" }, "no nat network ip, saddr, accept"],
    [{ [ALLOW]: ["192.0.2.0/24:22"] }, "has the port 22"],
    [{ [ALLOW]: ["any"] }, "0.0.0.0/0"],
    [{ [DNS]: ["192.0.2.1:5353"] }, "has the port 5353"],
    [{ [DNS]: "192.0.2.1 192.0.2.300" }, 'has "192.0.2.300"'],
    [{ [HOST]: "192.0.2.12/23 2001:db8::12/56" }, '[192.0.2.12/23, "2001:db8::12/56"]'],
    [{ [HOST]: "192.0.2.12/23 dev eno1" }, "write only 192.0.2.12/23"],
    [{ "network.gateway": "192.0.2.0/24" }, "write one address of 192.0.2.0/24"],
    [{ "hypervisors.hv2.nic": ["eno1", "eno2"] }, "the key bonds"],
    [{ "hypervisors.hv2.nic": "2: eno1: <BROADCAST,UP> mtu 1500" }, "write eno1"],
    [{ "hypervisors.hv2.bonds.bond0": { nics: "eno3 eno4" } }, "write [eno3, eno4]"],
    [{ "networks.servers.id": "20-30" }, "write one whole number"],
    [{ "networks.private.kind": undefined }, "set one of bridge, vlan, nat, routed"],
  ]);
});

describe("a PCI device", () => {
  testOneFault([
    [{ [PCI]: GPU }, "device: 0000:01:00.0"],
    [{ [PCI]: `${GPU}\n01:00.1 Audio device [0403]: X [10de:22ba]` }, "0000:01:00.0, 0000:01:00.1"],
    [{ [PCI]: [{ "02:00.0 VGA compatible controller": "Example" }] }, "device: 0000:02:00.0"],
    [{ [PCI]: [{ bus: "pci", path: "0000:02:00.0" }] }, "is not a PCI address; write only"],
    [{ [PCI]: { bus: "pci", path: "0000:02:00.0" } }, "must be a list of PCI addresses"],
    [
      { [PCI]: ["01:00.0", { "02:00.0 VGA controller": "Devices" }, "Inc. Navi"] },
      "device: 0000:01:00.0, 0000:02:00.0",
    ],
    [{ [PCI]: ["pci_0000_02_00_1"] }, "device: 0000:02:00.1"],
    [{ [PCI]: ["/sys/devices/pci0000:00/0000:00:01.0/0000:02:00.0"] }, "device: 0000:02:00.0"],
    [{ [PCI]: "10de:2684,10de:22ba" }, "lspci -D -d 10de:2684"],
    [{ [PCI]: "02:00,pcie=1" }, "each function"],
    [{ [PCI]: "02:00.0 03:00" }, "each function"],
  ]);
});

test("a loopback name server gets one warning, where it is stated", () => {
  const pathsOf = (changes: Changes): string[] =>
    siteWith(changes)
      .warnings.filter(({ what }) => what.includes("loopback"))
      .map(({ path }) => path.join("."));
  expect(pathsOf({})).toEqual([]);
  for (const key of [DNS, "networks.private.nameservers", "profiles.small.network.nameservers"]) {
    expect(pathsOf({ [key]: ["127.0.0.53"] })).toEqual([key]);
  }
});

test("among 500 nat networks, only the one that overlaps is refused", () => {
  const many = Array.from({ length: 500 }, (_, index): [string, unknown] => [
    `networks.n${index}`,
    { kind: "nat", cidr: [`10.${1 + (index >> 8)}.${index % 256}.0/24`, `fd01:${index}::/64`] },
  ]);
  const last = { "networks.z": { kind: "routed", cidr: "fd01:499::/32" } };
  expect(faultsOf(textWith({ ...Object.fromEntries(many), ...last }))).toEqual([
    expect.stringContaining("networks.z.cidr: fd01:499::/32 overlaps the network n499"),
  ]);
});

test("the search for overlaps finds what a comparison of each pair finds", () => {
  const cidr = fc
    .tuple(fc.boolean(), fc.nat(15), fc.integer({ min: 4, max: 16 }))
    .map(([is6, part, length]) =>
      is6 ? `a0${part % 10}::/${length}` : `10.${part}.0.0/${length}`,
    );
  const property = fc.property(fc.array(cidr), cidr, (all, one) => {
    expect(createCidrOverlapSearch(all, (own) => [own])(one)).toBe(
      all.find((own) => overlap(own, one)),
    );
  });
  fc.assert(property);
});

test.each([
  ["networks.servers.gateway", "[198.51.100.1, fe80::]", "fe80::"],
  [DNS, "[192.0.2.53, 2001:db8:53::]", "2001:db8:53::"],
  [DNS, "\n    - 2001:db8:53::", "2001:db8:53::"],
  [ALLOW, "[2001:db8:1::]", "2001:db8:1::"],
])("%s: %j needs quotes, because the address ends in a colon", (key, value, address) => {
  const text = textWith({ network: undefined, "network.gateway": "192.0.2.1", [key]: "VALUE" });
  const remedy = `put it in quotes: "${address}"`;
  expect(faultsOf(text.replace("VALUE", value))).toEqual([expect.stringContaining(remedy)]);
  expect(faultsOf(text.replace("VALUE", value.replace(address, `"${address}"`)))).toEqual([]);
});
