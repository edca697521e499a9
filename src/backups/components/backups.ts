/**
 * The backups in the bucket of a site. `backup setup` writes their secrets into the configuration
 * of the stack: `BACKUP_SECRETS` of backups/contract/backups.ts.
 */
import { BACKUP_SECRETS, SITE_REPOSITORY_END, toResticCredentials } from "../contract/backups";
import { ownCommand } from "../../contract/commands";
import { recoverabilityInput } from "../../contract/lifetime";
import { list } from "../../contract/plural";
import type { ResourceInputs } from "../../contract/resources";
import { stopsApi } from "../../contract/stoppedCluster";
import { ageRecipientsOf } from "../../gitops/decryption";
import { withClusterFingerprint } from "../contract/bucket";
import { clusterBackupRecipients } from "../site/recipients";
import { listStoppedMembers } from "../site/stoppedMembers";
import { giteaPvcInSite } from "../../pvcs/site/giteaPvc";
import type { BucketModel, SiteModel } from "../../site/model";
import { siteTraits } from "../../site/traits";
import type { Cluster } from "../../../components/cluster";
import type { ProviderArgs } from "../../../components/resources";
import { resourceClass } from "../../../components/sdk/managed";
import type { ResourceArgs } from "../../../components/sdk/managed";
import * as pulumi from "../../../components/sdk/pulumi";
import { registerSiteBackup } from "./siteBackup";

/** What the workers need for the backups of PVCs. */
class Backups extends resourceClass("Backups")<ResourceArgs<ResourceInputs<"Backups">>> {}

/** Adds the stack's `ageKey` to the default recipients, so that the passphrase opens a backup. */
export function withStackRecipients(model: SiteModel): SiteModel {
  const { cluster } = model;
  if (cluster?.backup?.recipients.length !== 0 || !siteTraits(model).isRecoverable) return model;
  const own = ageRecipientsOf(new pulumi.Config().get("ageKey") ?? "");
  const backup = { ...cluster.backup, recipients: [...clusterBackupRecipients(model), ...own] };
  return { ...model, cluster: { ...cluster, backup } };
}

/** Throws a RunError if the site has a bucket, and lacks what `backup setup` writes with it. */
export function requireBackupSetup(model: SiteModel): void {
  const { isRecoverable } = siteTraits(model);
  const { bucket, recipients = [] } = model.cluster?.backup ?? {};
  if (bucket === undefined) return;
  const { password, accessKey, secretKey } = BACKUP_SECRETS;
  const required = bucket.address.startsWith("s3:") ? [password, accessKey, secretKey] : [password];
  const config = new pulumi.Config();
  const missing: string[] = required.filter((name) => config.getSecret(name) === undefined);
  if (isRecoverable && recipients.length === 0) missing.push("cluster.backup.recipients");
  // After a change of the key, the passphrase would no longer open the cluster's backups.
  const own = isRecoverable ? ageRecipientsOf(config.get("ageKey") ?? "") : [];
  if (recipients.length > 0 && own.length > 0 && !own.some((one) => recipients.includes(one))) {
    missing.push("its ageKey in cluster.backup.recipients");
  }
  if (missing.length === 0) return;
  throw new pulumi.RunError(
    `the site has cluster.backup.bucket, but the stack lacks ${list(missing)}; ` +
      `run: ${ownCommand("backup setup")}`,
  );
}

function bucketArgs({ region, ca, appendOnly, retention }: BucketModel) {
  const config = new pulumi.Config();
  return {
    region,
    ca,
    password: config.requireSecret(BACKUP_SECRETS.password),
    accessKey: config.get(BACKUP_SECRETS.accessKey),
    secretKey: config.getSecret(BACKUP_SECRETS.secretKey),
    retention: appendOnly ? undefined : retention,
  };
}

const repositoryOfStack = ({ address }: BucketModel): string =>
  `${address}/${pulumi.getProject()}.${pulumi.getStack()}`;

/** Where the provider looks for the backups of an earlier cluster, and for the marks of VMs. */
export function earlierBackupsArgs(
  model: SiteModel,
): Pick<ProviderArgs, "backupRepository" | "backupCredentials"> {
  if (!siteTraits(model).isRecoverable) return {};
  const bucket = model.cluster?.backup?.bucket;
  if (bucket === undefined) return {};
  const backupRepository = repositoryOfStack(bucket);
  const { password, accessKey, secretKey } = bucketArgs(bucket);
  const backupCredentials = pulumi
    .output({ password, accessKey, secretKey })
    .apply((secrets) => JSON.stringify(toResticCredentials(backupRepository, secrets, bucket)));
  return { backupRepository, backupCredentials };
}

function listReachableMembers({ vms, hypervisors }: SiteModel): string[] {
  const open = hypervisors.filter((one) => !one.maintenance && !one.forget).map(({ name }) => name);
  return vms
    .filter(({ role, hypervisor }) => role !== undefined && open.includes(hypervisor))
    .map(({ name, hypervisor }) => `${hypervisor}/${name}`)
    .sort();
}

/** An imported worker lacks our units. */
const listWatchedWorkers = ({ vms }: SiteModel): string[] =>
  vms.filter((vm) => vm.role?.includes("worker") && !vm.import).map(({ hostName }) => hostName);

/** Returns the resource, unless the site has no bucket or is not recoverable. */
export function registerBackups(
  model: SiteModel,
  { resource }: Cluster,
  after: pulumi.Input<pulumi.Resource>[],
  options: pulumi.CustomResourceOptions,
): pulumi.Resource | undefined {
  const { cluster } = model;
  const bucket = cluster?.backup?.bucket;
  if (cluster?.backup === undefined || bucket === undefined) return undefined;
  const { caFingerprint } = resource;
  const { isRecoverable } = siteTraits(model);
  const ofStack = repositoryOfStack(bucket);
  const access = bucketArgs(bucket);
  const backups = new Backups(
    "backups",
    {
      ...access,
      repository: isRecoverable
        ? ofStack
        : caFingerprint.apply((known) => withClusterFingerprint(ofStack, known)),
      cluster: cluster.name,
      caFingerprint,
      ...recoverabilityInput(isRecoverable),
      pingUrl: isRecoverable ? new pulumi.Config().getSecret(BACKUP_SECRETS.pingUrl) : undefined,
      pvcSchedule: bucket.pvcSchedule,
      checkSchedule: bucket.checkSchedule,
      checkDays: bucket.checkDays,
      clusterSchedule: cluster.backup.schedule,
      excludedNamespaces: bucket.excludeNamespaces,
      stoppedMembers: listStoppedMembers(model),
      watchedWorkers: listWatchedWorkers(model),
      members: listReachableMembers(model),
      giteaClaim: giteaPvcInSite(model),
    },
    {
      ...options,
      dependsOn: after,
      deletedWith: resource,
      // A stopped cluster takes no change, so its lists of members wait for the start.
      ignoreChanges: stopsApi(model.vms) ? ["stoppedMembers", "watchedWorkers", "members"] : [],
    },
  );
  if (!isRecoverable) return undefined;
  const repository = ofStack + SITE_REPOSITORY_END;
  registerSiteBackup(model, { ...access, repository }, { ...options, dependsOn: backups });
  return backups;
}
