/** The GitOps tree as Flux sees it. */
import { tmpdir } from "node:os";
import {
  makePrivateDirectory,
  removePrivateDirectory,
  sweepPrivateDirectories,
} from "../../base/privateDirectory";
import { GitCheckout } from "./checkout";
import { PROGRAMS } from "./commands";
import type { TreePrograms } from "./commands";
import type { JsonMap } from "./json";
import { KustomizeBuilder } from "./kustomize";
import type { KustomizeDocument } from "./kustomize";
import type { ObjectContent, TreeObject } from "./objects";
import { asTreeObject, isSame } from "./objects";
import { CLUSTER_SECRETS, SETTINGS_MAP, rootKustomization } from "./pulumiObjects";
import { findRootKustomization, walkUntilStable } from "./settle";
import type { TreeWalkStart } from "./settle";
import { FluxSourceResolver, sourceRefKey } from "./sources";
import type { GiteaRepoAndBranch } from "./sources";
import { walkFluxTree } from "./walk";
import type { FluxTree } from "./walk";

/** Objects in the cluster that are not in the tree. */
export interface FluxTreeOptions extends GiteaRepoAndBranch {
  /** The stack may have `secrets` and `ageKey`. Placeholders stand for what needs them. */
  areSecretsUnknown?: boolean | undefined;
  /** Remote bases of kustomize are not fetched. */
  isOffline?: boolean;
  /** Present: placeholders stand for what this machine cannot decrypt. Collects those objects. */
  guessed?: Set<string> | undefined;
  /** Data of the ConfigMap cluster-settings. */
  settings?: Readonly<Record<string, string>>;
  /** Data of the Secret cluster-secrets. Absent: the program does not make it. */
  secrets?: Readonly<Record<string, string>>;
  /** Private key with which SOPS decrypts. Default: the keys of the user's own configuration. */
  ageKey?: string;
  /** The objects of `gitops.flux.bootstrap`. They take the place of Pulumi's. */
  stated?: readonly TreeObject[];
  /** The root Kustomization among them. */
  root?: JsonMap;
  /** The user starts Flux, so the root Kustomization can have any name. */
  isRootUnknown?: boolean;
  /** Reads that share this object list the files once, and build the same inputs once. */
  kept?: { checkout?: GitCheckout; builds: Map<string, Promise<KustomizeDocument[]>> };
}

/**
 * Reads what Flux applies from `path` of the repository in `directory`. Passes the objects to
 * `use`. The directory of the builds is removed when `use` has ended.
 */
export async function withTree<T>(
  directory: string,
  path: string,
  settings: FluxTreeOptions,
  use: (tree: FluxTree) => Promise<T>,
  programs: TreePrograms = PROGRAMS,
): Promise<T> {
  sweepPrivateDirectories();
  const scratch = makePrivateDirectory(tmpdir());
  const builder = new KustomizeBuilder(
    programs.kustomize,
    scratch,
    settings.isOffline,
    settings.kept?.builds,
  );
  try {
    const checkout = settings.kept?.checkout ?? (await GitCheckout.of(programs.command, directory));
    if (settings.kept) settings.kept.checkout = checkout;
    const sops = { run: programs.command, ageKey: settings.ageKey };
    const { guessed, areSecretsUnknown: areUnknown = false, isOffline = false } = settings;
    const root = settings.root ?? rootKustomization(path, areUnknown || sops.ageKey !== undefined);
    const once = (start: TreeWalkStart): Promise<FluxTree> => {
      const sources = new FluxSourceResolver(checkout, start.root, settings);
      if (start.root !== root) sources.assume(sourceRefKey(root), path);
      const workspace = { sources, builder, secrets: { sops, guessed, areUnknown }, isOffline };
      return walkFluxTree(workspace, start.root, start.given);
    };
    const hasRemote = async () => (await checkout.identity()).urls.length > 0;
    const findRoot = async (tree: FluxTree) =>
      settings.isRootUnknown === true && settings.root === undefined
        ? findRootKustomization(tree, root, hasRemote)
        : undefined;
    return await use(await walkUntilStable({ root, given: given(settings) }, once, findRoot));
  } finally {
    await builder.close();
    removePrivateDirectory(scratch);
  }
}

/**
 * The objects for `postBuild.substituteFrom` that the program creates, or else the user. An object
 * of the tree with the same name replaces them.
 */
function given({ settings = {}, secrets, stated = [] }: FluxTreeOptions): TreeObject[] {
  const map = { ...SETTINGS_MAP, data: { ...settings } };
  const objects: ObjectContent[] = [{ object: map, redacted: map }];
  if (secrets !== undefined) {
    objects.push({ object: { ...CLUSTER_SECRETS, stringData: { ...secrets } }, redacted: {} });
  }
  const own = objects.map(asTreeObject);
  return [...stated, ...own.filter((one) => !stated.some((other) => isSame(one, other)))];
}
