/**
 * Compares the apps of a tree with its backups, for the warnings of a plan.
 *
 * For example, a commit adds a HelmRelease in the namespace `wiki`, and no Kustomization gives that
 * namespace a Schedule. If the backups are for all apps, `up` commits one, and plans again:
 * operations/setup/backups/newApps.ts. Each other run shows the warning.
 */
import { CLAIM_BACKUPS_DIRECTORY, BACKUP_SCOPE } from "../../contract/claimBackups";
import { ownCommand } from "../../contract/commands";
import type { FluxAction, FluxPlan } from "../../contract/fluxPlan";
import type { BackupMismatch } from "../../contract/notices";
import { list } from "../../contract/plural";
import type { ResolvedSeed } from "../seeds";
import { dig, textAt } from "../tree/json";
import { apiGroup, isKustomization, isSecretAt, objectLabel } from "../tree/objects";
import type { TreeObject } from "../tree/objects";
import type { FluxTree } from "../tree/walk";
import {
  RESTRICTED_CAUSE,
  RESTRICTED_REMEDY,
  findNamespacesWithData,
  podSecurityInTree,
} from "./namespaces";

export interface CoverageQuestion {
  tree: FluxTree;
  seeds: readonly ResolvedSeed[];
  /** Undefined if Flux gets nothing new. */
  plan: FluxPlan | undefined;
  /** The checkout cannot be deployed as it is, as in a pull request. */
  isDraft: boolean;
}

/** Empty for a tree without the files of `backup setup`. */
export async function findBackupMismatches(question: CoverageQuestion): Promise<BackupMismatch[]> {
  const { tree, seeds, plan, isDraft } = question;
  const backups = await readTreeBackups(tree.objects);
  if (backups === undefined) return [];
  const { scope, listed } = backups;
  const created = plannedObjects(plan, "create");
  const deleted = plannedObjects(plan, "delete");
  const covered = [...listed, ...(await findScheduledNamespaces(tree.objects))];
  const withData = await findNamespacesWithData(tree.objects, seeds);

  const missing: string[] = [];
  const restricted: string[] = [];
  for (const [namespace, makers] of withData) {
    if (covered.includes(namespace)) continue;
    if ((await Promise.all(makers.map(hasSecretNamespace))).every(Boolean)) continue;
    // What the owner has left out is named once. After that, `status` names the real PVCs.
    const isNew = makers.some((one) => created.has(objectLabel(one)));
    if ((await podSecurityInTree(tree.objects, namespace)) === "restricted") {
      if (isNew) restricted.push(namespace);
    } else if (isNew || scope === "all") missing.push(namespace);
  }
  const gone = listed.filter((name) => deleted.has(`Namespace ${name}`) && !withData.has(name));

  const setUp = (namespaces: readonly string[]): string => {
    const command = isDraft ? "pvc add-backups" : "backup setup";
    return ownCommand([command, ...namespaces.map((name) => `-n ${name}`)].join(" "));
  };
  const mismatches: BackupMismatch[] = [
    {
      namespaces: missing,
      text: describeMissing(missing, scope, setUp),
      ...(scope === "all" && { repair: "add" }),
    },
    ...restricted.map((name) => ({
      namespaces: [name],
      text:
        `PVCs in ${name} get no backups: the namespace ${RESTRICTED_CAUSE}.\n` +
        `  ${RESTRICTED_REMEDY} Commit that, and run: ${setUp([name])}`,
    })),
    {
      namespaces: gone,
      text:
        `This commit deletes ${list(gone)}, but the tree still has backups there.\n` +
        "  Remove each Kustomization with such a targetNamespace from claim-backups.yaml.",
      ...(scope === "all" && { repair: "remove" }),
    },
  ];
  return mismatches.filter(({ namespaces }) => namespaces.length > 0);
}

function describeMissing(
  namespaces: readonly string[],
  scope: string,
  setUp: (namespaces: readonly string[]) => string,
): string {
  const start = `PVCs in ${list(namespaces)} get no backups`;
  const remedy = `  To add them: ${setUp(namespaces)}`;
  if (scope === "all") return `${start} from this commit.\n${remedy}`;
  if (scope !== "") return `${start}, because you have chosen other namespaces.\n${remedy}`;
  return (
    `${start}, because an earlier release has set the backups up.\n` +
    `  To add only these: ${setUp(namespaces)}\n` +
    `  To back up all apps, also later ones: ${setUp([])}`
  );
}

interface TreeBackups {
  /** The value of `BACKUP_SCOPE`, or empty. */
  scope: string;
  /** The namespaces that have a Kustomization for their backups, even a suspended one. */
  listed: string[];
}

const OWN_PATH = new RegExp(`/${CLAIM_BACKUPS_DIRECTORY}/(?:.+/)?(operator|namespace)$`);

async function readTreeBackups(objects: readonly TreeObject[]): Promise<TreeBackups | undefined> {
  let scope: string | undefined;
  const listed: string[] = [];
  for (const { read } of objects.filter((one) => isKustomization(one) && !one.isEncrypted)) {
    const { object } = await read();
    const part = OWN_PATH.exec(textAt(object, "spec", "path"))?.[1];
    if (part === "operator") scope = textAt(object, "metadata", "annotations", BACKUP_SCOPE);
    if (part === "namespace") listed.push(textAt(object, "spec", "targetNamespace"));
  }
  return scope === undefined ? undefined : { scope, listed };
}

/** The user's own Schedules count too. */
async function findScheduledNamespaces(objects: readonly TreeObject[]): Promise<string[]> {
  const found: string[] = [];
  for (const one of objects.filter(({ kind }) => kind === "Schedule")) {
    if (apiGroup(one) !== "k8up.io") continue;
    if (one.isEncrypted || dig((await one.read()).object, "spec", "backup"))
      found.push(one.namespace);
  }
  return found;
}

/** Leaves out what is on hold: a namespace that stays must keep its backups. */
function plannedObjects(plan: FluxPlan | undefined, wanted: FluxAction): Set<string> {
  const changes = (plan?.kustomizations ?? [])
    .filter(({ held }) => held === "")
    .flatMap((one) => one.changes);
  const certain = changes.filter(
    ({ action, details }) => action === wanted && (action !== "delete" || details.length === 0),
  );
  return new Set(certain.map(({ object }) => object));
}

/** Whether the namespace comes from a secret variable. Then no plan or commit may have it. */
async function hasSecretNamespace({ isEncrypted, read }: TreeObject): Promise<boolean> {
  if (isEncrypted) return false;
  const content = await read();
  return (
    isSecretAt(content, "metadata", "namespace") || isSecretAt(content, "spec", "targetNamespace")
  );
}
