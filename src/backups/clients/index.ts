/** What the core uses of the backups in this layer. */
export { formatSnapshotTime } from "../rules/history";
export { needsNoBackup, readBackupSettings } from "./installation";
export type { InstalledBackups } from "./installation";
export type { PvcBackups } from "../rules/judge";
export type { StoredSnapshot } from "../rules/receipts";
export type { BucketAccess } from "./restic";
export { NO_REPOSITORY_CAUSE } from "./resticErrors";
