/** The checks, the drift and the conflicts of named networks, from the lines of a probe. */
import { hostNetworkSchema } from "../../../../../src/contract/resources/network";
import type { VmNic, HostNetwork } from "../../../../../src/contract/resources/network";
import { addressConflicts } from "../../../../../src/base/addresses";
import { parseHostFacts } from "../../../../../src/clients/host/facts/hostFacts";
import { checkLinksBeforeSwitch } from "../../../../../src/provider/resources/hypervisor/checks";
import {
  findNetworkFaults,
  findUndeclaredNetwork,
  findDisabledIPv6Routing,
} from "../../../../../src/provider/resources/hypervisor/networks";
import { requiredTapChange, vmTapStates } from "../../../../../src/provider/resources/vm/tap";
import { healthyFacts } from "../../../../grpc/scriptedHost";

const networkOf = (keys: object): HostNetwork =>
  hostNetworkSchema.parse({
    ...{ addresses: [], gateways: [], forward: [], allowFrom: [], advertise: false },
    ...keys,
  });
const NAT = networkOf({ name: "own", kind: "nat", bridge: "br-own", addresses: ["10.0.0.1/24"] });
const VLAN = networkOf({
  ...{ name: "v", kind: "vlan", bridge: "br-v", nic: "eno1", id: 20 },
  addresses: ["169.254.7.7/17"],
});
const API = { protocol: "tcp", port: 6443, to: "10.0.0.21", toPort: 6443 } as const;

const factsOf = (declared: HostNetwork[], ...lines: string[]) =>
  parseHostFacts(
    "hv1",
    [
      ...["interfaces\t lo eno1 eno2 br0", "address\tbr0\t192.0.2.11/24"],
      ...[`networks\t${JSON.stringify(declared)}`, ...lines, ...healthyFacts()],
    ],
    1,
  );
const whats = (findings: { what: string }[]): string[] => findings.map(({ what }) => what);

describe("the check", () => {
  test("prints the definition that the host lacks", () => {
    expect(findUndeclaredNetwork(factsOf([]), { ...NAT, forward: [API] }, false)).toEqual([
      {
        what: "the host has no network own",
        remedy: expect.stringContaining(
          'microvm-networks.networks."own" = { kind = "nat"; bridge = "br-own"; addresses = ' +
            '[ "10.0.0.1/24" ]; forward = [ { protocol = "tcp"; port = 6443; to = "10.0.0.21"; ' +
            "toPort = 6443; } ]; };",
        ),
      },
    ]);
  });

  test.each<[string, HostNetwork, HostNetwork]>([
    ["id", VLAN, { ...VLAN, id: 30 }],
    ["addresses", NAT, { ...NAT, addresses: ["10.0.1.1/24"] }],
    ["forward", NAT, { ...NAT, forward: [API] }],
    ["allowFrom", { ...NAT, allowFrom: ["other"] }, NAT],
  ])("finds another %s", (key, declared, wanted) => {
    expect(findUndeclaredNetwork(factsOf([wanted]), wanted, false)).toEqual([]);
    expect(whats(findUndeclaredNetwork(factsOf([declared]), wanted, false))).toEqual([
      `the network ${wanted.name} of the host has another ${key}`,
    ]);
  });

  test("finds a routed VM whose IPv6 the host does not forward", () => {
    const network = { name: "r", kind: "routed" } as const;
    const found = (address: string, ...lines: string[]) =>
      findDisabledIPv6Routing(factsOf([networkOf(network)], ...lines), [
        { addresses: [address], gateways: [], network },
      ]);
    const [off, ipv6] = ["ipv6-forwarding\t0", "2001:db8::2/128"];
    expect(found(ipv6, off)[0]?.remedy).toContain('"r".ipv6 = lib.mkForce true');
    expect(found(ipv6, "ipv6-forwarding\t1")).toEqual([]);
    expect(found(ipv6, off, "network-lost\tsettings")).toEqual([]);
    expect(found("192.0.2.2/32", off)).toEqual([]);
  });

  test("accepts the forwarded port of another stack only on a shared host", () => {
    const facts = factsOf([{ ...NAT, forward: [API] }]);
    expect(findUndeclaredNetwork(facts, NAT, true)).toEqual([]);
    expect(findUndeclaredNetwork(facts, NAT, false)).toHaveLength(1);
  });

  test("accepts a bridge of the host's own configuration, if it has an address", () => {
    const wanted = networkOf({ name: "b", kind: "bridge", bridge: "br1", nic: "eno2" });
    const bridge = "bridge\tbr1\tup\t eno2";
    expect(
      findUndeclaredNetwork(factsOf([], bridge, "address\tbr1\t10.1.0.1/24"), wanted, false),
    ).toEqual([]);
    expect(findUndeclaredNetwork(factsOf([], bridge), wanted, false)).toHaveLength(1);
  });

  test("finds a missing card, and addresses in use, before a switch", () => {
    const facts = factsOf([], "address\tdocker0\t10.0.0.1/16");
    const links = { nic: "bond0", bonds: { bond0: ["eno1", "eno9"] }, networks: [NAT] };
    expect(whats(checkLinksBeforeSwitch(facts, { ...links, bridge: "br0" }))).toEqual([
      "the host has no interface eno9",
      "the network own overlaps 10.0.0.0/16 on docker0",
    ]);
  });
});

