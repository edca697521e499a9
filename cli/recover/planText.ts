/** The plan of a recovery, as the user confirms it. Pure. */
import { formatSnapshotTime } from "../../clients/k8up/history";
import { ownCommand } from "../../contract/commands";
import { list } from "../../contract/plural";
import type { PlannedClaim } from "./claimPlan";
import type { RecoveryPlan } from "./plan";

type Row = [subject: string, fate: string];

const NEW_CLUSTER_COSTS =
  "A new cluster has only what is in Git and in your program. It lacks all other objects, such " +
  "as Secrets that a chart or a person has made. Each kubeconfig must be written again. Volumes " +
  "that are not listed stay on the workers' disks, but no claim has them. It cannot use the " +
  "data of Ceph.";

export function formatRecoveryPlan(plan: RecoveryPlan): string {
  const rows = [
    ...vmRows(plan),
    ...clusterRows(plan),
    ...plan.claims.map((one): Row => [one.claim, claimFate(one, plan)]),
  ];
  const width = Math.min(24, Math.max(...rows.map(([subject]) => subject.length)));
  return [
    ...headLines(plan),
    ...rows.map(([subject, fate]) => `  ${subject.padEnd(width)}  ${fate}`),
    ...closingLines(plan),
  ].join("\n");
}

function headLines({ survey, losses, record }: RecoveryPlan): string[] {
  const lines = [
    ...survey.forgotten.map((host) => `${host} is gone. Keep it switched off.`),
    ...survey.hosts
      .filter(({ name, hasRecords }) => hasRecords && losses.reinstalled.includes(name))
      .map(({ name }) => `${name} is not the machine of the state. Its VMs are taken over.`),
  ];
  const empty = survey.hosts.filter(({ hasRecords }) => !hasRecords).map(({ name }) => name);
  if (empty.length > 0) {
    lines.push(
      `The stack has no data on ${list(empty)}. If a disk is only not mounted, stop here.`,
    );
  }
  if (record !== undefined) {
    lines.unshift(`This continues the recovery of ${formatSnapshotTime(record.since)}.`);
  } else if (survey.recorded === undefined) {
    lines.push(
      "This backend has no state of the stack, so it gets a new one. If another backend has the " +
        "state, stop here, and log in to that one.",
    );
  }
  return lines.length > 0 ? lines : ["All hosts answer, but data is lost."];
}

function vmRows({ losses: { newVms, unreplaced } }: RecoveryPlan): Row[] {
  const rows = [...new Set(newVms.map(({ host }) => host))].map((host): Row => {
    const names = newVms.filter((vm) => vm.host === host).map(({ name }) => name);
    const kept = names.length > 1 ? "their names and addresses" : "its name and address";
    return [names.join(", "), `new on ${host}, with ${kept}`];
  });
  return [
    ...rows,
    ...unreplaced.map(({ name, host }): Row => [name, `not replaced: the site has it on ${host}`]),
  ];
}

function clusterRows({ survey, losses, backup }: RecoveryPlan): Row[] {
  if (survey.members.length === 0) return [];
  if (!losses.isClusterLost) return [["the cluster", "stays as it is"]];
  if (backup === undefined) return [["the cluster", "new, from Git: no backup of it is used"]];
  const time = formatSnapshotTime(backup.verified.made.toISOString());
  return [
    ["the cluster", `from the backup of ${time} ${backup.place};`],
    ["", "later changes are lost"],
  ];
}

function claimFate(claim: PlannedClaim, { areVolumesKnown }: RecoveryPlan): string {
  switch (claim.action) {
    case "restore":
      return (
        `from the backup of ${formatSnapshotTime(claim.time)}` +
        (areVolumesKnown ? "" : ", if it is lost")
      );
    case "empty":
    case "new":
      return "has no backup, and starts empty";
    case "adopt":
    case "keep":
      return `stays as it is${claim.node === undefined ? "" : `, on ${claim.node}`}`;
    case "unchecked":
      return "is left as it is; its data was not checked";
    case "undecided":
      return `is not restored: ${claim.why}`;
  }
}

function closingLines(plan: RecoveryPlan): string[] {
  const { losses, backup, areVolumesKnown, isCephLost, remarks } = plan;
  const lines = [...remarks];
  if (losses.isClusterLost && backup === undefined) lines.push(NEW_CLUSTER_COSTS);
  if (!areVolumesKnown) {
    lines.push("Only the running cluster can tell whether further claims are lost.");
  }
  if (isCephLost && (backup !== undefined || !losses.isClusterLost)) {
    lines.push(
      "Ceph has lost all its disks, and Rook does not create it again by itself." +
        (backup ? ` A new cluster gets a new Ceph: ${ownCommand("recover --new-cluster")}` : ""),
    );
  }
  return lines;
}
