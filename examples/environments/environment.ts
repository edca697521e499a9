import { defineSite } from "pulumi-microvm";
import type { HypervisorDefinition, SiteDefinition } from "pulumi-microvm";

/** All that differs between staging and prod. */
interface Environment {
  host: HypervisorDefinition;
  /** The last number of the database's address. The apps get the following ones. */
  firstAddress: number;
  apps: number;
  /** Whether a destroy keeps the disk of the database. */
  keepsData: boolean;
}

export function environment({ host, firstAddress, apps, keepsData }: Environment): SiteDefinition {
  return defineSite({
    // A path is relative to the site file, in stacks/.
    flake: "..",
    ssh: {
      operatorKeys: [
        "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIK1BP2FxcZgl/MDbgbNVrmHOgZKU28m9OepzjxrxIP6q",
      ],
    },
    network: { gateway: "192.0.2.1", nameservers: ["192.0.2.1"] },
    hypervisors: { host },
    vms: {
      db: {
        hypervisor: "host",
        ip: `192.0.2.${firstAddress}`,
        vcpu: 2,
        memory: "4GiB",
        volumes: {
          data: { size: "20GiB", mountPoint: "/srv", onDelete: keepsData ? "retain" : "delete" },
        },
      },
      app: {
        count: apps,
        hypervisor: "host",
        ip: `192.0.2.${firstAddress + 1}`,
        vcpu: 1,
        memory: "1GiB",
      },
    },
  });
}
