/** What the core uses of the PVCs in this layer. */
export { pinnedNodeName } from "./cephReplicas";
export { adviseOnDirectories, describeDirectory } from "./directories";
export type { VolumeDirectory } from "./directories";
export { withLikelyPvcs } from "./directoryOwners";
export { describeRetainedPvc, holdsPvc, isHolderPod, retainHeldVolumes } from "./heldPvcs";
export { UNKNOWN_VOLUME_DATA, observeLocalData } from "./localData";
export type { VolumeData, WorkerDisks } from "./localData";
export { isOnRbd, locatePvcs } from "./location";
export type { PvcStatus } from "./location";
export { listOwedData } from "./owed/records";
