/** The steps of a recovery that record which VMs are the site's, and that set the others aside. */
import { isController } from "../../contract/names";
import {
  CLUSTER_RESTORED_ANNOTATION,
  VM_MARKS_ANNOTATION,
  formatVmMarks,
  parseVmMarks,
} from "../../contract/vmMarks";
import { patchObject } from "../../clients/kube/volumes";
import { writeVmMarks } from "../../observation/recoveryRecord";
import { setAbandonedVmAside } from "../../provider/commands/recover";
import { withClusterApi } from "../stack/releasedVolumes";
import { withSiteHosts } from "../stack/siteHosts";
import { listAbandonedInTheWay, listMarksOfRecovery } from "./losses";
import type { Recovery } from "./runs";

const MARKED_NAMESPACE = "/api/v1/namespaces/kube-system";

/** The marks come first, so that a repeated run judges the rest of a VM in the same way. */
export function setAbandonedVmsAside(recovery: Recovery): Promise<void> {
  const { survey, losses } = recovery.plan;
  return withSiteHosts(recovery, async (context) => {
    await writeVmMarks(context, listMarksOfRecovery(survey, losses));
    for (const vm of listAbandonedInTheWay(survey)) {
      await setAbandonedVmAside(context, vm);
      recovery.terminal.print(`The disks of the old ${vm.name} are set aside on ${vm.host}.`);
    }
  });
}

/**
 * Gives the cluster the marks, which its backups then take to the bucket. If the owner has kept an
 * abandoned controller, its cluster becomes the latest line, as after a restore.
 */
export async function markVmsInCluster(recovery: Recovery): Promise<void> {
  const { survey, losses } = recovery.plan;
  const marks = listMarksOfRecovery(survey, losses);
  if (survey.members.length === 0 || marks.length === 0) return;
  const keptAt = marks
    .filter(({ born }) => born !== undefined)
    .filter(({ vm }) => survey.members.some(({ name, role }) => name === vm && isController(role)))
    .map(({ at }) => at);
  await withSiteHosts(recovery, (context) =>
    withClusterApi(context, "the marks of the VMs", async () => {
      const objects = context.pool.cluster().objects(context);
      const before = (await objects.get(MARKED_NAMESPACE))?.metadata.annotations ?? {};
      const all = [...parseVmMarks(before[VM_MARKS_ANNOTATION] ?? ""), ...marks];
      const since = Math.max(Number(before[CLUSTER_RESTORED_ANNOTATION]) || 0, ...keptAt);
      const annotations = {
        [VM_MARKS_ANNOTATION]: formatVmMarks(all),
        ...(since > 0 && { [CLUSTER_RESTORED_ANNOTATION]: String(since) }),
      };
      await patchObject(objects, MARKED_NAMESPACE, { metadata: { annotations } });
    }),
  );
}
