/** What the core uses of the backups in this layer. */
export { clusterBackupRecipients } from "./recipients";
