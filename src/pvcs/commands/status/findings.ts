/** Finds the PVCs whose data is gone, is still to come, or is short of replicas. Pure. */
import { knownRows } from "../../../base/reading";
import { RESTORE_CEPH_QUORUM } from "../../../base/remedies";
import { describeVolumeLoss, isSeenToBeGone } from "../../clients/localData";
import { pvcTitle } from "../../../clients/kube/volumes";
import { ownCommand } from "../../../contract/commands";
import { continueOwedDataCommand, describeDataSource } from "../../contract/owedData";
import type { OwedData } from "../../contract/owedData";
import { list, plural, shortList } from "../../../contract/plural";
import { foldRows } from "../../../commands/status/findings/folding";
import {
  pvcRowNames,
  pvcsSubcommand,
  joinPvcRows,
  mayHaveUnseenBackups,
  owedPvcNames,
} from "./rows";
import type { PvcRow } from "./rows";
import { MAX_FINDING_NAMES, asFault, asNote } from "../../../commands/status/findings/finding";
import type { StackFinding } from "../../../commands/status/findings/finding";
import type { ObservedStack } from "../../../commands/status/findings/observedStack";

const listNames = (rows: readonly PvcRow[]): string =>
  shortList(MAX_FINDING_NAMES, pvcRowNames(rows));

const nameData = (rows: readonly PvcRow[]): string =>
  `data of ${rows.length === 1 ? listNames(rows) : plural(rows.length, "PVC")}`;

export function findPvcDataFaults(stack: ObservedStack): StackFinding[] {
  const { apps } = stack;
  if (apps === undefined) return [];
  const owed = owedPvcNames(apps);
  const rows = joinPvcRows(apps).filter(({ claim }) => !owed.includes(claim));
  return [
    ...judgeOwedData(knownRows(apps.owed)),
    ...rows.flatMap(judgeCutOffData),
    ...judgeGoneData(rows, mayHaveUnseenBackups(apps), stack.giteaClaim),
    ...judgeCephReplicas(stack, rows),
  ];
}

/** One finding for each namespace, because its PVCs get their data together. */
export function judgeOwedData(all: readonly OwedData[]): StackFinding[] {
  return [...new Set(all.map(({ claim }) => claim.namespace))].map((namespace) => {
    const own = all.filter(({ claim }) => claim.namespace === namespace);
    const what = [
      `The pods of ${namespace} wait for their data:`,
      ...foldRows(
        own.map(({ claim, source }) => `${pvcTitle(claim)} for ${describeDataSource(source)}`),
      ),
    ];
    return asFault(
      "data",
      `data of ${namespace}`,
      what.join("\n"),
      ...(own.some(({ source }) => source.kind === "undecided")
        ? ["To see the choices:", ownCommand("recover")]
        : [
            "Unless the command that brings it still runs:",
            ...new Set(own.map(continueOwedDataCommand)),
          ]),
      own.every(({ former }) => former)
        ? "To go back to the former volumes instead:"
        : "To give that data up instead:",
      pvcsSubcommand(
        "accept",
        own.map(({ claim }) => pvcTitle(claim)),
      ),
    );
  });
}

function judgeCutOffData(row: PvcRow): StackFinding[] {
  const { claim, loss, foundOn } = row;
  if (loss === undefined || foundOn === undefined) return [];
  const what =
    `The data of ${claim} is on the VM ${foundOn}, but its volume asks for a node with the name ` +
    `${loss.node}, so no pod can use it.`;
  const remedy = `To use it where it is: ${ownCommand(`reattach ${claim}`)}`;
  return [asFault("data", nameData([row]), what, remedy)];
}

/** Says where the data may still be, and what brings it back from there. */
function listUnreadPlaces({ loss, unread = [] }: PvcRow): string[] {
  const lines: string[] = [];
  if (loss?.cause === "node left") {
    lines.push(
      `The former worker ${loss.node} or its retained image may have the data.`,
      "To get it back, make that VM a worker again, with its volumes, and run up.",
    );
  }
  if (loss?.cause === "host forgotten") {
    lines.push(
      `The hypervisor of ${loss.node} may have the data.`,
      "If it returns, remove forget: true, and run up.",
    );
  }
  if (loss?.cause === "quorum lost") {
    lines.push(
      `If the hypervisor of ${loss.node} returns, remove forget: true, and run up.`,
      RESTORE_CEPH_QUORUM,
      `If no monitor is left: ${ownCommand("recover")}`,
    );
  }
  if (unread.length > 0) {
    lines.push(`No disk of ${list(unread)} was read. Bring that up, and repeat this command.`);
  }
  return lines;
}

/** `isPartial`: a read has failed, so any PVC may have backups. */
function judgeGoneData(
  rows: readonly PvcRow[],
  isPartial: boolean,
  giteaPvc: string | undefined,
): StackFinding[] {
  const gone = rows.filter(({ data }) => data === "gone");
  if (gone.length === 0) return [];
  const verdict = gone.every(isSeenToBeGone) ? "gone" : "out of reach";
  const what = [
    `The data of ${plural(gone.length, "PVC")} is ${verdict}:`,
    ...foldRows(
      gone.map(({ claim, loss }) => (loss ? `${claim}: ${describeVolumeLoss(loss)}` : claim)),
    ),
  ];

  const ofApps = gone.filter(({ claim }) => claim !== giteaPvc);
  // Without its quorum, Ceph takes no restore, and may still have newer data than the backups.
  const restorable = ofApps.filter(({ loss }) => loss?.cause !== "quorum lost");
  // `pvc restore` also offers incomplete backups, and those of an earlier volume.
  const saved = restorable.filter(
    ({ newest, state = "excluded" }) => isPartial || newest !== undefined || state !== "excluded",
  );
  const unsaved = restorable.filter((row) => !saved.includes(row));
  const remedy = [...new Set(ofApps.flatMap(listUnreadPlaces))];
  if (gone.some(({ claim }) => claim === giteaPvc)) {
    remedy.push("To bring Gitea back, set gitops.seeds.gitea.node to a worker that runs. Then:");
    remedy.push(ownCommand("up"));
  }
  if (saved.length > 0) {
    remedy.push("To bring the data back from the backups:");
    remedy.push(pvcsSubcommand("restore", pvcRowNames(saved)));
  }
  if (unsaved.length > 0) {
    remedy.push(`This cluster knows of no backup of ${listNames(unsaved)}.`);
    remedy.push(`Bring the disk back, or go on without the data: ${ownCommand("recover")}`);
  }
  return [asFault("data", nameData(gone), what.join("\n"), ...remedy)];
}

function judgeCephReplicas(
  { hypervisors, members }: ObservedStack,
  rows: readonly PvcRow[],
): StackFinding[] {
  const degraded = rows.filter(({ copy, data }) => copy === "degraded" && data !== "gone");
  if (degraded.length === 0) return [];
  const isIntended =
    knownRows(hypervisors).some(({ state }) => state === "in maintenance") ||
    knownRows(members).some(({ state }) => state === "drained" || state === "stopped");
  const what = `Ceph lacks replicas of ${listNames(degraded)}.`;
  const remedy = "Bring its OSDs back. For the cause: kubectl describe cephcluster -A";
  return [(isIntended ? asNote : asFault)("data", "Ceph", what, remedy)];
}
