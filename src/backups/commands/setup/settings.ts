/** The keys of the site and the secrets of the stack that `backup setup` and `init` write. */
import { randomBytes } from "node:crypto";
import { readStackSettings } from "../../../base/stackSettings";
import { tryGit } from "../../../base/git";
import {
  TRIVIAL_PASSPHRASE,
  isTrivialPassphrase,
  readStackPassphrase,
} from "../../../base/passphrase";
import { formatAgeIdentity } from "../../../contract/age";
import { toResticCredentials } from "../../contract/backups";
import type { BucketSecrets } from "../../contract/backups";
import { pulumiCommand } from "../../../contract/commands";
import { SITE_PASSPHRASE_SECRET } from "../../contract/siteBackup";
import { ageRecipientsOf } from "../../../gitops/decryption";
import {
  BACKUP_ADDRESS_REMEDY,
  normalizeBucketAddress,
  validateBucketAddress,
} from "../../contract/bucket";
import type { BackupSiteKeys, SiteModel } from "../../../site/model";
import { stackRepository } from "../../../site/stack";
import type { StackSite } from "../../../site/stack";
import { siteTraits } from "../../../site/traits";
import { setStackSecret, stackSecrets } from "../../../commands/pulumi/config";
import { noClusterError } from "../../../commands/stack/cluster";
import { failUsage } from "../../../commands/terminal/errors";
import type { StackFlags } from "../../../commands/terminal/target";
import { readK8upSettings } from "./k8up/settings";
import {
  makePassword,
  selectBucketSecrets,
  storeBucketSecrets,
  withExportedSecrets,
} from "./secrets";
import { writeBackupSiteKeys } from "./siteKeys";

export interface BackupSetUpPlan {
  bucket: string;
  /** That of the PVCs. */
  repository: string;
  credentials: Record<string, string>;
  /** The keys that change. */
  keys: BackupSiteKeys;
  /** The secrets that the stack has, and those that it gets. */
  stored: BucketSecrets;
  secrets: BucketSecrets & { password: string };
  hasNewPassword: boolean;
  /** Only if the stack gets one. */
  newAgeKey: string | undefined;
  hasAgeKey: boolean;
  /** The stack has no passphrase, and nothing else that opens the backup of its repository. */
  lacksSitePassphrase: boolean;
  /** Whether the settings come from K8up. */
  isMove: boolean;
}

/** The command line wins over the site and the stack, and these over K8up. Changes nothing. */
export async function planBackupSetUp(
  flags: StackFlags,
  stackSite: StackSite,
  site: SiteModel,
  address: string | undefined,
  env = process.env,
): Promise<BackupSetUpPlan> {
  if (site.cluster === undefined) throw noClusterError();
  const stated = site.cluster.backup?.bucket;
  const config = await stackSecrets(flags);
  const ageKey = config.get("ageKey");
  const former = stated ? undefined : await readK8upSettings(flags, stackSite, site, ageKey);
  const bucket = chooseBucket(address, stated?.address, former?.keys.bucket);

  const stored = selectBucketSecrets(config);
  const known = former?.secrets ?? withoutForeignLogin(stored, stated?.address, bucket);
  const given = withExportedSecrets(known, bucket, env);
  const secrets = { ...given, password: given.password ?? makePassword() };

  const newAgeKey = ageKey === undefined ? await makeAgeKey(site) : undefined;
  const region = env["BACKUP_REGION"];
  const keys: BackupSiteKeys = {
    ...former?.keys,
    ...(bucket !== stated?.address && { bucket }),
    ...(region && region !== stated?.region && { region }),
    ...chooseRecipients(site, ageKey ?? newAgeKey),
  };
  return {
    bucket,
    repository: stackRepository(bucket, stackSite),
    credentials: toResticCredentials(bucket, secrets, { ...stated, ...keys }),
    keys,
    stored,
    secrets,
    hasNewPassword: given.password === undefined,
    newAgeKey,
    hasAgeKey: (ageKey ?? newAgeKey) !== undefined,
    lacksSitePassphrase:
      !readStackSettings(flags).hasPassphrase &&
      !config.has(SITE_PASSPHRASE_SECRET) &&
      siteTraits(site).isRecoverable,
    isMove: former !== undefined,
  };
}

