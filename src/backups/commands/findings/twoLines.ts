/** The finding for a PVC that two clusters back up, each with its own volume. Pure. */
import { formatSnapshotTime } from "../../rules/history";
import type { JudgedFault } from "../../rules/judge";
import { pvcsSubcommand } from "../../../pvcs/commands/status/rows";
import { asFault } from "../../../commands/status/findings/finding";
import type { StackFinding } from "../../../commands/status/findings/finding";

export const SWITCH_OFF_SECOND_CLUSTER =
  "Switch it off. It may be a rehearsal of recover, or run on a host that a recovery has given up.";

const lastBackup = (time: string | undefined): string =>
  time === undefined ? "no complete backup" : `last backed up ${formatSnapshotTime(time)}`;

export function explainSecondWriter(fault: JudgedFault & { kind: "writer" }): StackFinding {
  const { claim, time, newest, other } = fault;
  const ofOther = other ? lastBackup(other.time) : `last attempt ${formatSnapshotTime(time)}`;
  return asFault(
    "data",
    `data of ${claim}`,
    [
      `A second cluster backs up another volume as ${claim}:`,
      `The present volume: ${lastBackup(newest)}`,
      `The other volume: ${ofOther}`,
      "Its backups do not count here, but may have writes that this cluster lacks.",
    ].join("\n"),
    SWITCH_OFF_SECOND_CLUSTER,
    `Then, to keep the present data:\n${pvcsSubcommand("accept", [claim])}`,
    other === undefined
      ? `To see all backups:\n${pvcsSubcommand("list", [claim])}`
      : "To take the other data instead:\n" +
          pvcsSubcommand("restore", [claim, "--snapshot", other.snapshot.slice(0, 8)]),
  );
}
