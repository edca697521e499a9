/**
 * The bridge of a hypervisor under the real systemd-networkd: which addresses and routes remain.
 */
import { SOAK } from "../selection";
import { NetworkdHost, bridgeUnits, controllerUnits } from "./networkd";

let host: NetworkdHost;
beforeEach(async () => {
  host = await NetworkdHost.start();
});
afterEach(() => host.stop());

/** How long connections to a moved address are tried: some timers of the kernel take minutes. */
const SECONDS = SOAK ? 150 : 10;
const TIMEOUT_MS = (SECONDS + 60) * 1000;

const BRIDGE = 'address = "192.0.2.11/24"; gateway = "192.0.2.1";';

test(
  "the bridge takes over the address of a card, which keeps none",
  async () => {
    const unit =
      "[Match]\nName=eno1\n[Network]\nAddress=192.0.2.11/24\nGateway=192.0.2.1\nDHCP=no\n";
    await host.restart({ files: { "10-eno1.network": unit } });
    await host.configured("eno1");
    expect(host.addresses("eno1")).toEqual(["192.0.2.11"]);
    await host.listen("host");
    await host.listen("lan");

    await host.restart(bridgeUnits(BRIDGE));
    await host.configured("br0", "eno1", "vm-kw1");
    expect(host.addresses("eno1")).toEqual([]);
    expect(host.addresses("br0")).toEqual(["192.0.2.11"]);
    expect(host.defaultRoutes()).toEqual(["192.0.2.1 br0"]);
    const failures = await Promise.all([
      host.failures("lan", "192.0.2.11", SECONDS),
      host.failures("host", "192.0.2.1", SECONDS),
    ]);
    expect(failures).toEqual([0, 0]);
  },
  TIMEOUT_MS,
);

test("the host is online with an address on the bridge or on another card", async () => {
  host.ip("host", "link add eno2 type veth peer name peer2");
  host.ip("host", "link set peer2 up");
  const online = async (options: string, second: string) => {
    const units = bridgeUnits(options);
    const unit = `[Match]\nName=eno2\n[Network]\nIPv6AcceptRA=no\n${second}\n`;
    units.files["99-ethernet-default-dhcp.network"] = unit;
    await host.restart(units);
    await host.configured("br0", "eno1");
    return host.isOnline();
  };
  expect(await online("", "DHCP=yes")).toBe(false);
  expect(await online("", "Address=198.51.100.2/24")).toBe(true);
  // At the start of a host, no VM runs yet. The VMs also start while the cable is unplugged.
  host.ip("vm", "link set eth0 down");
  host.ip("lan", "link set lan0 down");
  expect(await online('address = "192.0.2.11/24";', "DHCP=yes")).toBe(true);
});

test("a foreign address on the port of a VM is removed", async () => {
  host.ip("host", "address add 192.0.2.99/24 dev vm-kw1");
  await host.restart(bridgeUnits(BRIDGE));
  await host.configured("br0", "eno1", "vm-kw1");
  expect(host.addresses("vm-kw1")).toEqual([]);
});

test("an edited address and gateway replace the previous ones", async () => {
  await host.restart(bridgeUnits(BRIDGE));
  await host.configured("br0", "eno1");
  await host.restart(bridgeUnits('address = "192.0.2.12/24"; gateway = "192.0.2.254";'));
  await host.configured("br0", "eno1");
  expect(host.addresses("br0")).toEqual(["192.0.2.12"]);
  expect(host.defaultRoutes()).toEqual(["192.0.2.254 br0"]);
});

test("an edited gateway replaces the previous route, and a removed one removes it", async () => {
  await host.restart(bridgeUnits(BRIDGE));
  await host.configured("br0", "eno1");
  await host.restart(bridgeUnits('address = "192.0.2.11/24"; gateway = "192.0.2.254";'));
  await host.configured("br0", "eno1");
  expect(host.defaultRoutes()).toEqual(["192.0.2.254 br0"]);
  await host.restart(bridgeUnits('address = "192.0.2.11/24";'));
  await host.configured("br0", "eno1");
  expect(host.defaultRoutes()).toEqual([]);
  expect(host.addresses("br0")).toEqual(["192.0.2.11"]);
});

