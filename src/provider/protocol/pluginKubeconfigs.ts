/**
 * Removes the kubeconfigs that the plugin `kubernetes` leaves behind. At each start it writes the
 * admin's kubeconfig to TMPDIR, for Helm charts, and never deletes that file.
 *
 * A user's script can have a file with the same kind of name and format. So a file goes only if it
 * was written during this run, and has nothing but our login to a cluster of this run.
 */
import { lstatSync, readFileSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parentStartMs } from "../../base/processStatus";
import { parseCertificate } from "../../clients/host/facts/k0sFacts";
import { clusterOfOwnKubeconfig } from "../../clients/k0s/kubeconfig";
import { unlessThrown } from "../../contract/errors";

/** Go adds a random number of 32 bits to the name. */
const NAME = /^kubeconfig\d{4,10}$/;
/** How the plugin begins the file. A kubeconfig that a user has saved from the stack differs. */
const HEAD = /^apiVersion: v1\nclusters:\n- cluster:\n {4}certificate-authority-data: (\S+)\n/;

/**
 * Removes the plugin's files for the clusters, each given by its name or by the fingerprint of its
 * CA. `sinceMs`: the start of the run. The engine is the parent of the provider.
 */
export function removePluginKubeconfigs(
  clusters: readonly string[],
  directory: string = tmpdir(),
  sinceMs: number = parentStartMs(),
): void {
  if (clusters.length === 0) return;
  const names = unlessThrown(() => readdirSync(directory)) ?? [];
  for (const name of names.filter((one) => NAME.test(one))) {
    const path = join(directory, name);
    unlessThrown(() => {
      if (isLeftByPlugin(path, clusters, sinceMs)) rmSync(path);
    });
  }
}

function isLeftByPlugin(path: string, clusters: readonly string[], sinceMs: number): boolean {
  const status = lstatSync(path);
  if (!status.isFile() || status.uid !== process.getuid?.()) return false;
  // Some file systems have no time of birth.
  if ((status.birthtimeMs || status.mtimeMs) < sinceMs) return false;
  const text = readFileSync(path, "utf8");
  const name = clusterOfOwnKubeconfig(text);
  const ca = parseCertificate(HEAD.exec(text)?.[1]);
  if (name === undefined || ca === undefined) return false;
  return clusters.includes(name) || clusters.includes(ca.fingerprint256);
}
