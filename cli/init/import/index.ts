/** `init --from-inventory`: from the hosts of an inventory to a site that imports their VMs. */
import type { SiteModel } from "../../../site/model";
import type { Terminal } from "../../terminal";
import type { Host } from "../hosts";
import type { Listed } from "../inventory/machines";
import { choicesOf, notesOf, planWith } from "../plan";
import type { Draft } from "../plan";
import type { Request } from "../request";
import { clusterKeys } from "./cluster";
import { firewallNotes } from "./firewall";
import { uplinkFor } from "./networks";
import { readCa, readVms } from "./reading";
import { importNotes, importText, stepsAfter, stepsBefore } from "./report";
import { selectVms, siteOf } from "./site";

export interface Import {
  /** Why VMs of the inventory or of the hosts are not in the site. */
  leftOut: string[];
  draft(operatorKeys: readonly string[]): Draft;
  /** What is left to do before and after the first `pulumi up`. */
  steps(model: SiteModel): { before: string[]; after: string[] };
}

/** Reads the listed VMs and their cluster. Also corrects the `uplink` of each host. */
export async function readImport(
  terminal: Terminal,
  hosts: readonly Host[],
  { listed, request, scratch }: { listed: Listed; request: Request; scratch: string },
): Promise<Import> {
  const { flags, site, directory } = request;
  const read = await terminal.during("reading the VMs", () =>
    Promise.all(hosts.map((host) => readVms(host, listed.vms))),
  );
  const { vms, notes } = selectVms(read, site?.model);
  for (const host of hosts) host.uplink = uplinkFor(host, vms);
  const needsCa =
    flags.cluster !== false &&
    (site === undefined || (site.model.cluster && site.model.cluster.caFingerprint === undefined));
  const ca =
    needsCa === true
      ? await terminal.during("reading the cluster", () => readCa(vms, scratch))
      : {};

  return {
    leftOut: notes,
    draft(operatorKeys) {
      const cluster =
        flags.cluster === false ? "of --no-cluster" : clusterKeys(vms, ca.fingerprint);
      const { text, noCluster } = siteOf(hosts, vms, cluster, {
        ...choicesOf(flags),
        operatorKeys,
      });
      const plan = planWith(text, hosts, request);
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
      return { plan, summary: importText(hosts, vms, plan.model), notesWith };
    },
    steps: (model) => ({
      before: stepsBefore(vms, model, ca.failure),
      after: stepsAfter(vms, model),
    }),
  };
}
