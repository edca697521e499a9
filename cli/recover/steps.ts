/** Carries out the plan of a recovery. A repeated command plans again, and takes what is left. */
import { ProviderError } from "../../base/errors";
import { PollAgain, endsInTime, poll, within } from "../../base/wait";
import {
  describeUnreadyWorkload,
  findUnreadyWorkloads,
  listAllWorkloads,
} from "../../clients/apps/unready";
import { KubeRestClient } from "../../clients/kube/objectClient";
import { listPersistentVolumes, pvcTitle } from "../../clients/kube/volumes";
import { clusterJson, providerHostsJson } from "../../components/providerInputs";
import { ownCommand } from "../../contract/commands";
import { ADOPT_OBJECTS_ENV } from "../../contract/components";
import { isController } from "../../contract/names";
import { list, plural } from "../../contract/plural";
import { MACHINES_ONLY_ENV } from "../../contract/recovery";
import type { RecoveryRecord } from "../../contract/recovery";
import {
  isVolumeDataGone,
  planClusterRestore,
  recoverClaims,
  removeLostMembers,
  removeRecoveryRecord,
  restoreCluster,
  setLostClusterAside,
  surveyVolumes,
  withClusterApi,
  writeRecoveryRecord,
} from "../../provider/operations";
import type { Context } from "../../provider/operations";
import { openBackup } from "../backup/archive";
import type { OnEngineStart } from "../copy/jobLock";
import { CliError, EXIT, errorText } from "../errors";
import { pulumiStdout, stackOption } from "../state/pulumi";
import { isClaimStep } from "./claimPlan";
import { hasLostCluster } from "./losses";
import { vmsWithoutDisks } from "./plan";
import type { RecoveryPlan } from "./plan";
import { CONTINUE_RECOVERY, changedSincePlan, runRecoveryUp, withChildVariable } from "./runs";
import type { RecoveryRun } from "./runs";
import { surveySiteMembers, withSiteHosts } from "./site";
import type { SiteToRecover } from "./site";
import { listUrnsBesideVms, withoutLostResources } from "./state";

const POD_START_MS = 600_000;
const APPS_SECONDS = 300;

/** Returns what is still wrong. */
export async function carryOutRecovery(
  site: SiteToRecover,
  plan: RecoveryPlan,
  onStart: OnEngineStart | undefined,
): Promise<string[]> {
  const record = buildRecord(plan);
  const run = { mayPrune: record.isClusterReplaced, onStart };
  await withSiteHosts(site, (context) => writeRecoveryRecord(context, record));
  const state = await repairState(site, plan);
  if (plan.losses.isClusterLost) {
    await startMachines(site, plan, state, run);
    await withSiteHosts(site, (context) => replaceCluster(context, site, plan));
  }
  await withSiteHosts(site, (context) => clearLostMembers(context, site, record));
  // The cluster has objects of the user's program that an older state lacks.
  await withChildVariable(ADOPT_OBJECTS_ENV, "1", () => runRecoveryUp(site, run));
  const left = await withSiteHosts(site, (context) => giveClaimsTheirData(context, site, record));
  left.push(...(await withSiteHosts(site, (context) => findClaimsStillLost(context, plan))));
  if (left.length === 0) left.push(...(await withSiteHosts(site, awaitApps)));
  // The first run ends the adoption of objects, and the second must find nothing.
  const isUnsettled = (await runRecoveryUp(site, run)) && (await runRecoveryUp(site, run));
  await withSiteHosts(site, removeRecoveryRecord);
  return isUnsettled ? [...left, "The preview still has changes."] : left;
}

function buildRecord({ survey, losses, claims, record, continues }: RecoveryPlan): RecoveryRecord {
  const seconds = Math.min(...survey.hosts.map(({ clockSeconds }) => clockSeconds));
  return {
    version: 1,
    since: continues && record ? record.since : new Date(seconds * 1000).toISOString(),
    isClusterReplaced: losses.isClusterLost || record?.isClusterReplaced === true,
    lostVms: [...new Set([...(record?.lostVms ?? []), ...vmsWithoutDisks(survey, losses)])],
    claims: claims.filter(isClaimStep),
  };
}

/** Returns the new state, as `pulumi stack export` prints it. */
async function repairState(
  { flags, model }: SiteToRecover,
  { survey: { recorded }, losses, backup }: RecoveryPlan,
): Promise<string> {
  const stack = stackOption(flags.stack);
  const exported = await pulumiStdout(flags.directory, ["stack", "export", ...stack]);
  if (recorded === undefined) return exported;
  const repaired = withoutLostResources(exported, {
    lostHosts: model.hypervisors
      .filter(({ name }) => [...losses.gone, ...losses.reinstalled].includes(name))
      .flatMap(({ name, renamedFrom = name }) => [name, renamedFrom]),
    lostVms: [...losses.newVms, ...losses.unreplaced]
      .filter(({ name, host }) => (recorded.vms[name] ?? host) !== host)
      .map(({ name }) => name),
    endsCluster: losses.isClusterLost && backup?.verified.caFingerprint !== recorded.caFingerprint,
    hosts: providerHostsJson(model.hypervisors),
    cluster: model.cluster && clusterJson(model),
  });
  await pulumiStdout(flags.directory, ["stack", "import", ...stack], undefined, repaired);
  return repaired;
}

