/** The texts of the manifests that the backups of claims need in the GitOps tree. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import {
  LineCounter,
  isMap,
  isNode,
  isSeq,
  parseAllDocuments,
  parseDocument,
  stringify,
} from "yaml";
import type { Document } from "yaml";
import { shownPath } from "../../../base/project";
import { CRON_SYNTAX, findJobWithoutRun, longestBackupAgeMs } from "../../../clients/k8up/cron";
import { SCHEDULED_JOBS, parseBackupSchedule } from "../../../clients/k8up/objects";
import type { BackupSchedule } from "../../../clients/k8up/objects";
import { resticKeepOptions } from "../../../clients/k8up/retention";
import { describeStoreAccess } from "../../../clients/k8up/storeAccess";
import { assembleScript } from "../../../clients/ssh/script";
import {
  BACKUP_PATH_SETTING,
  CLAIM_BACKUPS_DIRECTORY,
  CLUSTER_BACKUP_SETTING,
  RESTIC_WRAPPER,
  STOPPED_MEMBERS_SETTING,
} from "../../../contract/claimBackups";
import { failUsage } from "../../terminal/errors";
import { packageRoot } from "../init/pin";
import { k8upBackend } from "./store";
import type { BackupStore } from "./store";

/** Without it, Flux would expand `${` in a script or a password. */
export const WITHOUT_SUBSTITUTION = { "kustomize.toolkit.fluxcd.io/substitute": "disabled" };

const GENERATED_HEAD = "# Do not edit: the command `backup setup` replaces this file.\n";
const WRAPPER_VARIABLES = `${RESTIC_WRAPPER}-env`;
const DEADLINE = ["spec", "backup", "activeDeadlineSeconds"];
/** The deadline that 0.10.0 wrote. It ends a first backup of 108 GB at 20 Mbit/s. */
const SHORT_DEADLINE_SECONDS = 43200;
const HOUR_MS = 3_600_000;
/** A fixed day, so that the generated text depends only on the schedule. */
const SAMPLE_DAY = Date.UTC(2028, 0, 1);

export const readBackupTemplate = (name: string): string =>
  readFileSync(join(packageRoot(), "templates", CLAIM_BACKUPS_DIRECTORY, name), "utf8");

/** One document of a file. Kubernetes reads YAML 1.1, in which a name such as `no` needs quotes. */
export const kubeYamlDocument = (object: object): string =>
  `---\n${stringify(object, { version: "1.1", lineWidth: 0 })}`;

const configMap = (metadata: object, data: Record<string, string>): string =>
  kubeYamlDocument({
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { ...metadata, annotations: WITHOUT_SUBSTITUTION },
    data,
  });

/** The script and the rights of the upkeep, and the lease that the pods of `namespaces` share. */
export function generateOperatorObjects(namespaces: readonly string[]): string {
  const name = "claim-backups-init";
  const binding = kubeYamlDocument({
    apiVersion: "rbac.authorization.k8s.io/v1",
    kind: "RoleBinding",
    metadata: { name, namespace: "k8up" },
    roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "Role", name },
    subjects: namespaces.map((namespace) => ({
      kind: "ServiceAccount",
      name: "pod-executor",
      namespace,
    })),
  });
  const script = configMap(
    { name: "claim-backups-upkeep", namespace: "k8up" },
    { "upkeep.sh": readBackupTemplate("upkeep.sh") },
  );
  return GENERATED_HEAD + readBackupTemplate("operator-rights.yaml") + binding + script;
}

/** The wrapper of restic, with its rights. */
export const generateNamespaceObjects = (): string =>
  GENERATED_HEAD +
  readBackupTemplate("namespace-rights.yaml") +
  configMap({ name: WRAPPER_VARIABLES }, { RESTIC_BINARY: `/${RESTIC_WRAPPER}/restic` }) +
  configMap({ name: RESTIC_WRAPPER }, { restic: readBackupTemplate("restic-wrapper.sh") });

const firstSchedule = (text: string): BackupSchedule | undefined =>
  parseAllDocuments(text)
    .filter((one) => one.get("kind") === "Schedule")
    .flatMap((one) => parseBackupSchedule(one.toJS()) ?? [])[0];

/** The address of a stack's repository. Undefined if only K8up's pods can reach it. */
export function repositoryOfSchedule(scheduleText: string, ofStack: string): string | undefined {
  const schedule = firstSchedule(scheduleText);
  const access = schedule && describeStoreAccess(schedule);
  return access?.repository.replace(`\${${BACKUP_PATH_SETTING}}`, ofStack);
}

/**
 * The script, the rights and the settings of the daily check, for the text of a schedule. Undefined
 * if only K8up's pods can reach its store.
 */
