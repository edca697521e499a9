/** Faults of renames. */
import { KEY, testFaults } from "./cases";

testFaults([
  [
    "a VM renamed from a VM that is still in the site",
    (s) => s.replace("vsockCid: 32", "renamedFrom: kw1"),
    "32:18 vms.kw2.renamedFrom: the VM kw1 is still in the site; remove kw1 if kw2 replaces it",
  ],
  [
    "a VM renamed from itself",
    (s) => s.replace("vsockCid: 32", "renamedFrom: kw2"),
    "32:18 vms.kw2.renamedFrom: is the present name; set the previous name, or remove it",
  ],
  [
    "a VM with import and renamedFrom",
    (s) => s.replace("vsockCid: 32", "renamedFrom: a\n    import: true"),
    "32:18 vms.kw2.renamedFrom: a VM with import: true cannot be renamed; remove import first",
  ],
  [
    "a renamed hypervisor of a VM with import",
    (s) =>
      s
        .replace("nic: eno1", "nic: eno1\n    renamedFrom: a")
        .replace("vsockCid: 31", "import: true"),
    "17:18 hypervisors.hv1.renamedFrom: kw1 has import: true, so its host cannot be renamed",
  ],
  [
    "two VMs renamed from the same VM",
    (s) => s.replace("vsockCid: 31", "renamedFrom: a").replace("vsockCid: 32", "renamedFrom: a"),
    "32:18 vms.kw2.renamedFrom: the old name a is already used by vms.kw1; keep one of the two",
  ],
  [
    "a hypervisor renamed from a hypervisor that is still in the site",
    (s) =>
      s.replace(
        "vms:",
        `  hv2: { renamedFrom: hv1, address: 10.0.0.2, ssh: { hostKey: ${KEY} }, nic: eno1,
         hostIp: 192.0.2.12/24 }\nvms:`,
      ),
    "hypervisors.hv2.renamedFrom: the hypervisor hv1 is still in the site; remove hv1 if hv2",
  ],
  [
    "a hypervisor renamed from itself",
    (s) => s.replace("nic: eno1", "nic: eno1\n    renamedFrom: hv1"),
    "17:18 hypervisors.hv1.renamedFrom: is the present name",
  ],
  [
    "a volume with the former resource name of a renamed volume",
    (s) =>
      s
        .replace("vsockCid: 32", "renamedFrom: old\n    volumes: { a-b: { size: 1GiB } }")
        .replace("  kw1:", "  old-a:")
        .replace("vsockCid: 31", "volumes: { b: { size: 1GiB } }"),
    "vms.old-a.volumes.b: the resource name old-a-b of the volume is already used by vms.kw2",
  ],
]);
