/**
 * Carries out the plan of a recovery. Each step can be repeated: after an interruption, the command
 * plans again, and takes what is left.
 */
import { endsInTime, pollUntilSettled, within } from "../../base/wait";
import {
  describeUnreadyWorkload,
  findUnreadyWorkloads,
  listAllWorkloads,
} from "../../clients/apps/unready";
import type { UnreadyWorkload } from "../../clients/apps/unready";
import { recoveryRecord } from "../../contract/recovery";
import type { RecoveryRecord } from "../../contract/recovery";
import { removeRecoveryRecord, writeRecoveryRecord } from "../../observation/recoveryRecord";
import type { OnPulumiStart } from "../pulumi/runner";
import { withClusterApi } from "../stack/releasedVolumes";
import { withSiteHosts } from "../stack/siteHosts";
import type { SiteAccess } from "../stack/siteHosts";
import { isClaimStep } from "./claimFacts";
import type { ClaimFate } from "./claimFacts";
import { findDataStillMissing, giveClaimsTheirData } from "./claimSteps";
import {
  clearLostMembers,
  removeLossesFromState,
  replaceCluster,
  startMachines,
} from "./clusterSteps";
import { makeFinalBackups } from "./finalBackups";
import { vmsWithoutDisks } from "./plan";
import type { RecoveryPlan } from "./plan";
import { isRecordRecent } from "./record";
import { runRecoveryUp } from "./runs";
import type { Recovery } from "./runs";

const APPS_SECONDS = 300;

/** Returns what is still wrong. */
export async function carryOutRecovery(
  site: SiteAccess,
  plan: RecoveryPlan,
  onStart: OnPulumiStart | undefined,
): Promise<string[]> {
  const recovery: Recovery = { ...site, plan, record: buildRecord(plan), onStart };

  await recordBeginning(recovery);
  const state = await removeLossesFromState(recovery);
  if (plan.losses.isClusterLost) {
    await startMachines(recovery, state);
    await replaceCluster(recovery);
  }
  await clearLostMembers(recovery);
  await deployWithoutData(recovery);
  const failed = await giveClaimsTheirData(recovery);
  const missing = await findDataStillMissing(recovery, failed);
  const unready = missing.claims.length === 0 ? await awaitApps(recovery) : [];
  const withoutBackup = await backUpAgain(recovery, missing.claims);
  const unsettled = await deployUntilSettled(recovery);
  await recordEnd(recovery);

  return [...missing.lines, ...unready, ...withoutBackup, ...unsettled];
}

function buildRecord({ survey, losses, claims, record, facts }: RecoveryPlan): RecoveryRecord {
  const seconds = Math.min(...survey.hosts.map(({ clockSeconds }) => clockSeconds));
  const continues = facts.recovery?.state === "continued";
  // The consent to Flux's deletions ends with the validity of the record.
  const wasReplaced = record?.isClusterReplaced === true && isRecordRecent(record, Date.now());
  return recoveryRecord.parse({
    version: 1,
    since: continues && record ? record.since : new Date(seconds * 1000).toISOString(),
    isClusterReplaced: losses.isClusterLost || wasReplaced,
    lostVms: [...new Set([...(record?.lostVms ?? []), ...vmsWithoutDisks(survey, losses)])],
    claims: claims.flatMap((one: ClaimFate) => (isClaimStep(one) ? one : [])),
  } satisfies RecoveryRecord);
}

/** The hosts keep the record, so that another machine can continue the recovery. */
const recordBeginning = (recovery: Recovery): Promise<void> =>
  withSiteHosts(recovery, (context) => writeRecoveryRecord(context, recovery.record));

const recordEnd = (recovery: Recovery): Promise<void> =>
  withSiteHosts(recovery, removeRecoveryRecord);

/** It adopts the objects of the user's program that an older state lacks. */
async function deployWithoutData(recovery: Recovery): Promise<void> {
  const areClaimsPending = recovery.plan.facts.volumes.some(({ data }) => data === "gone");
  await runRecoveryUp(recovery, { adoptsObjects: true, areClaimsPending });
}

/** Returns a line for each app that does not become ready in time. */
async function awaitApps(recovery: Recovery): Promise<string[]> {
  if (recovery.model.cluster === undefined) return [];
  return withSiteHosts(recovery, async (context) => {
    const objects = context.pool.cluster().objects(context);
    let unready: UnreadyWorkload[] = [];
    const look = async (): Promise<void> => {
      unready = await findUnreadyWorkloads(objects, await listAllWorkloads(objects));
      if (unready[0] !== undefined) context.status(`waiting for the ${unready[0].workload}`);
    };
    const pace = { ...within(context, APPS_SECONDS), pauseMs: 2000 };
    const ready = pollUntilSettled(pace, look, () => unready.length === 0);
    await withClusterApi(context, "the apps", () => endsInTime(ready));
    context.signal.throwIfAborted();
    return unready.map(describeUnreadyWorkload);
  });
}

/** The last backups have the lost volumes. Returns a line for each new one that is missing. */
const backUpAgain = (recovery: Recovery, waiting: readonly string[]): Promise<string[]> =>
  withSiteHosts(recovery, (context) => makeFinalBackups(context, recovery.terminal, waiting));

/** The first run ends the adoption of objects. Returns a line if a second one still has changes. */
async function deployUntilSettled(recovery: Recovery): Promise<string[]> {
  const first = await runRecoveryUp(recovery);
  if (first === "unchanged") return [];
  const second = await runRecoveryUp(recovery);
  return second === "unchanged" ? [] : ["The preview still has changes."];
}
