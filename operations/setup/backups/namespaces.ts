/** Finds the namespaces of the GitOps tree that need backups. */
import { K8UP_BACKUP, parseBackupAnnotation } from "../../../clients/k8up/objects";
import {
  SKIPPED_CLAIM_REMEDY,
  describeBackupObstacle,
  describeSkippedClaim,
  findBackupObstacle,
  findSkipCause,
} from "../../../clients/k8up/obstacles";
import type { ResolvedSeed } from "../../../gitops/seeds";
import { listAt, textAt } from "../../../gitops/tree/json";
import type { TreeObject } from "../../../gitops/tree/objects";
import { FLUX_NAMESPACE } from "../../../gitops/tree/pulumiObjects";

export const POD_SECURITY_LABEL = "pod-security.kubernetes.io/enforce";

const OF_PLATFORM = [FLUX_NAMESPACE, "kube-system", "k8up", ""];

/** Those with a claim, or with a StatefulSet or a chart that can make one. Add-ons are left out. */
export async function findNamespacesWithData(
  objects: readonly TreeObject[],
  seeds: readonly ResolvedSeed[],
): Promise<string[]> {
  const ofSeeds = seeds.flatMap(({ releases }) => releases.map(({ release }) => release.namespace));
  const found = new Set<string>();
  for (const { kind, namespace, read } of objects) {
    if (kind === "PersistentVolumeClaim") found.add(namespace);
    if (kind !== "StatefulSet" && kind !== "HelmRelease") continue;
    const { object } = await read();
    if (kind === "HelmRelease") found.add(textAt(object, "spec", "targetNamespace") || namespace);
    else if (listAt(object, "spec", "volumeClaimTemplates").length > 0) found.add(namespace);
  }
  return [...found].filter((name) => ![...OF_PLATFORM, ...ofSeeds].includes(name)).sort();
}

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
  return found && textAt((await found.read()).object, "metadata", "labels", POD_SECURITY_LABEL);
}
