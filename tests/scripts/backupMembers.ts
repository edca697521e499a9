/** The members of a cluster on two sandboxes, for the tests of what `Backups` gives them. */
import * as fs from "node:fs";
import { makeOwnershipRecord } from "../../src/base/ownership";
import { ours, vm } from "./operations";
import { MACHINE_IDS, TwoHosts } from "./twoHosts";
import type { HostName } from "./twoHosts";

const vmUrn = (stack: string, name: string): string =>
  `urn:pulumi:${stack}::model::microvm:index:MicroVm::${name}`;

export class BackupMembers extends TwoHosts {
  members: Record<string, HostName> = { kc1: "hv1", kw1: "hv1", kw2: "hv2" };
  isHv2InMaintenance = false;

  /** kw1 is stopped, web is no member, and `foreign` belongs to another stack. */
  constructor(private readonly stack: string) {
    super();
    for (const name of ["kc1", "kw1", "web"]) this.addVm("hv1", name);
    this.addVm("hv2", "kw2");
    this.addVm("hv2", "foreign", "other");
    this.boxes.hv1.write("units/microvm@kc1.service", "");
    this.boxes.hv2.write("units/microvm@kw2.service", "");
  }

  addVm(host: HostName, name: string, stack = this.stack): void {
    const box = this.boxes[host];
    fs.mkdirSync(box.path("microvms", name, "etc"), { recursive: true });
    fs.symlinkSync(box.path("store", name), box.path("microvms", name, "current"));
    fs.mkdirSync(box.path("state/vms"), { recursive: true });
    box.write(`state/vms/${name}.json`, `${makeOwnershipRecord(vmUrn(stack, name), {})}\n`);
  }

  /** Runs the provider's removal of kc1. */
  removeKc1() {
    const owner = ours(vmUrn(this.stack, "kc1"));
    return this.boxes.hv1.run("microvm-remove", vm({ owner, machine_id: MACHINE_IDS.hv1 }));
  }

  /** A path below /etc/pulumi-microvm/agent of a VM. */
  agentPath(name: string, ...names: string[]): string {
    const host = fs.existsSync(this.boxes.hv1.path("microvms", name)) ? "hv1" : "hv2";
    return this.boxes[host].path("microvms", name, "etc/pulumi-microvm/agent", ...names);
  }

  override config() {
    const config = super.config();
    const { hv1, hv2 } = JSON.parse(config.hosts);
    const members = Object.entries(this.members).map(([name, host], index) => {
      const role = name.startsWith("kc") ? "controller" : "worker";
      return [name, { host, role, address: `198.18.0.${21 + index}` }];
    });
    const cluster = { name: "production", members: Object.fromEntries(members), drain: {} };
    return {
      ...config,
      hosts: JSON.stringify({ hv1, hv2: { ...hv2, maintenance: this.isHv2InMaintenance } }),
      cluster: JSON.stringify(cluster),
    };
  }
}
