/** What the core uses of the PVCs in this layer. */
export { warnOfPvcData } from "./erase/pvcData";
export { eraseReleasedVolume, findErasableVolume } from "./erase/releasedVolume";
export { giteaPvcInState } from "./giteaPvc";
export { findPvcDataFaults } from "./status/findings";
export {
  PVC_COLUMNS,
  backupAgeCell,
  describeDailyCheck,
  describeLostPvcs,
  pvcTableRow,
} from "./status/pvcsText";
export { mayHaveUnseenBackups, pvcRowNames } from "./status/rows";
export {
  RELEASED_PV_COLUMNS,
  describeReleasedRoom,
  lostVolumesText,
  pvRetentionText,
  releasedVolumeRow,
} from "./status/volumesText";
