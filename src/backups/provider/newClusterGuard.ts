/**
 * Guards the creation of a cluster. Backups of an earlier one mean that the user may want that one
 * back, and the backups of the new one would displace them.
 */
import { ProviderError } from "../../base/errors";
import { goneHostRemedy } from "../../base/remedies";
import { CLUSTER_REPOSITORY_END } from "../contract/backups";
import { isRecoverable } from "../../contract/lifetime";
import type { Inputs } from "../../contract/resources/k0sCluster";
import { listBackups } from "../observation/clusterBackups";
import type { Context } from "../../provider/lifecycle/resource";
import { requireConsent } from "../../provider/resources/shared/consent";
import { listEarlierBackups } from "./earlierBackups";

interface NewestBackup {
  /** `the backup NAME of an earlier one is on hv1` */
  text: string;
  id: string;
}

/** Throws if there are backups and no consent, or if a place of backups cannot be read. */
export async function requireConsentToNewCluster(context: Context, wanted: Inputs): Promise<void> {
  // `recover` has searched the backups itself.
  if (context.run?.isRecovery || !isRecoverable(context.pool.config.cluster)) return;
  const places = await Promise.all([findOnHosts(context, wanted), findInBucket(context, wanted)]);
  const found = places.flat();
  if (found[0] === undefined) return;
  requireConsent(context, {
    topic: "new-cluster",
    what: `${wanted.name}: an up creates a new, empty cluster, but ${found[0].text}`,
    identity: found.map(({ id }) => id),
  });
}

const describeUnread = ({ name }: Inputs): string =>
  `${name} is not created, because an earlier cluster may have backups`;

async function findOnHosts(context: Context, wanted: Inputs): Promise<NewestBackup[]> {
  // Only a cluster that the provider knows gets backups.
  if (context.pool.config.cluster === undefined) return [];
  const { backups, unread } = await listBackups(context.pool, context);
  for (const [host, why] of unread) {
    const remedy =
      context.pool.closed(host) === "in maintenance"
        ? `End the maintenance first. ${goneHostRemedy(host)}`
        : "Repeat the command when that host can be read.";
    const what = `${describeUnread(wanted)}: those on ${host} are not listed: ${why}`;
    throw new ProviderError("checks", what, remedy);
  }
  return backups.slice(-1).map(({ name, hosts }) => ({
    text: `the backup ${name} of an earlier one is on ${hosts.join(", ")}`,
    id: name,
  }));
}

async function findInBucket(context: Context, wanted: Inputs): Promise<NewestBackup[]> {
  const find = async (end: string, subject: string): Promise<NewestBackup[]> => {
    const snapshots = await listEarlierBackups(context, end, {
      what: describeUnread(wanted),
      without: "To start without the bucket, remove cluster.backup.bucket from the site.",
    });
    const text = `a backup of ${subject} is in the bucket`;
    return snapshots.slice(-1).map(({ id }) => ({ text, id }));
  };
  return [
    ...(await find(CLUSTER_REPOSITORY_END, "an earlier one")),
    ...(await find("", "the PVCs of an earlier one")),
  ];
}
