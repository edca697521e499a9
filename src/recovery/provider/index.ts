/** What the core uses of the recovery in this layer. */
export { finishClusterRestore } from "./endRestore";
export { reserveNameOfMember } from "./nameHolder";
export { storeDataOfRecovery } from "./plannedData";
