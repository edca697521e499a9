/** What the core uses of the PVCs in this layer. */
export { keepDeletedPvcRemedy } from "./deletedPvcRemedy";
export { DEFAULT_GITEA_PVC } from "./giteaPvc";
export type { OwedData } from "./owedData";
export { pvcRenamesField } from "./renames";
export type { PvcRename } from "./renames";
export { FORMER_RECLAIM_LABEL, isScratchData, unretainedText } from "./retention";
export type { PvcLifetime } from "./retention";
