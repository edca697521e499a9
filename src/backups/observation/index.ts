/** What the core uses of the backups in this layer. */
export { listBackups } from "./clusterBackups";
export type { ClusterBackup } from "./clusterBackups";
export { observeDailyCheck, observePvcBackups } from "./pvcBackups";
export type { DailyCheck } from "./pvcBackups";
