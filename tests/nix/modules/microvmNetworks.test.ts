/** What microvm-networks refuses. tests/lab/46 and 47 run what it generates. */
import { evaluate } from "../nix";

const failing = (more: string): unknown =>
  evaluate(`t.failing (t.networks [ {
    microvm-bridge.enable = false;
    microvm-networks.networks.s = { kind = "vlan"; bridge = "br-s"; nic = "eno1"; id = 20; };
  } { ${more} } ])`);

test.each([
  [`systemd.network.networks."20-wan".matchConfig.Name = "eno1";`, "competes with 20-wan"],
  ["networking.networkmanager.enable = true;", "NetworkManager no longer configures it"],
  ["networking.nftables = { enable = true; flushRuleset = true; };", "flushRuleset deletes"],
  [`microvm-networks.networks.n.kind = "nat";`, "n does not fit its kind nat"],
])("a host with %s is refused", (more, words) => {
  expect(failing(more)).toEqual([expect.stringContaining(words)]);
});

test("a unit for another card is accepted", () => {
  expect(failing(`systemd.network.networks."20-wan".matchConfig.Name = "eno2";`)).toEqual([]);
});
