/** Reads the bucket from this machine, by the site's address and the stack's secrets. */
import { findProgram } from "../../../base/programs";
import type { StoredSnapshot } from "../../../clients/backups/receipts";
import { Restic } from "../../../clients/backups/restic";
import type { BucketAccess, ResticPlace } from "../../../clients/backups/restic";
import {
  BACKUP_SECRETS,
  BUCKET_IN_TREE,
  MOVE_BUCKET_REMEDY,
  toResticCredentials,
} from "../../../contract/backups";
import { ownCommand } from "../../../contract/commands";
import { hasBucketOnlyInTree } from "../../../site/gitops/backups";
import type { SiteModel } from "../../../site/model";
import { stackRepository } from "../../../site/stack";
import { stackSecrets } from "../../pulumi/config";
import { CliError, EXIT } from "../../terminal/errors";
import { installRemedy } from "../../terminal/programs";
import { bareStackName } from "../../terminal/target";
import type { StackFlags } from "../../terminal/target";

const SET_UP = ownCommand("backup setup --no-deploy");
const SECRETS_REMEDY = `Export the bucket's keys and BACKUP_PASSWORD, and run: ${SET_UP}`;

export interface BucketSite extends ResticPlace {
  model: SiteModel;
  flags: StackFlags;
}

export interface OpenRepository {
  restic: Restic;
  /** Empty if the repository does not exist. */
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

export async function openRepositoryAt(
  access: BucketAccess,
  place: ResticPlace,
  end: string,
): Promise<OpenRepository> {
  if (findProgram("restic") === undefined) {
    throw new CliError("restic is not on PATH", EXIT.failed, installRemedy("restic"));
  }
  const restic = new Restic(access, place).beside(end);
  const found = await restic.probe();
  if (found.state === "open") return { restic, snapshots: await restic.listSnapshots() };
  if (found.state === "missing") return { restic, snapshots: [] };
  const remedy = found.state === "unreachable" ? undefined : SECRETS_REMEDY;
  throw new CliError(`${restic.repository} cannot be read: ${found.cause}`, EXIT.failed, remedy);
}

/** Undefined if the site has no bucket. */
export async function readBucketAccess({
  model,
  flags,
}: Pick<BucketSite, "model" | "flags">): Promise<BucketAccess | undefined> {
  // A temporary cluster is made anew, and never recovered.
  if (model.copies !== undefined) return undefined;
  if (hasBucketOnlyInTree(model))
    throw new CliError(BUCKET_IN_TREE, EXIT.failed, MOVE_BUCKET_REMEDY);
  const bucket = model.cluster?.backup?.bucket;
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
