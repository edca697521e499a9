/** The part of `backup setup` that `init` does, so that the first `up` ends with backups. */
import { readStackSettings } from "../../../base/stackSettings";
import { toResticCredentials } from "../../contract/backups";
import { PING_VARIABLE } from "../../contract/firstBackups";
import type { SiteModel } from "../../../site/model";
import { siteTraits } from "../../../site/traits";
import { setStackSecret } from "../../../commands/pulumi/config";
import { noClusterError } from "../../../commands/stack/cluster";
import { ask, askForSecret } from "../../../commands/terminal/question";
import type { Terminal } from "../../../commands/terminal/terminal";
import type { InitArgs } from "../../../commands/setup/init/request";
import { tryBucket } from "./bucket";
import { loginVariables, makePassword, withExportedSecrets } from "./secrets";
import {
  makeAgeKey,
  parseBucketAddress,
  planBackupSetUp,
  refuseTrivialPassphrase,
  storeBackupSetUp,
} from "./settings";

export interface NewBucket {
  address: string;
  /** The variables of `backup setup`, with the user's answers. No other process gets them. */
  env: NodeJS.ProcessEnv;
}

const REMEDY = "Pass --bucket ADDRESS, or --yes.";

/** From `--bucket`, or from the user. Refuses wrong keys of a new site, and writes nothing. */
export async function chooseNewBucket(
  terminal: Terminal,
  request: InitArgs,
  model: SiteModel,
): Promise<NewBucket | undefined> {
  const { flags, site, project, shortStack } = request;
  const asks = process.stdin.isTTY && flags.yes !== true;
  const given =
    flags.bucket ?? (asks && lacksBucket(request, model) ? await askAddress(terminal) : "");
  if (given === "" && flags.bucket === undefined) return undefined;
  if (model.cluster === undefined) throw noClusterError();
  const address = parseBucketAddress(given);
  const env = asks ? await askSecrets(terminal, address) : process.env;
  // The stack of an existing site may have the keys and the password, so they are tried later.
  if (site === undefined) {
    const { password = makePassword(), ...login } = withExportedSecrets({}, address, env);
    const region = env["BACKUP_REGION"];
    const credentials = toResticCredentials(address, { ...login, password }, { region });
    await tryBucket(terminal, { repository: `${address}/${project}.${shortStack}`, credentials });
  }
  return { address, env };
}

/** An imported VM makes no backups, and a site that is never recovered rarely needs them. */
function lacksBucket({ flags }: InitArgs, site: SiteModel): boolean {
  const { cluster } = site;
  if (flags.add === true || flags.fromInventory !== undefined) return false;
  if (!siteTraits(site).isRecoverable) return false;
  return cluster !== undefined && cluster.backup?.bucket === undefined;
}

function askAddress(terminal: Terminal): Promise<string> {
  terminal.print(
    "\nBackups need a bucket away from your hosts: s3:https://HOST/BUCKET, or rest:https://HOST " +
      "for restic's server. Without one, nothing backs up your apps' data.",
  );
  return ask("The address of the bucket, or Enter for none: ", REMEDY);
}

/** Asks for each variable that is not exported. */
async function askSecrets(terminal: Terminal, address: string): Promise<NodeJS.ProcessEnv> {
  const env = { ...process.env };
  const [user, password] = loginVariables(address);
  const isS3 = address.startsWith("s3:");
  env[user] ||= await ask(isS3 ? "Its access key: " : "Its user, or Enter for none: ", REMEDY);
  if (env[user] !== "") {
    env[password] ||= await askForSecret(isS3 ? "Its secret key: " : "Its password: ", REMEDY);
  }
  if (!env[PING_VARIABLE]) {
    terminal.print(
      "A daily check calls the URL of a monitor, such as Uptime Kuma, while the backups are " +
        "good. Without one, nobody is told if they fail.",
    );
    env[PING_VARIABLE] = await askForSecret("The URL of the monitor, or Enter for none: ", REMEDY);
  }
  return env;
}

/** Gives the stack a key that opens the backups of its cluster, and stores the bucket. */
export async function storeNewBackups(
  terminal: Terminal,
  request: InitArgs,
  model: SiteModel,
  bucket: NewBucket | undefined,
): Promise<void> {
  const { directory, shortStack, siteFile } = request;
  if (bucket === undefined) {
    const hasKey = readStackSettings(request).keys.includes("ageKey");
    const key = hasKey ? undefined : await makeAgeKey(model);
    if (key !== undefined) await setStackSecret(request, "ageKey", key);
    return;
  }
  const stackSite = { file: siteFile, stack: shortStack, project: directory };
  const plan = await planBackupSetUp(request, stackSite, model, bucket.address, bucket.env);
  refuseTrivialPassphrase(request);
  if (request.site !== undefined) await tryBucket(terminal, plan);
  await storeBackupSetUp(request, siteFile, plan);
}
