/**
 * Plans the files of the backups in the GitOps tree. Nothing is written here.
 *
 *     clusters/prod/claim-backups.yaml   a Kustomization for K8up, and one for each namespace
 *     claim-backups/prod/operator/       K8up and its upkeep
 *     claim-backups/prod/namespace/      the schedule, the credentials and the wrapper of restic
 *     claim-backups/prod/check/          the daily check, and the address for the controllers
 */
import { existsSync, readFileSync } from "node:fs";
import { basename, dirname, join, relative } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { parse, parseAllDocuments, parseDocument } from "yaml";
import { z } from "zod";
import { sha256 } from "../../../base/hash";
import { shownPath } from "../../../base/project";
import { locateTreeRepository } from "../../../gitops/readGitOps";
import { mapAt, textAt } from "../../../gitops/tree/json";
import type { JsonMap } from "../../../gitops/tree/json";
import { FLUX_NAMESPACE, SETTINGS_MAP } from "../../../gitops/tree/pulumiObjects";
import { backupFilePaths } from "../../../site/gitops/backups";
import type { BackupFilePaths } from "../../../site/gitops/backups";
import type { GitOpsTreeModel } from "../../../site/gitops/model";
import { failUsage } from "../../terminal/errors";
import { readIfExists } from "../init/repository";
import {
  refuseJobsWithoutRun,
  generateCheckObjects,
  generateNamespaceObjects,
  generateOperatorObjects,
  kubeYamlDocument,
  newBackupSchedule,
  readBackupTemplate,
  renewBackupSchedule,
} from "./manifests";
import { encryptBackupSecret } from "./secrets";
import {
  BACKUP_ADDRESS_REMEDY,
  BACKUP_SECRET_NAME,
  k8upBackend,
  readStoreCredentials,
} from "./store";
import type { BackupStore } from "./store";

const OPERATOR = "k8up";
const ACCESS = "backup-store";
const CHECK = "backup-check";
const LIST_HEAD =
  "# K8up, and the namespaces that it backs up. `pulumi-microvm backup setup` adds\n" +
  "# new ones. When you remove a namespace, remove its Kustomization here, and run it again.\n";

/** The kustomization.yaml of a directory. Without one, Flux applies all files there. */
export const findKustomizeFile = (directory: string): string | undefined =>
  ["kustomization.yaml", "kustomization.yml", "Kustomization"]
    .map((name) => join(directory, name))
    .find((file) => existsSync(file));

export interface BackupFilesRequest {
  tree: GitOpsTreeModel;
  /** Flux's root Kustomization. The new ones get its source and its key. */
  root: JsonMap;
  /** Undefined: the tree has it already. */
  store: BackupStore | undefined;
  namespaces: readonly string[];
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
    store ?? failUsage("the tree has no backups of claims yet", BACKUP_ADDRESS_REMEDY);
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
  ];
  update(paths.operatorObjects, generateOperatorObjects(namespaces));
  const check = generateCheckObjects(renewed, namespaces, request.giteaClaim);
  if (check !== undefined) update(paths.checkObjects, check);
  if (check !== undefined && request.ping !== undefined) files.set(paths.ping, request.ping);
  for (const file of [paths.operator, paths.upkeep, ...(check ? [paths.check] : [])]) {
    if (!existsSync(file)) files.set(file, readBackupTemplate(basename(file)));
  }
  update(paths.list, listText(request, paths, check !== undefined));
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

export const listedNamespaces = (list: string): string[] =>
  parseAllDocuments(list)
    .filter((one) => one.getIn(["metadata", "name"]) !== ACCESS)
    .map((one) => one.getIn(["spec", "targetNamespace"]))
    .filter((name) => typeof name === "string");

/** Leaves only the credentials and the certificates of the directory `namespace`. */
const WITHOUT_K8UP_OBJECTS = {
  target: { group: "k8up.io" },
  patch: "$patch: delete\napiVersion: k8up.io/v1\nkind: Schedule\nmetadata: { name: any }\n",
};

/** The file with a Kustomization for each namespace, and two for the daily check. */
function listText(
  { tree, root, namespaces }: BackupFilesRequest,
  paths: BackupFilePaths,
  hasCheck: boolean,
): string {
  const repository = locateTreeRepository(tree).directory;
  const account = textAt(root, "spec", "serviceAccountName");
  const kustomization = (name: string, file: string, more: object): string => {
    const spec = {
      interval: "10m",
      retryInterval: "30s",
      path: `./${relative(repository, dirname(file))}`,
      prune: true,
      ...(account !== "" && { serviceAccountName: account }),
      sourceRef: mapAt(root, "spec", "sourceRef"),
      ...more,
    };
    const metadata = { name, namespace: FLUX_NAMESPACE };
    const object = {
      apiVersion: "kustomize.toolkit.fluxcd.io/v1",
      kind: "Kustomization",
      metadata,
      spec,
    };
    return kubeYamlDocument(object);
  };
  const present = readIfExists(paths.list);
  const listed = listedNamespaces(present ?? "");
  const common = {
    decryption: mapAt(root, "spec", "decryption"),
    postBuild: { substituteFrom: [{ kind: "ConfigMap", name: SETTINGS_MAP.metadata.name }] },
    dependsOn: [{ name: OPERATOR }],
  };
  const added = namespaces
    .filter((namespace) => !listed.includes(namespace))
    .map((namespace) =>
      kustomization(kustomizationName(namespace), paths.schedule, {
        targetNamespace: namespace,
        ...common,
      }),
    );
  const names = parseAllDocuments(present ?? "").map((one) => one.getIn(["metadata", "name"]));
  if (hasCheck && !names.includes(ACCESS)) {
    const access = { targetNamespace: OPERATOR, patches: [WITHOUT_K8UP_OBJECTS], ...common };
    added.push(kustomization(ACCESS, paths.schedule, access));
  }
  if (hasCheck && !names.includes(CHECK)) added.push(kustomization(CHECK, paths.check, common));
  if (present !== undefined && added.length === 0) return present;
  const start = present ?? LIST_HEAD + kustomization(OPERATOR, paths.operator, { wait: true });
  return `${start.trimEnd()}\n${added.join("")}`;
}

/** Flux puts the name into a label, which has at most 63 characters. */
function kustomizationName(namespace: string): string {
  const name = `backups-${namespace}`;
  return name.length <= 63 ? name : name.slice(0, 55) + sha256(namespace).slice(0, 8);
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
