/** Observes a site and its backups, and lets the planners decide. Changes nothing. */
import { listDiskReports } from "../../../clients/kube/diskReport";
import { listPersistentVolumes } from "../../../clients/kube/volumes";
import type { PersistentVolume } from "../../../clients/kube/volumes";
import { listOwedData } from "../../../pvcs/clients/owed/records";
import type { OwedData } from "../../../pvcs/contract/owedData";
import { withFingerprintColons } from "../../../../components/providerInputs";
import { BUCKET_IN_TREE, MOVE_BUCKET_REMEDY } from "../../../backups/contract/backups";
import type { RecoveryRecord } from "../../contract/recovery";
import type { Context } from "../../../provider/lifecycle/resource";
import { readRecoveryRecord } from "../../observation/record";
import type { SiteModel } from "../../../site/model";
import {
  findBackupIdentities,
  listClusterBackupsToTry,
  openNewestClusterBackup,
} from "../../../backups/commands/cluster/search";
import type { BackupSearch, OpenedClusterBackup } from "../../../backups/commands/cluster/search";
import { stackSecrets } from "../../../commands/pulumi/config";
import { findK8upFiles } from "../../../backups/gitops/k8up";
import { evaluateFlake } from "../../../commands/stack/site";
import type { SiteAccess } from "../../../commands/stack/siteHosts";
import type { StackState } from "../../../commands/stack/state";
import { readTreeOffline } from "../../../commands/stack/tree";
import { refuseRecovery } from "../../../commands/terminal/errors";
import { silentTerminal } from "../../../commands/terminal/terminal";
import type { PvcFacts, PlannedPvc } from "./pvcFacts";
import { planPvcsForRecovery } from "./pvcPlan";
import { hasLostCeph, isCephStillLost } from "./cluster/ceph";
import { describeLostHostPaths } from "./hostPaths";
import {
  findSiteLosses,
  listAbandonedInTheWay,
  listKnownControllers,
  listKeptVms,
  listOutdatedInState,
  requireReplaceableCluster,
} from "./losses";
import type { SiteLosses, SiteSurvey } from "./losses";
import { observePvcFacts, surveyKnownVolumes } from "./observePvcs";
import type { KnownVolumes } from "./observePvcs";
import { refuseCrowdedHosts, refuseUnpushableTree } from "./readiness";
import { toOpenRecovery } from "./record";
import {
  refuseClosedSite,
  refuseUnfitKeys,
  refuseUnreadWorkers,
  refuseWithoutLostCluster,
} from "./refusals";
import { readSite, refuseAnsweringVms, surveySite } from "./site";
import type { OwnerChoices } from "./vmText";

export interface RecoveryOptions extends OwnerChoices {
  /** The file or the name of a backup of the cluster. Default: the newest one that is found. */
  backup?: string;
  identity?: string;
  newCluster?: boolean;
  skipUnreadable?: boolean;
}

export interface RecoveryPlan {
  survey: SiteSurvey;
  losses: SiteLosses;
  /** Only for a lost cluster. Without it, the cluster is made anew. */
  backup: OpenedClusterBackup | undefined;
  facts: PvcFacts;
  pvcs: PlannedPvc[];
  isCephLost: boolean;
  /** That of an interrupted recovery. */
  record: RecoveryRecord | undefined;
  remarks: string[];
}

/** What the hosts and the running cluster tell. */
interface Damage extends Pick<RecoveryPlan, "survey" | "losses" | "record"> {
  /** Undefined if no API answers. */
  live: KnownVolumes | undefined;
}

/** Undefined if nothing is lost. `scratch`: a private directory, which gets the backup. */
export async function planRecovery(
  context: Context,
  site: SiteAccess,
  state: StackState | undefined,
  options: RecoveryOptions & { scratch: string },
): Promise<RecoveryPlan | undefined> {
  const { model, flags, signal } = site;
  if (findK8upFiles(model.gitOps)) refuseRecovery(BUCKET_IN_TREE, MOVE_BUCKET_REMEDY);
  const damage = await observeDamage(context, site, state, options);
  const { survey, losses, record, live } = damage;
  refuseUnfitRequest(model, damage, options);
  if (isIntact(damage)) return undefined;
  await refuseAnsweringVms(context, model, survey, losses);
  await refuseCrowdedHosts(context, model, losses, listAbandonedInTheWay(survey));

  const tree = model.gitOps?.tree && (await readTreeOffline(model.gitOps, model, flags));
  await refuseUnpushableTree(model, tree);
  const { scratch, skipUnreadable: skipsUnreadable = false } = options;
  const search: BackupSearch = { model, flags, scratch, signal, skipsUnreadable, remarks: [] };
  const needsBackup = losses.isClusterLost && options.newCluster !== true;
  const backup = needsBackup
    ? await chooseClusterBackup(context, model, survey, search, options)
    : undefined;
  refuseUnfitKeys(model, losses, losses.isClusterLost && backup === undefined);
  // The caller shows the progress, and the previews show the warnings.
  await evaluateFlake(silentTerminal(site.terminal), flags.directory, model);

  const lostVms = vmsWithoutDisks(survey, losses);
  const known = live ?? (await readVolumesOfBackup(context, model, damage, backup));
  const recovery = record && toOpenRecovery(record);
  const objects = tree?.read.objects ?? [];
  const facts = await observePvcFacts(context, search, known, { recovery, lostVms, objects });
  const pvcs = planPvcsForRecovery(facts);
  refuseUnreadWorkers(survey, facts, pvcs);
  const isCephLost =
    isCephStillLost(record, known.all) || (await hasLostCeph(context, model, lostVms));
  const reports = live
    ? await listDiskReports(context.pool.cluster().objects(context))
    : backup?.verified.diskReports;
  const remarks = [
    ...new Set(search.remarks),
    ...describeLostHostPaths(context.pool.config.cluster, lostVms, reports),
  ];
  return { survey, losses, backup, facts, pvcs, isCephLost, record, remarks };
}

