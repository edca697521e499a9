import { defineSite } from "pulumi-microvm";
import type { VmDefinition } from "pulumi-microvm";

// The address follows from the number, so the removal of one VM changes no other.
const vms: Record<string, VmDefinition> = {};
for (const number of [1, 2, 3]) {
  vms[`web${number}`] = { hypervisor: "hv1", profile: "web", ip: `192.0.2.${30 + number}` };
}

export default defineSite({
  flake: "..",
  ssh: {
    operatorKeys: [
      "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIK1BP2FxcZgl/MDbgbNVrmHOgZKU28m9OepzjxrxIP6q",
    ],
  },
  network: { gateway: "192.0.2.1", nameservers: ["192.0.2.1"] },
  hypervisors: {
    hv1: {
      address: "192.0.2.11",
      ssh: {
        hostKey: "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIL9BMpfPJUyeDm3J0ha/7EHgOm4H1z4N/fTJBTV1vGuF",
      },
      nic: "eno1",
      hostIp: "192.0.2.11/24",
    },
  },
  profiles: {
    web: { vcpu: 1, memory: "1GiB", volumes: { data: { size: "10GiB", mountPoint: "/srv" } } },
  },
  vms,
});
