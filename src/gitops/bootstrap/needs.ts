/**
 * Warns where a tree expects another start of Flux than the site gives it: another Git server,
 * other keys, other settings. Someone may have provided for that by hand, so nothing is refused.
 */
import { pulumiCommand } from "../../contract/commands";
import { IP_POOL_SETTING } from "../../contract/loadBalancer";
import { DOCS } from "../../contract/manual";
import { capList } from "../../contract/plural";
import type { GitOpsModel } from "../../site/gitops/model";
import { formatFault } from "../releases/fault";
import type { TreeFault } from "../releases/fault";
import { isHelmRelease } from "../releases/release";
import type { FluxTreeContext } from "../releases/context";
import { helmValues } from "../releases/values";
import { specPath } from "../tree/build";
import { dig, textAt } from "../tree/json";
import { isKustomization, isSame, kubeKey, objectLabel } from "../tree/objects";
import type { ObjectKey } from "../tree/objects";
import { FLUX_NAMESPACE, FLUX_SYNC, SETTINGS_MAP } from "../tree/pulumiObjects";
import { isFluxApplied, namespacedKey, plainObjects } from "../tree/settle";
import { isInClusterUrl, parseSourceRef, sourceRefKey } from "../tree/sources";
import type { FluxTree } from "../tree/walk";
import { DEFAULT_SETTINGS, ageSecretName, gitLoginSecretName, userSettingNames } from "./bootstrap";
import type { FluxSetup } from "./bootstrap";
import { giteaUrl, gitRepoFaults } from "./gitServer";

/** A patch can give the same Secret to all Kustomizations. */
const MAX_KEYS = 5;

interface Start {
  /** Of the root Kustomization. */
  path: string;
  bootstrap: FluxSetup | undefined;
  /** The stack has `ageKey`, or may have it. */
  mayHaveKey: boolean;
}

/** Warns of second roots, other Git servers, missing keys, and settings without effect. */
export async function fluxStartWarnings(
  { tree, locate }: FluxTreeContext,
  gitOps: GitOpsModel,
  start: Start,
): Promise<string[]> {
  const said = (all: TreeFault[]) => [...new Set(all.map((fault) => formatFault(locate, fault)))];
  if (gitOps.flux === undefined) {
    return said([...(await otherSettings(tree, gitOps)), ...unfilledPools(tree)]);
  }
  return [
    ...said(await otherSyncs(tree, gitOps, start)),
    ...capList(MAX_KEYS, said(await missingKeys(tree, start))),
  ];
}

/** Second roots, and GitRepositories through which Flux does not get what `up` pushes. */
async function otherSyncs(tree: FluxTree, gitOps: GitOpsModel, start: Start): Promise<TreeFault[]> {
  const sync = start.bootstrap?.sync;
  const usual = { kind: "", namespace: FLUX_NAMESPACE, name: FLUX_SYNC };
  const root = namespacedKey(sync?.root ?? usual);
  const source = namespacedKey(sync?.source ?? usual);
  const all = await plainObjects(tree.objects);
  const isOwn = (key: ObjectKey): boolean =>
    key.kind === "GitRepository" && tree.repositories?.includes(namespacedKey(key)) === true;
  const readers = all.flatMap(({ one, object }) => {
    const reference = dig(object, "spec", "chart", "spec", "sourceRef");
    if (isHelmRelease(one)) return [parseSourceRef(reference, one.namespace)];
    return isKustomization(one) ? [sourceRefKey(object)] : [];
  });
  const login = gitLoginSecretName(sync);
  const toGitea =
    `write url: ${giteaUrl(gitOps, sync?.source)}` +
    (login === "" ? "" : ` and secretRef: { name: ${login} }`);
  return all.flatMap(({ one, object }): TreeFault[] => {
    if (isKustomization(one) && namespacedKey(one) !== root && specPath(object) === start.path) {
      const key = sourceRefKey(object);
      // Many repositories have their manifests at the top.
      const mayBeOwn = isOwn(key) || (key.kind === "GitRepository" && start.path !== "");
      if (!mayBeOwn || dig(object, "spec", "kubeConfig")) return [];
      const what =
        `it is a second root: it applies gitops.path from ${objectLabel(key)}, so it and the ` +
        `Kustomization ${root} overwrite each other`;
      const remedy =
        "list it and its source in gitops.flux.bootstrap as the only root, or remove it with " +
        `the steps in ${DOCS}/gitops.md#objects-that-pulumi-manages`;
      return [{ object: one, path: ["spec", "path"], what, remedy }];
    }
    if (one.kind !== "GitRepository") return [];
    if (namespacedKey(one) === source) {
      // Flux replaces the object of the bootstrap with that of the tree.
      const isDuplicate = sync !== undefined && one.origin.file !== sync.source.origin.file;
      const [fault] = isDuplicate ? gitRepoFaults({ ...one, object, isSecret: false }, gitOps) : [];
      const what = "it replaces that of the bootstrap, so Flux would stop reading what up pushes";
      return fault ? [{ ...fault, what, remedy: "give both the same url and ref" }] : [];
    }
    if (!isOwn(one) || !readers.some((key) => isSame(key, one))) return [];
    const remedy =
      one.namespace === FLUX_NAMESPACE ? toGitea : `refer to the GitRepository ${source} instead`;
    if (!isInClusterUrl(textAt(object, "spec", "url"))) {
      const what = "Flux keeps reading this repository from another server, but up pushes to Gitea";
      return [{ object: one, path: ["spec", "url"], what, remedy }];
    }
    if (login === "" || dig(object, "spec", "secretRef") !== undefined) return [];
    const what = "it has no login, but the repository in Gitea is private";
    return [{ object: one, path: ["spec"], what, remedy }];
  });
}

