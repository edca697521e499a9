/** `purge` keeps what only an older state lacks, under any of its names. */
import { makeOwnershipRecord } from "../../../../src/base/ownership";
import { refuseWantedOrphan } from "../../../../src/commands/erase/wantedOrphan";

const URN = "urn:pulumi:prod::site::microvm:index:Volume::web-var";
const VM = { host: "hv1", kind: "VM", name: "web" };
const VOLUME = { host: "hv1", kind: "volume", name: "web.var" };

const hostWith = (active: string, phase = "ready") => ({
  vms: new Map([["web", { active }]]),
  records: new Map([["volumes/web.var", makeOwnershipRecord(URN, { phase })]]),
});
const siteWith = (vm: object, hypervisors: object[] = []) => ({
  hypervisors,
  vms: [{ name: "web", hypervisor: "hv1", volumes: [{ name: "var" }], ...vm }],
});

test.each([
  ["a renamed VM", siteWith({ name: "shop", renamedFrom: "web" })],
  ["a renamed host", siteWith({ hypervisor: "big" }, [{ name: "big", renamedFrom: "hv1" }])],
])("%s of the site stays", (_, site) => {
  for (const orphan of [VM, VOLUME]) {
    expect(() => refuseWantedOrphan(orphan, hostWith("inactive"), site)).toThrow("the site has");
  }
});

test("a namesake on another host may go", () => {
  const site = siteWith({ hypervisor: "hv2" });
  expect(() => refuseWantedOrphan(VM, hostWith("active"), site)).not.toThrow();
});

test("without a site file, a VM stays until it is stopped, but not its retained volume", () => {
  for (const orphan of [VM, VOLUME]) {
    expect(() => refuseWantedOrphan(orphan, hostWith("active"), undefined)).toThrow("web runs");
    expect(() => refuseWantedOrphan(orphan, hostWith("inactive"), undefined)).not.toThrow();
  }
  expect(() => refuseWantedOrphan(VOLUME, hostWith("active", "retained"), undefined)).not.toThrow();
});
