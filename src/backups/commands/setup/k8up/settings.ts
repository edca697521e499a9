/** Reads the settings and the credentials of K8up from a tree, as keys and secrets of a site. */
import { readdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { tryReadFile } from "../../../../base/files";
import { shownPath } from "../../../../base/project";
import { CA_ENTRY } from "../../../contract/backups";
import type { BucketSecrets } from "../../../contract/backups";
import { errorText } from "../../../../contract/errors";
import { PROGRAMS } from "../../../../gitops/tree/commands";
import { dig, listAt, mapAt, textAt } from "../../../../gitops/tree/json";
import type { JsonMap } from "../../../../gitops/tree/json";
import { dataTexts, kubeKey } from "../../../../gitops/tree/objects";
import { FLUX_NAMESPACE } from "../../../../gitops/tree/pulumiObjects";
import { decrypt } from "../../../../gitops/tree/sops";
import { findK8upFiles } from "../../../gitops/k8up";
import type { BackupFilePaths } from "../../../gitops/k8up";
import type { BackupSiteKeys, SiteModel } from "../../../../site/model";
import { pvcBackupPath } from "../../../../site/stack";
import type { StackSite } from "../../../../site/stack";
import { readTreeOffline } from "../../../../commands/stack/tree";
import { failUsage } from "../../../../commands/terminal/errors";
import type { StackFlags } from "../../../../commands/terminal/target";
import { toSiteSchedule } from "./schedule";
import { findKustomizeFile, readObjects } from "./tree";

/** Undefined if the site's tree has no K8up of ours. Throws what a site cannot express. */
export async function readK8upSettings(
  flags: StackFlags,
  stackSite: StackSite,
  site: SiteModel,
  ageKey: string | undefined,
): Promise<{ keys: BackupSiteKeys; secrets: BucketSecrets } | undefined> {
  const paths = findK8upFiles(site.gitOps);
  if (paths === undefined) return undefined;
  refusePatches(paths);
  const [schedule = {}, second] = readObjects(paths.schedule).filter(isKind("Schedule"));
  if (second !== undefined) refuse(paths.schedule, "has two Schedules", "Remove one of them.");
  const bucket = readBucket(paths.schedule, schedule);
  const variables = await readVariables(paths, schedule, ageKey);
  const [pings = {}] = readObjects(paths.ping);
  const excluded = await listNamespacesLeftOut(flags, site, paths);
  const keys = {
    bucket,
    region: variables["AWS_DEFAULT_REGION"],
    ca: variables[CA_ENTRY],
    ...readTimes(paths, schedule),
    ...readRetention(paths.schedule, schedule),
    excludeNamespaces: excluded.length === 0 ? undefined : excluded,
  };
  const isS3 = bucket.startsWith("s3:");
  const secrets = {
    password: variables["RESTIC_PASSWORD"],
    accessKey: variables[isS3 ? "AWS_ACCESS_KEY_ID" : "RESTIC_REST_USERNAME"],
    secretKey: variables[isS3 ? "AWS_SECRET_ACCESS_KEY" : "RESTIC_REST_PASSWORD"],
    pingUrl: (await readEntries(paths.ping, pings, ageKey))[pvcBackupPath(stackSite)],
  };
  const stated = Object.entries(keys).filter(([, value]) => value !== undefined);
  return { keys: Object.fromEntries(stated), secrets };
}

function refuse(file: string, what: string, remedy: string): never {
  failUsage(
    `${shownPath(file)} ${what}; nothing was changed`,
    `${remedy} Commit that, and repeat the command.`,
  );
}

const isKind =
  (kind: string) =>
  (object: JsonMap): boolean =>
    object["kind"] === kind;

const isNamed =
  (name: string) =>
  (object: JsonMap): boolean =>
    kubeKey(object).name === name;

/** A site has one bucket and one time for all namespaces. */
function refusePatches(paths: BackupFilePaths): void {
  const files = [paths.list, findKustomizeFile(dirname(paths.schedule)) ?? ""];
  for (const file of files) {
    const own = readObjects(file).filter(
      (one) => textAt(one, "spec", "targetNamespace") !== "k8up",
    );
    const patches = own.flatMap((one) => [listAt(one, "patches"), listAt(one, "spec", "patches")]);
    if (!/Schedule|k8up\.io/.test(JSON.stringify(patches))) continue;
    refuse(file, "patches the Schedule", "Move the settings for all namespaces to schedule.yaml.");
  }
}

function readBucket(file: string, schedule: JsonMap): string {
  const backend = mapAt(schedule, "spec", "backend");
  const s3 = `s3:${textAt(backend, "s3", "endpoint")}/${textAt(backend, "s3", "bucket")}`;
  const rest = textAt(backend, "local", "mountPath") || `rest:${textAt(backend, "rest", "url")}`;
  const address = ("s3" in backend ? s3 : rest).replace(/\/+$/, "");
  const end = "/${CLAIM_BACKUP_PATH}";
  const hasOwn = dig(schedule, "spec", "backup", "backend") !== undefined;
  if (/^(s3|rest):http[^$]*$/.test(address.replace(end, "")) && address.endsWith(end) && !hasOwn) {
    return address.replace(end, "");
  }
  refuse(
    file,
    "has an address that a site cannot have",
    `Put the backups on S3 or a restic server. Give only spec.backend the address, with ${end} ` +
      "at its end, and no other variable.",
  );
}

/** The entries of a Secret or a ConfigMap, in plain text. */
async function readEntries(
  file: string,
  object: JsonMap,
  ageKey: string | undefined,
): Promise<Record<string, string>> {
  if (!("sops" in object)) return dataTexts(object);
  const plain = await decrypt({ run: PROGRAMS.command, ageKey }, object).catch((error: unknown) =>
    failUsage(
      `${shownPath(file)} cannot be decrypted: ${errorText(error)}`,
      "This requires sops, and the key of the tree: as the stack's ageKey, or where sops finds it.",
    ),
  );
  return dataTexts(plain);
}

/**
 * The variables of restic. The ConfigMap `backup-store` says where each one is, in lines such as
 * `RESTIC_CACERT configmap my-ca ca.crt`. Without it, they are the entries of the credentials.
 */
async function readVariables(
  paths: BackupFilePaths,
  schedule: JsonMap,
  ageKey: string | undefined,
): Promise<Partial<Record<string, string>>> {
  const directory = dirname(paths.schedule);
  const entries = new Map<string, Record<string, string>>();
  for (const name of readdirSync(directory).filter((one) => /\.ya?ml$/.test(one))) {
    for (const object of readObjects(join(directory, name))) {
      const title = `${kubeKey(object).kind.toLowerCase()} ${kubeKey(object).name}`;
      entries.set(title, await readEntries(join(directory, name), object, ageKey));
    }
  }
  const variables = { ...entries.get("secret claim-backups") };
  const places = textAt(
    readObjects(paths.checkObjects).find(isNamed("backup-store")),
    "data",
    "credentials",
  );
  for (const [, variable = "", title = "", key = ""] of places.matchAll(/(\S+) (\S+ \S+) (\S+)/g)) {
    const value = entries.get(title)?.[key];
    if (value !== undefined) variables[variable] = value;
  }
  const tls = mapAt(schedule, "spec", "backend", "tlsOptions");
  if ("clientCert" in tls) {
    refuse(paths.schedule, "has a client certificate", "Let the server accept keys instead.");
  }
  const needed = ["RESTIC_PASSWORD", ...("caCert" in tls ? [CA_ENTRY] : [])];
  for (const name of needed.filter((one) => !variables[one])) {
    refuse(directory, `lacks the value of ${name}`, "Move its Secret or ConfigMap there.");
  }
  return variables;
}

/** Leaves out the times that were never edited. */
function readTimes(paths: BackupFilePaths, schedule: JsonMap) {
  const translate = (file: string, when: string, zone: string): string =>
    toSiteSchedule(when, zone) ??
    refuse(file, `has the time "${when}"`, "Write it as five fields of cron.");
  const release = readObjects(paths.operator).find(isKind("HelmRelease"));
  const zone = textAt(release, "spec", "values", "k8up", "timezone");
  const when = textAt(schedule, "spec", "backup", "schedule");
  const check = mapAt(readObjects(paths.check).find(isKind("CronJob")), "spec");
  const checkTime = textAt(check, "schedule") || CHECK_TIME;
  const checkSchedule = translate(paths.check, checkTime, textAt(check, "timeZone"));
  const days = /READ_DAYS\W+value\W+(\d+)/.exec(tryReadFile(paths.check) ?? "")?.[1] ?? READ_DAYS;
  return {
    pvcSchedule: when === "@daily-random" ? undefined : translate(paths.schedule, when, zone),
    checkSchedule: checkSchedule === CHECK_TIME ? undefined : checkSchedule,
    checkDays: days === READ_DAYS ? undefined : Number(days),
  };
}

const CHECK_TIME = "17 5 * * *";
const READ_DAYS = "28";
/** The defaults of a site, which are also what the Schedule had at first. */
const RETENTION = { last: 30, hourly: 0, daily: 30, weekly: 0, monthly: 12, yearly: 0 };
/** K8up takes it if `keepDaily` is 0 or missing. */
const K8UP_DAILY = 14;

function readRetention(file: string, schedule: JsonMap) {
  if (dig(schedule, "spec", "prune") === undefined) return { appendOnly: true };
  const stated = mapAt(schedule, "spec", "prune", "retention");
  const other = ["keepTags", "tags", "hostnames"].find((name) => name in stated);
  if (other !== undefined) {
    refuse(file, `prunes by ${other}`, "Remove that, or remove `prune` to keep all backups.");
  }
  const changed = Object.entries(RETENTION).flatMap(([name, usual]) => {
    const count = Number(stated[`keep${name.charAt(0).toUpperCase()}${name.slice(1)}`] ?? 0);
    const kept = name === "daily" && count === 0 ? K8UP_DAILY : count;
    return kept === usual ? [] : [[name, kept] as const];
  });
  return changed.length === 0 ? {} : { retention: Object.fromEntries(changed) };
}

/**
 * The namespaces of apps that can have PVCs, and that the owner has chosen not to back up. One that
 * the tree does not show gets backups: that costs room, but no data.
 */
async function listNamespacesLeftOut(
  flags: StackFlags,
  site: SiteModel,
  paths: BackupFilePaths,
): Promise<string[]> {
  const listed = readObjects(paths.list);
  const operator = listed.find(isNamed("k8up"));
  const scope = textAt(operator, "metadata", "annotations", "pulumi-microvm/namespaces");
  if (["", "all"].includes(scope) || site.gitOps === undefined) return [];
  // K8up's files use this variable. Its value does not matter here.
  const settings = { ...site.gitOps.settings, CLAIM_BACKUP_PATH: "stack" };
  const { read, seeds } = await readTreeOffline({ ...site.gitOps, settings }, site, flags);
  const withData = new Set<string>();
  for (const one of read.objects.filter(({ kind }) => MAKERS_OF_DATA.includes(kind))) {
    const object = one.isEncrypted ? {} : (await one.read()).object;
    withData.add(textAt(object, "spec", "targetNamespace") || one.namespace);
  }
  const covered = [
    FLUX_NAMESPACE,
    "kube-system",
    "k8up",
    ...seeds.flatMap(({ releases }) => releases.map(({ release }) => release.namespace)),
    ...listed.map((one) => textAt(one, "spec", "targetNamespace")),
    ...read.objects.filter(({ kind }) => kind === "Schedule").map(({ namespace }) => namespace),
  ];
  return [...withData].filter((name) => name !== "" && !covered.includes(name)).sort();
}

const MAKERS_OF_DATA = ["PersistentVolumeClaim", "StatefulSet", "HelmRelease"];
