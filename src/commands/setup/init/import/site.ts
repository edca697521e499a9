/** The site that imports the VMs of an inventory. Pure. */
import { stringify } from "yaml";
import { DOCS } from "../../../../contract/manual";
import { VMS_DIRECTORY } from "../../../../contract/names";
import type { SiteModel } from "../../../../site/model";
import { CliError, failUsage } from "../../../terminal/errors";
import type { NewHost } from "../hosts";
import { parseGeneratedSite } from "../plan";
import { renderImportSite } from "../siteText";
import type { ImportSiteInput } from "../siteText";
import { importedK0sRole } from "./cluster";
import { vmNetworkConflict, importedNetworkKeys } from "./networks";
import type { HostVmSurvey } from "./reading";
import { toImportedVm } from "./vm";
import type { Imported } from "./vm";

/** The VMs that can be imported, and a line for each other one. `stated`: by a previous run. */
export function selectImportableVms(hosts: readonly HostVmSurvey[], stated: SiteModel | undefined) {
  const vms: Imported[] = [];
  const notes: string[] = [];
  const listed = hosts.flatMap(({ found }) => found);
  for (const found of listed) {
    const { name } = found.listed;
    const entry = stated?.vms.find((vm) => vm.name === name);
    if (entry?.import === false) continue;
    const described =
      found.guest.isOwned && entry === undefined ? "a stack already owns it" : toImportedVm(found);
    const vm =
      typeof described === "string" ? described : (vmNetworkConflict(described, vms) ?? described);
    if (typeof vm === "string") notes.push(`${name} is left out: ${vm}.`);
    else if (stated === undefined || entry !== undefined) vms.push(vm);
    else notes.push(`${name} is not in the site. To add it, see ${DOCS}/import.md.`);
  }
  for (const { host, found, installed } of hosts) {
    const known = [...found.map((one) => one.listed), ...(stated?.vms ?? [])];
    for (const name of installed.filter((one) => !known.some((vm) => vm.name === one))) {
      const other = listed.find((one) => one.listed.name === name)?.host.name;
      const why = other === undefined ? "does not list it" : `has it on ${other}`;
      notes.push(
        `${host.name} has ${VMS_DIRECTORY}/${name}, but the inventory ${why}: it stays as it is.`,
      );
    }
  }
  if (vms.length > 0 || stated !== undefined) return { vms, notes };
  failUsage(
    `no VM of the inventory can be imported:\n  ${notes.join("\n  ")}`,
    "Correct that. For new VMs, run init with the hosts in place of --from-inventory.",
  );
}

/** Renders the site. A cluster that it cannot describe is left out, and the VMs stay. */
export function buildImportSite(
  hosts: readonly NewHost[],
  vms: readonly Imported[],
  cluster: object | string,
  choices: Omit<ImportSiteInput, "hosts" | "ofHosts" | "network" | "networks" | "cluster" | "vms">,
): { text: string; noCluster: string | undefined } {
  const { network, networks, ofHosts, ofVms } = importedNetworkKeys(hosts, vms);
  const entries = vms.map((vm) => {
    const role = typeof cluster === "string" ? undefined : importedK0sRole(vm);
    const keys = {
      hypervisor: vm.host.name,
      import: true,
      role,
      // A member must be started before the import.
      ...(!vm.guest.isRunning && role === undefined && { running: false }),
      ...vm.keys,
      ...ofVms.get(vm.name),
    };
    return [vm.name, keys] as const;
  });
  const site = { ...choices, hosts, ofHosts, network, networks, vms: Object.fromEntries(entries) };
  if (typeof cluster === "string") return { text: renderImportSite(site), noCluster: cluster };
  const text = renderImportSite({ ...site, cluster });
  try {
    parseGeneratedSite(text, "");
    return { text, noCluster: undefined };
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    const without = buildImportSite(hosts, vms, error.message, choices);
    const comment = stringify({ cluster }).replace(/^(?=.)/gm, "# ");
    return {
      ...without,
      text: `${without.text}\n# As it runs. See ${DOCS}/import.md.\n${comment}`,
    };
  }
}
