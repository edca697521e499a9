/** Whether anybody is known to have a key that opens the backups of the cluster. */
import { readdirSync, statSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import type { ProviderConfig } from "../../base/configSchema";
import { tryReadFile } from "../../base/files";
import { parseKeyFile, readKeyFile } from "../../clients/ssh/keyFiles";
import type { SshKeyFile } from "../../clients/ssh/keyFiles";
import { pubKeyLine } from "../../clients/ssh/keyFormat";
import { unlessThrown } from "../../contract/errors";
import { xdgConfigHome } from "../../commands/terminal/passphrase";
import type { StackFlags } from "../../commands/terminal/target";
import { tryLoadSiteModel } from "../../commands/stack/site";

/**
 * Only the default recipients are in doubt, and only if they are all SSH keys: age cannot use a key
 * that is in an agent or in hardware. A key that the owner has stated may lie in a safe.
 */
export function canOpenClusterBackups(config: ProviderConfig, flags: StackFlags): boolean {
  const recipients = config.cluster?.backup?.recipients ?? [];
  if (recipients.some((one) => !one.startsWith("ssh-"))) return true;
  const lines = listPrivateKeys(config)
    .flatMap((one) => one.publicKey ?? [])
    .map(pubKeyLine);
  if (recipients.some((one) => lines.includes(`${one.split(" ", 2).join(" ")}\n`))) return true;
  return (tryLoadSiteModel(flags)?.cluster?.backup?.recipients ?? []).length > 0;
}

/** The stack's private SSH key, and those in files of this machine. */
function listPrivateKeys({ privateKey, identityFiles }: ProviderConfig): SshKeyFile[] {
  const directory = join(homedir(), ".ssh");
  const files = [
    ...(unlessThrown(() => readdirSync(directory)) ?? []).map((name) => join(directory, name)),
    ...identityFiles,
    join(xdgConfigHome(), "pulumi-microvm", "backup-key.txt"),
  ];
  const isPrivateKey = (file: string): boolean =>
    unlessThrown(() => statSync(file).isFile()) === true &&
    tryReadFile(file)?.includes("PRIVATE KEY") === true;
  return [
    ...(privateKey === undefined ? [] : [parseKeyFile("privateKey", privateKey)]),
    ...files.filter(isPrivateKey).map(readKeyFile),
  ];
}
