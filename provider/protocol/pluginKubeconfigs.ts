/**
 * Removes the kubeconfigs that the plugin `kubernetes` leaves behind. At each start it writes the
 * admin's kubeconfig to TMPDIR, for Helm charts, and never deletes that file.
 */
import { X509Certificate } from "node:crypto";
import { lstatSync, readFileSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ifPossible } from "../../contract/errors";

/** Go adds a random number of 32 bits to the name. */
const NAME = /^kubeconfig\d{4,10}$/;
/** How the plugin begins the file. A kubeconfig that a user has saved from the stack differs. */
const HEAD = /^apiVersion: v1\nclusters:\n- cluster:\n {4}certificate-authority-data: (\S+)\n/;

/** Removes this user's files for the clusters with these CAs, also those of a killed run. */
export function removePluginKubeconfigs(
  caFingerprints: readonly string[],
  directory: string = tmpdir(),
): void {
  if (caFingerprints.length === 0) return;
  const names = ifPossible(() => readdirSync(directory)) ?? [];
  for (const name of names.filter((one) => NAME.test(one))) {
    const path = join(directory, name);
    const ca = ifPossible(() => caOf(path));
    if (ca !== undefined && caFingerprints.includes(ca)) rmSync(path, { force: true });
  }
}

/** The fingerprint of the CA, if the plugin has written the file for this user. */
function caOf(path: string): string | undefined {
  const status = lstatSync(path);
  if (!status.isFile() || status.uid !== process.getuid?.()) return undefined;
  const [, ca] = HEAD.exec(readFileSync(path, "utf8")) ?? [];
  return ca && new X509Certificate(Buffer.from(ca, "base64")).fingerprint256;
}
