/** Observes a site and its backups, and lets the planners decide. Changes nothing. */
import { DAY_MS } from "../../base/wait";
import { listBackupSchedules } from "../../clients/k8up/objects";
import { listPersistentVolumes, pvcTitle } from "../../clients/kube/volumes";
import type { PersistentVolume } from "../../clients/kube/volumes";
import { withFingerprintColons } from "../../components/providerInputs";
import { isWorker } from "../../contract/names";
import type { RecoveryRecord } from "../../contract/recovery";
import {
  GITEA_CLAIM,
  findVolumeDirectories,
  readRecoveryRecord,
  surveyVolumes,
} from "../../provider/operations";
import type { Context, SurveyedVolume } from "../../provider/operations";
import type { SiteModel } from "../../site/model";
import { evaluateFlake } from "../state/site";
import type { StackState } from "../state/state";
import { readTreeOffline } from "../state/tree";
import type { Terminal } from "../terminal";
import {
  clusterBackupInFile,
  findBackupIdentities,
  findClusterBackups,
  listClaimBackupsInStores,
  openNewestClusterBackup,
} from "./backups";
import type { BackupSearch, OpenedClusterBackup } from "./backups";
import { listVolumeBasePaths } from "./basePaths";
import { chooseSnapshotForRecovery, planClaimsForRecovery } from "./claimPlan";
import type { ClaimFacts, PlannedClaim } from "./claimPlan";
import { findSiteLosses, refuseRecovery, requireReplaceableCluster } from "./losses";
import type { SiteLosses, SiteSurvey } from "./losses";
import { refuseCrowdedHosts, refuseUnpushableTree } from "./readiness";
import { refuseClosedSite, refuseUnfitKeys, refuseWithoutLostCluster } from "./refusals";
import { refuseAnsweringVms, surveySite } from "./site";
import type { SiteToRecover } from "./site";

/** After this time, a volume of an abandoned recovery may have new data that matters. */
const RECORD_VALID_MS = 3 * DAY_MS;

export interface RecoveryOptions {
  /** The file of a backup of the cluster. Default: the newest one that is found. */
  backup?: string;
  identity?: string;
  lostDisk?: string[];
  newCluster?: boolean;
  skipUnreadable?: boolean;
}

export interface RecoveryPlan {
  survey: SiteSurvey;
  losses: SiteLosses;
  /** Only for a lost cluster. Without it, the cluster is made anew. */
  backup: OpenedClusterBackup | undefined;
  claims: PlannedClaim[];
  /** False if only the recovered cluster can tell where its volumes are. */
  areVolumesKnown: boolean;
  isCephLost: boolean;
  /** That of an interrupted recovery. */
  record: RecoveryRecord | undefined;
  /** The steps for the claims are those of the record. */
  continues: boolean;
  remarks: string[];
}

/** Undefined if nothing is lost. `scratch`: a private directory, which gets the backup. */
export async function planRecovery(
  context: Context,
  site: SiteToRecover,
  state: StackState | undefined,
  options: RecoveryOptions & { scratch: string },
): Promise<RecoveryPlan | undefined> {
  const { model, flags, signal } = site;
  const survey = await surveySite(context, site, state);
  const losses = findSiteLosses(survey, options.lostDisk ?? []);
  const record = await readRecoveryRecord(context);
  const hasApi = survey.members.some(({ answers }) => answers);
  const objects = hasApi ? context.pool.cluster().objects(context) : undefined;
  const live = objects && (await listPersistentVolumes(objects));
  const liveVolumes = live && (await surveyAppVolumes(context, model, survey, losses, live));
  const isIntact =
    record === undefined &&
    !hasLostMachines(survey, losses) &&
    survey.recorded !== undefined &&
    !liveVolumes?.some(({ data }) => data === "gone");
  refuseClosedSite(model, isIntact);
  if (!losses.isClusterLost && record === undefined) {
    refuseWithoutLostCluster(model, options, isIntact && !hasApi);
  }
  if (isIntact) return undefined;
  if (losses.isClusterLost) requireReplaceableCluster(survey);
  await refuseAnsweringVms(context, model, survey, losses);
  await refuseCrowdedHosts(context, model, losses);

  const tree = model.gitOps?.tree && (await readTreeOffline(model.gitOps, model, flags));
  await refuseUnpushableTree(model, tree);
  const search: BackupSearch = {
    objects: tree?.read.objects ?? [],
    scratch: options.scratch,
    signal,
    skipsUnreadable: options.skipUnreadable === true,
    remarks: [],
  };
  const backup =
    losses.isClusterLost && options.newCluster !== true
      ? await chooseClusterBackup(context, model, survey, search, {
          ...options,
          ageKey: tree?.ageKey,
        })
      : undefined;
  const isNew = losses.isClusterLost && backup === undefined;
  refuseUnfitKeys(model, losses, isNew);
  // Only for its errors. The caller shows the progress.
  const quiet: Terminal = { ...site.terminal, note: () => undefined, during: (_, work) => work() };
  await evaluateFlake(quiet, flags.directory, model);
  const saved = isNew ? [] : backup?.verified.volumes;
  const volumes =
    liveVolumes ?? (saved && (await surveyAppVolumes(context, model, survey, losses, saved)));
  const scheduled = objects && (await listBackupSchedules(objects));
  // Until the machines are back, no claim has a new volume. So a fresh plan is the better one.
  const isRecent = Date.now() - Date.parse(record?.since ?? "") < RECORD_VALID_MS;
  const continues = isRecent && !hasLostMachines(survey, losses);
  const steps = record?.claims ?? [];
  const lostVms = vmsWithoutDisks(survey, losses);
  const seedValues = tree?.seeds.flatMap(({ releases }) =>
    releases.map(({ release }) => release.values),
  );
  const claims = await planClaims(context, search, {
    volumes,
    knownUntil: hasApi ? Infinity : ((saved && backup?.verified.made.getTime()) ?? 0),
    scheduled: scheduled?.map(({ namespace }) => namespace) ?? [],
    begun: continues ? steps : [],
    abandoned: continues ? [] : steps,
    lostVms,
    hasSurvivingWorker: survey.members.some(
      ({ name, role }) => isWorker(role) && !lostVms.includes(name),
    ),
    basePaths: await listVolumeBasePaths(seedValues ?? [], search.objects),
  });
  return {
    survey,
    losses,
    backup,
    claims,
    areVolumesKnown: volumes !== undefined || model.cluster === undefined,
    isCephLost: hasLostCeph(model, lostVms),
    // The consent to Flux's deletions ends with the validity of the record.
    record: record && { ...record, isClusterReplaced: isRecent && record.isClusterReplaced },
    continues,
    remarks: [...new Set(search.remarks)],
  };
}