test("a controller keeps its virtual IP and has one route after each gateway", async () => {
  host.ip("host", "address add 192.0.2.20/32 dev eno1");
  for (const gateway of ["192.0.2.1", "192.0.2.254", "192.0.2.254", "192.0.2.1"]) {
    const units = controllerUnits(gateway);
    await host.restart(units);
    await host.until("the route", () => host.defaultRoutes().includes(`${gateway} eno1`));
    expect(host.run(units.script)).toBe(0);
    expect(host.defaultRoutes()).toEqual([`${gateway} eno1`]);
  }
  expect(host.addresses("eno1").sort()).toEqual(["192.0.2.20", "192.0.2.21"]);
});

test("an earlier unit connects a VM to the bridge of another stack", async () => {
  const units = bridgeUnits(BRIDGE);
  units.files["40-br-stg.netdev"] = "[NetDev]\nName=br-stg\nKind=bridge\n";
  units.files["05-staging.network"] =
    "[Match]\nName=vm-kw1\n[Link]\nRequiredForOnline=no\n[Network]\nBridge=br-stg\n";
  await host.restart(units);
  await host.configured("br0", "eno1", "vm-kw1");
  expect(host.ports("br-stg")).toEqual(["vm-kw1"]);
  expect(host.ports("br0")).toEqual(["eno1"]);
});

test("another card replaces the previous one, which would make a loop", async () => {
  // As a VLAN, which not every kernel has: an interface above another one.
  host.ip("host", "link add port2 type veth peer name peer2");
  host.ip("host", "link add link port2 name eno2 type macvlan");
  for (const card of ["port2", "peer2"]) host.ip("host", `link set ${card} up`);
  await host.restart(bridgeUnits(BRIDGE, "eno2"));
  await host.configured("br0", "eno2", "vm-kw1");
  expect(host.ports("br0")).toEqual(["eno2", "vm-kw1"]);
  await host.restart(bridgeUnits(BRIDGE));
  await host.configured("br0", "eno1", "vm-kw1");
  expect(host.ports("br0")).toEqual(["eno1", "vm-kw1"]);
});

test("a renamed bridge takes over the ports, the address and the route", async () => {
  await host.restart(bridgeUnits(BRIDGE));
  await host.configured("br0", "eno1", "vm-kw1");
  await host.restart(bridgeUnits(`${BRIDGE} name = "br1";`));
  await host.configured("br1", "eno1", "vm-kw1");
  expect(host.ports("br1")).toEqual(["eno1", "vm-kw1"]);
  expect(host.addresses("br1")).toEqual(["192.0.2.11"]);
  expect(host.defaultRoutes()).toEqual(["192.0.2.1 br1"]);
});

test("a renamed bridge with another card leaves the previous bridge nothing", async () => {
  host.ip("host", "link add eno3 type veth peer name peer3");
  await host.restart(bridgeUnits(BRIDGE));
  await host.configured("br0", "eno1", "vm-kw1");
  host.ip("host", "link set peer3 up");
  await host.restart(bridgeUnits(`${BRIDGE} name = "br1";`, "eno3"));
  await host.configured("br1", "eno3", "vm-kw1");
  expect(host.bridges()).toEqual(["br1"]);
  expect(host.defaultRoutes()).toEqual(["192.0.2.1 br1"]);
});

test("a restart without an edit interrupts neither the host nor a VM", async () => {
  await host.restart(bridgeUnits(BRIDGE));
  await host.configured("br0", "eno1", "vm-kw1");
  await host.listen("host");
  await host.listen("lan");
  const events = await host.monitor();
  const traffic = Promise.all([
    host.failures("vm", "192.0.2.1", 6),
    host.failures("lan", "192.0.2.11", 6),
  ]);
  await host.restart(bridgeUnits(BRIDGE));
  await host.configured("br0", "eno1", "vm-kw1");
  expect(await traffic).toEqual([0, 0]);
  // networkd 252 removes and adds an unchanged IPv4 address within a millisecond, because it
  // compares broadcast addresses. Later versions do not.
  const removed = events().filter(
    (line) => (line.startsWith("Deleted") || line.includes("state DOWN")) && !/ inet /.test(line),
  );
  expect(removed.filter((line) => / (br0|eno1|vm-kw1)\b/.test(line))).toEqual([]);
  expect(host.addresses("br0")).toEqual(["192.0.2.11"]);
  expect(host.defaultRoutes()).toEqual(["192.0.2.1 br0"]);
});
