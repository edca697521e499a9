/** The steps of a recovery that record which VMs are the site's, and that set the others aside. */
import { isController } from "../../contract/names";
import {
  CLUSTER_RESTORED_ANNOTATION,
  VM_MARKS_ANNOTATION,
  formatVmMarks,
  parseVmMarks,
} from "../../contract/vmMarks";
import { patchObject } from "../../clients/kube/volumes";
import type { VmMark } from "../../contract/vmMarks";
import { readVmMarks, writeVmMarks } from "../../observation/recoveryRecord";
import { setAbandonedVmAside } from "../../provider/commands/recover";
import type { Context } from "../../provider/lifecycle/resource";
import { lastOwnBackupSeconds } from "../backups/cluster/lines";
import { findVmsOnHosts } from "../namesakes/witnesses";
import { withClusterApi } from "../stack/releasedVolumes";
import { withSiteHosts } from "../stack/siteHosts";
import { listAbandonedInTheWay, listMarksOfRecovery } from "./losses";
import type { Recovery } from "./runs";

const MARKED_NAMESPACE = "/api/v1/namespaces/kube-system";

/** These marks come before any change, so that a repeated run judges the VMs in the same way. */
export function markJudgedVms(recovery: Recovery): Promise<void> {
  const { survey } = recovery.plan;
  const marks = listMarksOfRecovery(survey, { newVms: listAbandonedInTheWay(survey) });
  return withSiteHosts(recovery, (context) => writeVmMarks(context, marks));
}

export function setAbandonedVmsAside(recovery: Recovery): Promise<void> {
  const { survey } = recovery.plan;
  return withSiteHosts(recovery, async (context) => {
    for (const vm of listAbandonedInTheWay(survey)) {
      await setAbandonedVmAside(context, { ...vm, until: lastOwnBackupSeconds(vm) });
      recovery.terminal.print(`The disks of the old ${vm.name} are set aside on ${vm.host}.`);
    }
  });
}

/** A lost VM is marked only when its successor exists. Until then, its host may still return. */
export function markReplacedVms(recovery: Recovery): Promise<void> {
  const { model, record } = recovery;
  return withSiteHosts(recovery, async (context) => {
    const successors = (await findVmsOnHosts(context, [])).filter(
      ({ name, host }) =>
        record.lostVms.includes(name) &&
        model.vms.some((vm) => vm.name === name && vm.hypervisor === host),
    );
    const marks = await readVmMarks(context);
    marks.push(...successors.map(({ name, born }) => ({ vm: name, at: born })));
    await writeVmMarks(context, marks);
    if (model.cluster === undefined || marks.length === 0) return;
    await withClusterApi(context, "the marks of the VMs", () => markCluster(context, marks));
  });
}

/**
 * The backups of the cluster take its marks to the bucket. If the owner has kept a controller, its
 * cluster becomes the latest line, as after a restore.
 */
async function markCluster(context: Context, marks: readonly VmMark[]): Promise<void> {
  const cluster = context.pool.cluster();
  const objects = cluster.objects(context);
  const keptAt = marks
    .filter(({ vm, born }) => born !== undefined && isController(cluster.config.members[vm]?.role))
    .map(({ at }) => at);
  const before = (await objects.get(MARKED_NAMESPACE))?.metadata.annotations ?? {};
  const all = [...parseVmMarks(before[VM_MARKS_ANNOTATION] ?? ""), ...marks];
  const since = Math.max(Number(before[CLUSTER_RESTORED_ANNOTATION]) || 0, ...keptAt);
  const annotations = {
    [VM_MARKS_ANNOTATION]: formatVmMarks(all),
    ...(since > 0 && { [CLUSTER_RESTORED_ANNOTATION]: String(since) }),
  };
  await patchObject(objects, MARKED_NAMESPACE, { metadata: { annotations } });
}
