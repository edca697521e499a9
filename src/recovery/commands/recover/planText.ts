/** The plan of a recovery, as the user confirms it. Pure. */
import { formatSnapshotTime } from "../../../backups/rules/history";
import { ownCommand } from "../../../contract/commands";
import { DOCS } from "../../../contract/manual";
import { list } from "../../../contract/plural";
import { describePvcFate, describeUnknownPvcs, describeUnusedData } from "./pvcText";
import { hasLostHost, listMissingVolumes, listPlacedVms, listVmsWithLostImages } from "./losses";
import { describeMomentsOfApps } from "./oneRun";
import type { RecoveryPlan } from "./plan";
import { describeJudgedVms } from "./vmText";

type Row = [subject: string, fate: string];

const NEW_CLUSTER_COSTS =
  "A new cluster has only what is in Git and in your program. It lacks all other objects, such " +
  "as Secrets that a chart or a person has made. Each kubeconfig must be written again. It " +
  "cannot use the data of Ceph.";

const describeForgottenHost = (host: string): string[] => [
  `${host} counts as lost, because the site has forget: true. Its disks were not read.`,
  "Switch it off. If it still runs, its old VMs take writes that the recovered site lacks,",
  "use the addresses of the new ones, and add their backups to the same bucket.",
];

export function formatRecoveryPlan(plan: RecoveryPlan): string {
  const rows = [
    ...vmRows(plan),
    ...clusterRows(plan),
    ...plan.pvcs.map((one): Row => [one.pvc, describePvcFate(one, plan.facts)]),
    ...describeUnknownPvcs(plan.pvcs, plan.facts),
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
    ...survey.forgotten.flatMap(describeForgottenHost),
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
  lines.push(...describeJudgedVms(listPlacedVms(survey), survey.choices, hasLostHost(survey)));
  return lines.length > 0 ? lines : ["All hosts answer, but data is lost."];
}

function vmRows({ survey, losses }: RecoveryPlan): Row[] {
  const damaged = listVmsWithLostImages(survey);
  const newVms = losses.newVms.filter((vm) => !damaged.some(({ name }) => name === vm.name));
  const rows = [...new Set(newVms.map(({ host }) => host))].map((host): Row => {
    const names = newVms.filter((vm) => vm.host === host).map(({ name }) => name);
    const kept = names.length > 1 ? "their names and addresses" : "its name and address";
    return [names.join(", "), `new on ${host}, with ${kept}`];
  });
  return [
    ...rows,
    ...damaged.flatMap(listMissingVolumes).map((key): Row => [key, "a new, empty image"]),
    ...losses.unreplaced.map(({ name, host }): Row => [
      name,
      `not replaced: the site has it on ${host}`,
    ]),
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

/** No offer of another command comes last, or the question would seem to ask for that. */
function closingLines(plan: RecoveryPlan): string[] {
  const { losses, backup, pvcs, facts, isCephLost, remarks } = plan;
  const lines = [...describeUnusedData(pvcs, facts), ...remarks];
  if (losses.isClusterLost && backup === undefined) lines.push(NEW_CLUSTER_COSTS);
  if (isCephLost && (backup !== undefined || !losses.isClusterLost)) {
    lines.push(
      "Ceph has lost all its disks or monitors, and Rook does not create it again by itself.",
      `A new Ceph needs empty disks: ${DOCS}/gitops.md#erase-the-disks-of-an-old-ceph-cluster`,
    );
  }
  if (isCephLost && backup !== undefined) {
    const command = ownCommand("recover --new-cluster");
    lines.push(
      NEW_CLUSTER_COSTS,
      `For a new cluster and a new Ceph, stop here, and run: ${command}`,
    );
  }
  if (lines.length > 0) lines.push(summarizePlan(plan));
  return [...describeMomentsOfApps(pvcs, facts), ...lines];
}

function summarizePlan({ losses, backup }: RecoveryPlan): string {
  const replacement = backup ? "the cluster comes from its backup" : "the cluster is made anew";
  const cluster = losses.isClusterLost ? replacement : "no cluster is replaced";
  return `If you go on, the table above applies: ${cluster}.`;
}