/** The site comes last: once it has the bucket, nothing is read from K8up's files any more. */
export async function storeBackupSetUp(
  flags: StackFlags,
  siteFile: string,
  plan: BackupSetUpPlan,
): Promise<void> {
  await storeBucketSecrets(flags, plan.stored, plan.secrets);
  if (plan.newAgeKey !== undefined) await setStackSecret(flags, "ageKey", plan.newAgeKey);
  if (plan.lacksSitePassphrase) await setStackSecret(flags, SITE_PASSPHRASE_SECRET, makePassword());
  writeBackupSiteKeys(siteFile, plan.keys);
}

export function refuseTrivialPassphrase(flags: StackFlags): void {
  if (!readStackSettings(flags).hasPassphrase) return;
  if (!isTrivialPassphrase(readStackPassphrase(process.env))) return;
  failUsage(
    TRIVIAL_PASSPHRASE,
    `Change it with \`${pulumiCommand("stack change-secrets-provider", "passphrase")}\`. ` +
      "Put the new one in place of the old one, and repeat the command.",
  );
}

/** Returns the address as the site file has it. */
export function parseBucketAddress(address: string): string {
  const fault = validateBucketAddress(address);
  if (fault === undefined) return normalizeBucketAddress(address);
  failUsage(`the address ${fault.what}`, `To correct it, ${fault.remedy}.`);
}

function chooseBucket(
  address: string | undefined,
  ofSite: string | undefined,
  ofK8up: string | undefined,
): string {
  const chosen = address ?? ofSite ?? ofK8up;
  if (chosen === undefined) {
    failUsage("the site has no bucket yet", `Pass its address: ${BACKUP_ADDRESS_REMEDY}.`);
  }
  const bucket = parseBucketAddress(chosen);
  if (ofK8up === undefined || bucket === normalizeBucketAddress(ofK8up)) return bucket;
  failUsage(
    `K8up makes the backups of this site in another bucket, ${ofK8up}`,
    "Run the command without an address first. Then pass the new one.",
  );
}

/** The keys of one server must not be sent to another. */
function withoutForeignLogin(
  stored: BucketSecrets,
  before: string | undefined,
  bucket: string,
): BucketSecrets {
  const server = (address: string): string => address.split("/", 3).join("/");
  if (before === undefined || server(before) === server(bucket)) return stored;
  return { password: stored.password, pingUrl: stored.pingUrl };
}

/** Flux may have the key of an encrypted tree in another way. The stack's would replace that. */
export async function makeAgeKey(site: SiteModel): Promise<string | undefined> {
  const { gitOps } = site;
  if (!siteTraits(site).isRecoverable) return undefined;
  const mayHaveKey = gitOps?.tree
    ? (await tryGit(gitOps.tree.directory, "grep", "-lF", "ENC[AES256_GCM")) !== undefined
    : gitOps?.flux !== undefined;
  return mayHaveKey ? undefined : formatAgeIdentity(randomBytes(32));
}

/** With the stack's key among the recipients, the passphrase opens the cluster's backups. */
function chooseRecipients(site: SiteModel, ageKey = ""): BackupSiteKeys {
  if (!siteTraits(site).isRecoverable) return {};
  const present = site.cluster?.backup?.recipients ?? [];
  const recipients = [...new Set([...present, ...ageRecipientsOf(ageKey)])];
  if (recipients.length === 0) {
    failUsage(
      "the stack has no ageKey to encrypt the cluster's backups for",
      "Set cluster.backup.recipients, or give the stack the key of your tree: " +
        pulumiCommand("config set", "--secret ageKey <KEY_FILE"),
    );
  }
  const isStated =
    site.cluster?.backup?.bucket !== undefined && recipients.length === present.length;
  return isStated ? {} : { recipients };
}