const KEY = ["spec", "decryption", "secretRef", "name"];

/** Finds missing Secrets for decryption. Flux fails even if nothing is encrypted (ImportKeys). */
async function missingKeys(
  { objects }: FluxTree,
  { bootstrap, mayHaveKey }: Start,
): Promise<TreeFault[]> {
  const ours = { kind: "Secret", namespace: FLUX_NAMESPACE, name: ageSecretName(bootstrap?.sync) };
  // An ExternalSecret or a SealedSecret makes a Secret.
  const secrets = objects.filter(({ kind }) => kind.endsWith("Secret"));
  const targets = (await plainObjects(secrets)).map(({ one, object }) => {
    return { ...one, name: textAt(object, "spec", "target", "name") };
  });
  const made = [
    // The key cannot decrypt its own Secret.
    ...secrets.filter((one) => one.isEncrypted !== true || !isSame(one, ours)),
    ...targets,
    ...(mayHaveKey ? [ours] : []),
  ].map(namespacedKey);
  return (await plainObjects(objects.filter(isKustomization))).flatMap(({ one, object }) => {
    const key = { ...ours, namespace: one.namespace, name: textAt(object, ...KEY) };
    if (key.name === "" || made.includes(namespacedKey(key))) return [];
    const [why, remedy] = isSame(key, ours)
      ? ["the stack has no ageKey", `run ${pulumiCommand("config set", "--secret ageKey")}`]
      : [`ageKey becomes only ${namespacedKey(ours)}`, "add the Secret to gitops.flux.bootstrap"];
    const what = `Flux can apply it only if somebody makes the Secret ${key.name}: ${why}`;
    return [{ object: one, path: KEY, what, remedy: `${remedy}, or remove spec.decryption` }];
  });
}

/** The pools that take the range from a ConfigMap which, without `gitops.flux`, nobody writes. */
function unfilledPools({ objects }: FluxTree): TreeFault[] {
  const settings = objects.find((one) => isSame(one, kubeKey(SETTINGS_MAP)));
  if (settings === undefined || isFluxApplied(settings)) return [];
  const what = "without gitops.flux, up does not write cluster-settings, so the pool stays empty";
  const remedy =
    "write blocks: [{ start: FIRST, stop: LAST }] with the range (for temporary clusters, " +
    "as variables of " +
    "cluster.loadBalancer.addresses), and push. Add SERVICE_TYPE=LoadBalancer and the fixed " +
    "addresses to your own cluster-settings";
  return objects
    .filter(({ made }) => made?.variables.get(IP_POOL_SETTING)?.from === settings)
    .filter(({ made }) => JSON.stringify(made?.printed ?? {}).includes(`\${${IP_POOL_SETTING}`))
    .map((object) => ({ object, path: [], what, remedy }));
}

/** Without `gitops.flux`, `gitops.settings` only describes a ConfigMap that the user makes. */
async function otherSettings({ objects }: FluxTree, gitOps: GitOpsModel): Promise<TreeFault[]> {
  const settings = objects.find((one) => isSame(one, kubeKey(SETTINGS_MAP)));
  if (settings === undefined) return [];
  const isOwn = (name: string): boolean => !DEFAULT_SETTINGS.includes(name);
  if (isFluxApplied(settings)) {
    const [plain] = await plainObjects([settings]);
    const lost = userSettingNames(gitOps).filter(
      (name) => textAt(plain?.object, "data", name) !== gitOps.settings[name],
    );
    const what = "Flux reads this one, so gitops.settings has no effect";
    const remedy = `move ${lost.join(", ")} from the site to here`;
    return lost.length === 0 ? [] : [{ object: settings, path: ["data"], what, remedy }];
  }
  const seeded = gitOps.seeds.flatMap(({ helmReleases }) => helmReleases);
  const releases = objects.filter((one) =>
    seeded.some((key) => isSame(one, { ...key, kind: "HelmRelease" })),
  );
  const used = [...releases];
  for (const { one, object } of await plainObjects(releases)) {
    used.push(...(await helmValues(object, one.namespace, objects)).layers.map((it) => it.object));
  }
  return used.flatMap((object) => {
    const { made } = object;
    if (!made || ![...made.variables.values()].some(({ from }) => from === settings)) return [];
    const named = JSON.stringify(made.printed).match(/(?<=[^$]\$\{)\w+(?=:?[=-])/g) ?? [];
    const names = [...new Set(named)].filter((one) => isOwn(one) && !made.variables.has(one));
    const what =
      `the seed gets the default of ${names.join(", ")}, ` +
      `but Flux asks the ${objectLabel(settings)}, ` +
      "which you make yourself";
    const remedy = "state the same value there and in gitops.settings, or add it to the tree";
    return names.length === 0 ? [] : [{ object, path: [], what, remedy }];
  });
}