test.each<[string[], string[]]>([
  [[], ["bridge\tbr-v\tup\t eno1.20", "address\tbr-v\t169.254.7.7/17"]],
  [["there is no bridge br-v"], []],
  [
    ["br-v is down", "eno1.20 is not a port of br-v", "br-v lacks the address 169.254.7.7/17"],
    ["bridge\tbr-v\tdown\t"],
  ],
  [
    ["there is no bridge br-v", expect.stringContaining("the rules of the table")],
    ["network-lost\trules"],
  ],
])("the drift %j is found", (faults, lines) => {
  expect(findNetworkFaults(factsOf([VLAN], ...lines), [VLAN]).all).toEqual(faults);
});

describe("the tap of a routed VM", () => {
  const card: VmNic = {
    ...{ addresses: ["198.51.100.30/32"], gateways: ["169.254.0.1"] },
    network: { name: "public", kind: "routed" },
  };
  const LINES = {
    link: "tap\tweb\tvn-web\tup",
    gateway: "address\tvn-web\t169.254.0.1/32",
    route: "route\t198.51.100.30\tvn-web",
    joined: "joined\tvn-web\tpublic - 198.51.100.30",
  };

  test.each<[string, object, string | undefined]>([
    ["stays if it is whole", {}, undefined],
    ["is connected again if it is down", { link: "tap\tweb\tvn-web\tdown" }, "tap"],
    ["is connected again without its route", { route: [] }, "tap"],
    ["is connected again without its gateway", { gateway: [] }, "tap"],
    ["needs a restart if gone", { link: "tap\tweb\tvn-web\tmissing", joined: [] }, "tapMissing"],
  ])("%s", (_, changes, change) => {
    const lines = Object.values({ ...LINES, ...changes }).flat();
    const vm = ["booted-toplevel\tweb", "active\tmicrovm@web.service\tactive"];
    const taps = vmTapStates(factsOf([], ...vm, ...lines), "web");
    expect(taps).toHaveLength(1);
    expect(requiredTapChange({ taps }, { card })).toBe(change);
  });
});

describe("VMs of two stacks", () => {
  const inNetwork = (kind: "nat" | "vlan", ...addresses: string[]) => ({
    card: { addresses, gateways: [], network: { name: "n", kind, bridge: "br-n" } },
  });

  test("cannot share an IPv6 address", () => {
    const [own, theirs] = ["10.0.0.2/24", "10.0.0.3/24"].map((ipv4) =>
      inNetwork("vlan", ipv4, "2001:db8::2/64"),
    );
    expect(addressConflicts({ ...own }, { ...theirs }, false)).toEqual(["address 2001:db8::2"]);
  });

  test("can share an address behind NAT, but not on one host", () => {
    const vm = inNetwork("nat", "10.0.0.2/24");
    expect(addressConflicts(vm, vm, false)).toEqual([]);
    expect(addressConflicts(vm, vm, true)).toEqual(["address 10.0.0.2"]);
  });
});
