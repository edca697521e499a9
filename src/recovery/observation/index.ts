/** What the core uses of the recovery in this layer. */
export { listHeldBackVms } from "./heldBackVms";
export type { HeldBackVm } from "./heldBackVms";
export { VM_REASONS, lostImageRemedy } from "./namesakes/reasons";
export { listFoundVms, readRecordIdentity } from "./namesakes/survey";
export type { FoundVm } from "./namesakes/survey";
export { judgeFoundVms } from "./namesakes/verdict";
export type { KnownVmMark, VmEvidence } from "./namesakes/verdict";
export { hasRecoveryRecord, readVmMarksOfHost, removeRecoveryRecordsFrom } from "./record";
