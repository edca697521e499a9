/** What the preview finds with the real iptables, nft and ss, each time in an empty network. */
import { z } from "zod";
import type { HostLinks } from "../../src/contract/resources/hypervisor";
import type { PortForward, HostNetwork } from "../../src/contract/resources/network";
import { run } from "../../dev/support/command";
import { debianRoot } from "../../dev/lab/install/debian";
import { checkout } from "../../dev/lab/paths";
import { parseHostFacts } from "../../src/clients/host/facts/hostFacts";
import type { HostFacts } from "../../src/clients/host/facts/hostFacts";
import { assembleScript } from "../../src/clients/ssh/script";
import {
  findFirewallDrops,
  portConflicts,
} from "../../src/provider/resources/hypervisor/otherJobs";
import { healthyFacts } from "../grpc/scriptedHost";
import { evaluate } from "./nix";

let root: string;
beforeAll(async () => {
  root = await debianRoot();
}, 900_000);

/** This machine may lack br_netfilter, so the test states whether it is loaded. */
async function factsAfter(commands: string, bridgeFilter = 1): Promise<HostFacts> {
  const text = `${assembleScript("probe-firewall")}
    PATH=/usr/sbin:/usr/bin
    ip link set lo up; ip link add br0 up type bridge; ip route add default dev br0
    ${commands}
    probe_firewall`;
  const apart = ["unshare", "--net", "--pid", "--fork", "--mount-proc", `--root=${root}`];
  const printed = await run([...apart, "/bin/bash", "-c", text]);
  const stated = [`bridge-filter\t${bridgeFilter}`, "address\tbr0\t198.18.0.11/24"];
  stated.push("bridge\tpodman0\tup\t", "address\tpodman0\t198.19.88.1/24");
  return parseHostFacts("hv1", [...stated, ...printed.split("\n"), ...healthyFacts()], 1);
}

const EMPTY = { addresses: [], gateways: [], forward: [], allowFrom: [], advertise: false };
const NAT: HostNetwork = { ...EMPTY, name: "n", kind: "nat", bridge: "br-n" };
const LINKS: HostLinks = {
  ...{ bridge: "br0", nic: "eno1" },
  networks: [
    { ...EMPTY, name: "v", kind: "vlan", bridge: "br-v" },
    NAT,
    { ...EMPTY, name: "r", kind: "routed" },
  ],
};
const ALL = ["br0", "br-v", "br-n", "vn-*"];
const devices = (facts: HostFacts): unknown[] =>
  findFirewallDrops(facts, LINKS, "now").map(({ what }) => /VMs on ([^,]+)/.exec(what)?.[1]);

const iptables = (...rules: string[]): string => rules.map((one) => `iptables ${one}\n`).join("");
const nft = (rules: string, more = ""): string =>
  `nft 'table inet own { ${more}
    chain pass { type filter hook forward priority 0; ${rules}; }; }'`;
const DOCKER = iptables(
  ...["-P FORWARD DROP", "-N DOCKER-USER", "-A FORWARD -j DOCKER-USER", "-A DOCKER-USER -j RETURN"],
  "-A FORWARD -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT",
  "-A FORWARD -i docker0 ! -o docker0 -j ACCEPT",
);
const TAILSCALE = iptables(
  "-A FORWARD -i tailscale0 -j MARK --set-xmark 0x40000/0xff0000",
  "-A FORWARD -m mark --mark 0x40000/0xff0000 -j ACCEPT",
);

test.each([
  ["no firewall", [], ""],
  ["Docker's policy beside Tailscale", ALL, DOCKER + TAILSCALE],
  ["an exception in DOCKER-USER", ["vn-*"], DOCKER + iptables("-I DOCKER-USER -i br+ -j ACCEPT")],
  ["an exception for one tap", ALL.slice(0, 3), DOCKER + iptables("-I FORWARD -i vn-a -j ACCEPT")],
  ["an exception for addresses", [], DOCKER + iptables("-I FORWARD -s 198.18.0.0/15 -j ACCEPT")],
  ["an exception for a container", ALL, DOCKER + iptables("-I FORWARD -d 198.19.88.2 -j ACCEPT")],
  ["an exception for containers", ALL, nft("policy drop; ip saddr 198.19.88.0/24 accept")],
  ["an exception for more than those", [], nft("policy drop; ip saddr 198.19.64.0/18 accept")],
  ["a drop of some addresses", [], iptables("-A FORWARD -s 198.19.7.0/24 -j DROP")],
  ["a drop of all but br0", ["br-v"], iptables("-A FORWARD ! -o br0 -j DROP")],
  ["a loose filter", [], iptables("-t mangle -A PREROUTING -m rpfilter --loose --invert -j DROP")],
  ["a final reject", ALL, nft("ct state established,related accept; counter reject")],
  ["a set of names", ["br-v", "vn-*"], nft('policy drop; iifname { "br0", "br-n" } accept')],
  ["a named set", [], nft("policy drop; iifname @ok accept", "set ok { type ifname; }")],
  ["a goto that ends in the policy", [], nft("goto other; drop", "chain other { counter; }")],
  ["a dormant table", [], nft("policy drop", "flags dormant;")],
])("%s cuts off %j", async (_, expected, commands) => {
  expect(devices(await factsAfter(commands))).toEqual(expected);
});

test("without br_netfilter, a firewall cuts off only what the host routes", async () => {
  expect(devices(await factsAfter(DOCKER, 0))).toEqual(["br-n", "vn-*"]);
});

