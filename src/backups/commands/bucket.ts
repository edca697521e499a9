/** Reads the bucket with restic on this machine, for all commands that choose a backup. */
import { join } from "node:path";
import { cacheDirectory } from "../../base/cache";
import { sha256 } from "../../base/hash";
import { findProgram } from "../../base/programs";
import type { StoredSnapshot } from "../rules/receipts";
import { Restic } from "../clients/restic";
import type { BucketAccess, ResticPlace } from "../clients/restic";
import {
  BACKUP_SECRETS,
  BUCKET_IN_TREE,
  MOVE_BUCKET_REMEDY,
  toResticCredentials,
} from "../contract/backups";
import { ownCommand } from "../../contract/commands";
import { isRecoverable } from "../../contract/lifetime";
import { findK8upFiles } from "../gitops/k8up";
import type { SiteModel } from "../../site/model";
import { stackRepository } from "../../site/stack";
import { siteTraits } from "../../site/traits";
import { stackSecrets } from "../../commands/pulumi/config";
import { isResource, selectResources } from "../../commands/pulumi/resources";
import { CliError, EXIT } from "../../commands/terminal/errors";
import { installRemedy } from "../../commands/terminal/programs";
import { bareStackName } from "../../commands/terminal/target";
import type { StackFlags } from "../../commands/terminal/target";
import type { Terminal } from "../../commands/terminal/terminal";
import { readSiteQuietly, tryFindStackSite } from "../../commands/stack/site";
import { withRevealedSecrets } from "../../commands/stack/stack";
import type { StackState } from "../../commands/stack/state";

const SET_UP = ownCommand("backup setup --no-deploy");
const SECRETS_REMEDY = `Export the bucket's keys and BACKUP_PASSWORD, and run: ${SET_UP}`;

export interface BucketSite extends ResticPlace {
  model: SiteModel;
  flags: StackFlags;
}

export interface OpenRepository {
  restic: Restic;
  exists: boolean;
  snapshots: StoredSnapshot[];
}

/**
 * Lists a repository of the stack. `end` follows the address of that of the PVCs. Undefined if the
 * site has no bucket.
 */
export async function openRepository(
  site: BucketSite,
  end = "",
): Promise<OpenRepository | undefined> {
  const access = await readBucketAccess(site);
  return access && openRepositoryAt(access, site, end);
}

/** It keeps its cache, without which a large bucket takes ten times as long to list. */
export function openLocalRestic(access: BucketAccess, place: ResticPlace): Restic {
  if (findProgram("restic") === undefined) {
    throw new CliError("restic is not on PATH", EXIT.failed, installRemedy("restic"));
  }
  // A copy of a repository has the same ID, by which restic names its cache.
  const cache = join(cacheDirectory("restic"), sha256(access.repository).slice(0, 16));
  return new Restic(access, { cache, ...place });
}

export async function openRepositoryAt(
  access: BucketAccess,
  place: ResticPlace,
  end: string,
): Promise<OpenRepository> {
  const restic = openLocalRestic(access, place).beside(end);
  // Only the probe has a time limit. Each takes half a second to derive the key, so they overlap.
  const cancel = new AbortController();
  const listing = restic.until(cancel.signal).listSnapshots();
  listing.catch(() => undefined);
  const found = await restic.probe();
  if (found.state === "open") return { restic, exists: true, snapshots: await listing };
  cancel.abort();
  if (found.state === "missing") return { restic, exists: false, snapshots: [] };
  const remedy = found.state === "unreachable" ? undefined : SECRETS_REMEDY;
  throw new CliError(`${restic.repository} cannot be read: ${found.cause}`, EXIT.failed, remedy);
}

/**
 * Prefers the state, because a program may build its site without a file. Until the next `up`, only
 * the site file knows of a new bucket.
 */
export async function findStackBucket(
  terminal: Terminal,
  flags: StackFlags,
  { config, declared }: StackState,
): Promise<BucketAccess | undefined> {
  const { backupRepository: repository, backupCredentials: credentials = {} } = config;
  if (repository) return { repository, credentials };
  if (declared === undefined || tryFindStackSite(flags) !== undefined) {
    return readBucketAccess({ model: await readSiteQuietly(terminal, flags), flags });
  }
  if (repository === "") throw new Error(BUCKET_IN_TREE);
  return undefined;
}

/** An unrecoverable cluster names its repository after its CA, which only the state has. */
export function findRecordedBucket({ resources }: StackState): BucketAccess | undefined {
  const backups = withRevealedSecrets(resources.filter((one) => isResource(one, "Backups")));
  const inputs = selectResources(backups, "Backups")[0]?.inputs;
  const repository = isRecoverable(inputs) ? undefined : inputs?.repository;
  if (inputs === undefined || repository === undefined) return undefined;
  return { repository, credentials: toResticCredentials(repository, inputs, inputs) };
}

/** Undefined if the site has no bucket. */
export async function readBucketAccess({
  model,
  flags,
}: Pick<BucketSite, "model" | "flags">): Promise<BucketAccess | undefined> {
  if (!siteTraits(model).isRecoverable) return undefined;
  const bucket = model.cluster?.backup?.bucket;
  if (bucket === undefined && findK8upFiles(model.gitOps)) {
    throw new CliError(BUCKET_IN_TREE, EXIT.failed, MOVE_BUCKET_REMEDY);
  }
  if (bucket === undefined) return undefined;
  const stated = await stackSecrets(flags);
  const secrets = {
    password: stated.get(BACKUP_SECRETS.password),
    accessKey: stated.get(BACKUP_SECRETS.accessKey),
    secretKey: stated.get(BACKUP_SECRETS.secretKey),
  };
  if (secrets.password === undefined) {
    const what = `the stack lacks the secret ${BACKUP_SECRETS.password}`;
    throw new CliError(what, EXIT.failed, SECRETS_REMEDY);
  }
  const stack = { file: "", project: flags.directory, stack: bareStackName(flags.stack) };
  const repository = stackRepository(bucket.address, stack);
  return { repository, credentials: toResticCredentials(repository, secrets, bucket) };
}
