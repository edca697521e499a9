/** Hosts as users have them before pulumi-microvm, with the real inputs. */
import { z } from "zod";
import { holds, same, type Report } from "../report";
import { entry } from "./facts";
import { programsOfPackage } from "./packages";
import { programsOfScripts } from "./programs";
import { directoriesOf, evaluate, type Inputs } from "./real";

const strings = z.array(z.string());
const hosts = z.record(
  z.string(),
  z.object({
    faults: strings,
    address: strings,
    gateways: strings,
    otherGateways: strings,
    unmanaged: strings,
    blacklist: strings,
    canSuspend: z.boolean(),
    logind: z.string(),
  }),
);

export async function checkKeptHosts(report: Report, inputs: Inputs): Promise<void> {
  await report.check("the module hypervisor fits into a host's own configuration", async () => {
    const { nixpkgs, microvm } = directoriesOf(inputs);
    const found = hosts.parse(await evaluate("kept.nix", { nixpkgs, microvm }));
    const of = (name: string) => entry(found, name);
    for (const name of ["dhcp", "networkManager", "static", "otherUplink"]) {
      same(of(name).faults, [], `warnings and failed assertions of ${name}`);
    }
    holds(of("networkManager").unmanaged.includes("interface-name:eno1"), "an unmanaged card");
    same(of("connman").blacklist.slice(-3), ["vm-", "eno1", "br0"], "links that ConnMan ignores");
    holds(!of("dhcp").canSuspend, "a masked suspend.target");
    holds(of("dhcp").logind.includes("HandleLidSwitch=ignore"), "an ignored lid");
    same(of("static").address.sort(), ["192.0.2.11/24", "2001:db8::11/64"], "moved addresses");
    same(of("static").gateways.sort(), ["192.0.2.1", "fe80::1"], "moved gateways");
    same(of("otherUplink").gateways, [], "gateways of the bridge");
    same(of("otherUplink").otherGateways, ["198.51.100.1"], "gateways of the other card");
    same([...of("natOnly").faults, ...of("natOnly").address], [], "faults of a host with only NAT");
    holds(/replace eno1 with br0/.test(of("firewall").faults.join()), "a refused firewall rule");
  });
}

/** What a preview runs, and what runs up to the end of the first switch or of its rollback. */
const FIRST_SCRIPTS = [
  "probe",
  "read",
  "operate",
  "directories",
  "obstacles",
  "system-login",
  "system-build",
  "system-switch",
];

export async function checkPlainHost(report: Report, inputs: Inputs): Promise<void> {
  await report.check("a plain NixOS has the programs for its first switch", async () => {
    const { nixpkgs } = directoriesOf(inputs);
    const packages = strings.parse(await evaluate("plain.nix", { nixpkgs }));
    const programs = new Set(packages.flatMap(programsOfPackage));
    const missing = programsOfScripts(FIRST_SCRIPTS).filter((one) => !programs.has(one));
    // The probe needs them only if the host has named networks, and while libvirtd runs.
    // Without mkfs.xfs, a preview only warns if the host gets a new system first.
    same(missing.sort(), ["mkfs.xfs", "nft", "virsh"], "programs that it lacks");
  });
}
