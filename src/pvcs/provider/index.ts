/** What the core uses of the PVCs in this layer. */
export { refuseCutOffPvcs, refuseLeaveOfUnreplicated, warnOfJoinWithoutData } from "./cutOff";
export { reportLossesOfUpgrade, requireConfirmedUpgrade } from "./deletedBySeed";
export { findGiteaVolumeFault, nodePinnedInValues } from "./gitea/canStart";
export {
  findSeedVolumeFault,
  giteaVolumeNode,
  giteaVolumeRemedy,
  giveUpUnusableGiteaVolume,
  mustGiteaAwaitNode,
  observeGiteaVolume,
  refuseUnavailableGiteaNode,
  warnOfNewGiteaVolume,
} from "./gitea/newVolume";
export { endPodsOnForgottenNodes } from "./gitea/release";
export {
  HOST_NAME_LABEL,
  canVolumeMove,
  findCutOffVolumes,
  fitsNodeLabels,
  hasBoundPvc,
  listPinnedVolumes,
  namePinnedPvcs,
} from "./pinnedVolumes";
export { beginRenames, completeRenames, settledRenames } from "./renames";
export { volumeRetentionResource } from "./retention";
export { adviseToMovePvcs, refuseLeaveWithData, selectUnreplicated } from "./unreplicated";
