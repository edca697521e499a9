/** Describes a plan in words, for the preview. Pure. */
import { LOST_CLUSTER_REMEDY, REMOVE_CLUSTER_REMEDY } from "../../base/remedies";
import { COMMAND_MARK, ownCommand } from "../../contract/commands";
import type { FaultAndRemedy } from "../../contract/faults";
import type { ClusterAction, ClusterStep } from "../../contract/notices";
import { quorumSize } from "../../clients/k0s/members";
import { DOCS } from "../../contract/manual";
import { list } from "../../contract/plural";
import type { RolloutPlan, RolloutStep } from "./plan";
import type { DownMembers, Blocker } from "./planBlockers";

/** One line for each step, then the blockers or refusals. Empty if there is nothing to do. */
export function describeRolloutPlan(plan: RolloutPlan): string[] {
  return [
    ...describeSteps(plan).flatMap(formatRolloutStep),
    ...plan.refusals.map((reason) => `refused: ${describeBlocker(reason)}`),
  ];
}

/** The steps in words. The last one may be blocked. */
export function describeSteps({ steps, blocked }: RolloutPlan): ClusterStep[] {
  const blockers = blocked?.reasons.map(describeBlocker) ?? [];
  return [
    ...steps.map((step) => inWords(step, [])),
    ...(blocked === undefined ? [] : [inWords(blocked.step, blockers)]),
  ];
}

function inWords(step: RolloutStep, blockers: string[]): ClusterStep {
  const { action, names } = step;
  return { action, names, text: describeStep(step), blockers };
}

export function formatRolloutStep({ text, blockers }: ClusterStep, index: number): string[] {
  const blocked = blockers.length === 0 ? "" : "blocked: ";
  return [`${index + 1}. ${blocked}${text}`, ...blockers.map((blocker) => `   ${blocker}`)];
}

/** `kc2 joins: healthy controllers 1 -> 2 of 2, quorum 1 -> 2` */
function describeStep(step: RolloutStep): string {
  const { action, names, reasons, before, interruptsApi } = step;
  const verb = names.length === 1 ? VERBS[action].one : VERBS[action].many;
  const why = reasons.length === 0 ? "" : ` (${reasons.join(", ")})`;
  const quorum = affectsQuorum(step) ? `: ${quorumChange(step)}` : "";
  const interruption = interruptsApi
    ? `; the API can be unavailable meanwhile: ${before.healthy} of ${before.voters} ` +
      `controllers healthy, and ${quorumSize(before.voters)} needed`
    : "";
  return `${names.join(", ")} ${verb}${why}${quorum}${interruption}`;
}

const VERBS: Readonly<Record<ClusterAction, { one: string; many: string }>> = {
  found: { one: "creates the cluster", many: "create the cluster" },
  resume: {
    one: "resumes the previous cluster with its data",
    many: "resume the previous cluster with their data",
  },
  stop: { one: "stops", many: "stop" },
  start: { one: "starts with its data", many: "start with their data" },
  join: { one: "joins", many: "join" },
  change: { one: "changes", many: "change" },
  leave: { one: "is drained and leaves", many: "are drained and leave" },
  remove: { one: "is dead and is removed", many: "are dead and are removed" },
};

const affectsQuorum = ({ before, during, after }: RolloutStep): boolean =>
  [during, after].some((one) => one.healthy !== before.healthy || one.voters !== before.voters);

/** The healthy controllers before, during and after a step, and the quorum before and after it. */
function quorumChange({ before, during, after }: RolloutStep): string {
  const from = before.voters === 0 ? 0 : quorumSize(before.voters);
  const lowest = during.healthy < before.healthy ? [during.healthy] : [];
  const healthy = [before.healthy, ...lowest, after.healthy].join(" -> ");
  const quorum = `quorum ${from} -> ${quorumSize(after.voters)}`;
  return `healthy controllers ${healthy} of ${after.voters}, ${quorum}`;
}

export function describeBlocker(reason: Blocker): string {
  const { what, remedy } = blockerAndRemedy(reason);
  return `${what}; ${remedy}`;
}

const versions = (members: readonly { name: string; version: string }[]): string =>
  list(members.map(({ name, version }) => `${name} (${version})`));

/** Turns a remedy into a sentence, as in errors. */
export const asSentence = (remedy: string): string => {
  // A full stop would be copied with a command.
  const end = remedy.endsWith(COMMAND_MARK.end) ? "" : ".";
  return remedy.charAt(0).toUpperCase() + remedy.slice(1) + end;
};

/**
 * Members in maintenance or on a drained hypervisor only count as down. They must not be repaired
 * or removed, so their remedy is to end that state.
 */
function remedyFor({ inMaintenance, drained, missingDuties }: DownMembers, remedy: string): string {
  if (inMaintenance !== undefined) {
    return `bring back the hypervisor of ${list(inMaintenance)} (off, or in maintenance)`;
  }
  if (missingDuties !== undefined) {
    return `repair ${list(missingDuties)} first, or undo the last change: ${NOT_BACK}`;
  }
  if (drained === undefined) return remedy;
  const commands = new Set(drained.map(({ host }) => ownCommand(`undrain ${host}`)));
  const names = list(drained.map(({ name }) => name));
  return `undrain the hypervisor of ${names} first: ${[...commands].join(" && ")}`;
}

/** Members that leave the site leave the cluster last, and keep their version until then. */
const UPDATE_FIRST =
  "update or remove them in a separate change first; one with import: true is not updated";

/** The only controller cannot leave, so each change that requires a leave takes this way. */
export const ONLY_CONTROLLER_GUIDE = `${DOCS}/cluster.md#replace-the-only-controller`;

