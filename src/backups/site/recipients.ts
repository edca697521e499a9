/** The keys for which the backups of a cluster are encrypted. Pure. */
import type { SiteModel } from "../../site/model";
import { siteTraits } from "../../site/traits";
import { AGE_SSH_TYPES } from "../../site/cluster/schema";

/**
 * The stated keys, or else those of the operators that age can use. Operators log in as root, so a
 * backup gives them nothing new. Empty if the cluster gets no backups.
 */
export function clusterBackupRecipients(site: SiteModel): string[] {
  const { cluster, operatorKeys } = site;
  const stated = cluster?.backup?.recipients;
  if (stated === undefined || stated.length > 0 || !siteTraits(site).isRecoverable)
    return stated ?? [];
  return operatorKeys.filter((key) => AGE_SSH_TYPES.some((type) => key.startsWith(`${type} `)));
}
