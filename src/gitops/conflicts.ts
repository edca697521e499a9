/**
 * Finds objects that both the GitOps tree and Pulumi create. An object may have only one writer. If
 * it is in the tree, Flux changes what Pulumi has created, and deletes the object when it leaves
 * the tree.
 */
import { helmReleaseNames } from "../clients/helm/helmReleases";
import type { AddOnName } from "../contract/gitops";
import type { SeedRelease } from "../contract/resources/seed";
import type { GitOpsModel } from "../site/gitops/model";
import { ageSecretName, gitLoginSecretName } from "./bootstrap/bootstrap";
import type { FluxSetup } from "./bootstrap/bootstrap";
import {
  AGE_SECRET_NAME,
  FLUX_NAMESPACE,
  FLUX_SYNC,
  GITEA_ADMIN_SECRET,
  CLUSTER_SECRETS,
  SETTINGS_MAP,
  rootKustomization,
} from "./tree/pulumiObjects";
import { dig } from "./tree/json";
import { isSame, kubeKey } from "./tree/objects";
import type { ObjectKey, TreeObject } from "./tree/objects";
import { formatFault } from "./releases/fault";
import type { TreeFault } from "./releases/fault";
import { fluxInstanceSyncFaults } from "./releases/fluxInstance";
import { isHelmRelease } from "./releases/release";
import type { ResolvedSeed } from "./seeds";
import type { FluxTreeContext } from "./releases/context";

/** The Secrets that the program creates. */
interface MadeSecrets {
  ageKey?: unknown;
  clusterSecrets?: unknown;
}

/** Returns a message with a remedy for each object or release that would have two writers. */
export async function pulumiFluxConflicts(
  { tree, locate }: FluxTreeContext,
  gitOps: GitOpsModel,
  secrets: MadeSecrets,
  seeds: readonly ResolvedSeed[],
  bootstrap?: FluxSetup,
): Promise<string[]> {
  const usual = pulumiOwnedKeys(gitOps.flux !== undefined, secrets, seeds);
  const made = bootstrap ? besideBootstrap(usual, bootstrap) : usual;
  // Objects without a Kustomization belong to Pulumi.
  const applied = tree.objects.filter(({ origin }) => origin.kustomization !== "");
  const objects = applied.filter((one) => made.some((own) => isSame(own, one))).map(objectFault);
  const stated = seeds.flatMap(statedBy);
  // If there are no such releases, nothing needs to be decrypted.
  const toCompare = stated.length === 0 ? [] : applied.filter(isHelmRelease);
  const read = await Promise.all([
    fluxInstanceSyncFaults(gitOps.flux === undefined ? [] : applied, tree.objects),
    ...toCompare.map((one) => releaseFaults(one, stated)),
  ]);
  return [...objects, ...read.flat()].map((fault) => formatFault(locate, fault));
}

type Seeds = readonly { name: AddOnName; releases: { release: SeedRelease }[] }[];

/** The objects that the program creates in the cluster. */
export function pulumiOwnedKeys(hasFlux: boolean, secrets: MadeSecrets, seeds: Seeds): ObjectKey[] {
  return [...(hasFlux ? forFlux(secrets) : []), ...forGitea(seeds)];
}

/**
 * Flux may take over the objects of the bootstrap. It may also apply Gitea's namespace, which an
 * annotation protects.
 */
function besideBootstrap(usual: readonly ObjectKey[], { objects, sync }: FluxSetup): ObjectKey[] {
  const others = usual
    .filter(({ name }) => name !== FLUX_SYNC)
    .map((own) => (own.name === AGE_SECRET_NAME ? { ...own, name: ageSecretName(sync) } : own));
  const all = sync
    ? [...others, { kind: "Secret", namespace: FLUX_NAMESPACE, name: gitLoginSecretName(sync) }]
    : usual;
  const isStated = (own: ObjectKey): boolean => objects.some((one) => isSame(one, own));
  return all.filter(
    (own) => own.name === GITEA_ADMIN_SECRET || !(own.kind === "Namespace" || isStated(own)),
  );
}

function forFlux({ ageKey, clusterSecrets }: MadeSecrets): ObjectKey[] {
  const fluxKey = (kind: string, name: string): ObjectKey => {
    return { kind, namespace: FLUX_NAMESPACE, name };
  };
  return [
    fluxKey("GitRepository", FLUX_SYNC),
    kubeKey(rootKustomization("", false)),
    fluxKey("Secret", FLUX_SYNC),
    kubeKey(SETTINGS_MAP),
    ...(clusterSecrets === undefined ? [] : [kubeKey(CLUSTER_SECRETS)]),
    ...(ageKey === undefined ? [] : [fluxKey("Secret", AGE_SECRET_NAME)]),
  ];
}

function forGitea(seeds: Seeds): ObjectKey[] {
  const gitea = seeds.find(({ name }) => name === "gitea");
  return (gitea?.releases ?? []).flatMap(({ release: { namespace } }) => [
    { kind: "Namespace", namespace: "", name: namespace },
    { kind: "Secret", namespace, name: GITEA_ADMIN_SECRET },
  ]);
}

function objectFault(object: TreeObject): TreeFault {
  const mayStay = [SETTINGS_MAP, CLUSTER_SECRETS].some((one) => isSame(kubeKey(one), object));
  const remedy =
    (mayStay ? "list its file in gitops.flux.bootstrap, or " : "") +
    "remove it from the tree. If Flux has applied it already, first push it with the annotation " +
    "kustomize.toolkit.fluxcd.io/prune: disabled, or Flux deletes it";
  return { object, path: [], what: "Pulumi makes this object, and Flux would change it", remedy };
}

interface Stated {
  seed: AddOnName;
  release: SeedRelease;
}

/** The releases that the site defines itself, instead of the tree. */
function statedBy({ name: seed, releases }: ResolvedSeed): Stated[] {
  return releases.flatMap(({ release }) => (release.adopter ? [] : { seed, release }));
}

/**
 * Refuses a HelmRelease for such a release. Flux would adopt the release with another chart or
 * other values.
 */
async function releaseFaults(object: TreeObject, stated: readonly Stated[]): Promise<TreeFault[]> {
  const content = (await object.read()).object;
  // It is for another cluster.
  if (dig(content, "spec", "kubeConfig") !== undefined) return [];
  const { releaseName, namespace } = helmReleaseNames(object, content);
  const same = stated.find(
    ({ release }) => release.releaseName === releaseName && release.namespace === namespace,
  );
  if (same === undefined) return [];
  if (same.seed === "gitea") {
    const what = "Gitea stays with Pulumi: Flux cannot run the Git server that it reads from";
    return [{ object, path: [], what, remedy: "remove this HelmRelease from the tree" }];
  }
  const key = `gitops.seeds.${same.seed}`;
  const what = `${key} states the chart and the values of this release too`;
  const remedy = `name the HelmRelease there instead: ${object.namespace}/${object.name}`;
  return [{ object, path: [], what, remedy }];
}
