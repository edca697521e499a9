/** Which networks a worker closes to the LAN. tests/vms runs the program in a kernel. */
import { join } from "node:path";
import { checkout } from "../../../dev/lab/paths";
import { run } from "../../../dev/support/command";
import { evaluate } from "../nix";

const servicesOf = (role: string, attribute = ""): unknown =>
  evaluate(`(t.k0sNode [ {
    k0s-node = { enable = true; role = "${role}"; address = "192.0.2.21"; version = "1.36"; };
  } ]).systemd.services${attribute}`);

test.each(["worker", "controller+worker"])("a %s runs it, and k0s does not need it", (role) => {
  expect(servicesOf(role)).toMatchObject({
    "pod-firewall": { wantedBy: ["multi-user.target"], path: ["iproute2", "perl"] },
  });
  // A changed unit of k0s would restart it.
  expect(JSON.stringify(servicesOf(role, ".k0s"))).not.toContain("pod-firewall");
});

test("a controller has no pods to close", () => {
  expect(servicesOf("controller")).not.toHaveProperty("pod-firewall");
});

const SCRIPT = join(checkout, "nixos", "lib", "pod-firewall.pl");

async function perl(code: string, ...words: string[]): Promise<string[]> {
  const printed = await run(["perl", "-l", "-e", `require shift; ${code}`, SCRIPT, ...words]);
  return printed.match(/.+/g) ?? [];
}

/** As Cilium 1.20 writes them by default, in a dual-stack cluster. */
const SETTINGS = { RoutingMode: "tunnel", EnableIPv4Masquerade: true, EnableIPv6Masquerade: true };
const ROUTES = [
  "default via 10.244.0.9 dev cilium_host table 2005 proto kernel",
  "192.0.2.0/24 dev eth0 proto kernel scope link src 192.0.2.21",
  "198.51.100.0/24 dev cilium_host table 202 proto kernel",
  "10.244.0.0/24 via 10.244.0.9 dev cilium_host proto kernel src 10.244.0.9",
  "10.244.0.9 dev cilium_host proto kernel scope link",
  "10.244.1.0/24 via 10.244.0.9 dev cilium_host proto kernel src 10.244.0.9 mtu 1450",
  "fd00:10:244::/64 dev cilium_host proto kernel src fd00:10:244::9 metric 1024 pref medium",
  "fe80::/64 dev cilium_host proto kernel metric 256 pref medium",
];
const IPV4 = ["10.244.0.0/24", "10.244.1.0/24"];
const IPV6 = ["fd00:10:244::/64"];

test.each([
  [{}, [...IPV4, ...IPV6]],
  [{ RoutingMode: "native" }, []],
  [{ EnableIPv4Masquerade: false }, IPV6],
  [{ EnableIPv6Masquerade: false }, IPV4],
])("with Cilium's settings %j, it closes %j", async (changes, closed) => {
  const settings = JSON.stringify({ ...SETTINGS, ...changes }, null, 1);
  expect(await perl("print for closed_networks(@ARGV)", settings, ...ROUTES)).toEqual(closed);
});

test.each([
  ["10.244.1.128/25", ["12 ffff0000 8000000", "30 ffffff80 af40180"]],
  [
    "fd00:10:244:100::/56",
    ["12 ffff0000 86dd0000", "38 ffffffff fd000010", "42 ffffff00 2440100", "46 0 0", "50 0 0"],
  ],
])("a frame for %s has its type and its destination", async (network, words) => {
  expect(await perl('printf "%d %x %x\\n", @$_ for words_of(shift)', network)).toEqual(words);
});
