/** What the core uses of the backups in this layer. */
export {
  BACKUP_ANNOTATION,
  BACKUP_SECRETS,
  BUCKET_IN_TREE,
  CLUSTER_REPOSITORY_END,
  HOLDER_LABEL,
  MOVE_BUCKET_REMEDY,
  toResticCredentials,
} from "./backups";
export { normalizeBucketAddress, validateBucketAddress, withClusterFingerprint } from "./bucket";
export { NO_MONITOR, NO_MONITOR_REMEDY } from "./firstBackups";
export { RESTORING_PVC } from "./pvcBackups";
export { SITE_PASSPHRASE_SECRET } from "./siteBackup";
