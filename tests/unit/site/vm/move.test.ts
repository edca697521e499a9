/** What the site file shows of a VM that cannot move. */
import { KEY, faultsOf } from "../cases";
import { siteWith, textWith } from "../network/site";

const hv3 = { address: "192.0.2.13", ssh: { hostKey: KEY }, nic: "eno1", hostIp: "192.0.2.13/24" };
const move = (vm: string, from = "hv2") => ({
  "hypervisors.hv3": hv3,
  [`vms.${vm}.hypervisor`]: "hv3",
  [`vms.${vm}.movedFrom`]: from,
});

test.each([
  ["the site has no hypervisor hv9", move("old", "hv9")],
  ["is the present hypervisor", move("old", "hv3")],
  ["while it has import or renamedFrom", { ...move("old"), "vms.old.renamedFrom": "older" }],
  ["has forget: true", { ...move("old"), "hypervisors.hv3.forget": true }],
  ["its PCI devices", { ...move("old"), "vms.old.pciDevices": ["0000:03:00.0"] }],
  ["its shares", { ...move("old"), "vms.old.shares.a": { source: "/srv", mountPoint: "/srv" } }],
  ["the nat network private belongs to one host", move("kc1", "hv1")],
  ["another network: 10.9.0.1/24", { ...move("old"), "hypervisors.hv3.hostIp": "10.9.0.1/24" }],
])("movedFrom is refused: %s", (reason, changes) => {
  const faults = faultsOf(textWith(changes)).filter((fault) => fault.includes(".movedFrom: "));
  expect(faults).toEqual([expect.stringContaining(reason)]);
});

test("both hosts have the networks of a VM that moves", () => {
  const { hypervisors } = siteWith({ ...move("web"), ...move("old") }).model;
  const own = hypervisors.slice(1).map(({ networks, lacksLan }) => [networks?.[0]?.name, lacksLan]);
  expect(own).toEqual([
    ["servers", undefined],
    ["servers", undefined],
  ]);
});
