/** What the capture of a moment needs from the worker, and what it answers. */
import type { BackupFault } from "../../rules/receipts";

export type SnapshotKind = "live" | "paused" | "moment";

export interface ResticPass {
  id: string;
  files: number;
  /** The first file that restic could not read. */
  error: string | undefined;
}

export interface PassRequest {
  kind: SnapshotKind;
  directory: string;
  /** When the pause began, or else this pass. */
  moment: Date;
  /** Default: the last live snapshot of the volume. */
  parent?: string | undefined;
  signal: AbortSignal;
  /** Gets each file and directory of the snapshot, and whether restic has read its content. */
  onSaved?: (name: string, isRead: boolean) => void;
}

export interface CaptureVolume {
  directory: string;
  /** Where its view may be made. */
  place: string;
  /** The options of restic that leave files out. */
  excludes: readonly string[];
  /** Ends the work on this volume. Its reason is the cause. */
  signal: AbortSignal;
  save(request: PassRequest): Promise<ResticPass>;
  /** Throws `NotOneMoment` if it has a writer that this worker cannot pause. */
  requirePausable(): Promise<unknown>;
}

export interface CaptureJob<Volume extends CaptureVolume> {
  volumes: readonly Volume[];
  signal: AbortSignal;
  /** Runs the work while their writers are paused. The reason of `limit` is a `NotOneMoment`. */
  whilePaused<T>(volumes: readonly Volume[], work: (limit: AbortSignal) => Promise<T>): Promise<T>;
  /** Removes the places after the work, also if this process is killed. */
  withPlaces<T>(places: readonly string[], work: () => Promise<T>): Promise<T>;
}

export interface Captured {
  /** The kind and the ID of the snapshot that is the backup. Absent if there is none. */
  kind?: SnapshotKind;
  snapshot?: string;
  moment?: Date;
  /** Absent if it is complete. */
  fault?: BackupFault;
  cause?: string;
}

export class NotOneMoment extends Error {
  constructor(
    readonly fault: BackupFault,
    cause: string,
  ) {
    super(cause);
  }
}

/** The app has done something at a bad time, so a repeat is likely to succeed. */
export class DisturbedMoment extends NotOneMoment {}
