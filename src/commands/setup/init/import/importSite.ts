/** `init --from-inventory`: from the hosts of an inventory to a site that imports their VMs. */
import type { SiteModel } from "../../../../site/model";
import type { Terminal } from "../../../terminal/terminal";
import type { NewHost } from "../hosts";
import type { InventoryVms } from "../inventory/machines";
import { systemChoicesFrom, notesOf, planFromSiteText } from "../plan";
import type { InitDraft } from "../plan";
import type { InitArgs } from "../request";
import { importedClusterKeys } from "./cluster";
import { firewallNotes } from "./firewall";
import { uplinkForImport } from "./networks";
import { readCaFingerprint, readVms } from "./reading";
import { importNotes, importTable, stepsAfterImport, stepsBeforeImport } from "./report";
import { selectImportableVms, buildImportSite } from "./site";

export interface InventoryImport {
  /** Why VMs of the inventory or of the hosts are not in the site. */
  leftOut: string[];
  draft(operatorKeys: readonly string[]): InitDraft;
  /** What is left to do before and after the first `pulumi up`. */
  steps(model: SiteModel): { before: string[]; after: string[] };
}

/** Reads the listed VMs and their cluster. Also corrects the `uplink` of each host. */
export async function readImportedVms(
  terminal: Terminal,
  hosts: readonly NewHost[],
  { listed, request, scratch }: { listed: InventoryVms; request: InitArgs; scratch: string },
): Promise<InventoryImport> {
  const { flags, site, directory } = request;
  const read = await terminal.during("reading the VMs", () =>
    Promise.all(hosts.map((host) => readVms(host, listed.vms))),
  );
  const { vms, notes } = selectImportableVms(read, site?.model);
  for (const host of hosts) host.uplink = uplinkForImport(host, vms);
  const needsCa =
    flags.cluster !== false &&
    (site === undefined || (site.model.cluster && site.model.cluster.caFingerprint === undefined));
  const ca =
    needsCa === true
      ? await terminal.during("reading the cluster", () => readCaFingerprint(vms, scratch))
      : {};

  return {
    leftOut: notes,
    draft(operatorKeys) {
      const cluster =
        flags.cluster === false ? "of --no-cluster" : importedClusterKeys(vms, ca.fingerprint);
      const { text, noCluster } = buildImportSite(hosts, vms, cluster, {
        ...systemChoicesFrom(flags),
        operatorKeys,
      });
      const plan = planFromSiteText(text, hosts, request);
      const notesWith = (kept: readonly string[]): string[] => [
        ...importNotes(hosts, vms, plan.model, noCluster),
        ...read.flatMap((one) => firewallNotes(one, plan.model, listed.vms)),
        ...notesOf(hosts, request, plan, kept),
        ...(request.isNested
          ? [
              `The repository has its own flake.nix or hosts, so the site is in ${directory}. ` +
                "Its workflows run only if you move them to the root, and set their directory.",
            ]
          : []),
      ];
      return { plan, summary: importTable(hosts, vms, plan.model), notesWith };
    },
    steps: (model) => ({
      before: stepsBeforeImport(vms, model, ca.failure),
      after: stepsAfterImport(vms, model),
    }),
  };
}