export function generateCheckObjects(
  scheduleText: string,
  namespaces: readonly string[],
  giteaClaim?: string,
): string | undefined {
  const schedule = firstSchedule(scheduleText);
  const access = schedule && describeStoreAccess(schedule);
  if (schedule === undefined || access === undefined) return undefined;
  const settings = kubeYamlDocument({
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: "backup-store", namespace: "k8up" },
    data: {
      repository: access.repository,
      credentials: access.credentials
        .map(({ variable, kind, name, key }) => `${variable} ${kind} ${name} ${key}\n`)
        .join(""),
      stack: `\${${BACKUP_PATH_SETTING}}`,
      clusterSchedule: `\${${CLUSTER_BACKUP_SETTING}:=daily}`,
      retention: resticKeepOptions(schedule).join("\n"),
      stoppedMembers: `/\${${STOPPED_MEMBERS_SETTING}:=_}/`,
      claimHours: String(Math.ceil((longestBackupAgeMs(schedule.when, SAMPLE_DAY) ?? 0) / HOUR_MS)),
      namespaces: JSON.stringify(namespaces),
      ...(giteaClaim !== undefined && { giteaClaim }),
    },
  });
  const script = configMap(
    { name: "backup-check", namespace: "k8up" },
    { "check.sh": assembleScript("backup-check") },
  );
  return GENERATED_HEAD + readBackupTemplate("check-rights.yaml") + settings + script;
}

export function newBackupSchedule(store: BackupStore): string {
  const document = parseDocument(readBackupTemplate("schedule.yaml"));
  document.setIn(["spec", "backend"], document.createNode(k8upBackend(store)));
  return renewBackupSchedule(document.toString({ lineWidth: 0 }));
}

/** Adds what the schedules of a file lack. It keeps the user's settings and comments. */
export function renewBackupSchedule(text: string): string {
  const documents = parseAllDocuments(text);
  const before = JSON.stringify(documents);
  for (const schedule of documents.filter((one) => one.get("kind") === "Schedule")) {
    if (!JSON.stringify(schedule).includes(WRAPPER_VARIABLES)) extendDeadline(schedule);
    addWrapper(schedule);
  }
  if (JSON.stringify(documents) === before) return text;
  return documents.map((one) => one.toString({ lineWidth: 0 })).join("");
}

/** Takes the deadline of the template, with its comment. */
function extendDeadline(schedule: Document): void {
  if (schedule.getIn(DEADLINE) !== SHORT_DEADLINE_SECONDS) return;
  const backup = parseDocument(readBackupTemplate("schedule.yaml")).getIn(["spec", "backup"]);
  const entry = isMap(backup) && backup.items.find(({ key }) => String(key) === DEADLINE.at(-1));
  schedule.deleteIn(DEADLINE);
  if (entry) schedule.addIn(["spec", "backup"], entry);
}

function addWrapper(schedule: Document): void {
  const jobs = SCHEDULED_JOBS.map((job) => ["spec", job]).filter((path) => schedule.hasIn(path));
  const volume = { name: RESTIC_WRAPPER, configMap: { name: RESTIC_WRAPPER, defaultMode: 0o555 } };
  for (const job of jobs) addOnce(schedule, [...job, "volumes"], volume);
  const ofBackend = {
    envFrom: { configMapRef: { name: WRAPPER_VARIABLES } },
    volumeMounts: { name: RESTIC_WRAPPER, mountPath: `/${RESTIC_WRAPPER}` },
  };
  for (const [key, item] of Object.entries(ofBackend)) {
    // The list in a job's own backend replaces the common one.
    const own = jobs.map((job) => [...job, "backend", key]).filter((one) => schedule.hasIn(one));
    for (const path of [["spec", "backend", key], ...own]) addOnce(schedule, path, item);
  }
}

/** Adds an item of the wrapper to a list, which may be missing, or an alias of another list. */
function addOnce(document: Document, path: string[], item: object): void {
  const list = document.getIn(path);
  const present: unknown = isNode(list) ? list.toJS(document) : [];
  if (JSON.stringify(present).includes(`"${RESTIC_WRAPPER}`)) return;
  if (isSeq(list)) list.add(document.createNode(item));
  else document.setIn(path, document.createNode([present, item].flat()));
}

/** Throws if K8up would refuse a time in the text of a schedule, or never reach it. */
export function refuseJobsWithoutRun(file: string, text: string): void {
  const lineCounter = new LineCounter();
  for (const document of parseAllDocuments(text, { lineCounter })) {
    const schedule = document.get("kind") === "Schedule" && parseBackupSchedule(document.toJS());
    const idle = schedule && findJobWithoutRun(schedule, SAMPLE_DAY);
    // Flux fills in a variable later.
    if (!idle || idle.when.includes("${")) continue;
    const node = document.getIn(["spec", idle.job, "schedule"], true);
    const { line } = lineCounter.linePos((isNode(node) ? node : document).range?.[0] ?? 0);
    failUsage(
      `${shownPath(file)}:${line}: K8up would never start the ${idle.job} at "${idle.when}"`,
      `Write ${CRON_SYNTAX}, or @daily-random.`,
    );
  }
}
