/** The encrypted files of the backups: the credentials of the store, and the owner's URL. */
import { existsSync, readFileSync } from "node:fs";
import { runProgram } from "../../../base/process";
import { shownPath } from "../../../base/project";
import { PROGRAMS } from "../../../gitops/tree/commands";
import { parseGoYaml } from "../../../gitops/tree/goYaml";
import { mapAt, textMapAt } from "../../../gitops/tree/json";
import { decrypt } from "../../../gitops/tree/sops";
import { backupFilePaths } from "../../../site/gitops/backups";
import type { GitOpsTreeModel } from "../../../site/gitops/model";
import { readConfigValue } from "../../pulumi/config";
import { failUsage } from "../../terminal/errors";
import type { StackFlags } from "../../terminal/target";
import { WITHOUT_SUBSTITUTION } from "./manifests";

export const PING_VARIABLE = "BACKUP_PING_URL";

/** Encrypts by the rules of the tree's .sops.yaml. The plain text is never in a file. */
export async function encryptBackupSecret(
  tree: GitOpsTreeModel,
  file: string,
  names: { name: string; namespace?: string },
  stringData: Record<string, string>,
): Promise<string> {
  const metadata = { ...names, annotations: WITHOUT_SUBSTITUTION };
  const input = JSON.stringify({ apiVersion: "v1", kind: "Secret", metadata, stringData });
  const options = [
    "--encrypt",
    "--encrypted-regex=^(data|stringData)$",
    `--filename-override=${file}`,
  ];
  // sops cannot open the socket that Node gives a child as its input. `cat` makes it a pipe.
  const args = ["-c", 'cat | sops "$@" /dev/stdin', "sh", ...options];
  const { code, stdout, stderr } = await runProgram("sh", args, { cwd: tree.directory, input });
  if (code === 0) return stdout;
  failUsage(
    `sops cannot encrypt the credentials: ${stderr.trim()}`,
    `This needs sops 3.9 or newer, and a rule in .sops.yaml for ${shownPath(file)}.`,
  );
}

/** The entries of an encrypted Secret. The stack's `ageKey` opens it. */
export async function decryptBackupSecret(
  flags: StackFlags,
  file: string,
): Promise<Record<string, string>> {
  const sops = { run: PROGRAMS.command, ageKey: await readConfigValue(flags, "ageKey") };
  const secret = await decrypt(sops, mapAt(parseGoYaml(readFileSync(file, "utf8"))));
  return textMapAt(secret, "stringData");
}

/** Undefined if the variable is not set. An error never repeats the URL. */
export function readPingUrl(env: NodeJS.ProcessEnv): string | undefined {
  const url = env[PING_VARIABLE];
  if (!url) return undefined;
  if (/^https?:\/\/[^\s"\\]+$/.test(url) && URL.canParse(url)) return url;
  failUsage(
    `${PING_VARIABLE} is not a valid URL`,
    "Copy it from your monitor. It begins with https:// or http://, and has no spaces or quotes.",
  );
}

/** Whether the tree has a URL for the stack. sops leaves the names of entries readable. */
export function hasPingUrl(tree: GitOpsTreeModel, ofStack: string): boolean {
  const { ping } = backupFilePaths(tree);
  if (!existsSync(ping)) return false;
  return ofStack in mapAt(parseGoYaml(readFileSync(ping, "utf8")), "stringData");
}

/** The file with the URL of this stack, beside those of others. Undefined if it has it already. */
export async function renewPingSecret(
  flags: StackFlags,
  tree: GitOpsTreeModel,
  ofStack: string,
  url: string,
): Promise<string | undefined> {
  const { ping } = backupFilePaths(tree);
  const urls = existsSync(ping) ? await decryptBackupSecret(flags, ping) : {};
  if (urls[ofStack] === url) return undefined;
  const names = { name: "backup-ping", namespace: "k8up" };
  return encryptBackupSecret(tree, ping, names, { ...urls, [ofStack]: url });
}