/** Creates the lost VMs, and starts the stopped ones. Nothing touches the cluster. */
async function startMachines(
  site: SiteToRecover,
  { survey }: RecoveryPlan,
  state: string,
  run: RecoveryRun,
): Promise<void> {
  const isUnread = (vm: string): boolean =>
    survey.members.some(({ name, isReachable }) => name === vm && !isReachable);
  const vms = survey.vms.filter(({ name, host }) => {
    const own = survey.hosts.find((one) => one.name === host);
    return own !== undefined && (own.vms[name] !== true || isUnread(name));
  });
  if (vms.length === 0) return;
  const args = listUrnsBesideVms(state, vms).map((urn) => `--exclude=${urn}`);
  await withChildVariable(MACHINES_ONLY_ENV, "true", () => runRecoveryUp(site, { ...run, args }));
}

async function replaceCluster(
  context: Context,
  { model, terminal }: SiteToRecover,
  { survey, backup }: RecoveryPlan,
): Promise<void> {
  // The controllers that were stopped can now say whether they have a quorum.
  const members = await surveySiteMembers(context, model);
  if (!hasLostCluster({ members, recorded: survey.recorded })) throw changedSincePlan("the quorum");
  if (backup === undefined) {
    const unread = members.find(({ data, isReachable }) => data !== "no" && !isReachable);
    if (unread === undefined) return setLostClusterAside(context, members);
    throw new CliError(
      `the guest of ${unread.name} does not answer`,
      EXIT.failed,
      CONTINUE_RECOVERY,
    );
  }
  const { sealed, verified } = backup;
  const controllers = members.filter(({ role }) => isController(role));
  const maker = controllers.find(({ address }) => address === verified.address) ?? controllers[0];
  const origin = { ...verified, address: maker?.address ?? "" };
  const restore = await planClusterRestore(context, origin, verified.caFingerprint);
  if (restore.answering.length > 0) throw changedSincePlan("the quorum");
  // A new VM has no kubelet yet.
  const kubelets = restore.kubelets.filter(({ name }) =>
    members.some((one) => one.name === name && one.data !== "no"),
  );
  const archive = () => openBackup(sealed, restore.target.address, verified);
  for (const [name, why] of await restoreCluster(context, { ...restore, kubelets }, archive)) {
    terminal.note(`warning: restart the VM ${name}, because its k0s did not restart: ${why}`);
  }
}

async function clearLostMembers(
  context: Context,
  { model }: SiteToRecover,
  { lostVms }: RecoveryRecord,
): Promise<void> {
  const members = await surveySiteMembers(context, model);
  if (!members.some(({ answers }) => answers)) return;
  // A restore also empties the surviving controllers, whose pods still run.
  const lost = members.filter(({ name, data }) => data === "no" && lostVms.includes(name));
  await withClusterApi(context, "the lost members", () => removeLostMembers(context, lost));
}

/**
 * Returns the failures that only the user can mend. Throws after any other: the record then stays,
 * with the backup that was confirmed for each claim.
 */
async function giveClaimsTheirData(
  context: Context,
  { terminal }: SiteToRecover,
  record: RecoveryRecord,
): Promise<string[]> {
  if (record.claims.length === 0) return [];
  const failures: ProviderError[] = [];
  await withClusterApi(context, "claims", (api) =>
    recoverClaims(
      {
        api,
        objects: new KubeRestClient(api, context),
        call: context,
        podStartMs: POD_START_MS,
        isDataGone: (volume) => isVolumeDataGone(context, volume),
        onDone: (text) => terminal.print(text),
        onFailure: (error) => void failures.push(error),
        confirmLosses(name, { lost, cause }) {
          throw new ProviderError(
            "data-loss",
            `the backup of ${pvcTitle(name)} has lost ${plural(lost, "path")}: ${cause}`,
            `To list them, and restore the rest: ${ownCommand(`claims restore ${pvcTitle(name)}`)}`,
          );
        },
      },
      record,
    ),
  );
  const needsUser = ({ reason }: ProviderError): boolean => ["input", "data-loss"].includes(reason);
  if (failures.every(needsUser)) return failures.map((error) => errorText(error));
  for (const error of failures) terminal.note(`error: ${errorText(error)}`);
  const what = `the cluster runs, but ${plural(failures.length, "claim")} did not get the data`;
  throw new CliError(what, EXIT.failed, CONTINUE_RECOVERY);
}

async function findClaimsStillLost(context: Context, plan: RecoveryPlan): Promise<string[]> {
  const undecided = plan.claims
    .filter(({ action }) => action === "undecided")
    .map(({ claim }) => claim);
  const lines = undecided.map(
    (claim) =>
      `${claim} is not restored. Choose its backup: ${ownCommand(`claims restore ${claim}`)}`,
  );
  if (plan.areVolumesKnown) return lines;
  const volumes = await listPersistentVolumes(context.pool.cluster().objects(context));
  const gone = (await surveyVolumes(context, volumes, { vms: [], isCephLost: false, hasApi: true }))
    .filter(({ claim, data }) => data === "gone" && !undecided.includes(claim))
    .map(({ claim }) => claim);
  if (gone.length === 0) return lines;
  return [...lines, `The data of ${list(gone)} is lost too. For a plan: ${ownCommand("recover")}`];
}

/** Returns a line for each app that does not become ready in time. */
async function awaitApps(context: Context): Promise<string[]> {
  if (context.pool.config.cluster === undefined) return [];
  const objects = context.pool.cluster().objects(context);
  let unready: string[] = [];
  const pace = { ...within(context, APPS_SECONDS), name: "the apps", pauseMs: 2000 };
  const ready = poll(pace, async () => {
    const found = await findUnreadyWorkloads(objects, await listAllWorkloads(objects));
    unready = found.map(describeUnreadyWorkload);
    if (found[0] === undefined) return undefined;
    const waiting = `waiting for the ${found[0].workload}`;
    return new PollAgain(new ProviderError("deadline", waiting), () => context.status(waiting));
  });
  await withClusterApi(context, "the apps", () => endsInTime(ready));
  return unready;
}