test.each([
  ["iptables", DOCKER, /iptables .*?ACCEPT/g, (rule: string) => rule],
  [
    "nft",
    nft("drop"),
    /.ifname .*?accept/g,
    (rule: string) => `nft 'insert rule inet own pass ${rule}'`,
  ],
])("the remedy for %s cures the host", async (_, broken, pattern, commandOf) => {
  const findings = findFirewallDrops(await factsAfter(broken), LINKS, "before the switch");
  const cure = findings.flatMap(({ remedy }) => remedy.match(pattern) ?? []).map(commandOf);
  expect(findings).toHaveLength(ALL.length);
  expect(devices(await factsAfter([broken, ...cure].join("\n")))).toEqual([]);
});

const STRICT = "{ networking.firewall.checkReversePath = true; }";
const LOOSE = '{ networking.firewall.checkReversePath = "loose"; }';

describe.each([
  [false, ["br-v"]],
  [true, ALL],
])("the firewall of NixOS with nftables.enable = %s", (isNft, expected) => {
  const firewall = (...settings: string[]): string =>
    z.string().parse(
      evaluate(`import ${checkout}/tests/nix/firewall.nix (t.networks [
        { networking.nftables.enable = ${isNft}; } ${settings.join(" ")} ]).networking`),
    );

  test("cuts off bridges of the host's own, until it has the settings of the remedy", async () => {
    const facts = await factsAfter(firewall(STRICT));
    expect(devices(facts)).toEqual(expected);
    expect(findFirewallDrops(facts, LINKS, "before the switch")).toEqual([]);
    expect(JSON.stringify(findFirewallDrops(facts, LINKS, "now"))).toContain("checkReversePath");
    const left = findFirewallDrops(await factsAfter(firewall(LOOSE)), LINKS, "now");
    const settings = left.map(({ remedy }) => `{ ${remedy.replace(/^.*?: /, "")} }`).join(" ");
    expect(devices(await factsAfter(firewall(LOOSE, settings)))).toEqual([]);
  });

  test.each([STRICT, LOOSE])("passes the networks of our modules with %s", async (filter) => {
    const networks = `{
      microvm-bridge = { enable = true; physicalNic = "eno1"; };
      microvm-networks.networks.v = { kind = "vlan"; bridge = "br-v"; nic = "eno1"; id = 20; };
      microvm-networks.networks.n = { kind = "nat"; bridge = "br-n"; };
    }`;
    expect(devices(await factsAfter(firewall(filter, networks)))).toEqual([]);
  });
});

test("allowFrom admits an address only on the interface that leads to it", async () => {
  const networks = `{ microvm-networks.networks.n = { kind = "nat"; bridge = "br-n";
    addresses = [ "198.19.1.1/24" ]; allowFrom = [ "198.19.7.0/24" ]; }; }`;
  const rules = evaluate(`import ${checkout}/nixos/lib/networkRules.nix
    [ ((t.networks [ ${networks} ]).microvm-networks.networks.n // { name = "n"; }) ]`);
  // Each neighbour of the host is a namespace. Those in the LAN and the VPN have the same address.
  const script = `PATH=/usr/sbin:/usr/bin
    echo 1 >/proc/sys/net/ipv4/ip_forward
    for file in /proc/sys/net/ipv4/conf/*/rp_filter; do echo 0 >$file; done
    nft -f -
    neighbour() {
      read -r pid < <(exec unshare --net bash -c 'echo $$; exec sleep infinity')
      ip link add $1 up type veth peer name eth0 netns $pid
      ip address add $2 dev $1
      nsenter -n -t $pid sh -ec "ip link set eth0 up; ip address add $3 dev eth0
        ip route add default via \${2%/*} dev eth0 onlink"
    }
    neighbour br-n 198.19.1.1/24 198.19.1.21/24
    exec 3< <(exec nsenter -n -t $pid socat -u UDP-RECV:9 -)
    until nsenter -n -t $pid ss -Hlnu | grep -q :9; do sleep 0.05; done
    for link in "lan 198.18.0.11/24" "vpn 198.19.7.1/24"; do
      neighbour $link 198.19.7.5/24
      nsenter -n -t $pid bash -c "echo $link >/dev/udp/198.19.1.21/9"
    done
    head -n 1 <&3`;
  const apart = ["unshare", "--net", "--pid", "--fork", "--mount-proc", `--root=${root}`];
  const input = z.string().parse(rules);
  expect(await run([...apart, "/bin/bash", "-ec", script], { input })).toMatch(/^vpn /);
});

test("a service is named if a forward takes its port, protocol and family", async () => {
  const facts = await factsAfter(`
    nc -dl 0.0.0.0 80 & nc -dl 127.0.0.1 81 & nc -dlu 0.0.0.0 82 &
    socat TCP6-LISTEN:83,ipv6only=1 - & socat TCP6-LISTEN:84,ipv6only=0 - &
    until [ "$(ss -Hlntu | wc -l)" = 5 ]; do sleep 0.05; done`);
  const forward = [80, 81, 82, 83, 84].map((port): PortForward => ({
    protocol: "tcp",
    port,
    to: "198.19.1.21",
    toPort: port,
  }));
  expect(portConflicts(facts, [{ ...NAT, forward }]).map((text) => text.split(",")[0])).toEqual([
    "nc listens on the tcp port 80",
    "socat listens on the tcp port 84",
  ]);
});
