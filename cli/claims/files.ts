/**
 * Plans the files of the backups in the GitOps tree. Nothing is written here.
 *
 *     clusters/prod/claim-backups.yaml   a Kustomization for K8up, and one for each namespace
 *     claim-backups/prod/operator/       K8up and its upkeep
 *     claim-backups/prod/namespace/      the schedule, the credentials and the wrapper of restic
 */
import { existsSync, readFileSync } from "node:fs";
import { basename, dirname, join, relative } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { parse, parseAllDocuments, parseDocument } from "yaml";
import { z } from "zod";
import { sha256 } from "../../base/hash";
import { runProgram } from "../../base/process";
import { shownPath } from "../../base/project";
import { CLAIM_BACKUPS_DIRECTORY } from "../../contract/claimBackups";
import { locateTreeRepository } from "../../gitops/readGitOps";
import { mapAt, textAt } from "../../gitops/tree/json";
import type { JsonMap } from "../../gitops/tree/json";
import { FLUX_NAMESPACE, SETTINGS_MAP } from "../../gitops/tree/pulumiObjects";
import type { GitOpsTreeModel } from "../../site/gitops/model";
import { failUsage } from "../errors";
import { readIfExists } from "../init/gitops/prepare";
import {
  WITHOUT_SUBSTITUTION,
  generateNamespaceObjects,
  generateOperatorObjects,
  kubeYamlDocument,
  newBackupSchedule,
  readBackupTemplate,
  renewBackupSchedule,
} from "./manifests";
import {
  BACKUP_ADDRESS_REMEDY,
  BACKUP_SECRET_NAME,
  k8upBackend,
  readStoreCredentials,
} from "./store";
import type { BackupStore } from "./store";

const LIST_NAME = "claim-backups.yaml";
const OPERATOR = "k8up";
const LIST_HEAD =
  "# K8up, and the namespaces that it backs up. `pulumi-microvm claims add-backups` adds\n" +
  "# new ones. When you remove a namespace, remove its Kustomization here too.\n";

/** Absolute paths. */
export type BackupFilePaths = Record<
  | "list"
  | "operator"
  | "upkeep"
  | "operatorObjects"
  | "schedule"
  | "credentials"
  | "namespaceObjects",
  string
>;

export function backupFilePaths({ directory, path }: GitOpsTreeModel): BackupFilePaths {
  const own = join(directory, CLAIM_BACKUPS_DIRECTORY, path.replace(/^clusters\//, ""));
  return {
    list: join(directory, path, LIST_NAME),
    operator: join(own, "operator", "k8up.yaml"),
    upkeep: join(own, "operator", "upkeep.yaml"),
    operatorObjects: join(own, "operator", "generated.yaml"),
    namespaceObjects: join(own, "namespace", "generated.yaml"),
    schedule: join(own, "namespace", "schedule.yaml"),
    credentials: join(own, "namespace", "credentials.sops.yaml"),
  };
}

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
  env: NodeJS.ProcessEnv;
}

/** The new texts by path, each after the files that it refers to. The user's edits stay. */
export async function planBackupFiles(request: BackupFilesRequest): Promise<Map<string, string>> {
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
  update(paths.namespaceObjects, generateNamespaceObjects());
  update(
    paths.schedule,
    schedule ? renewBackupSchedule(schedule) : newBackupSchedule(requireStore()),
  );
  if (!existsSync(paths.credentials)) {
    const credentials = readStoreCredentials(requireStore(), env);
    files.set(paths.credentials, await encryptSecret(tree, paths.credentials, credentials));
  }
  const list = listText(request, paths);
  update(paths.operatorObjects, generateOperatorObjects(listedNamespaces(list)));
  for (const file of [paths.operator, paths.upkeep]) {
    if (!existsSync(file)) files.set(file, readBackupTemplate(basename(file)));
  }
  update(paths.list, list);
  for (const file of [paths.namespaceObjects, paths.operatorObjects, paths.upkeep, paths.list]) {
    const index = findKustomizeFile(dirname(file));
    if (index === undefined) continue;
    update(index, withResource(files.get(index) ?? readFileSync(index, "utf8"), basename(file)));
  }
  return files;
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

/** Encrypts by the rules of the tree's .sops.yaml. The plain text is never in a file. */
async function encryptSecret(
  tree: GitOpsTreeModel,
  file: string,
  stringData: Record<string, string>,
): Promise<string> {
  const metadata = { name: BACKUP_SECRET_NAME, annotations: WITHOUT_SUBSTITUTION };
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

const listedNamespaces = (list: string): string[] =>
  parseAllDocuments(list)
    .map((one) => one.getIn(["spec", "targetNamespace"]))
    .filter((name) => typeof name === "string");

/** The file with a Kustomization for each namespace. */
function listText({ tree, root, namespaces }: BackupFilesRequest, paths: BackupFilePaths): string {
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
  const added = namespaces
    .filter((namespace) => !listed.includes(namespace))
    .map((namespace) =>
      kustomization(kustomizationName(namespace), paths.schedule, {
        targetNamespace: namespace,
        decryption: mapAt(root, "spec", "decryption"),
        postBuild: { substituteFrom: [{ kind: "ConfigMap", name: SETTINGS_MAP.metadata.name }] },
        dependsOn: [{ name: OPERATOR }],
      }),
    );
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
