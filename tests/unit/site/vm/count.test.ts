/** `count` and `without` in the entry of a VM. */
import { parseSite } from "../../../siteFiles";
import { KEY, faultsOf } from "../cases";

const siteWith = (...vms: string[]): string => `flake: path:/flake
profiles:
  small: { vcpu: 1, memory: 1GiB, volumes: { var: { size: 1GiB } } }
hypervisors:
  hv1:
    address: hv1
    ssh: { hostKey: ${KEY} }
    nic: eno1
    hostIp: [10.0.0.11/23, "2001:db8::11/64"]
vms:
${vms.join("\n")}
`;
const vm = (name: string, ip: string, more = ""): string =>
  `  ${name}: { hypervisor: hv1, profile: small, ip: ${ip}, ${more} }`;
const kw = (more: string): string => vm("kw", "10.0.0.31", more);
const vmsOf = (...vms: string[]) => parseSite(siteWith(...vms), "x.yaml").vms;

test("names and addresses of both families follow from the number", () => {
  const vms = vmsOf(vm("kw", '[10.0.0.254/23, "2001:db8::fffe"]', "count: 4, without: [2]"));
  expect(vms.map(({ name, hostName, card }) => [name, hostName, card?.addresses])).toEqual([
    ["kw1", "kw1", ["10.0.0.254/23", "2001:db8::fffe/64"]],
    ["kw3", "kw3", ["10.0.1.0/23", "2001:db8::1:0/64"]],
    ["kw4", "kw4", ["10.0.1.1/23", "2001:db8::1:1/64"]],
  ]);
});

test("no VM changes because another one comes or goes", () => {
  const kept = vmsOf(kw("count: 12")).filter(({ name }) => ["kw2", "kw3"].includes(name));
  expect(vmsOf(kw("count: 3, without: [1, 9]"))).toEqual(kept);
  expect(vmsOf(kw("count: 0"))).toEqual([]);
});

test("a VM that is written out as the error says leaves the model as it is", () => {
  const own = vm("kw2", "10.0.0.32");
  expect(faultsOf(siteWith(kw("count: 12"), own))).toEqual([
    expect.stringContaining("vms.kw.count: another entry also has kw2; set without: [2],"),
  ]);
  expect(vmsOf(kw("count: 12, without: [2]"), own)).toEqual(vmsOf(kw("count: 12")));
});

test.each([
  [kw('count: 3, mac: "02:00:00:00:00:31"'), "kw.mac: is for one VM"],
  [kw("count: 3, hostName: a"), "kw.hostName: is for one VM"],
  [kw("count: 3, vsockCid: 9"), "kw.vsockCid: is for one VM"],
  [kw("count: 3, import: true"), "kw.import: is for one VM"],
  [kw("count: 3, renamedFrom: a"), "kw.renamedFrom: is for one VM"],
  [kw('count: 3, pciDevices: ["0000:01:00.0"]'), "kw.pciDevices: is for one VM"],
  [kw("count: 3, volumes: { var: { image: /a.img } }"), "var.image: is for one VM"],
  [kw("count: 3, volumes: { var: { wipe: a } }"), "var.wipe: is for one VM"],
  [kw("count: 12, volumes: { data: {} }"), "the volume data of kw1 has no size"],
  [kw("count: 251"), "kw.count: is out of range"],
  [kw("count: 3, without: [kw2]"), "kw.without[0]: must be a"],
  [kw("without: [2]"), "kw.without: requires count"],
  [vm("kw", "10.0.1.252", "count: 12"), "kw.ip: 10.0.1.255 is not a host address"],
  [vm("kw", "10.0.0.9", "count: 5"), "10.0.0.11 is already used by hypervisors.hv1"],
  [vm("k".repeat(62), "10.0.0.31", "count: 12"), "k10 has more than 63 characters"],
])("%s has one fault, at its entry", (entry, expected) => {
  const faults = faultsOf(siteWith(entry));
  expect(faults).toEqual([expect.stringContaining(expected)]);
  expect(faults[0]).toMatch(/^stacks\/x.yaml:11:\d+ vms\./);
});

test("two entries that give one name are refused", () => {
  expect(faultsOf(siteWith(kw("count: 12"), vm("kw1", "10.0.0.61", "count: 3")))).toEqual([
    expect.stringContaining("vms.kw1.count: another entry also has kw11, kw12"),
  ]);
});
