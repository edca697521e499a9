/**
 * Gives each cluster of a copy its own repository for the backups of claims.
 *
 * The stack `dev-2` serves one holder after another, so `site.dev-2` would pass the backups on. Its
 * path also has the start of the fingerprint of its CA: `site.dev-2.9f86d081884c7d65`. Each holder
 * gets a new cluster, and a copy cannot import one. The lease has no part in the path, so a plain
 * `pulumi up` writes the same one as `copy up`.
 */
import { BACKUP_PATH_SETTING } from "../../contract/claimBackups";
import { textAt } from "../../gitops/tree/json";
import { lastOutputsOfType } from "../sdk/lastState";
import type * as pulumi from "../sdk/pulumi";

const FINGERPRINT_DIGITS = 16;

/** Without a fingerprint there is no cluster, so nothing gets the path. */
function pathForCluster(stackPath: string, caFingerprint = ""): string {
  const digits = caFingerprint.replaceAll(":", "").toLowerCase().slice(0, FINGERPRINT_DIGITS);
  return `${stackPath}.${digits || "new"}`;
}

/** The data of a copy's cluster-settings. `caFingerprint` is of the cluster that gets them. */
export function copySettingsToApply(
  settings: Record<string, string>,
  caFingerprint: pulumi.Output<string>,
): Record<string, pulumi.Input<string>> {
  const stackPath = settings[BACKUP_PATH_SETTING];
  if (stackPath === undefined) return settings;
  const path = caFingerprint.apply((known) => pathForCluster(stackPath, known));
  return { ...settings, [BACKUP_PATH_SETTING]: path };
}

/**
 * The same settings for the reader of the tree, which runs before the cluster is registered. It
 * takes the CA from the last state, so that Flux's plan shows no change of the path.
 */
export async function copySettingsToRead(
  settings: Record<string, string>,
): Promise<Record<string, string>> {
  const stackPath = settings[BACKUP_PATH_SETTING];
  if (stackPath === undefined) return settings;
  const [cluster] = await lastOutputsOfType("microvm:index:K0sCluster");
  const path = pathForCluster(stackPath, textAt(cluster, "caFingerprint"));
  return { ...settings, [BACKUP_PATH_SETTING]: path };
}
