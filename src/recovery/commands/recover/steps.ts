/**
 * Carries out the plan of a recovery. Each step can be repeated: after an interruption, the command
 * plans again, and takes what is left.
 *
 * 1. It writes to each host what the PVCs are owed. That moves to the cluster as soon as an API
 *    answers, and before any kubelet starts. From then on, the pods of these PVCs wait.
 * 2. It takes what is lost out of the state. An `up` would remove that last.
 * 3. For a lost cluster, one run of Pulumi creates only the VMs, and the steps of `restore` follow.
 * 4. It deletes the lost nodes and their pods, which Kubernetes would do five minutes later.
 * 5. An ordinary `up` lets the members join. Then each namespace gets its data.
 * 6. It backs up the cluster and the PVCs. Until then, no backup knows the new volumes.
 */
import { endsInTime } from "../../../base/wait";
import { ownCommand } from "../../../contract/commands";
import type { RecoveryRecord } from "../../contract/recovery";
import { removeRecoveryRecord, writeRecoveryRecord } from "../../observation/record";
import { awaitApps } from "../../../observation/judge/watch";
import type { OnPulumiStart } from "../../../commands/pulumi/runner";
import { withClusterApi } from "../../../pvcs/commands/releasedVolumes";
import { withSiteHosts } from "../../../commands/stack/siteHosts";
import type { SiteAccess } from "../../../commands/stack/siteHosts";
import { asFault } from "../../../commands/status/findings/finding";
import type { StackFinding } from "../../../commands/status/findings/finding";
import {
  findDataLeftOnDisks,
  findDataStillMissing,
  forgetUnmadePvcs,
  givePvcsTheirData,
  holdPvcs,
} from "./pvcSteps";
import {
  clearLostMembers,
  removeLossesFromState,
  replaceCluster,
  startMachines,
} from "./clusterSteps";
import { makeFinalBackups } from "./finalBackups";
import { hasLostMachines, vmsWithoutDisks } from "./plan";
import type { RecoveryPlan } from "./plan";
import { listPlannedData } from "./plannedData";
import { runRecoveryUp } from "./runs";
import type { Recovery } from "./runs";
import { giveUpLostImages, markJudgedVms, markReplacedVms, setAbandonedVmsAside } from "./vmSteps";

export interface RecoveryOutcome {
  /** What is still missing. */
  failures: StackFinding[];
  areAppsReady: boolean;
}

export async function carryOutRecovery(
  site: SiteAccess,
  plan: RecoveryPlan,
  onStart: OnPulumiStart | undefined,
): Promise<RecoveryOutcome> {
  const recovery: Recovery = { ...site, plan, record: buildRecord(plan), onStart };

  await markJudgedVms(recovery);
  await recordBeginning(recovery);
  await setAbandonedVmsAside(recovery);
  await giveUpLostImages(recovery);
  const state = await removeLossesFromState(recovery);
  if (plan.losses.isClusterLost) {
    await startMachines(recovery, state);
    await replaceCluster(recovery);
  }
  await clearLostMembers(recovery);
  await holdPvcs(recovery);
  await deployWithoutData(recovery);
  await markReplacedVms(recovery);
  const given = await givePvcsTheirData(recovery);
  const areAppsReady = given.waiting.length === 0 && (await awaitAllApps(recovery));
  if (areAppsReady) await forgetUnmadePvcs(recovery);
  const missing = await findDataStillMissing(recovery, given);
  const onDisks = await findDataLeftOnDisks(recovery);
  const withoutBackup = await backUpAgain(recovery, missing.pvcs);
  const unsettled = await deployUntilSettled(recovery, missing.pvcs.length > 0);
  await recordEnd(recovery);

  return {
    failures: [...missing.findings, ...onDisks, ...withoutBackup, ...unsettled],
    areAppsReady,
  };
}

function buildRecord(plan: RecoveryPlan): RecoveryRecord {
  const { survey, losses, pvcs, record, facts } = plan;
  const seconds = Math.min(...survey.hosts.map(({ clockSeconds }) => clockSeconds));
  const continues = record !== undefined && !hasLostMachines(survey, losses);
  return {
    version: 1,
    since: continues ? record.since : new Date(seconds * 1000).toISOString(),
    isClusterReplaced: losses.isClusterLost || record?.isClusterReplaced === true,
    lostVms: [...new Set([...(record?.lostVms ?? []), ...vmsWithoutDisks(survey, losses)])],
    // A new cluster gets a new Ceph.
    isCephLost: plan.isCephLost && facts.cluster.state !== "new",
    owed: listPlannedData(pvcs, facts),
    claims: [],
  };
}

/** The hosts keep the record, so that another machine can continue the recovery. */
const recordBeginning = (recovery: Recovery): Promise<void> =>
  withSiteHosts(recovery, (context) => writeRecoveryRecord(context, recovery.record));

const recordEnd = (recovery: Recovery): Promise<void> =>
  withSiteHosts(recovery, removeRecoveryRecord);

/**
 * It adopts the objects of the user's program that an older state lacks. It also gives the cluster
 * the agent and the keys of the backups, which each restore needs.
 */
async function deployWithoutData(recovery: Recovery): Promise<void> {
  const { plan, record } = recovery;
  const areClaimsPending =
    record.owed.length > 0 || plan.facts.volumes.some(({ data }) => data === "gone");
  await runRecoveryUp(recovery, { adoptsObjects: true, areClaimsPending });
}

/** The backups need each app's volume. Returns whether all are ready in time. */
async function awaitAllApps(recovery: Recovery): Promise<boolean> {
  if (recovery.model.cluster === undefined) return true;
  return withSiteHosts(recovery, async (context) => {
    const wait = {
      api: () => context.pool.cluster().objects(context),
      signal: context.signal,
      since: Date.now(),
      onWaiting: (apps: string) => context.status(`waiting for ${apps}`),
    };
    let areReady = false;
    const ready = awaitApps(wait, undefined, { requiresHealthySite: true }).then(({ apps }) => {
      areReady = apps.length === 0;
    });
    await withClusterApi(context, "the apps", () => endsInTime(ready));
    context.signal.throwIfAborted();
    return areReady;
  });
}

/** The last backups have the lost volumes. Returns a fault for each missing new one. */
const backUpAgain = (recovery: Recovery, waiting: readonly string[]): Promise<StackFinding[]> =>
  withSiteHosts(recovery, (context) => makeFinalBackups(context, recovery.terminal, waiting));

/** The first run ends the adoption of objects. Returns a fault if a second one has changes. */
async function deployUntilSettled(
  recovery: Recovery,
  areClaimsPending: boolean,
): Promise<StackFinding[]> {
  const first = await runRecoveryUp(recovery, { areClaimsPending });
  if (first === "unchanged") return [];
  const second = await runRecoveryUp(recovery, { areClaimsPending });
  if (second === "unchanged") return [];
  const remedy = `To see them: ${ownCommand("up")}`;
  return [asFault("unfinished", "the preview", "The preview still has changes.", remedy)];
}
