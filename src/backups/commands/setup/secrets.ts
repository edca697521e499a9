/** The secrets of the backups, and the variables in which the user passes them. */
import { randomBytes } from "node:crypto";
import { readStackSettings } from "../../../base/stackSettings";
import { BACKUP_SECRETS } from "../../contract/backups";
import type { BucketSecrets } from "../../contract/backups";
import { ownCommand } from "../../../contract/commands";
import { PING_VARIABLE } from "../../contract/firstBackups";
import { list } from "../../../contract/plural";
import { readConfigValue, setStackSecret, setStackValue } from "../../../commands/pulumi/config";
import { pulumiStdout } from "../../../commands/pulumi/runner";
import { failUsage } from "../../../commands/terminal/errors";
import type { StackFlags } from "../../../commands/terminal/target";

const NAMES = ["password", "accessKey", "secretKey", "pingUrl"] as const;

export const makePassword = (): string => randomBytes(24).toString("hex");

/** Not the variables of restic: AWS_ACCESS_KEY_ID may be the key of Pulumi's state. */
export const loginVariables = (bucket: string): [string, string] =>
  bucket.startsWith("s3:")
    ? ["BACKUP_ACCESS_KEY", "BACKUP_SECRET_KEY"]
    : ["BACKUP_REST_USER", "BACKUP_REST_PASSWORD"];

/** `config`: the values of a stack's configuration. */
export const selectBucketSecrets = (config: ReadonlyMap<string, string>): BucketSecrets =>
  Object.fromEntries(NAMES.map((name) => [name, config.get(BACKUP_SECRETS[name])]));

/** Replaces each secret whose variable is set. An error never repeats a value. Pure. */
export function withExportedSecrets(
  known: BucketSecrets,
  bucket: string,
  env: NodeJS.ProcessEnv,
): BucketSecrets {
  const read = (name: string): string | undefined => (env[name] === "" ? undefined : env[name]);
  const login = loginVariables(bucket);
  const accessKey = read(login[0]) ?? known.accessKey;
  const secretKey = read(login[1]) ?? known.secretKey;
  const isAnonymous = bucket.startsWith("rest:") && (accessKey ?? secretKey) === undefined;
  if (!isAnonymous && (accessKey === undefined || secretKey === undefined)) {
    failUsage("the keys of the bucket are missing", `Export ${list(login)}.`);
  }
  const url = read(PING_VARIABLE);
  if (url !== undefined && !(/^https?:\/\/[^\s"\\]+$/.test(url) && URL.canParse(url))) {
    failUsage(
      `${PING_VARIABLE} is not a valid URL`,
      "Copy it from your monitor. It begins with https:// or http://, and has no spaces or quotes.",
    );
  }
  const password = read("BACKUP_PASSWORD") ?? known.password;
  return { password, accessKey, secretKey, pingUrl: url ?? known.pingUrl };
}

/** Writes only the differences, because each write gives a value a new encrypted text. */
export async function storeBucketSecrets(
  flags: StackFlags,
  stored: BucketSecrets,
  wanted: BucketSecrets,
): Promise<void> {
  // The access key only names a user. Earlier releases have stored it as a secret.
  const isMasked = readStackSettings(flags).secretKeys.includes(BACKUP_SECRETS.accessKey);
  for (const name of NAMES) {
    const key = BACKUP_SECRETS[name];
    const value = wanted[name];
    if (value === stored[name] && !(name === "accessKey" && isMasked)) continue;
    if (value === undefined) await pulumiStdout(flags, ["config", "rm", key]);
    else if (name === "accessKey") await setStackValue(flags, key, value);
    else await setStackSecret(flags, key, value);
  }
}

/** `pulumi-microvm pvc password` */
export async function pvcPasswordCommand(flags: StackFlags): Promise<void> {
  const password = await readConfigValue(flags, BACKUP_SECRETS.password);
  if (password === undefined) {
    const remedy = `To set the backups up, see: ${ownCommand("backup setup --help")}`;
    failUsage(`the stack has no secret ${BACKUP_SECRETS.password}`, remedy);
  }
  // The terminal would wrap a long password.
  process.stdout.write(`${password}\n`);
}
