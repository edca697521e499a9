/** What the provider does without the engine. The CLI imports no other file of the provider. */
import type { HostFacts } from "../clients/host/facts/hostFacts";
import type { ProviderConfig } from "../base/configSchema";
import type { HostCheck } from "../contract/names";
import type { AppsStatus } from "./appStatus";
import { HostPool } from "./lifecycle/pool";
import type { ResourceHandler, Context } from "./lifecycle/resource";
import { RESOURCES_BY_TOKEN } from "./resources";
import { CHECK, checkLinksBeforeSwitch } from "./resources/hypervisor/checks";
import type { HostFinding, HostNeeds } from "./resources/hypervisor/checks";
import type { FreeHostCapacity } from "./resources/hypervisor/demand";
import type { DestroyRequest, HostData } from "./resources/hypervisor/erasure";
import { hostOrphans } from "./resources/hypervisor/orphans";
import type { Orphan, Stack, StackResource } from "./resources/hypervisor/orphans";
import { lookAtForgottenHost } from "./resources/hypervisor/returned";
import type { StackObjects } from "./resources/hypervisor/stackObjects";

export { backUpCluster, fetchBackup, listBackups } from "./backup/backups";
export type { ClusterBackup, BackupListing } from "./backup/backups";
export { isVolumeDataGone } from "./appStatus";
export { adoptVolumeDirectory, findAdoption } from "./claims/adoption";
export { backUpNamespace, selectBackupSchedules } from "./claims/backup";
export { runDailyCheck } from "./claims/check";
export {
  eraseStrayDirectory,
  findErasableDirectory,
  findStrayDirectories,
  searchMemberDisks,
} from "./claims/directories";
export { acceptClaimVolume, listBackupsOfClaim, planClaimRestore } from "./claims/plan";
export type { ClaimRestorePlan } from "./claims/plan";
export type { ClaimWork } from "./claims/pods";
export type { RestoreLosses } from "./claims/restic";
export { restoreClaims } from "./claims/restore";
export { observeClusterBackups, surveyResourceData } from "./dataSurvey";
export type { ClusterBackupsSeen, DataSurvey, ImageFileSystem } from "./dataSurvey";
export { isApiStopped } from "./lifecycle/stoppedApi";
export { parseProviderConfig } from "./protocol/configuration";
export { recoverClaims } from "./recovery/claims";
export { removeLostMembers, setLostClusterAside } from "./recovery/members";
export { readRecoveryRecord, removeRecoveryRecord, writeRecoveryRecord } from "./recovery/record";
export { findAnsweringAddresses, surveyHostForRecovery, surveyMembers } from "./recovery/survey";
export type { SurveyedHost, SurveyedMember } from "./recovery/survey";
export { surveyVolumes } from "./recovery/volumes";
export type { SurveyedVolume } from "./recovery/volumes";
export { hostOrphans, lookAtForgottenHost };
export { collectHostDemand } from "./resources/hypervisor/demand";
export { describeStack } from "./resources/hypervisor/reservations";
export { planClusterRestore, restoreCluster } from "./resources/k0sCluster/restore";
export type { BackupOrigin, ClusterRestorePlan } from "./resources/k0sCluster/restore";
export { eraseReleasedVolume, findErasableVolume } from "./resources/retention/erase";
export { reattachVolume } from "./resources/retention/reattach";
export type { PodUsingPvc, ReattachResult } from "./resources/retention/reattach";
export { toReleasedVolume, withClusterApi } from "./resources/retention/released";
export type { ReleasedVolume, RetentionStatus } from "./resources/retention/released";
export { mayBeClusterMember } from "./resources/microVm/leavingMember";
export { planRestart, stackVmNames, restartVms } from "./restart";
export type { ContextMaker, RestartPlan, VmToRestart } from "./restart";
export { GITEA_CLAIM } from "./resources/member/giteaVolume";
export { retryWhileLate } from "./resources/shared/slots";
export { StackHosts } from "./stackHosts";
export { JOINED_STATES, NO_SERVICE_DATA } from "./stackObserver";
export type {
  HostStatus,
  ResourceStatus,
  ServiceObservations,
  StackObservations,
} from "./stackObserver";
export type { Context, DestroyRequest, HostData, HostPool, StackObjects, FreeHostCapacity };
export type { AppsStatus, Orphan, Stack, StackResource };

/** The schemas of a resource by its token. Undefined for another package. */
export const resourceSchemasFor = (
  type: string,
): Pick<ResourceHandler, "inputs" | "outputs"> | undefined => RESOURCES_BY_TOKEN.get(type);

/** Runs the work with connections to the hosts, and closes them. */
export async function withHostPool<T>(
  config: ProviderConfig,
  work: (pool: HostPool) => Promise<T>,
): Promise<T> {
  const pool = new HostPool(config);
  try {
    return await work(pool);
  } finally {
    pool.close();
  }
}

/** The checks whose result does not depend on the site's system. */
const EARLY: Partial<typeof CHECK> = {
  bridge: checkLinksBeforeSwitch,
  memory: CHECK.memory,
  disk: CHECK.disk,
};

/** One check of a hypervisor. `isEarly`: the host does not have the site's system yet. */
export function runHostCheck(
  check: HostCheck,
  facts: HostFacts,
  required: HostNeeds,
  isEarly: boolean,
): HostFinding[] {
  return (isEarly ? EARLY : CHECK)[check]?.(facts, required) ?? [];
}
