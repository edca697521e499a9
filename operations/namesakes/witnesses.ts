/** Lists the backups of the cluster for what they tell about the VMs of the site. */
import type { Context } from "../../provider/lifecycle/resource";
import type { ClusterBackupName } from "../backups/cluster/lines";
import { findClusterBackups } from "../backups/cluster/search";
import type { SiteAccess } from "../stack/siteHosts";
import { readTreeOffline } from "../stack/tree";

/**
 * What cannot be listed tells nothing. A later step refuses it, if it needs these backups.
 * `scratch`: a private directory.
 */
export async function listBackupsAsWitnesses(
  context: Context,
  { model, flags, signal }: SiteAccess,
  scratch: string,
): Promise<ClusterBackupName[]> {
  if (model.cluster === undefined) return [];
  const tree = model.gitOps?.tree && (await readTreeOffline(model.gitOps, model, flags));
  const objects = tree?.read.objects ?? [];
  return findClusterBackups(context, {
    objects,
    scratch,
    signal,
    skipsUnreadable: true,
    remarks: [],
  });
}
