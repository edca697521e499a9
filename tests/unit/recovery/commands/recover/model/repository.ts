/** The repository of the claims: what restic lists, and the truth about each snapshot of data. */
import {
  findNextGeneration,
  findNextSerial,
  findPresentGeneration,
} from "../../../../../../src/backups/rules/generations";
import {
  pvcPathInSnapshot,
  receiptPath,
  toSnapshotTags,
} from "../../../../../../src/backups/rules/receipts";
import type { BackupReceipt, StoredSnapshot } from "../../../../../../src/backups/rules/receipts";

/** `killed`: after the data, and before the receipt. */
export const ENDINGS = ["complete", "incomplete", "killed"] as const;
export type Ending = (typeof ENDINGS)[number];

export interface Attempt {
  pvc: string;
  /** That of the volume. */
  name: string;
  since: number;
  isChosen: boolean;
  /** What a command has noted on the volume, or 0. */
  generation: number;
  time: number;
  writes: number[];
  node: string;
  /** When its run began, and how many claims that has. Earlier releases do not record them. */
  run: { time: number; count: number; isRecorded: boolean };
}

export interface Snapshot {
  id: string;
  volume: string;
  /** Absent if the bucket does not record it. */
  since: number | undefined;
  run: number;
  isWhole: boolean;
  /** Empty unless the backup is complete. */
  writes: number[];
}

const iso = (time: number) => new Date(time).toISOString();
const nameOf = ({ pvc }: Attempt) => pvc.split("/")[1] ?? "";
const describeVolume = ({ name, since, isChosen }: Attempt) => ({
  volume: name,
  since: iso(since),
  accepted: String(isChosen),
});

export class Repository {
  readonly listed: StoredSnapshot[] = [];
  /** By claim, the oldest first. Without the drafts. */
  readonly snapshots = new Map<string, Snapshot[]>();

  /** By claim. With `highest`, it spares reading all tags for each backup. */
  private readonly receipts = new Map<string, { receipt: BackupReceipt }[]>();
  private highest = 0;

  /** `noted`: the generations of the cluster's volumes. */
  findSerial(noted: number[]) {
    return findNextSerial([], [this.highest, ...noted]);
  }

  findGeneration(noted: number) {
    return findNextGeneration([], [this.highest, noted]);
  }

  /** `reads`: 2 if the files have changed during the first one. */
  addAttempt(attempt: Attempt, ending: Ending | "failed", reads: number, serial: number) {
    const { run, node, time } = attempt;
    const id = String(run.time);
    const ofRun = run.isRecorded
      ? { attempt: id + node, run: id, runTime: iso(run.time), runPvcs: String(run.count), node }
      : { attempt: String(time) };
    const present = findPresentGeneration(attempt, this.receipts.get(attempt.pvc) ?? []);
    const generation = present === Infinity ? serial : present;
    this.count(attempt, generation, ending === "killed" ? generation : serial);
    const fields = { ...ofRun, ...describeVolume(attempt), generation: String(generation) };
    const path = pvcPathInSnapshot(nameOf(attempt));
    if (ending !== "failed") {
      const live = this.list(attempt, path, { ...fields, read: "live" });
      const last = reads > 1 ? this.list(attempt, path, { ...fields, read: "moment" }) : live;
      this.note(attempt, ending === "killed" ? live : last, ending);
    }
    if (ending === "killed") return;
    const read = reads > 1 ? "moment" : "live";
    const fault = ending === "complete" ? undefined : "error";
    this.list(attempt, receiptPath(nameOf(attempt)), {
      ...fields,
      read,
      result: ending,
      fault,
      serial: String(serial),
    });
  }

  /** `result`: undefined if it gets no receipt. */
  addK8upBackup(attempt: Attempt, result: Ending | undefined) {
    this.note(attempt, this.list(attempt, pvcPathInSnapshot(nameOf(attempt))), result);
    if (result === undefined) return;
    this.count(attempt, 0, 0);
    const fields = { claim: nameOf(attempt), ...describeVolume(attempt), result };
    this.list(attempt, `/receipt?${new URLSearchParams(fields).toString()}`);
  }

  private count({ pvc, name: volume }: Attempt, generation: number, serial: number) {
    const receipt = { claim: pvc, result: "complete", volume, generation } as const;
    this.receipts.set(pvc, [...(this.receipts.get(pvc) ?? []), { receipt }]);
    this.highest = Math.max(this.highest, generation, serial);
  }

  private list(attempt: Attempt, path: string, fields = {}) {
    const id = String(this.listed.length).padStart(8, "0");
    const { length } = attempt.writes;
    this.listed.push({
      id,
      time: iso(attempt.time),
      hostname: attempt.pvc.split("/")[0] ?? "",
      paths: [path],
      tags: toSnapshotTags(fields),
      content: { files: length, bytes: length },
    });
    return id;
  }

  private note({ pvc, name, since, writes, run }: Attempt, id: string, result: Ending | undefined) {
    const isWhole = (result ?? "complete") === "complete";
    const snapshot = {
      id,
      volume: name,
      since: result && since,
      run: run.time,
      isWhole,
      writes: isWhole ? writes : [],
    };
    this.snapshots.set(pvc, [...(this.snapshots.get(pvc) ?? []), snapshot]);
  }
}
