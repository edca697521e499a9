/** The inputs and outputs of `Backups`. */
import { z } from "zod";
import { backupSettingsSchema } from "../backups";
import { caFingerprintField } from "../../../contract/resources/fields";
import { SECRET_PROPERTIES } from "../../../contract/resources/secrets";

const settings = backupSettingsSchema.shape;

/** What restic needs for a repository. `SiteBackup` has them too. */
export const bucketInputs = z.object({
  repository: z.string().min(1).describe("Address of the repository, as restic takes it."),
  region: z.string().optional().describe("Region of an S3 bucket."),
  ca: z.string().optional().describe("Certificate of the CA of the bucket's server, in PEM."),
  password: z.string().min(1).describe("Password of the repository."),
  accessKey: z.string().optional().describe("Access key of the bucket, or user of a REST server."),
  secretKey: z.string().optional().describe("Its secret key, or the password of that user."),
  retention: z
    .record(z.string(), z.int())
    .optional()
    .describe("How many backups stay, by last, hourly, daily and so on. Default: all stay."),
});
export type BucketInputs = z.infer<typeof bucketInputs>;

export const inputs = bucketInputs.extend({
  cluster: z.string().min(1).describe("Name of the cluster."),
  caFingerprint: caFingerprintField.describe("SHA-256 of the cluster's CA: AB:CD:..."),
  isTemporary: z.boolean().describe("A temporary cluster has only the repository of its PVCs."),
  pingUrl: z.string().optional().describe("URL of the monitor that the daily check calls."),
  pvcSchedule: settings.pvcSchedule.describe("When the PVCs are backed up, as for cron."),
  checkSchedule: settings.checkSchedule.describe("When the backups are checked, as for cron."),
  checkDays: settings.checkDays.describe("After so many checks, all data has been read back."),
  clusterSchedule: z
    .string()
    .describe("none, hourly, daily or weekly: the backups of the cluster."),
  excludedNamespaces: z.array(z.string()).describe("Namespaces whose PVCs get no backups."),
  stoppedMembers: z.array(z.string()).describe("Host names of members that may be down."),
  watchedWorkers: settings.watchedWorkers.describe(
    "Host names of workers that must report on their disks.",
  ),
  members: z
    .array(z.string())
    .optional()
    .describe("HOST/VM of each member that can be reached. A change brings it the agent and keys."),
  giteaClaim: settings.giteaClaim.describe("NAMESPACE/NAME of the PVC of the site's Gitea."),
});
export type Inputs = z.infer<typeof inputs>;

export const outputs = z.object({
  changed: z.array(z.string()).describe("The objects that are missing in the cluster, or differ."),
  outdatedVms: z
    .array(z.string())
    .default([])
    .describe("The members that lack the present agent or keys, and other VMs that have any."),
  pending: z.array(z.string()).describe("The repositories that have not been opened yet."),
});
export type State = z.infer<typeof outputs>;

export const declaration = {
  type: "Backups",
  description:
    "The settings, the keys and the program with which the workers back up all PVCs, in the " +
    "/etc share of each member, and the rights of that program in the cluster. Removing the " +
    "resource deletes them, and nothing in the bucket.",
  inputs,
  outputs,
  ...SECRET_PROPERTIES.Backups,
} as const;
