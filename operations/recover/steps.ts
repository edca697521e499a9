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
import { CLAIMS_PENDING_ENV, MACHINES_ONLY_ENV, recoveryRecord } from "../../contract/recovery";
import type { RecoveryRecord } from "../../contract/recovery";
import type { Context } from "../../provider/lifecycle/resource";
import { planClusterRestore, restoreCluster } from "../../provider/resources/k0sCluster/restore";
import { isVolumeDataGone } from "../../provider/survey/apps";
import { findStrayDirectories } from "../../provider/survey/directories";
import { removeRecoveryRecord, writeRecoveryRecord } from "../../provider/survey/recoveryRecord";
import { openBackup } from "../backups/cluster/archive";
import type { OnEngineStart } from "../lock/jobLock";
import { pulumiStdout, stackOption } from "../pulumi/runner";
import { withClusterApi } from "../stack/releasedVolumes";
import { CliError, EXIT, errorText } from "../terminal/errors";
import { isClaimStep } from "./claimFacts";
import type { ClaimFate } from "./claimFacts";
import { describeClaimFate, describeOtherData, describeStrayDirectories } from "./claimText";
import { recoverClaims } from "./cluster/claims";
import { removeLostMembers, setLostClusterAside } from "./cluster/members";
import { surveyVolumes } from "./cluster/volumes";
import { makeFinalBackups } from "./finalBackups";
import { hasLostCluster } from "./losses";
import { vmsWithoutDisks } from "./plan";
import type { RecoveryPlan } from "./plan";
import { isRecordRecent } from "./record";
import { CONTINUE_RECOVERY, changedSincePlan, runRecoveryUp, withChildVariable } from "./runs";
import type { RecoveryRun } from "./runs";
import { surveySiteMembers, withSiteHosts } from "./site";
import type { SiteToRecover } from "./site";
import { listUrnsBesideVms, withoutLostResources } from "./state";

const POD_START_MS = 600_000;
const APPS_SECONDS = 300;

/** The claims that lack their data, and what the user can do about it. */
interface MissingData {
  claims: string[];
  lines: string[];
}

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
  await deployWithoutData(site, plan, run);
  const open = await withSiteHosts(site, (context) => giveClaimsTheirData(context, site, record));
  await withSiteHosts(site, (context) => addDataStillMissing(context, site, plan, open));
  const left = open.lines;
  if (open.claims.length === 0) left.push(...(await withSiteHosts(site, awaitApps)));
  const backUp = (context: Context) => makeFinalBackups(context, site.terminal, open.claims);
  left.push(...(await withSiteHosts(site, backUp)));
  if (!(await deployUntilSettled(site, run))) left.push("The preview still has changes.");
  await withSiteHosts(site, removeRecoveryRecord);
  return left;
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

/** It adopts the objects of the user's program that an older state lacks. */
function deployWithoutData(
  site: SiteToRecover,
  { facts }: RecoveryPlan,
  run: RecoveryRun,
): Promise<boolean> {
  const deploy = () => withChildVariable(ADOPT_OBJECTS_ENV, "1", () => runRecoveryUp(site, run));
  const hasLostVolumes = facts.volumes.some(({ data }) => data === "gone");
  return hasLostVolumes ? withChildVariable(CLAIMS_PENDING_ENV, "1", deploy) : deploy();
}

/** The first run ends the adoption of objects. Returns false if a second one still has changes. */
async function deployUntilSettled(site: SiteToRecover, run: RecoveryRun): Promise<boolean> {
  const hadChanges = await runRecoveryUp(site, run);
  return !hadChanges || !(await runRecoveryUp(site, run));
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
): Promise<MissingData> {
  if (record.claims.length === 0) return { claims: [], lines: [] };
  const open = new Set(record.claims.map(({ claim }) => claim));
  const failures: ProviderError[] = [];
  await withClusterApi(context, "claims", (api) =>
    recoverClaims(
      {
        api,
        objects: new KubeRestClient(api, context),
        call: context,
        podStartMs: POD_START_MS,
        isDataGone: (volume) => isVolumeDataGone(context, volume),
        onDone(claim, text) {
          open.delete(claim);
          terminal.print(`${claim} ${text}.`);
        },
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
  if (failures.every(needsUser)) {
    return { claims: [...open], lines: failures.map((error) => errorText(error)) };
  }
  for (const error of failures) terminal.note(`error: ${errorText(error)}`);
  const what = `the cluster runs, but ${plural(failures.length, "claim")} did not get the data`;
  throw new CliError(what, EXIT.failed, CONTINUE_RECOVERY);
}

/** Adds the claims that the plan has left to the user, and what only the cluster could tell. */
async function addDataStillMissing(
  context: Context,
  { model }: SiteToRecover,
  { claims, facts }: RecoveryPlan,
  open: MissingData,
): Promise<void> {
  if (model.cluster === undefined) return;
  for (const one of claims.filter(({ action }) => action === "undecided")) {
    open.claims.push(one.claim);
    open.lines.push(`${one.claim} ${describeClaimFate(one, facts)}.`, ...describeOtherData(one));
  }
  if (facts.cluster.state === "not read") {
    const all = await listPersistentVolumes(context.pool.cluster().objects(context));
    const gone = (await surveyVolumes(context, all, { vms: [], isCephLost: false, hasApi: true }))
      .filter(({ claim, data }) => data === "gone" && !open.claims.includes(claim))
      .map(({ claim }) => claim);
    open.claims.push(...gone);
    if (gone.length > 0) {
      open.lines.push(
        `The data of ${list(gone)} is lost too. For a plan: ${ownCommand("recover")}`,
      );
    }
  }
  // `up` has filled a new volume for Gitea.
  const gitea = model.gitOps?.seeds.find(({ name }) => name === "gitea");
  const ofGitea = facts.directories.filter(({ pod }) =>
    pod?.startsWith(`${gitea?.releases[0]?.namespace ?? ""}/`),
  );
  const strays = (await findStrayDirectories(context, "whole")).directories.filter(
    ({ volume, isEmpty }) => !isEmpty && !ofGitea.some((one) => one.volume === volume),
  );
  open.lines.push(...describeStrayDirectories(strays));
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
