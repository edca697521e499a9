/** The requests that the agent of a worker takes, and its answers. backups/agent has the agent. */
import { z } from "zod";
import { backupSettingsSchema } from "../contract/backups";
import { BACKUP_FAULTS } from "../rules/receipts";

/** The file settings.json beside the agent. */
export const agentSettings = z.object({
  settings: backupSettingsSchema.extend({ created: z.string() }),
  /** The variables of restic. */
  credentials: z.record(z.string(), z.string()),
  pingUrl: z.string().optional(),
});
export type AgentSettings = z.infer<typeof agentSettings>;

const pvc = z.object({ namespace: z.string(), name: z.string() });
/** Files of a snapshot, for a PVC. `source` is the name that their PVC has in the snapshot. */
const fill = { snapshot: z.hex(), source: z.string(), into: pvc, bytes: z.number() };

/** All workers that get the same one give the PVCs of a namespace the same run. */
const backupRun = z.object({ key: z.string(), time: z.iso.datetime() });
export type BackupRunRequest = z.infer<typeof backupRun>;

export const agentRequest = z.discriminatedUnion("task", [
  /** The timer of the worker: does what is due. */
  z.object({ task: z.literal("tick") }),
  /**
   * Answers with the PVCs' repository, as `restic snapshots --json` does. Only for `status` and the
   * last lines of a command: a worker has a warm cache, and a runner of CI has none.
   */
  z.object({ task: z.literal("list") }),
  /** Backs up the namespaces of these PVCs (NAMESPACE/NAME). Answers with `PvcOutcome[]`. */
  z.object({ task: z.literal("backup"), claims: z.array(z.string()), run: backupRun }),
  /** Runs the daily check, records its result, and answers with it. */
  z.object({ task: z.literal("check") }),
  /** Fills the volume of an interim PVC. Answers with `RestoreLosses`. */
  z.object({ task: z.literal("restore"), ...fill, files: z.number().optional() }),
  /** Puts one path back into the volume that a PVC has. Answers with `PutBackResult`. */
  z.object({
    task: z.literal("putBack"),
    ...fill,
    files: z.number(),
    path: z.string().refine((path) => path.split("/").every((name) => !/^\.{0,2}$/.test(name))),
    replaces: z.boolean(),
  }),
]);
export type AgentRequest = z.infer<typeof agentRequest>;

export const pvcOutcome = z.object({
  claim: z.string(),
  result: z.enum(["complete", "incomplete", "failed"]),
  fault: z.enum(BACKUP_FAULTS).optional().catch("error"),
  cause: z.string().optional(),
  /** For how long the pods were paused. Absent if they were not. */
  pauseMs: z.number().optional(),
});
export type PvcOutcome = z.infer<typeof pvcOutcome>;

export const restoreLosses = z.object({
  /** The number of files and directories that the bucket cannot supply. */
  lost: z.number(),
  /** The first 1,000 of them, as paths in the PVC. */
  items: z.array(z.string()).default([]),
  /** The error of restic for the first one. */
  cause: z.string().default(""),
});
export type RestoreLosses = z.infer<typeof restoreLosses>;

/** `exists`: the path is there, and the request does not replace it. Nothing has changed. */
export const putBackResult = z.enum(["done", "exists"]);
export type PutBackResult = z.infer<typeof putBackResult>;
