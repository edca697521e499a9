/**
 * Plans the files of the backups in the GitOps tree. Nothing is written here.
 *
 *     clusters/prod/claim-backups.yaml   a Kustomization for K8up, and one for each namespace
 *     claim-backups/prod/operator/       K8up and its upkeep
 *     claim-backups/prod/namespace/      the schedule, the credentials and the wrapper of restic
 *     claim-backups/prod/check/          the daily check, and the address for the controllers
 */
import { existsSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { parse, parseDocument } from "yaml";
import { z } from "zod";
import { shownPath } from "../../../base/project";
import { BACKUP_SECRET_NAME } from "../../../contract/claimBackups";
import { backupFilePaths } from "../../../site/gitops/backups";
import { failUsage } from "../../terminal/errors";
import { readIfExists } from "../init/repository";
import { listedNamespaces, renewBackupList } from "./list";
import type { BackupListRequest } from "./list";
import {
  refuseJobsWithoutRun,
  generateCheckObjects,
  generateNamespaceObjects,
  generateOperatorObjects,
  newBackupSchedule,
  readBackupTemplate,
  renewBackupSchedule,
} from "./manifests";
import { encryptBackupSecret } from "./secrets";
import { BACKUP_ADDRESS_REMEDY, k8upBackend, readStoreCredentials } from "./store";
import type { BackupStore } from "./store";

/** The kustomization.yaml of a directory. Without one, Flux applies all files there. */
export const findKustomizeFile = (directory: string): string | undefined =>
  ["kustomization.yaml", "kustomization.yml", "Kustomization"]
    .map((name) => join(directory, name))
    .find((file) => existsSync(file));

export interface BackupFilesRequest extends BackupListRequest {
  /** Undefined: the tree has it already. */
  store: BackupStore | undefined;
  /** NAMESPACE/NAME of the PVC of the site's own Gitea, which needs no backup. */
  giteaClaim: string | undefined;
  env: NodeJS.ProcessEnv;
  /** The new text of the file with the URL, if that changes. */
  ping: string | undefined;
}

export interface PlannedBackupFiles {
  /** The new texts by path, each after the files that it refers to. */
  files: Map<string, string>;
  /** In plain text. Undefined if the tree keeps those that it has. */
  credentials: Record<string, string> | undefined;
}

/** The user's edits stay. */
export async function planBackupFiles(request: BackupFilesRequest): Promise<PlannedBackupFiles> {
  const { tree, store, env } = request;
  const paths = backupFilePaths(tree);
  const requireStore = (): BackupStore =>
    store ?? failUsage("the tree has no backups of PVCs yet", BACKUP_ADDRESS_REMEDY);
  const files = new Map<string, string>();
  const update = (file: string, text: string): void => {
    if (text !== readIfExists(file)) files.set(file, text);
  };
  const schedule = readIfExists(paths.schedule);
  if (schedule !== undefined && store !== undefined) refuseOtherStore(paths.schedule, store);
  refuseJobsWithoutRun(paths.schedule, schedule ?? "");
  update(paths.namespaceObjects, generateNamespaceObjects());
  const renewed = schedule ? renewBackupSchedule(schedule) : newBackupSchedule(requireStore());
  update(paths.schedule, renewed);
  const credentials = existsSync(paths.credentials)
    ? undefined
    : readStoreCredentials(requireStore(), env);
  if (credentials !== undefined) {
    const names = { name: BACKUP_SECRET_NAME };
    files.set(
      paths.credentials,
      await encryptBackupSecret(tree, paths.credentials, names, credentials),
    );
  }
  const namespaces = [
    ...new Set([...listedNamespaces(readIfExists(paths.list) ?? ""), ...request.namespaces]),
  ].filter((name) => request.dropped?.includes(name) !== true);
  update(paths.operatorObjects, generateOperatorObjects(namespaces));
  const check = generateCheckObjects(renewed, namespaces, request.giteaClaim);
  if (check !== undefined) update(paths.checkObjects, check);
  if (check !== undefined && request.ping !== undefined) files.set(paths.ping, request.ping);
  for (const file of [paths.operator, paths.upkeep, ...(check ? [paths.check] : [])]) {
    if (!existsSync(file)) files.set(file, readBackupTemplate(basename(file)));
  }
  update(paths.list, renewBackupList(request, check !== undefined));
  const indexed = [paths.namespaceObjects, paths.operatorObjects, paths.upkeep, paths.list];
  if (files.has(paths.ping)) indexed.push(paths.ping);
  for (const file of indexed) {
    const index = findKustomizeFile(dirname(file));
    if (index === undefined) continue;
    update(index, withResource(files.get(index) ?? readFileSync(index, "utf8"), basename(file)));
  }
  return { files, credentials };
}

const place = z.object({ s3: z.unknown().optional(), local: z.unknown().optional() });

function refuseOtherStore(file: string, store: BackupStore): void {
  const schedule = z.object({ spec: z.object({ backend: place }) });
  const present = schedule.safeParse(parse(readFileSync(file, "utf8"))).data?.spec.backend;
  if (isDeepStrictEqual(present, place.parse(k8upBackend(store)))) return;
  failUsage(
    `${shownPath(file)} has another address`,
    "Omit the address to keep it. To change it, edit that file, " +
      "and the credentials beside it with sops.",
  );
}

/** Adds a file to a kustomization.yaml that lacks it. */
function withResource(text: string, name: string): string {
  const { resources } = z.object({ resources: z.array(z.string()).nullish() }).parse(parse(text));
  if (resources?.some((one) => join(one) === name)) return text;
  const document = parseDocument(text);
  if (resources) document.addIn(["resources"], name);
  else document.set("resources", document.createNode([name]));
  return document.toString({ lineWidth: 0 });
}
