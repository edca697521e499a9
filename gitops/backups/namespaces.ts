/** Finds the namespaces of the GitOps tree that need backups. */
import { K8UP_BACKUP, parseBackupAnnotation } from "../../clients/k8up/objects";
import {
  SKIPPED_CLAIM_REMEDY,
  describeBackupObstacle,
  describeSkippedClaim,
  findBackupObstacle,
  findSkipCause,
} from "../../clients/k8up/obstacles";
import { getOrCreate } from "../../contract/collections";
import type { ResolvedSeed } from "../seeds";
import { listAt, textAt } from "../tree/json";
import type { Json, JsonMap } from "../tree/json";
import type { TreeObject } from "../tree/objects";
import { FLUX_NAMESPACE } from "../tree/pulumiObjects";

export const POD_SECURITY_LABEL = "pod-security.kubernetes.io/enforce";

const OF_PLATFORM = [FLUX_NAMESPACE, "kube-system", "k8up"];

export const RESTRICTED_CAUSE = "forbids pods that run as root, and only root can read every file";
export const RESTRICTED_REMEDY = `Set its label ${POD_SECURITY_LABEL} to baseline.`;

/**
 * Maps each namespace of an app to its PVCs, and to the StatefulSets and charts that can make one.
 * Add-ons are left out, and so is an object whose annotation excludes it from backups.
 */
export async function findNamespacesWithData(
  objects: readonly TreeObject[],
  seeds: readonly ResolvedSeed[],
): Promise<Map<string, TreeObject[]>> {
  const ofSeeds = seeds.flatMap(({ releases }) => releases.map(({ release }) => release.namespace));
  const found = new Map<string, TreeObject[]>();
  for (const one of objects.filter(({ kind }) => MAKERS_OF_DATA.includes(kind))) {
    const object = await readIfPossible(one);
    const namespace = textAt(object, "spec", "targetNamespace") || one.namespace;
    if (OF_PLATFORM.includes(namespace) || ofSeeds.includes(namespace)) continue;
    if (!NAMESPACE_NAME.test(namespace)) continue;
    const parts =
      one.kind === "StatefulSet" && object
        ? listAt(object, "spec", "volumeClaimTemplates")
        : [object];
    if (!parts.every(isExcluded)) getOrCreate(found, namespace, () => []).push(one);
  }
  return new Map([...found].sort(([a], [b]) => (a < b ? -1 : 1)));
}

/** Kubernetes refuses any other name, and it must not get into a command. */
const NAMESPACE_NAME = /^[a-z0-9][a-z0-9-]{0,62}$/;
const MAKERS_OF_DATA = ["PersistentVolumeClaim", "StatefulSet", "HelmRelease"];

/** Only the cluster may have the key of an encrypted object. Such an object can have data too. */
const readIfPossible = ({ read }: TreeObject): Promise<JsonMap | undefined> =>
  read().then(
    ({ object }) => object,
    () => undefined,
  );

const isExcluded = (object: Json | undefined): boolean =>
  parseBackupAnnotation(textAt(object, "metadata", "annotations", K8UP_BACKUP)) === "excluded";

/** A warning for each claim of these namespaces that K8up skips, or cannot mount. */
export async function findUnmountableClaims(
  objects: readonly TreeObject[],
  namespaces: readonly string[],
): Promise<string[]> {
  const warnings: string[] = [];
  for (const { kind, namespace, name, read } of objects) {
    const isSet = kind === "StatefulSet";
    if (!namespaces.includes(namespace) || !(isSet || kind === "PersistentVolumeClaim")) continue;
    const { object } = await read();
    for (const claim of isSet ? listAt(object, "spec", "volumeClaimTemplates") : [object]) {
      const annotation = textAt(claim, "metadata", "annotations", K8UP_BACKUP) || undefined;
      const own = isSet ? `${textAt(claim, "metadata", "name")}-${name}-0` : name;
      const skipped = findSkipCause(annotation);
      if (skipped !== undefined) {
        const what = describeSkippedClaim(`${namespace}/${own}`, skipped);
        warnings.push(`${what}\n${SKIPPED_CLAIM_REMEDY}`);
      }
      if (parseBackupAnnotation(annotation) !== "included") continue;
      const cause = findBackupObstacle(own, textAt(claim, "spec", "volumeMode"));
      if (cause !== undefined) warnings.push(describeBackupObstacle(`${namespace}/${own}`, cause));
    }
  }
  return warnings;
}

/** The enforced level of Pod Security, or empty. Undefined if the tree lacks the Namespace. */
export async function podSecurityInTree(
  objects: readonly TreeObject[],
  namespace: string,
): Promise<string | undefined> {
  const found = objects.find(({ kind, name }) => kind === "Namespace" && name === namespace);
  return found && textAt(await readIfPossible(found), "metadata", "labels", POD_SECURITY_LABEL);
}