function hasLostMachines({ recorded }: SiteSurvey, losses: SiteLosses): boolean {
  const { gone, reinstalled, newVms, isClusterLost } = losses;
  // An older state can lack the host on which a VM was lost.
  const hasMoved = newVms.some(({ name, host }) => (recorded?.vms[name] ?? host) !== host);
  return isClusterLost || hasMoved || gone.length + reinstalled.length > 0;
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

/** An OSD needs a volume without a file system. */
function hasLostCeph({ gitOps, vms }: SiteModel, lost: readonly string[]): boolean {
  if (!gitOps?.seeds.some(({ name }) => name === "rookCeph")) return false;
  const withOsds = vms.filter(({ volumes }) => volumes.some(({ fsType }) => fsType === "none"));
  return withOsds.length > 0 && withOsds.every(({ name }) => lost.includes(name));
}

/** Without the claim of Gitea: `up` gives it a new volume, and pushes the tree again. */
async function surveyAppVolumes(
  context: Context,
  model: SiteModel,
  survey: SiteSurvey,
  losses: SiteLosses,
  volumes: readonly PersistentVolume[],
): Promise<SurveyedVolume[]> {
  const vms = vmsWithoutDisks(survey, losses);
  const hasGitea = model.gitOps?.seeds.some(({ name }) => name === "gitea") === true;
  const ofApps = volumes.filter(({ spec }) => !hasGitea || spec.claimRef.name !== GITEA_CLAIM);
  const hasApi = survey.members.some(({ answers }) => answers);
  return surveyVolumes(context, ofApps, { vms, hasApi, isCephLost: hasLostCeph(model, vms) });
}

async function chooseClusterBackup(
  context: Context,
  { cluster }: SiteModel,
  { members, recorded }: SiteSurvey,
  search: BackupSearch,
  options: RecoveryOptions & { ageKey: string | undefined },
): Promise<OpenedClusterBackup | undefined> {
  const { backup: file, ageKey, identity } = options;
  const stated = cluster?.caFingerprint && withFingerprintColons(cluster.caFingerprint);
  const ofSurvivor = members.find(({ caFingerprint }) => caFingerprint)?.caFingerprint;
  const wanted = {
    name: cluster?.name ?? "",
    caFingerprint: ofSurvivor ?? stated ?? recorded?.caFingerprint,
    identities: findBackupIdentities(search.scratch, ageKey, identity),
  };
  const sources = file ? [clusterBackupInFile(file)] : await findClusterBackups(context, search);
  const found = await openNewestClusterBackup(sources, wanted, search);
  if (found !== undefined || sources.length === 0) return found;
  refuseRecovery(
    [...new Set(search.remarks), "no backup of this cluster is usable"].join("\n"),
    "If you have another one, add: --backup FILE\n  " +
      (ofSurvivor ? "" : "To restore a cluster with another CA, set cluster.caFingerprint.\n  ") +
      "For a new cluster from Git, add: --new-cluster",
  );
}

interface KnownClaims extends Pick<ClaimFacts, "begun" | "abandoned" | "hasSurvivingWorker"> {
  volumes: SurveyedVolume[] | undefined;
  knownUntil: number;
  /** The namespaces that have a schedule in the running cluster. */
  scheduled: string[];
  lostVms: string[];
  basePaths: string[];
}

async function planClaims(
  context: Context,
  search: BackupSearch,
  { volumes, knownUntil, scheduled, lostVms, basePaths, ...facts }: KnownClaims,
): Promise<PlannedClaim[]> {
  const needsBackups = knownUntil < Infinity || volumes?.some(({ data }) => data === "gone");
  const { snapshots, opened, unopened } = await listClaimBackupsInStores(
    needsBackups ? search : { ...search, objects: [] },
  );
  const unknownVolumes = [...snapshots.values()]
    .flatMap((all) => chooseSnapshotForRecovery(all)?.receipt?.volume ?? [])
    .filter(
      (volume) => /^pvc-[\w-]+$/.test(volume) && !volumes?.some(({ name }) => name === volume),
    );
  return planClaimsForRecovery({
    volumes,
    knownUntil,
    stated: search.objects.filter(({ kind }) => kind === "PersistentVolumeClaim").map(pvcTitle),
    snapshots,
    opened,
    unopened: [...unopened, ...scheduled.filter((namespace) => !opened.includes(namespace))],
    directories: await findVolumeDirectories(
      context,
      unknownVolumes,
      volumes ?? [],
      lostVms,
      basePaths,
    ),
    ...facts,
  });
}
