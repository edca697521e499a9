/**
 * Refuses before the question what would stop a run of Pulumi halfway through a recovery. No
 * preview can tell that yet, because it needs the repaired state.
 */
import { readFluxSubmodules } from "../../../../components/gitops/checks";
import { hostCapacityInputs, hostLinks } from "../../../../components/vmInputs";
import type { GitOpsReading } from "../../../gitops/readGitOps";
import { inspectGitCheckout } from "../../../gitops/repository";
import type { FoundVm } from "../../observation/namesakes/survey";
import type { Context } from "../../../provider/lifecycle/resource";
import type { SiteModel } from "../../../site/model";
import { runHostCheck, collectHostDemand } from "../../../provider/commands/hostChecks";
import { refuseRecovery } from "../../../commands/terminal/errors";
import type { SiteLosses } from "./losses";

/** `abandoned`: the VMs whose images stay beside the new ones. */
export async function refuseCrowdedHosts(
  context: Context,
  { hypervisors, vms }: SiteModel,
  { newVms }: SiteLosses,
  abandoned: readonly FoundVm[],
): Promise<void> {
  for (const hypervisor of hypervisors) {
    const { name: host, checks } = hypervisor;
    if (!newVms.some((vm) => vm.host === host)) continue;
    const read = await context.pool.get(host).read(context);
    const old = abandoned.flatMap((vm) => (vm.host === host ? vm.volumes : []));
    const images = new Map(
      [...read.images].filter(([path]) => !old.some(({ image }) => image === path)),
    );
    const facts = { ...read, images };
    const own = vms.filter((vm) => vm.hypervisor === host);
    const wanted = { ...hostLinks(hypervisor), ...hostCapacityInputs(hypervisor, own), host };
    const required = { ...wanted, ...collectHostDemand(facts, wanted, context.urn) };
    for (const check of ["memory", "disk"] as const) {
      if (checks[check] !== "require") continue;
      const [shortage] = runHostCheck(check, facts, required, false);
      if (shortage !== undefined) refuseRecovery(`${host}: ${shortage.what}`, shortage.remedy);
    }
  }
}

export async function refuseUnpushableTree(
  { gitOps }: SiteModel,
  tree: GitOpsReading | undefined,
): Promise<void> {
  if (gitOps?.tree === undefined || gitOps.repository === undefined || !tree?.source) return;
  const { directory } = gitOps.tree;
  const checkout = await inspectGitCheckout(directory, tree.source, gitOps.branch);
  const submodules = await readFluxSubmodules(gitOps, tree, checkout);
  const faults = [...checkout.faults, ...(submodules?.faults ?? [])];
  if (faults.length === 0) return;
  refuseRecovery(
    `${directory} cannot be pushed to the cluster: ${faults.join("; ")}`,
    "Correct that, and repeat this command.",
  );
}
