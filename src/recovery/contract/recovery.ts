/** What the command `recover` shares with the provider and a repeated run. Pure. */
import { z } from "zod";
import { owedDataSchema } from "../../pvcs/contract/owedData";

/** What the plan of a recovery gives a PVC. */
const plannedData = owedDataSchema.pick({ claim: true, source: true, filled: true }).extend({
  /** The volume that the plan has seen as the PVC's. */
  seenVolume: z.string().optional(),
  /** A pod could mount that volume, which has outdated data. */
  isMountable: z.boolean().optional(),
  /** The plan has seen that the PVC waits already. */
  wasOwed: z.boolean(),
});
export type PlannedData = z.infer<typeof plannedData>;

/** The record of a recovery that has begun. Each host has it. */
export const recoveryRecord = z.object({
  version: z.literal(1),
  /** RFC 3339, by the clock of a hypervisor. */
  since: z.string(),
  /** The cluster has gone back to a backup, or was made anew. */
  isClusterReplaced: z.boolean(),
  /** The VMs that have lost their disks. */
  lostVms: z.array(z.string()),
  /** The cluster has kept a Ceph whose OSDs or monitors were all on those VMs. */
  isCephLost: z.boolean().optional(),
  /** It moves to the cluster, as records of owed PVCs, as soon as an API answers. */
  owed: z.array(plannedData).default([]),
  /** The steps of releases up to 0.18.0, which have let these PVCs start empty meanwhile. */
  claims: z.array(z.object({ claim: z.string(), action: z.string() })),
});
export type RecoveryRecord = z.infer<typeof recoveryRecord>;
