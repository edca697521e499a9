/** Remedies that several errors share. A command stands at the end, so that it can be copied. */
import { ownCommand } from "../contract/commands";
import { DOCS } from "../contract/manual";

export const k0sLogRemedy = (vm: string): string =>
  `Check the log of k0s: ${ownCommand(`ssh ${vm} journalctl -u k0s`)}`;

/** `gitops` requires `cluster`, and labels and taints require a role. */
export const REMOVE_CLUSTER_REMEDY =
  "remove `cluster`, `gitops`, and `role`, `labels` and `taints` of all VMs";

/** Without its controllers, the cluster refuses `forget: true`. */
export const REINSTALL_REMEDY =
  "If the host was reinstalled on purpose, set forget: true for it, run up, and remove forget. " +
  `If it had half of the controllers or more, follow ${DOCS}/recovery.md#if-a-hypervisor-is-gone ` +
  "instead.";

/** How a second operator gets the state and its secrets. */
export const COLLEAGUE_DOCS_LINK = `${DOCS}/everyday.md#let-a-colleague-join`;

export const LOST_STATE_DOCS_LINK = `${DOCS}/recovery.md#a-lost-state`;
