/**
 * Plans the files of the backups in the GitOps tree. Nothing is written here.
 *
 *     clusters/prod/claim-backups.yaml   a Kustomization for K8up, and one for each namespace
 *     claim-backups/prod/operator/       K8up
 *     claim-backups/prod/namespace/      the schedule and the credentials
 */
import { existsSync, readFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { parse, parseAllDocuments, parseDocument, stringify } from "yaml";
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
import { packageRoot } from "../init/pin";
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
export type BackupFilePaths = Record<"list" | "operator" | "schedule" | "credentials", string>;

export function backupFilePaths({ directory, path }: GitOpsTreeModel): BackupFilePaths {
  const own = join(directory, CLAIM_BACKUPS_DIRECTORY, path.replace(/^clusters\//, ""));
  return {
    list: join(directory, path, LIST_NAME),
    operator: join(own, "operator", "k8up.yaml"),
    schedule: join(own, "namespace", "schedule.yaml"),
    credentials: join(own, "namespace", "credentials.sops.yaml"),
  };
}

/** The kustomization.yaml of `gitops.path`. Without one, Flux applies all files there. */
export const findRootKustomizeFile = ({ directory, path }: GitOpsTreeModel): string | undefined =>
  ["kustomization.yaml", "kustomization.yml", "Kustomization"]
    .map((name) => join(directory, path, name))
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

/** The new texts by path, each after the files that it refers to. Existing files only grow. */
export async function planBackupFiles(request: BackupFilesRequest): Promise<Map<string, string>> {
  const { tree, store, env } = request;
  const paths = backupFilePaths(tree);
  const requireStore = (): BackupStore =>
    store ?? failUsage("the tree has no backups of claims yet", BACKUP_ADDRESS_REMEDY);
  const files = new Map<string, string>();
  if (!existsSync(paths.schedule)) files.set(paths.schedule, scheduleText(requireStore()));
  else if (store !== undefined) refuseOtherStore(paths.schedule, store);
  if (!existsSync(paths.credentials)) {
    const credentials = readStoreCredentials(requireStore(), env);
    files.set(paths.credentials, await encryptSecret(tree, paths.credentials, credentials));
  }
  if (!existsSync(paths.operator)) files.set(paths.operator, template("k8up.yaml"));
  const list = listText(request, paths);
  if (list !== undefined) files.set(paths.list, list);
  const rootFile = findRootKustomizeFile(tree);
  const rootText = rootFile && withListAsResource(readFileSync(rootFile, "utf8"));
  if (rootFile && rootText) files.set(rootFile, rootText);
  return files;
}

const template = (name: string): string =>
  readFileSync(join(packageRoot(), "templates", CLAIM_BACKUPS_DIRECTORY, name), "utf8");

function scheduleText(store: BackupStore): string {
  const document = parseDocument(template("schedule.yaml"));
  document.setIn(["spec", "backend"], document.createNode(k8upBackend(store)));
  return document.toString({ lineWidth: 0 });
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
  // Flux would otherwise expand `${` in a password.
  const annotations = { "kustomize.toolkit.fluxcd.io/substitute": "disabled" };
  const metadata = { name: BACKUP_SECRET_NAME, annotations };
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

/** Undefined if the file has all Kustomizations. */
function listText(
  { tree, root, namespaces }: BackupFilesRequest,
  paths: BackupFilePaths,
): string | undefined {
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
    // Kubernetes reads YAML 1.1, in which a namespace such as `no` needs quotes.
    return `---\n${stringify(object, { version: "1.1" })}`;
  };
  const present = readIfExists(paths.list);
  const listed = parseAllDocuments(present ?? "").map((one) =>
    one.getIn(["spec", "targetNamespace"]),
  );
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
  if (present !== undefined && added.length === 0) return undefined;
  const start = present ?? LIST_HEAD + kustomization(OPERATOR, paths.operator, { wait: true });
  return `${start.trimEnd()}\n${added.join("")}`;
}

/** Flux puts the name into a label, which has at most 63 characters. */
function kustomizationName(namespace: string): string {
  const name = `backups-${namespace}`;
  return name.length <= 63 ? name : name.slice(0, 55) + sha256(namespace).slice(0, 8);
}

/** Undefined if the kustomization.yaml has it. */
function withListAsResource(text: string): string | undefined {
  const { resources } = z.object({ resources: z.array(z.string()).nullish() }).parse(parse(text));
  if (resources?.some((one) => join(one) === LIST_NAME)) return undefined;
  const document = parseDocument(text);
  if (resources) document.addIn(["resources"], LIST_NAME);
  else document.set("resources", document.createNode([LIST_NAME]));
  return document.toString({ lineWidth: 0 });
}
