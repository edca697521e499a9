/** What the core uses of the backups in this layer. */
export {
  earlierBackupsArgs,
  registerBackups,
  requireBackupSetup,
  withStackRecipients,
} from "./backups";
export { registerFirstBackups } from "./firstBackups";
