/** The steps of a recovery that bring back the VMs and the cluster. steps.ts has their order. */
import { clusterJson, providerHostsJson } from "../../../../components/providerInputs";
import { isController } from "../../../contract/names";
import type { Context } from "../../../provider/lifecycle/resource";
import { planClusterRestore, restoreCluster } from "../../provider/restore";
import { openBackup } from "../../../backups/commands/cluster/archive";
import type { OpenedClusterBackup } from "../../../backups/commands/cluster/search";
import { kubeconfigInState } from "../../../commands/machines/kubeconfig";
import { pulumiStdout } from "../../../commands/pulumi/runner";
import { exportState } from "../../../commands/pulumi/stacks";
import { withClusterApi } from "../../../pvcs/commands/releasedVolumes";
import { withSiteHosts } from "../../../commands/stack/siteHosts";
import { readRecordedState } from "../../../commands/stack/state";
import { CliError, EXIT } from "../../../commands/terminal/errors";
import { removeLostMembers, setLostClusterAside } from "../../provider/recover";
import type { SurveyedMember } from "../../provider/recover";
import { hasLostCluster, listOutdatedInState } from "./losses";
import { CONTINUE_RECOVERY, changedSincePlan, runRecoveryUp } from "./runs";
import type { Recovery } from "./runs";
import { surveySiteMembers } from "./site";
import { listUrnsBesideVms, withoutLostResources } from "./state";

/** Returns the new state, as `pulumi stack export` prints it. */
export async function removeLossesFromState({ flags, model, plan }: Recovery): Promise<string> {
  const { losses, backup } = plan;
  const { recorded } = plan.survey;
  const exported = await exportState(flags);
  if (recorded === undefined) return exported;
  const repaired = withoutLostResources(exported, {
    lostHosts: model.hypervisors
      .filter(({ name }) => [...losses.gone, ...losses.reinstalled].includes(name))
      .flatMap(({ name, renamedFrom = name }) => [name, renamedFrom]),
    lostVms: listOutdatedInState(plan.survey),
    endsCluster: losses.isClusterLost && backup?.verified.caFingerprint !== recorded.caFingerprint,
    hosts: providerHostsJson(model.hypervisors),
    cluster: model.cluster && clusterJson(model),
  });
  await pulumiStdout(flags, ["stack", "import"], { input: repaired });
  return repaired;
}

/** Creates the lost VMs, and starts the stopped ones. Nothing touches the cluster. */
export async function startMachines(recovery: Recovery, state: string): Promise<void> {
  const { survey } = recovery.plan;
  const isUnread = (vm: string): boolean =>
    survey.members.some(({ name, isReachable }) => name === vm && !isReachable);
  const vms = survey.vms.filter(({ name, host }) => {
    const own = survey.hosts.find((one) => one.name === host);
    return own !== undefined && (own.vms[name] !== true || isUnread(name));
  });
  if (vms.length === 0) return;
  const args = listUrnsBesideVms(state, vms).map((urn) => `--exclude=${urn}`);
  await runRecoveryUp(recovery, { isMachinesOnly: true }, args);
}

/** Restores the backup. Without one, it sets the old data aside, and the next `up` founds anew. */
export function replaceCluster(recovery: Recovery): Promise<void> {
  const { survey, backup } = recovery.plan;
  return withSiteHosts(recovery, async (context) => {
    // The controllers that were stopped can now say whether they have a quorum.
    const members = await surveySiteMembers(context, recovery.model);
    if (!hasLostCluster({ members, recorded: survey.recorded }))
      throw changedSincePlan("the quorum");
    if (backup === undefined) await setClusterAside(context, members);
    else await restoreBackup(context, recovery, members, backup);
  });
}

function setClusterAside(context: Context, members: SurveyedMember[]): Promise<void> {
  const unread = members.find(({ data, isReachable }) => data !== "no" && !isReachable);
  if (unread === undefined) return setLostClusterAside(context, members);
  throw new CliError(`the guest of ${unread.name} does not answer`, EXIT.failed, CONTINUE_RECOVERY);
}

async function restoreBackup(
  context: Context,
  { terminal, flags }: Recovery,
  members: readonly SurveyedMember[],
  { sealed, verified }: OpenedClusterBackup,
): Promise<void> {
  const controllers = members.filter(({ role }) => isController(role));
  const maker = controllers.find(({ address }) => address === verified.address) ?? controllers[0];
  const origin = { ...verified, address: maker?.address ?? "" };
  const restore = await planClusterRestore(context, origin, verified.caFingerprint);
  if (restore.answering.length > 0) throw changedSincePlan("the quorum");
  // A new VM has no kubelet yet.
  const kubelets = restore.kubelets.filter(({ name }) =>
    members.some((one) => one.name === name && one.data !== "no"),
  );
  const archive = () => openBackup(sealed, restore.target.address, verified);
  const kubeconfig = kubeconfigInState(await readRecordedState(terminal, flags));
  const failed = await restoreCluster(context, { ...restore, kubelets }, archive, kubeconfig);
  for (const [name, why] of failed) {
    terminal.note(`warning: restart the VM ${name}, because its k0s did not restart: ${why}`);
  }
}

/** Removes the Nodes and the votes of the VMs that have lost their disks, so that they can join. */
export function clearLostMembers(recovery: Recovery): Promise<void> {
  const { lostVms } = recovery.record;
  return withSiteHosts(recovery, async (context) => {
    const members = await surveySiteMembers(context, recovery.model);
    if (!members.some(({ answers }) => answers)) return;
    // A restore also empties the surviving controllers, whose pods still run.
    const lost = members.filter(({ name, data }) => data === "no" && lostVms.includes(name));
    await withClusterApi(context, "the lost members", () => removeLostMembers(context, lost));
  });
}
