/** The settings of the backups, and the names of their objects and secrets. */
import { z } from "zod";
import { ownCommand } from "../../contract/commands";

/** It has the objects below. No app runs in it. */
export const BACKUP_NAMESPACE = "pulumi-microvm";

/** The ConfigMap whose entry `settings` shows the `BackupSettings` to our commands. */
export const BACKUP_SETTINGS_NAME = "backups";
/** The ConfigMaps that the daily check and the controllers write. */
export const CHECK_RESULT_NAME = "backup-check-result";
export const UPLOAD_RESULT_NAME = "cluster-backup-result";
/** The ConfigMap whose entry `ids` has the ID of each repository by its address, in JSON. */
export const REPOSITORY_IDS_NAME = "backup-repositories";

/** A worker logs in as its kubelet, and then acts as this user. */
export const BACKUP_USER = "pulumi-microvm:backups";

/**
 * Labels a pod that only has a volume mounted: backups/clients/holder.ts. Its value is the worker
 * that has made the pod, or `restore`.
 */
export const HOLDER_LABEL = "pulumi-microvm/holder";

/** The variable with the certificate of the bucket's CA, in PEM. restic takes it as a file. */
export const CA_ENTRY = "RESTIC_CACERT";

/** The secrets of a stack. A REST server takes the user and its password as the two keys. */
export const BACKUP_SECRETS = {
  password: "backupPassword",
  accessKey: "backupAccessKey",
  secretKey: "backupSecretKey",
  pingUrl: "backupPingUrl",
} as const;
export type BucketSecrets = Partial<Record<keyof typeof BACKUP_SECRETS, string | undefined>>;

/** The address of the PVCs' repository, with these ends, gives the two others of a stack. */
export const CLUSTER_REPOSITORY_END = ".cluster";
export const SITE_REPOSITORY_END = ".site";

/** The annotations of a PVC. They have the names that K8up has given them. */
export const BACKUP_ANNOTATION = "k8up.io/backup";
export const BACKUP_OPTIONS_ANNOTATION = "k8up.io/backup-restic-args";

const count = z.int().min(0).default(0);

/** How many of the last backups stay, and for how many of the last periods one stays. */
export const retentionSchema = z.object({
  last: count,
  hourly: count,
  daily: count,
  weekly: count,
  monthly: count,
  yearly: count,
});
export type BackupRetention = z.infer<typeof retentionSchema>;

export const backupSettingsSchema = z.object({
  /** That of the PVCs, as restic takes it: `s3:https://s3.example.org/backups/PROJECT.STACK`. */
  repository: z.string(),
  /** Five fields of cron, in UTC unless they follow `CRON_TZ=ZONE`. */
  pvcSchedule: z.string(),
  checkSchedule: z.string(),
  /** After so many checks, all data has been read back once. */
  checkDays: z.int().min(1).max(256),
  /** Absent for an append-only bucket. */
  retention: retentionSchema.optional(),
  excludedNamespaces: z.array(z.string()).default([]),
  /** How often the bucket gets a backup of the cluster. */
  clusterSchedule: z.enum(["none", "hourly", "daily", "weekly"]),
  /** The host names of the members that may be down on purpose. */
  stoppedMembers: z.array(z.string()).default([]),
  /** The host names of the workers that must report on their disks. */
  watchedWorkers: z.array(z.string()).optional(),
  /** NAMESPACE/NAME of the PVC of our own Gitea. `up` fills a new volume of it. */
  giteaClaim: z.string().optional(),
});
export type BackupSettings = z.infer<typeof backupSettingsSchema>;

/** The variables of restic for the secrets of a stack. */
export function toResticCredentials(
  repository: string,
  secrets: BucketSecrets,
  { region, ca }: { region?: string | undefined; ca?: string | undefined },
): Record<string, string> {
  const { password, accessKey, secretKey } = secrets;
  const login = repository.startsWith("s3:")
    ? { AWS_ACCESS_KEY_ID: accessKey, AWS_SECRET_ACCESS_KEY: secretKey, AWS_DEFAULT_REGION: region }
    : { RESTIC_REST_USERNAME: accessKey, RESTIC_REST_PASSWORD: secretKey };
  const all = Object.entries({ RESTIC_PASSWORD: password, ...login, [CA_ENTRY]: ca });
  return Object.fromEntries(all.flatMap(([name, value]) => (value ? [[name, value]] : [])));
}

/** For a permanent cluster whose operators have only keys that age cannot use. */
export const BACKUP_KEY_REMEDY =
  "age takes SSH keys only of the types Ed25519 and RSA. Add such a key to ssh.operatorKeys, or " +
  "set cluster.backup.recipients to the public key that age-keygen prints. Then run up.";

export const BUCKET_IN_TREE = "the GitOps tree still has K8up, which this release does not run";
export const MOVE_BUCKET_REMEDY =
  "Move its settings to the site file, and repeat the command: " +
  ownCommand("backup setup --no-deploy");
