/** Remedies that several errors share. A command stands at the end, so that it can be copied. */
import { ownCommand } from "../contract/commands";
import { DOCS } from "../contract/manual";

export const k0sLogRemedy = (vm: string): string =>
  `Check the log of k0s: ${ownCommand(`ssh ${vm} journalctl -u k0s`)}`;

/** `gitops` requires `cluster`, and labels and taints require a role. */
export const REMOVE_CLUSTER_REMEDY =
  "remove `cluster`, `gitops`, and `role`, `labels` and `taints` of all VMs";

// Each message about a loss names two ways on: if the thing comes back, and if it does not. The
// second one always ends in `recover`, so that the advice cannot go in a circle.

const RECOVER = ownCommand("recover");

export const goneHostRemedy = (host: string): string =>
  `If ${host} is gone for good, set forget: true for it in the site, and another hypervisor for ` +
  `its VMs, without movedFrom. Or install it again, and set its new hostKey. Then run: ${RECOVER}`;

export const silentHostRemedy = (host: string): string =>
  `If ${host} comes back, wait, or set maintenance: true for it meanwhile.\n  ` +
  goneHostRemedy(host);

/** For a site that has `forget: true` for the hosts already. */
export const FORGOTTEN_HOST_REMEDY =
  "If the host comes back, undo forget: true. If it does not, give its VMs another hypervisor, " +
  "without movedFrom. Or install it again, and set its new hostKey in place of forget. " +
  `Then run: ${RECOVER}`;

export const REINSTALL_REMEDY = `If the host was reinstalled, run: ${RECOVER}`;

/** For a site that has the new `hostKey`. */
export const NEW_HOST_KEY_REMEDY =
  `If the host still has its data, run: ${ownCommand("up")}\n  ` + REINSTALL_REMEDY;

export const LOST_CLUSTER_REMEDY = `If the controllers have lost their data, run: ${RECOVER}`;

export const LOST_STATE_REMEDY = `If the state is lost, run: ${RECOVER}`;

/** How a second operator gets the state and its secrets. */
export const COLLEAGUE_DOCS_LINK = `${DOCS}/operations.md#let-a-colleague-join`;

/** For a host that was given up. A recovery has only what the backups had. */
export const LAST_WRITES_REMEDY =
  "Its disks may have the only copy of the last writes. To get those files while its VMs stay " +
  `off, see ${DOCS}/recovery.md#a-host-that-came-back`;

export const RESTORE_CEPH_QUORUM =
  "If Ceph has lost only its quorum, one monitor is enough to get its PVCs back: " +
  "https://rook.io/docs/rook/latest/Troubleshooting/disaster-recovery/";
