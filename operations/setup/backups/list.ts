/** The text of claim-backups.yaml, which lists the Kustomizations of the backups. */
import { dirname, relative } from "node:path";
import { parseAllDocuments } from "yaml";
import type { Document } from "yaml";
import { sha256 } from "../../../base/hash";
import { BACKUP_SCOPE } from "../../../contract/claimBackups";
import type { BackupScope } from "../../../contract/claimBackups";
import { locateTreeRepository } from "../../../gitops/readGitOps";
import { mapAt, textAt } from "../../../gitops/tree/json";
import type { JsonMap } from "../../../gitops/tree/json";
import { FLUX_NAMESPACE, SETTINGS_MAP } from "../../../gitops/tree/pulumiObjects";
import { backupFilePaths } from "../../../site/gitops/backups";
import type { GitOpsTreeModel } from "../../../site/gitops/model";
import { readIfExists } from "../init/repository";
import { kubeYamlDocument } from "./manifests";

const OPERATOR = "k8up";
const ACCESS = "backup-store";
const CHECK = "backup-check";
const SCOPE = ["metadata", "annotations", BACKUP_SCOPE];
const LIST_HEAD =
  "# K8up, and the namespaces that it backs up. If the annotation below says `all`,\n" +
  "# `pulumi-microvm up` adds and removes namespaces with your apps. With `listed`, you do that.\n";

export interface BackupListRequest {
  tree: GitOpsTreeModel;
  /** Flux's root Kustomization. The new ones get its source and its key. */
  root: JsonMap;
  /** Those to add. */
  namespaces: readonly string[];
  /** Those to remove. */
  dropped?: readonly string[] | undefined;
  /** Undefined: it stays as it is. */
  scope?: BackupScope | undefined;
}

const isNamed =
  (name: string) =>
  (one: Document): boolean =>
    one.getIn(["metadata", "name"]) === name;

function backedUpNamespace(one: Document): string | undefined {
  const namespace = one.getIn(["spec", "targetNamespace"]);
  return typeof namespace === "string" && !isNamed(ACCESS)(one) ? namespace : undefined;
}

export const listedNamespaces = (list: string): string[] =>
  parseAllDocuments(list).flatMap((one) => backedUpNamespace(one) ?? []);

/** Undefined if the list has none. A mistyped value gives no namespace the keys. */
export function recordedScope(list: string): BackupScope | undefined {
  const value = parseAllDocuments(list).find(isNamed(OPERATOR))?.getIn(SCOPE);
  return value === undefined || value === "all" ? value : "listed";
}

/** The new text of the file. The user's settings and comments stay. */
export function renewBackupList(request: BackupListRequest, hasCheck: boolean): string {
  const { scope, dropped = [] } = request;
  const text = withMissingKustomizations(request, hasCheck);
  const hasNewScope = scope !== undefined && scope !== recordedScope(text);
  if (!hasNewScope && dropped.length === 0) return text;
  const documents = parseAllDocuments(text);
  if (hasNewScope) documents.find(isNamed(OPERATOR))?.setIn(SCOPE, scope);
  return documents
    .filter((one) => !dropped.includes(backedUpNamespace(one) ?? ""))
    .map((one) => one.toString({ lineWidth: 0 }))
    .join("");
}

/** Leaves only the credentials and the certificates of the directory `namespace`. */
const WITHOUT_K8UP_OBJECTS = {
  target: { group: "k8up.io" },
  patch: "$patch: delete\napiVersion: k8up.io/v1\nkind: Schedule\nmetadata: { name: any }\n",
};

/** The file with a Kustomization for each namespace, and two for the daily check. */
function withMissingKustomizations(
  { tree, root, namespaces }: BackupListRequest,
  hasCheck: boolean,
): string {
  const paths = backupFilePaths(tree);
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
