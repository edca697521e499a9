/** What microvm-networks refuses and sets. tests/lab/networks runs what it generates. */
import { renderSiteJson } from "../../../src/site/siteJson";
import { siteWith } from "../../unit/site/network/site";
import { evaluate } from "../nix";

const failing = (more: string): unknown =>
  evaluate(`t.failing (t.networks [ {
    microvm-bridge.enable = false;
    microvm-networks.networks.s = { kind = "vlan"; bridge = "br-s"; nic = "eno1"; id = 20; };
  } { ${more} } ])`);

test.each([
  [`systemd.network.networks."20-wan".matchConfig.Name = "eno1";`, "competes with 20-wan"],
  [`systemd.network.networks."05-wan".matchConfig.Name = "eno?";`, "competes with 05-wan"],
  [
    `microvm-networks.bonds.bond0.nics = [ "eno2" ];
    systemd.network.networks."05-wan".matchConfig.Name = "eno2";`,
    "eno2 cannot become a port of bond0",
  ],
  [
    `microvm-networks.networks.b = { kind = "bridge"; bridge = "br-b"; nic = "eno2"; };
    systemd.network.networks."10-eno2".networkConfig.DHCP = "yes";`,
    "eno2 becomes a port of br-b",
  ],
  ["networking.networkmanager.enable = true;", "NetworkManager no longer configures it"],
  ["networking.nftables = { enable = true; flushRuleset = true; };", "flushRuleset deletes"],
  [`microvm-networks.networks.n.kind = "nat";`, "n does not fit its kind nat"],
])("a host with %s is refused", (more, words) => {
  expect(failing(more)).toEqual([expect.stringContaining(words)]);
});

test("a unit for another card is accepted", () => {
  expect(failing(`systemd.network.networks."20-wan".matchConfig.Name = "eno2";`)).toEqual([]);
});

test.each([
  ["05-wan", "", 1],
  ["05-wan", 'Name = "en*";', 1],
  ["05-wan", 'Name = "eno2";', 0],
  ["20-wan", "", 0],
])("the unit %s with a MAC and { %s } gets %d warnings", (name, more, count) => {
  const warnings = evaluate(`(t.networks [ {
    microvm-bridge = { enable = true; physicalNic = "eno1"; };
    systemd.network.networks."${name}".matchConfig = { MACAddress = "02:00:00:00:00:01"; ${more} };
  } ]).warnings`);
  expect(warnings).toEqual(Array(count).fill(expect.stringContaining(`"${name}" selects a card`)));
});

const IPV4 = "net.ipv4.conf.all.forwarding";
const IPV6 = "net.ipv6.conf.all.forwarding";
const TAPS = { "net.ipv6.conf.vn-*.accept_ra": 0 };
const sysctl = (more: string): unknown =>
  evaluate(`(t.networks [
    { microvm-networks.networks.public.kind = "routed"; } { ${more} }
  ]).boot.kernel.sysctl`);

test.each([97, 98, 99])("another module may turn on forwarding with priority %d", (priority) => {
  const other = `boot.kernel.sysctl."${IPV4}" = t.lib.mkOverride ${priority} true;`;
  expect(sysctl(other)).toEqual({ ...TAPS, [IPV4]: 1, [IPV6]: 1 });
});

test("router advertisements are kept before systemd-sysctl turns on IPv6 forwarding", () => {
  const found = evaluate(`(t.networks [ { microvm-networks.networks.public.kind = "routed"; } ])
    .systemd.services.systemd-sysctl.serviceConfig.ExecStartPre`);
  expect(found).toEqual([expect.stringMatching(/host-networks keep-routers$/)]);
});

test("a routed network without IPv6 forwards only IPv4", () => {
  expect(sysctl("microvm-networks.networks.public.ipv6 = false;")).toEqual({ ...TAPS, [IPV4]: 1 });
});

test.each([
  ["bond0", "", { DHCP: "no", IPv6AcceptRA: false }],
  ["bond0", `systemd.network.networks."40-bond0".networkConfig.DHCP = "yes";`, { DHCP: "yes" }],
  ["eno3", "", { DHCP: "yes" }],
])("%s with VLANs and { %s } has %j", (nic, more, expected) => {
  const found = evaluate(`(t.networks [ {
    microvm-networks.bonds.bond0.nics = [ "eno1" "eno2" ];
    microvm-networks.networks.s = { kind = "vlan"; bridge = "br-s"; nic = "${nic}"; id = 20; };
  } { ${more} } ]).systemd.network.networks."10-${nic}".networkConfig`);
  expect(found).toEqual(expected);
});

test.each([
  [["198.51.100.30"], [IPV4]],
  [
    ["198.51.100.30", "2001:db8:20::30"],
    [IPV4, IPV6],
  ],
])("a site with a routed VM at %j sets %j", (ip, expected) => {
  const { model } = siteWith({ "networks.servers": { kind: "routed" }, "vms.web.ip": ip });
  const host = "(t.systems site { hypervisors.hv2 = { }; }).hypervisors.hv2";
  const found = evaluate(`${host}.boot.kernel.sysctl`, renderSiteJson(model));
  expect([IPV4, IPV6].filter((key) => JSON.stringify(found).includes(key))).toEqual(expected);
});
