/** What the command `recover` shares with the program, the provider and a repeated run. Pure. */
import { z } from "zod";

/** If this variable is set, the program ends when the VMs run, before it registers the cluster. */
export const MACHINES_ONLY_ENV = "PULUMI_MICROVM_MACHINES_ONLY";

/** If this variable is set, claims still lack their data, so Flux's health checks cannot pass. */
export const CLAIMS_PENDING_ENV = "PULUMI_MICROVM_CLAIMS_PENDING";

/** If this variable is set, the user has confirmed the plan of a recovery, with its backups. */
export const RECOVERY_ENV = "PULUMI_MICROVM_RECOVERY";

/** The holder of the cluster's lock, if the command that has started Pulumi holds it. */
export const LOCK_HOLDER_ENV = "PULUMI_MICROVM_LOCK_HOLDER";

const claimStep = z.object({
  /** NAMESPACE/NAME. */
  claim: z.string(),
  /** The volume that was seen to be lost. Absent if the cluster's volume is not known yet. */
  lostVolume: z.string().optional(),
});

const claimRecovery = z.discriminatedUnion("action", [
  claimStep.extend({ action: z.literal("restore"), snapshot: z.string(), time: z.string() }),
  claimStep.extend({ action: z.literal("empty") }),
  // Its directory has survived on a worker, but the cluster will not know its volume.
  claimStep.extend({
    action: z.literal("adopt"),
    volume: z.string(),
    node: z.string(),
    path: z.string(),
  }),
]);
export type ClaimRecovery = z.infer<typeof claimRecovery>;

/**
 * The record of a recovery that has begun. Once the apps run, an empty volume looks like surviving
 * data, and has backups of its own. So a repeated run takes the steps for claims from here.
 */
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
  claims: z.array(claimRecovery),
});
export type RecoveryRecord = z.infer<typeof recoveryRecord>;