export const NOT_BACK = `${DOCS}/cluster.md#when-a-member-is-back`;

/** k0s cannot be downgraded in place. */
export const GO_BACK = `to go back, follow ${DOCS}/recovery.md#back-to-the-previous-minor-version`;

/** Puts a blocker into words. `remedy` is an instruction, as a part of a sentence. */
export function blockerAndRemedy(reason: Blocker): FaultAndRemedy {
  switch (reason.code) {
    case "no-controller":
      return {
        what: "no controller would remain",
        remedy: `keep one controller in the site; to end the cluster, ${REMOVE_CLUSTER_REMEDY}`,
      };
    case "founder-gone":
      return {
        what: `${reason.founder} was selected to create the cluster, but is no longer a controller`,
        remedy: `add ${reason.founder} as a controller again until the cluster exists`,
      };
    case "too-many-leave": {
      const { controllers, allowed } = reason;
      const leaving = [...reason.leaving].sort();
      return {
        what:
          `${list(leaving)} would leave in one change: ${leaving.length} of ${controllers} ` +
          `controllers, whose quorum is ${quorumSize(controllers)}`,
        remedy: `remove at most ${allowed} in one change, and run up before the next`,
      };
    }
    case "none-stays":
      return {
        what: `${list([...reason.controllers].sort())} would leave, and no other controller works`,
        remedy: "add the new controllers first, run up, and remove the old ones in a second change",
      };
    case "too-many-stop": {
      const { controllers, stopped } = reason;
      return {
        what:
          `${list([...stopped].sort())} would be stopped: ${stopped.length} of ${controllers} ` +
          `controllers, whose quorum is ${quorumSize(controllers)}`,
        remedy:
          "remove `running: false` of a controller, or stop all with `cluster.running: false`",
      };
    }
    case "role-changes":
      return {
        what: `${reason.name} would change its role from ${reason.from} to ${reason.to}`,
        remedy:
          reason.isOnlyController === true
            ? `keep its role until another controller has joined: ${ONLY_CONTROLLER_GUIDE}`
            : "remove its role, labels and taints, run up, then set the new role",
      };
    case "downgrade":
      return {
        what: `${reason.name} would go back from k0s ${reason.from} to ${reason.to}`,
        remedy: `set the installed version or a newer one; ${GO_BACK}`,
      };
    case "minor-skipped":
      return {
        what: `${reason.name} would skip a minor version, from k0s ${reason.from} to ${reason.to}`,
        remedy: "raise cluster.k0sVersion by one minor version, and run up before the next",
      };
    case "no-quorum": {
      const { healthy, voters, needed, down } = reason;
      const who = down.length === 0 ? "" : ` (down: ${list(down)})`;
      const ifBack = remedyFor(reason, "start or repair the controllers that are down");
      return {
        what:
          `etcd has no quorum: ${healthy} of ${voters} controllers healthy, ` +
          `${needed} needed${who}`,
        remedy: `${ifBack}. ${LOST_CLUSTER_REMEDY}`,
      };
    }
    case "unknown-quorum": {
      const [first = "NAME"] = reason.silent;
      return {
        what: `the quorum of etcd is unknown: no login to ${list(reason.silent)}`,
        remedy: `repeat the command, or look at the console: ${ownCommand(`logs ${first}`)}`,
      };
    }
    case "too-few-to-join": {
      const { voters, needed, down } = reason;
      const them = down.length === 1 ? "it" : "them";
      return {
        what:
          `etcd accepts a new member only while ${needed} of ${voters} controllers are healthy ` +
          `(down: ${list(down)})`,
        remedy: remedyFor(reason, `start ${list(down)}, or remove ${them} from the site`),
      };
    }
    case "unhealthy":
      return {
        what: `other controllers are not healthy: ${list(reason.down)}`,
        remedy: remedyFor(reason, "repair them first, or remove them from the site"),
      };
    case "too-many-down": {
      const { down, maxUnavailable, inMaintenance } = reason;
      const remedy = remedyFor(
        reason,
        `repair them first, or raise cluster.maxUnavailable (${maxUnavailable})`,
      );
      // A host can be off for days. The quorum has its own guard.
      const meanwhile = `, or set cluster.maxUnavailable to ${down.length + 1} until then`;
      return {
        what: `${list(down)} ${down.length === 1 ? "is" : "are"} down already`,
        remedy: inMaintenance === undefined ? remedy : remedy + meanwhile,
      };
    }
    case "others-down":
      return {
        what: `${list(reason.down)} ${reason.down.length === 1 ? "is" : "are"} down`,
        remedy: remedyFor(reason, "repair them first, or remove them from the site"),
      };
    case "quorum-on-host": {
      const { controllers, voters } = reason;
      return {
        what:
          `the cluster would lose its quorum: ${list(controllers)} ` +
          `${controllers.length === 1 ? "is" : "are"} ${controllers.length} of ` +
          `its ${voters} controllers, and ${quorumSize(voters)} must run`,
        remedy:
          "set rebootPolicy: never for this hypervisor, " +
          "or spread the controllers over three hypervisors, or set `cluster.running: false`",
      };
    }
    case "controllers-older":
      return {
        what: `controllers are older than k0s ${reason.to}: ${versions(reason.older)}`,
        remedy: UPDATE_FIRST,
      };
    case "skew":
      return {
        what:
          `members would be more than one minor version older than k0s ${reason.to}: ` +
          versions(reason.older),
        remedy: UPDATE_FIRST,
      };
  }
}
