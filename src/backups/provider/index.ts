/** What the core uses of the backups in this layer. */
export {
  backUpBeforeUpgrade,
  ensureRecentBackup,
  makeFirstBackup,
  refuseBackupByImportedVm,
  refuseUpgradeWithoutKey,
} from "./beforeUpgrade";
export { listEarlierBackups } from "./earlierBackups";
export { requireConsentToNewCluster } from "./newClusterGuard";
export { backupsResource } from "./resources";
export { firstBackupsResource } from "./resources/first";
export { siteBackupResource } from "./resources/site";
