/** What the core uses of the backups in this layer. */
export { clusterBackupTime, findClusterBackupFaults } from "./findings/clusterBackups";
export { findDailyCheckFaults } from "./findings/dailyCheck";
export { findPvcBackupFaults, findUnsavedPvcs } from "./findings/pvcBackups";
export { canOpenClusterBackups } from "./keys";
export { copyLoneBackups } from "./secondHost";
