/** The inputs and outputs of `FirstBackups`. */
import { z } from "zod";

export const inputs = z.object({
  bucket: z.string().min(1).describe("Address of the bucket. A new one gets first backups again."),
  hasMonitor: z.boolean().describe("Whether the daily check has a URL to call."),
});
export type Inputs = z.infer<typeof inputs>;

export const outputs = z.object({
  status: z.string().describe("done; pending: the bucket has no repositories yet."),
});
export type State = z.infer<typeof outputs>;

export const declaration = {
  type: "FirstBackups",
  description:
    "Backs up the cluster and each PVC once, so that a new bucket need not wait for the " +
    "schedule. What fails is a warning. Removing the resource deletes nothing.",
  inputs,
  outputs,
} as const;
