/**
 * Guards the creation of a cluster. Backups of an earlier one mean that the user may want that one
 * back, and the backups of the new one would displace them.
 */
import { z } from "zod";
import { ProviderError, errorText } from "../../../base/errors";
import { withPrivateDirectory } from "../../../base/privateDirectory";
import { findProgram } from "../../../base/programs";
import { goneHostRemedy } from "../../../base/remedies";
import { Restic } from "../../../clients/backups/restic";
import {
  BUCKET_IN_TREE,
  CLUSTER_REPOSITORY_END,
  MOVE_BUCKET_REMEDY,
} from "../../../contract/backups";
import { ownCommand } from "../../../contract/commands";
import { RECOVERY_ENV } from "../../../contract/recovery";
import type { Inputs } from "../../../contract/resources/k0sCluster";
import { listBackups } from "../../../observation/backups";
import type { Context } from "../../lifecycle/resource";
import { requireConsent } from "../shared/consent";

interface NewestBackup {
  /** `the backup NAME of an earlier one is on hv1` */
  text: string;
  id: string;
}

const credentialsSchema = z.record(z.string(), z.string());

/** Throws if there are backups and no consent, or if a place of backups cannot be read. */
export async function requireConsentToNewCluster(context: Context, wanted: Inputs): Promise<void> {
  // `recover` has searched the backups itself. A temporary cluster is never recovered.
  if (process.env[RECOVERY_ENV] || context.pool.config.cluster?.isTemporary === true) return;
  const places = await Promise.all([findOnHosts(context, wanted), findInBucket(context, wanted)]);
  const found = places.flat();
  if (found[0] === undefined) return;
  requireConsent(context, {
    topic: "new-cluster",
    what: `${wanted.name}: an up creates a new, empty cluster, but ${found[0].text}`,
    identity: found.map(({ id }) => id),
  });
}

function unreadError({ name }: Inputs, cause: string, remedy: string): ProviderError {
  const what = `${name} is not created, because an earlier cluster may have backups: ${cause}`;
  return new ProviderError("checks", what, remedy);
}

async function findOnHosts(context: Context, wanted: Inputs): Promise<NewestBackup[]> {
  // Only a cluster that the provider knows gets backups.
  if (context.pool.config.cluster === undefined) return [];
  const { backups, unread } = await listBackups(context.pool, context);
  for (const [host, why] of unread) {
    const remedy =
      context.pool.closed(host) === "in maintenance"
        ? `End the maintenance first. ${goneHostRemedy(host)}`
        : "Repeat the command when that host can be read.";
    throw unreadError(wanted, `those on ${host} are not listed: ${why}`, remedy);
  }
  return backups.slice(-1).map(({ name, hosts }) => ({
    text: `the backup ${name} of an earlier one is on ${hosts.join(", ")}`,
    id: name,
  }));
}

async function findInBucket({ signal }: Context, wanted: Inputs): Promise<NewestBackup[]> {
  const { backupRepository: repository, backupCredentials = "{}" } = wanted;
  if (repository === undefined) return [];
  if (repository === "") throw unreadError(wanted, BUCKET_IN_TREE, MOVE_BUCKET_REMEDY);
  if (findProgram("restic") === undefined) {
    const remedy = "Install restic, and repeat the command.";
    throw unreadError(wanted, "this machine cannot read the bucket", remedy);
  }
  const credentials = credentialsSchema.parse(JSON.parse(backupCredentials));
  try {
    return await withPrivateDirectory(async (scratch) => {
      const restic = new Restic({ repository, credentials }, { scratch, signal });
      return [
        ...(await findInRepository(restic.beside(CLUSTER_REPOSITORY_END), "an earlier one")),
        ...(await findInRepository(restic, "the PVCs of an earlier one")),
      ];
    });
  } catch (error) {
    if (signal.aborted) throw error;
    throw unreadError(
      wanted,
      errorText(error),
      "Repeat the command when the bucket answers. To correct its keys or its password: " +
        `${ownCommand("backup setup --no-deploy")}\n` +
        "  To start without the bucket, remove cluster.backup.bucket from the site.",
    );
  }
}

async function findInRepository(restic: Restic, subject: string): Promise<NewestBackup[]> {
  const found = await restic.probe();
  if (found.state === "missing") return [];
  if (found.state !== "open") throw new Error(`${restic.repository}: ${found.cause}`);
  const snapshots = await restic.listSnapshots();
  const text = `a backup of ${subject} is in the bucket`;
  return snapshots.slice(-1).map(({ id }) => ({ text, id }));
}
