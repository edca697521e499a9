/** The findings about hypervisors. An unreachable one is said once, with what follows. Pure. */
import { formatSnapshotTime } from "../../clients/k8up/history";
import { ownCommand } from "../../contract/commands";
import { DOCS } from "../../contract/manual";
import { list, shortList } from "../../contract/plural";
import { clusterBackupTime } from "./clusterBackups";
import { MAX_FINDING_NAMES, asFault, asNote, asWarning } from "./finding";
import type { StackFinding } from "./finding";
import type { HypervisorStatus, ObservedStack } from "./observedStack";
import { traceHostOutage } from "./outage";

export const findHostTroubles = (stack: ObservedStack): StackFinding[] =>
  stack.hypervisors.flatMap((host) => judgeHost(stack, host));

function judgeHost(stack: ObservedStack, host: HypervisorStatus): StackFinding[] {
  const { name, state, reason, remedy, rebootRequired } = host;
  const vms = stack.vms.filter(({ hypervisor }) => hypervisor === name).map((vm) => vm.name);
  const found: StackFinding[] = [];
  if (state === "unreachable") {
    found.push(asFault("host", name, [reason, ...listConsequences(stack, vms)].join("\n"), remedy));
  } else if (state !== "ok") {
    found.push(asNote("host", name, `${name} is ${state}, and was not read.`));
  }
  if (rebootRequired) {
    const guide = `See ${DOCS}/operations.md#boot-a-hypervisor-by-hand`;
    found.push(asWarning("host", name, `${name} needs a reboot to run its new system.`, guide));
  }
  const states = stack.members.filter((one) => vms.includes(one.name)).map((one) => one.state);
  if (states.includes("draining") || states.includes("drained")) {
    const what = states.includes("draining") ? "has an unfinished drain" : "is drained";
    const undo = `To let pods return, run: ${ownCommand(`undrain ${name}`)}`;
    found.push(asNote("host", name, `${name} ${what}.`, undo));
  }
  return found;
}

/** `vms`: those of an unreachable host. */
function listConsequences(stack: ObservedStack, vms: readonly string[]): string[] {
  if (vms.length === 0) return [];
  const lines = [`So its VMs were not read: ${shortList(MAX_FINDING_NAMES, vms)}.`];
  const hasController = stack.members.some(
    ({ name, role }) => vms.includes(name) && role.startsWith("controller"),
  );
  if (!hasController || !traceHostOutage(stack).hidesCluster) return lines;
  lines.push("The cluster needs this host, so its members, apps and claims were not read.");
  const backup = stack.clusterBackups?.backups.at(-1);
  if (backup === undefined) return lines;
  const time = formatSnapshotTime(clusterBackupTime(backup.name));
  return [...lines, `Its backup of ${time} is on ${list(backup.hosts)}.`];
}
