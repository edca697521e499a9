import { defineSite } from "pulumi-microvm";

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
  cluster: { name: "example", k0sVersion: "1.36" },
  gitops: {
    seeds: {
      cilium: {
        chart: { repository: "https://helm.cilium.io", name: "cilium", version: "1.20.5" },
      },
    },
  },
  profiles: {
    node: { vcpu: 2, memory: "4GiB", volumes: { var: { size: "20GiB", mountPoint: "/var" } } },
  },
  vms: {
    kc1: { hypervisor: "hv1", profile: "node", role: "controller", ip: "192.0.2.21" },
    kw1: { hypervisor: "hv1", profile: "node", role: "worker", ip: "192.0.2.31" },
  },
});
