/** The findings about hypervisors. An unreachable one is said once, with what follows. Pure. */
import { knownRows } from "../../../base/reading";
import { LAST_WRITES_REMEDY, NEW_HOST_KEY_REMEDY, goneHostRemedy } from "../../../base/remedies";
import { formatSnapshotTime } from "../../../backups/clients";
import { ownCommand } from "../../../contract/commands";
import { DOCS } from "../../../contract/manual";
import { list, shortList } from "../../../contract/plural";
import { clusterBackupTime } from "../../../backups/commands";
import { MAX_FINDING_NAMES, asFault, asNote, asWarning } from "./finding";
import type { StackFinding } from "./finding";
import type { HypervisorStatus, ObservedStack } from "./observedStack";
import { traceHostOutage } from "./outage";

/** In place of the advice to make an edit that the user has made. */
const AFTER_EDIT = {
  forget: `The site has forget: true for it. Go on with: ${ownCommand("recover")}`,
  hostKey: `The site has a new hostKey, and the state still the old one.\n${NEW_HOST_KEY_REMEDY}`,
};

export const findHostTroubles = (stack: ObservedStack): StackFinding[] =>
  knownRows(stack.hypervisors).flatMap((host) => judgeHost(stack, host));

function judgeHost(stack: ObservedStack, host: HypervisorStatus): StackFinding[] {
  const { name, state, reason, isEmptied, rebootRequired } = host;
  const returned = stack.returnedHosts.find((one) => one.host === name);
  const vms = knownRows(stack.vms)
    .filter(({ hypervisor }) => hypervisor === name)
    .map((vm) => vm.name);
  const found: StackFinding[] = [];
  if (state === "unreachable" || isEmptied) {
    const edit = stack.pendingHostEdits[name];
    const remedy = edit === undefined ? host.remedy : AFTER_EDIT[edit];
    found.push(asFault("host", name, [reason, ...listConsequences(stack, vms)].join("\n"), remedy));
  } else if (returned !== undefined) {
    found.push(asFault("host", name, returned.what, returned.remedy));
  } else if (state === "forgotten") {
    found.push(asNote("host", name, describeForgottenHost(stack, name), LAST_WRITES_REMEDY));
  } else if (state === "in maintenance") {
    const what = `${name} is in maintenance, and was not read.`;
    const ifBack = "When it is back, remove maintenance: true, and run up.";
    found.push(asNote("read", name, what, ifBack, goneHostRemedy(name)));
  }
  if (rebootRequired) {
    const guide = `See ${DOCS}/operations.md#switch-or-boot-a-host-by-hand`;
    found.push(asWarning("host", name, `${name} needs a reboot to run its new system.`, guide));
  }
  const states = knownRows(stack.members)
    .filter((one) => vms.includes(one.name))
    .map((one) => one.state);
  if (states.includes("draining") || states.includes("drained")) {
    const what = states.includes("draining") ? "has an unfinished drain" : "is drained";
    const undo = `To let pods return, run: ${ownCommand(`undrain ${name}`)}`;
    found.push(asNote("host", name, `${name} ${what}.`, undo));
  }
  return found;
}

function describeForgottenHost({ heldBackVms }: ObservedStack, name: string): string {
  const held = heldBackVms.filter(({ host }) => host === name).map(({ vm }) => vm);
  if (held.length === 0) return `${name} is forgotten. Keep it switched off.`;
  const addresses = held.length === 1 ? "its address was" : "their addresses were";
  return `${name} is back, and keeps the old ${list(held)} off, because ${addresses} in use.`;
}

/** `vms`: those of an unreachable host. */
function listConsequences(stack: ObservedStack, vms: readonly string[]): string[] {
  if (vms.length === 0) return [];
  const lines = [`So its VMs were not read: ${shortList(MAX_FINDING_NAMES, vms)}.`];
  const { controllers, hidesCluster } = traceHostOutage(stack);
  if (!controllers.some((name) => vms.includes(name))) return lines;
  if (hidesCluster) {
    lines.push("The cluster needs this host, so its members, apps and PVCs were not read.");
  }
  const backup = stack.clusterBackups?.backups.at(-1);
  if (backup !== undefined) {
    const time = formatSnapshotTime(clusterBackupTime(backup.name));
    lines.push(`The newest backup of the cluster on ${list(backup.hosts)} is of ${time}.`);
  } else if (stack.backupDuty !== undefined) {
    lines.push(
      "No other host has a backup of the cluster. If the site has a bucket, recover looks there.",
    );
  }
  return lines;
}
