/**
 * Refuses before the question what would stop a run of Pulumi halfway through a recovery. No
 * preview can tell that yet, because it needs the repaired state.
 */
import { hostLinks, vmHostWants } from "../../components/vmInputs";
import { inspectGitCheckout } from "../../gitops/repository";
import { runHostCheck } from "../../provider/operations";
import type { Context } from "../../provider/operations";
import type { SiteModel } from "../../site/model";
import { refuseRecovery } from "./losses";
import type { SiteLosses } from "./losses";

/** Counts only the VMs of this site. The previews also count those of other stacks. */
export async function refuseCrowdedHosts(
  context: Context,
  { hypervisors, vms }: SiteModel,
  { newVms }: SiteLosses,
): Promise<void> {
  for (const hypervisor of hypervisors) {
    const { name: host, shared, checks } = hypervisor;
    if (!newVms.some((vm) => vm.host === host)) continue;
    const facts = await context.pool.get(host).read(context);
    const own = vms.filter((vm) => vm.hypervisor === host).map(vmHostWants);
    const required = { ...hostLinks(hypervisor), host, shared, own, others: [] };
    for (const check of ["memory", "disk"] as const) {
      if (checks[check] !== "require") continue;
      const [shortage] = runHostCheck(check, facts, required, false);
      if (shortage !== undefined) refuseRecovery(`${host}: ${shortage.what}`, shortage.remedy);
    }
  }
}

/** `paths`: those of the checkout that were read for the tree. */
export async function refuseUnpushableTree(
  { gitOps }: SiteModel,
  paths: readonly string[] | undefined,
): Promise<void> {
  if (gitOps?.tree === undefined || gitOps.repository === undefined) return;
  const { directory } = gitOps.tree;
  const { faults } = await inspectGitCheckout(directory, paths, gitOps.branch);
  if (faults.length === 0) return;
  refuseRecovery(
    `${directory} cannot be pushed to the cluster: ${faults.join("; ")}`,
    "Correct that, and repeat this command.",
  );
}
