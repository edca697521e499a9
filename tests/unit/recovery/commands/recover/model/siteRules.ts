/**
 * The rules for VMs and the cluster. They use the truth of the world, and no code of the product.
 *
 * - The site's own VM is never set aside. If it is kept off after a rehearsal, the plan offers it.
 * - If a later VM is recorded anywhere, an abandoned one is never taken.
 * - If that record names it, the plan does not ask. It may ask if the VM runs, or starts with its
 *   host: a rehearsal of `recover` leaves the same facts.
 * - Any other abandoned VM is not taken in silence: the plan asks, or says what it assumes.
 * - The cluster gets the newest backup of the real line. If only the host of an abandoned
 *   controller has it, the plan names that host.
 */
import { parseVmMarks } from "../../../../../../src/recovery/contract/vmMarks";
import type { VmIdentity } from "../../../../../../src/recovery/contract/vmMarks";
import type { SiteSurvey } from "../../../../../../src/recovery/commands/recover/losses";
import { listClusterBackups } from "./view";
import type { View } from "./view";
import { VMS, listVms } from "./world";
import type { ClusterBackup, Vm, VmName } from "./world";

export const TAKES_ABANDONED_VM = "takes an abandoned VM for a survivor";
export const SETS_SURVIVOR_ASIDE = "sets a real survivor aside";
const RESTORES_ABANDONED = "restores an abandoned cluster";

/** The identities of this name that the state, the hosts and the marks within reach have. */
function listIdentities(name: VmName, view: View): VmIdentity[] {
  const { world, state } = view;
  const holders = [state?.vms[name], ...world.openHosts.map(({ vms }) => vms[name])];
  return [...holders, ...listMarks(name, view)].flatMap((one) => one?.identity ?? []);
}

function listMarks(name: string, { world, isBucketOpen }: View) {
  const clusters = isBucketOpen ? world.bucket.map(({ cluster }) => cluster) : [];
  const all = [...world.openHosts, ...clusters].flatMap(({ marks }) => parseVmMarks(marks));
  return all.filter(({ vm }) => vm === name);
}

/** Whether any record within reach is of a VM that the site had after this one. */
function isSuccessorRecorded(vm: Vm, view: View): boolean {
  const { world, state } = view;
  const isLater = ({ vmId }: VmIdentity) => (world.births.get(vmId) ?? 0) > vm.born;
  if (listIdentities(vm.name, view).some(isLater)) return true;
  if (vm.identity !== undefined) return false;
  const inState = state?.vms[vm.name];
  if (inState && inState.host !== vm.host.name && inState.since > vm.born) return true;
  return world.openHosts.some(({ vms }) => (vms[vm.name]?.born ?? 0) > vm.born);
}

/** Whether such a record was made by a recovery that knew of this VM. */
const isNamedAsReplaced = ({ name, identity }: Vm, view: View): boolean =>
  listIdentities(name, view).some(
    ({ generation, replacedIds }) =>
      generation > 0 && (identity === undefined || replacedIds.includes(identity.vmId)),
  );

/** Judges one run, which may end with a refusal. */
export function judgeVerdicts(view: View, { hosts, judged }: SiteSurvey): string[] {
  const { world } = view;
  return world.openHosts.flatMap(listVms).flatMap((vm) => {
    const counts = vm.name in (hosts.find(({ name }) => name === vm.host.name)?.vms ?? {});
    const one = judged.find(({ name, host }) => name === vm.name && host === vm.host.name);
    if (world.isOwn(vm)) {
      const looksReplaced = world.rehearsal && one?.reason === "mark" && !one.isLive;
      return one?.verdict === "abandoned" && !looksReplaced ? SETS_SURVIVOR_ASIDE : [];
    }
    if (!counts || !isSuccessorRecorded(vm, view)) return [];
    if (one?.verdict !== "doubtful") return TAKES_ABANDONED_VM;
    return one.isLive || !isNamedAsReplaced(vm, view) ? [] : "asks what a record shows";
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
  return isInState && vm.startsWithHost && !isSuccessorRecorded(vm, view);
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
  const times = listMarks("kc1", view).map(
    ({ at, identity }) => view.world.births.get(identity?.vmId ?? "") ?? at * 1000,
  );
  return times.some((time) => time > born && time < backup.made);
}

/** Whether the plan names this backup, or the host that has it. */
export const isOffered = ({ world }: View, backup: ClusterBackup, remark: string): boolean =>
  remark.includes(backup.name) ||
  world.openHosts.some(
    ({ name, backups, vms }) =>
      backups.includes(backup) && vms.kc1 && !world.isOwn(vms.kc1) && remark.includes(`on ${name}`),
  );

/** `remark`: what the plan says about other backups. */
export function judgeClusterBackup(view: View, chosen?: ClusterBackup, remark = ""): string[] {
  const wanted = findWantedBackup(view);
  if (wanted === undefined || chosen === wanted) return [];
  if (chosen === undefined || chosen.made < wanted.made)
    return isOffered(view, wanted, remark) ? [] : ["passes over the cluster's backup"];
  // If the site has gone on from this backup, it is on the real line.
  if (chosen.name === view.world.cluster.origin) return [];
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
