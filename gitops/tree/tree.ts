/** The GitOps tree as Flux sees it. */
import { tmpdir } from "node:os";
import {
  makePrivateDirectory,
  removePrivateDirectory,
  sweepPrivateDirectories,
} from "../../base/privateDirectory";
import { Checkout } from "./checkout";
import { PROGRAMS } from "./commands";
import type { Programs } from "./commands";
import type { JsonMap } from "./json";
import { Builder } from "./kustomize";
import type { Printed } from "./kustomize";
import type { Content, TreeObject } from "./objects";
import { asTreeObject, isSame } from "./objects";
import { SECRETS, SETTINGS, rootKustomization } from "./pulumiObjects";
import { ownRoot, settled } from "./settle";
import type { Start } from "./settle";
import { Sources, sourceKeyOf } from "./sources";
import type { RepositoryNames } from "./sources";
import { walk } from "./walk";
import type { Tree } from "./walk";

/** Objects in the cluster that are not in the tree. */
export interface TreeSettings extends RepositoryNames {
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
  kept?: { checkout?: Checkout; builds: Map<string, Promise<Printed[]>> };
}

/**
 * Reads what Flux applies from `path` of the repository in `directory`. Passes the objects to
 * `use`. The directory of the builds is removed when `use` has ended.
 */
export async function withTree<T>(
  directory: string,
  path: string,
  settings: TreeSettings,
  use: (tree: Tree) => Promise<T>,
  programs: Programs = PROGRAMS,
): Promise<T> {
  sweepPrivateDirectories();
  const scratch = makePrivateDirectory(tmpdir());
  const builder = new Builder(
    programs.kustomize,
    scratch,
    settings.isOffline,
    settings.kept?.builds,
  );
  try {
    const checkout = settings.kept?.checkout ?? (await Checkout.of(programs.command, directory));
    if (settings.kept) settings.kept.checkout = checkout;
    const sops = { run: programs.command, ageKey: settings.ageKey };
    const { guessed, areSecretsUnknown: areUnknown = false, isOffline = false } = settings;
    const root = settings.root ?? rootKustomization(path, areUnknown || sops.ageKey !== undefined);
    const once = (start: Start): Promise<Tree> => {
      const sources = new Sources(checkout, start.root, settings);
      if (start.root !== root) sources.assume(sourceKeyOf(root), path);
      const workspace = { sources, builder, secrets: { sops, guessed, areUnknown }, isOffline };
      return walk(workspace, start.root, start.given);
    };
    const hasRemote = async () => (await checkout.identity()).urls.length > 0;
    const findRoot = async (tree: Tree) =>
      settings.isRootUnknown === true && settings.root === undefined
        ? ownRoot(tree, root, hasRemote)
        : undefined;
    return await use(await settled({ root, given: given(settings) }, once, findRoot));
  } finally {
    await builder.close();
    removePrivateDirectory(scratch);
  }
}

/**
 * The objects for `postBuild.substituteFrom` that the program creates, or else the user. An object
 * of the tree with the same name replaces them.
 */
function given({ settings = {}, secrets, stated = [] }: TreeSettings): TreeObject[] {
  const map = { ...SETTINGS, data: { ...settings } };
  const objects: Content[] = [{ object: map, redacted: map }];
  if (secrets !== undefined) {
    objects.push({ object: { ...SECRETS, stringData: { ...secrets } }, redacted: {} });
  }
  const own = objects.map(asTreeObject);
  return [...stated, ...own.filter((one) => !stated.some((other) => isSame(one, other)))];
}
