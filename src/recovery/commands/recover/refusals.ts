/** The keys of a site, and the options, with which a recovery could not end. Pure. */
import { ownCommand } from "../../../contract/commands";
import { stopsApi } from "../../../contract/stoppedCluster";
import type { SiteModel } from "../../../site/model";
import { CliError, EXIT, refuseRecovery } from "../../../commands/terminal/errors";
import type { PvcFacts, PlannedPvc } from "./pvcFacts";
import { listVmsWithLostImages } from "./losses";
import type { SiteLosses, SiteSurvey } from "./losses";
import { unreadHostRemedy } from "./site";

const REPEAT = "and repeat this command.";
const GO_BACK = `To go back to a backup all the same: ${ownCommand("restore")}`;

/** A host in maintenance is neither read nor gone, so nothing can be said about its data. */
export function refuseClosedSite({ hypervisors, vms }: SiteModel, isIntact: boolean): void {
  const closed = hypervisors.find(({ maintenance, forget }) => maintenance && !forget);
  if (closed !== undefined) {
    const remedy = `Remove that key. ${unreadHostRemedy(closed.name)}`;
    refuseRecovery(`${closed.name} has maintenance: true, so it was not read`, remedy);
  }
  if (isIntact || !stopsApi(vms)) return;
  refuseRecovery(
    "the site stops the cluster",
    `Remove running: false from the cluster and its controllers, ${REPEAT}`,
  );
}

/** `isOnlyDown`: nothing is lost, and no API answers. */
export function refuseWithoutLostCluster(
  { cluster, vms }: SiteModel,
  options: { backup?: string; newCluster?: boolean },
  isOnlyDown: boolean,
): void {
  if (cluster === undefined) return;
  if (isOnlyDown && !stopsApi(vms)) {
    refuseRecovery(
      "no API answers, but enough controllers for a quorum may have their data",
      `To start them: ${ownCommand("up")}\n  ${GO_BACK}`,
    );
  }
  if (options.backup === undefined && options.newCluster !== true) return;
  refuseRecovery(
    "the cluster has not lost its quorum, so it is not replaced",
    `Omit --backup and --new-cluster.\n  ${GO_BACK}`,
  );
}

export function refuseUnfitKeys(
  { cluster, vms }: SiteModel,
  { newVms }: SiteLosses,
  isNewCluster: boolean,
): void {
  if (isNewCluster && cluster?.caFingerprint !== undefined) {
    refuseRecovery(
      "no backup of the cluster is used, and cluster.caFingerprint forbids a new one",
      `Add --backup FILE. Or remove that key, ${REPEAT}`,
    );
  }
  for (const vm of vms.filter(({ name }) => newVms.some((one) => one.name === name))) {
    const key = vm.import ? "import" : vm.movedFrom && "movedFrom";
    if (key) refuseRecovery(`${vm.name} is lost, but has the key ${key}`, `Remove it, ${REPEAT}`);
  }
}

/**
 * A backup must not take the place of a directory that a stopped worker may have. And no PVC gets a
 * directory that it is owed before a disk has shown it.
 */
export function refuseUnreadWorkers(
  survey: SiteSurvey,
  { unreadVms, snapshots, directories }: PvcFacts,
  pvcs: readonly PlannedPvc[],
): void {
  // One with a lost image cannot start before the recovery. Its PVCs are judged afterwards.
  const damaged = listVmsWithLostImages(survey).map(({ name }) => name);
  const worker = survey.members.find(
    ({ name }) => unreadVms.includes(name) && !damaged.includes(name),
  );
  const needsDisk = (one: PlannedPvc): boolean => {
    if (one.action === "undecided") return one.doubt === "disk not read" && snapshots.has(one.pvc);
    if (one.action !== "resume" || one.owed.ready !== undefined) return false;
    const { source } = one.owed;
    return source.kind === "directory" && !directories.some((at) => at.volume === source.volume);
  };
  if (worker === undefined || !pvcs.some(needsDisk)) return;
  const { name, host } = worker;
  throw new CliError(
    `${name} may have the data of PVCs, but its disk cannot be read; nothing was changed`,
    EXIT.failed,
    "Start it, and repeat the command: " +
      ownCommand(`ssh ${host} systemctl start microvm@${name}.service`),
  );
}
