/** The steps of a recovery that record which VMs are the site's, and that set the others aside. */
import { isController } from "../../../contract/names";
import {
  CLUSTER_RESTORED_ANNOTATION,
  VM_MARKS_ANNOTATION,
  formatVmMarks,
  parseVmMarks,
  toVmMark,
} from "../../contract/vmMarks";
import { patchObject } from "../../../clients/kube/volumes";
import type { VmMark } from "../../contract/vmMarks";
import { contactableHosts } from "../../../observation/guests";
import { listFoundVms } from "../../observation/namesakes/survey";
import { readVmMarks, writeVmMarks } from "../../observation/record";
import {
  drawVmId,
  giveUpImages,
  setAbandonedVmAside,
  writeVmIdentity,
} from "../../provider/recover";
import type { Context } from "../../../provider/lifecycle/resource";
import { withClusterApi } from "../../../pvcs/commands/releasedVolumes";
import { withSiteHosts } from "../../../commands/stack/siteHosts";
import {
  listAbandonedInTheWay,
  listMissingVolumes,
  listVmsWithLostImages,
  planVmMarks,
} from "./losses";
import type { Recovery } from "./runs";

const MARKED_NAMESPACE = "/api/v1/namespaces/kube-system";

/** These marks come before any change, so that a repeated run judges the VMs in the same way. */
export function markJudgedVms(recovery: Recovery): Promise<void> {
  const { survey, losses } = recovery.plan;
  const { marks, kept } = planVmMarks(survey, losses, drawVmId);
  return withSiteHosts(recovery, async (context) => {
    // The disks come first. Otherwise, the mark of a kept VM would tell of its successor.
    for (const vm of kept) await writeVmIdentity(context, vm);
    await writeVmMarks(context, marks);
  });
}

export function setAbandonedVmsAside(recovery: Recovery): Promise<void> {
  const { survey, backup } = recovery.plan;
  return withSiteHosts(recovery, async (context) => {
    for (const vm of listAbandonedInTheWay(survey)) {
      await setAbandonedVmAside(context, vm, backup?.name);
      recovery.terminal.print(`The disks of the old ${vm.name} are set aside on ${vm.host}.`);
    }
  });
}

/** Lets the next `up` make new images. The other volumes of these VMs keep their data. */
export function giveUpLostImages(recovery: Recovery): Promise<void> {
  return withSiteHosts(recovery, async (context) => {
    for (const vm of listVmsWithLostImages(recovery.plan.survey)) {
      await giveUpImages(context, vm, listMissingVolumes(vm));
    }
  });
}

/** Tells all hosts and the cluster of the successors, whose disks have their generation already. */
export function markReplacedVms(recovery: Recovery): Promise<void> {
  const { model } = recovery;
  return withSiteHosts(recovery, async (context) => {
    const marks = await readVmMarks(context);
    for (const host of contactableHosts(context)) {
      const facts = await context.pool.get(host).read(context);
      for (const { name, identity } of listFoundVms(host, facts, { ...context, running: [] })) {
        const isPlaced = model.vms.some((vm) => vm.name === name && vm.hypervisor === host);
        if (isPlaced && identity && identity.generation > 0) marks.push(toVmMark(name, identity));
      }
    }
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
    .filter(
      ({ vm, identity }) => identity?.isKept && isController(cluster.config.members[vm]?.role),
    )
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
