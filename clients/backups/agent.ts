/** The requests that the agent of a worker takes, and its answers. provider/agent has the agent. */
import { z } from "zod";
import { BACKUP_FAULTS } from "./receipts";

const claim = z.object({ namespace: z.string(), name: z.string() });
/** The files of one PVC in a snapshot. `source` is the name that the PVC had then. */
const inSnapshot = { snapshot: z.hex(), source: z.string() };

/** All workers that get the same one give the PVCs of a namespace the same run. */
const backupRun = z.object({ key: z.string(), time: z.iso.datetime() });
export type BackupRunRequest = z.infer<typeof backupRun>;

export const agentRequest = z.discriminatedUnion("task", [
  /** The timer of the worker: does what is due. */
  z.object({ task: z.literal("tick") }),
  /** Answers with the PVCs' repository, as `restic snapshots --json` does. */
  z.object({ task: z.literal("list") }),
  /** Backs up the namespaces of these PVCs (NAMESPACE/NAME). Answers with `ClaimOutcome[]`. */
  z.object({ task: z.literal("backup"), claims: z.array(z.string()), run: backupRun }),
  /** Runs the daily check, records its result, and answers with it. */
  z.object({ task: z.literal("check") }),
  /** Fills the volume of an interim PVC. Answers with `RestoreLosses`. */
  z.object({ task: z.literal("restore"), ...inSnapshot, into: claim, bytes: z.number() }),
  /** Answers with `BackupFile[]`: the path itself, and what it contains. */
  z.object({ task: z.literal("files"), ...inSnapshot, path: z.string(), isRecursive: z.boolean() }),
  /** Answers with the bytes of a file, or with a directory as an archive of tar. */
  z.object({ task: z.literal("fetch"), ...inSnapshot, path: z.string(), isDirectory: z.boolean() }),
]);
export type AgentRequest = z.infer<typeof agentRequest>;

export const claimOutcome = z.object({
  claim: z.string(),
  result: z.enum(["complete", "incomplete", "failed"]),
  fault: z.enum(BACKUP_FAULTS).optional().catch("error"),
  cause: z.string().optional(),
  /** For how long the pods were paused. Absent if they were not. */
  pauseMs: z.number().optional(),
});
export type ClaimOutcome = z.infer<typeof claimOutcome>;

export const restoreLosses = z.object({
  /** The number of files and directories that the bucket cannot supply. */
  lost: z.number(),
  /** The first 1,000 of them, as paths in the PVC. */
  items: z.array(z.string()).default([]),
  /** The error of restic for the first one. */
  cause: z.string().default(""),
});
export type RestoreLosses = z.infer<typeof restoreLosses>;

export const backupFile = z.object({
  /** In the PVC. Empty for its top directory. */
  path: z.string(),
  type: z.string(),
  bytes: z.number(),
  modified: z.string(),
});
export type BackupFile = z.infer<typeof backupFile>;