async function observeDamage(
  context: Context,
  site: SiteAccess,
  state: StackState | undefined,
  options: RecoveryOptions & { scratch: string },
): Promise<Damage> {
  const reading = await readSite(context, site, state);
  const record = await readRecoveryRecord(context);
  // In a repeated command, these names would mean the new VMs. The marks tell of the old ones.
  const abandon = (options.abandon ?? []).filter((vm) => !record?.lostVms.includes(vm));
  const survey = await surveySite(context, site, reading, { ...options, abandon });
  const losses = findSiteLosses(survey);
  const damage = { survey, losses, record, live: undefined };
  if (!survey.members.some(({ answers }) => answers)) return damage;
  const objects = context.pool.cluster().objects(context);
  // In this order, a wait that ends meanwhile has its volume in the list.
  const records = await listOwedData(objects);
  const all = await listPersistentVolumes(objects);
  const volumes = await surveyAppVolumes(context, site.model, damage, all, records);
  return { ...damage, live: { cluster: { state: "running" }, ...volumes } };
}

const isIntact = ({ survey, losses, record, live }: Damage): boolean =>
  record === undefined &&
  !hasLostMachines(survey, losses) &&
  survey.recorded !== undefined &&
  !live?.owed.length &&
  !live?.surveyed.some(({ data }) => data === "gone");

function refuseUnfitRequest(model: SiteModel, damage: Damage, options: RecoveryOptions): void {
  refuseClosedSite(model, isIntact(damage));
  if (damage.losses.isClusterLost) requireReplaceableCluster(damage.survey);
  else if (damage.record === undefined) {
    refuseWithoutLostCluster(model, options, isIntact(damage) && damage.live === undefined);
  }
}

async function readVolumesOfBackup(
  context: Context,
  model: SiteModel,
  damage: Damage,
  backup: OpenedClusterBackup | undefined,
): Promise<KnownVolumes> {
  if (backup?.verified.volumes === undefined) {
    const isNew = model.cluster === undefined || (damage.losses.isClusterLost && !backup);
    return { cluster: { state: isNew ? "new" : "not read" }, all: [], surveyed: [], owed: [] };
  }
  const { volumes: all, owed = [], made } = backup.verified;
  const volumes = await surveyAppVolumes(context, model, damage, all, owed);
  return { cluster: { state: "from backup", made: made.getTime() }, ...volumes };
}

export function hasLostMachines(survey: SiteSurvey, losses: SiteLosses): boolean {
  const { gone, reinstalled, isClusterLost } = losses;
  const outdated = listOutdatedInState(survey);
  const kept = listKeptVms(survey);
  return isClusterLost || [gone, reinstalled, outdated, kept].some((all) => all.length > 0);
}

/** A VM that no host has can still have its images, for example after a destroy. */
export function vmsWithoutDisks(survey: SiteSurvey, losses: SiteLosses): string[] {
  const { members, recorded, forgotten, vms } = survey;
  const absent = [...losses.newVms, ...losses.unreplaced]
    .map(({ name }) => name)
    .filter((vm) => !members.some(({ name, data }) => name === vm && data !== "no"));
  const removed = Object.entries(recorded?.vms ?? {})
    .filter(([vm, host]) => forgotten.includes(host) && !vms.some(({ name }) => name === vm))
    .map(([vm]) => vm);
  return [...absent, ...removed];
}

async function surveyAppVolumes(
  context: Context,
  model: SiteModel,
  { survey, losses, record }: Damage,
  volumes: readonly PersistentVolume[],
  records: readonly OwedData[],
): Promise<Omit<KnownVolumes, "cluster">> {
  const vms = vmsWithoutDisks(survey, losses);
  const hasApi = survey.members.some(({ answers }) => answers);
  const isCephLost = isCephStillLost(record, volumes) || (await hasLostCeph(context, model, vms));
  return surveyKnownVolumes(context, model, { volumes, records }, { vms, hasApi, isCephLost });
}

async function chooseClusterBackup(
  context: Context,
  { cluster }: SiteModel,
  survey: SiteSurvey,
  search: BackupSearch,
  { backup: given, identity }: RecoveryOptions,
): Promise<OpenedClusterBackup | undefined> {
  const { members, recorded } = survey;
  const stated = cluster?.caFingerprint && withFingerprintColons(cluster.caFingerprint);
  const ofSurvivor = members.find(({ caFingerprint }) => caFingerprint)?.caFingerprint;
  const { scratch, flags, model } = search;
  const secrets = await stackSecrets(flags);
  const usual = findBackupIdentities(scratch, secrets, model.credentials.identityFiles);
  const wanted = {
    name: cluster?.name ?? "",
    caFingerprint: ofSurvivor ?? stated ?? recorded?.caFingerprint,
    identities: identity === undefined ? usual : [identity, ...usual],
  };
  const controllers = listKnownControllers(survey);
  const sources = await listClusterBackupsToTry(context, search, given, controllers, wanted);
  const found = await openNewestClusterBackup(sources, wanted, search);
  if (found !== undefined || sources.length === 0) return found;
  refuseRecovery(
    [...new Set(search.remarks), "no backup of this cluster is usable"].join("\n"),
    "If you have another one, add: --backup FILE\n  " +
      (ofSurvivor ? "" : "To restore a cluster with another CA, set cluster.caFingerprint.\n  ") +
      "For a new cluster from Git, add: --new-cluster",
  );
}
