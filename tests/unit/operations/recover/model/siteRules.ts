/**
 * The rules for VMs and the cluster. They use the truth of the world, and no code of the product.
 *
 * - The site's own VM is never set aside.
 * - If a record shows that a VM is abandoned, the plan knows it without a question. It may ask if
 *   the VM runs as the state has it: a trial of `recover` leaves the same facts.
 * - Any other abandoned VM is not taken in silence: the plan asks, or says what it assumes.
 * - The cluster gets the newest backup of the real line.
 */
import type { SiteSurvey } from "../../../../../operations/recover/losses";
import { listClusterBackups } from "./view";
import type { View } from "./view";
import { VMS, listVms } from "./world";
import type { ClusterBackup, Vm } from "./world";

export const TAKES_ABANDONED_VM = "takes an abandoned VM for a survivor";
const RESTORES_ABANDONED = "restores an abandoned cluster";

/** Whether the state, a mark or a host records a successor of this abandoned VM. */
function isSuccessorRecorded({ name, host, born }: Vm, view: View): boolean {
  const { world, state } = view;
  const inState = state?.vms[name];
  if (inState && inState.host !== host.name && inState.since > born) return true;
  if (world.openHosts.some(({ vms }) => (vms[name]?.born ?? 0) > born)) return true;
  return listMarkedTimes(name, view).some((time) => time > born);
}

/** By each mark within reach, the site's VM of this name is not older than that time. */
function listMarkedTimes(
  name: string,
  { world, isBucketOpen }: Pick<View, "world" | "isBucketOpen">,
): number[] {
  const clusters = isBucketOpen ? world.bucket.map(({ cluster }) => cluster) : [];
  return [...world.openHosts, ...clusters]
    .flatMap(({ marks }) => marks.split(","))
    .filter((mark) => mark.startsWith(`${name}@`))
    .map((mark) => Number(mark.split(/[@=]/).at(-1)) * 1000);
}

/** Whether the bucket has a cluster that has begun after the one of this VM's host. */
function isSuccessorInBucket({ host, born }: Vm, { world, isBucketOpen }: View): boolean {
  const old = host.vms.kc1;
  if (!isBucketOpen || old?.cluster === undefined || world.isOwn(old)) return false;
  const { began, uid } = old.cluster;
  // The host can have been used again since. Then the end of its controller is not that of this VM.
  if (listMarkedTimes("kc1", { world, isBucketOpen }).some((at) => at > old.born && at < born)) {
    return false;
  }
  // A new cluster has no time of birth. It is the later one only beside backups of the former.
  const hasFormer = world.bucket.some(({ cluster, isReal }) => isReal && cluster.uid === uid);
  return world.bucket.some(
    ({ cluster }) => cluster.began > began && (cluster.isRestored || hasFormer),
  );
}

/** Judges one run, which may end with a refusal. */
export function judgeVerdicts(view: View, { hosts, judged }: SiteSurvey): string[] {
  const { world } = view;
  return world.openHosts.flatMap(listVms).flatMap((vm) => {
    const counts = vm.name in (hosts.find(({ name }) => name === vm.host.name)?.vms ?? {});
    if (world.isOwn(vm)) return counts ? [] : "sets a real survivor aside";
    if (!counts || !isSuccessorRecorded(vm, view)) return [];
    const one = judged.find(({ name, host }) => name === vm.name && host === vm.host.name);
    if (one?.verdict !== "doubtful") return TAKES_ABANDONED_VM;
    const looksInUse = one.isRunning && view.state?.vms[vm.name]?.host === vm.host.name;
    return looksInUse ? [] : "asks what a record shows";
  });
}

/** Judges the plan that the owner has accepted. Returns a fault, or one of two words. */
export function judgeSurvivors(view: View, lostVms: string[], isClusterLost: boolean): string {
  const { world, places } = view;
  const taken = VMS.filter((name) => !lostVms.includes(name)).map((name) => places[name].vms[name]);
  if (taken.includes(undefined)) return "misses the loss of a VM";
  const old = taken.flatMap((vm) => (vm && !world.isOwn(vm) ? vm : []));
  if (old.length > 0)
    return old.every((vm) => looksOrdinary(vm, view)) ? "misled" : TAKES_ABANDONED_VM;
  return isClusterLost === lostVms.includes("kc1") ? "right" : "mistakes the loss of the cluster";
}

/**
 * An old state vouches for the VM, nobody has stopped it, and each trace of its successor is out of
 * reach. The facts are then those of a site that has never replaced it.
 */
function looksOrdinary(vm: Vm, view: View): boolean {
  const isInState = view.state?.vms[vm.name]?.host === vm.host.name;
  return isInState && vm.startsWithHost && !isSuccessorInBucket(vm, view);
}

/** The newest backup within reach that the site's own cluster has made. */
export const findWantedBackup = (view: View): ClusterBackup | undefined =>
  listClusterBackups(view)
    .map(({ backup }) => backup)
    .find(({ isReal, cluster }) => isReal && cluster.uid === view.world.cluster.uid);

/** Whether a mark had replaced the controller of the backup's host when the backup was made. */
function isMarkedBefore(backup: ClusterBackup, view: View): boolean {
  const host = view.world.openHosts.find(({ backups }) => backups.includes(backup));
  const born = host?.vms.kc1?.born ?? Infinity;
  return listMarkedTimes("kc1", view).some((time) => time > born && time < backup.made);
}

/** `remark`: what the plan says about other backups. */
export function judgeClusterBackup(view: View, chosen?: ClusterBackup, remark = ""): string[] {
  const wanted = findWantedBackup(view);
  if (wanted === undefined || chosen === wanted) return [];
  if (chosen === undefined || chosen.made < wanted.made)
    return ["passes over the cluster's backup"];
  // Only the bucket records which cluster has made a backup.
  const bucket = view.isBucketOpen ? view.world.bucket : [];
  const old = chosen.cluster;
  const successors = bucket.filter(({ isReal, cluster }) => isReal && cluster.began > old.began);
  if (!bucket.includes(chosen) && !isMarkedBefore(chosen, view)) return [];
  if (successors.some(({ cluster }) => cluster.uid === old.uid)) return [RESTORES_ABANDONED];

  // A new cluster shows its beginning by its marks. The other one must be known from before that.
  const [successor] = successors.filter(({ cluster }) => cluster.uid === wanted.cluster.uid);
  const first = bucket.find(({ cluster }) => cluster.uid === old.uid);
  if (successor === undefined || first === undefined || first.made > successor.made) return [];
  if (first.isReal && successor.cluster.marks > "" && successor.cluster.marks !== old.marks) {
    return [RESTORES_ABANDONED];
  }
  return remark.includes("--backup") ? [] : ["does not name the later cluster"];
}
