/**
 * The versions of the tree that a forecast compares. What Flux runs is built again from its commit,
 * because only a build knows which of the old values are secret. Unchanged inputs are not rebuilt.
 *
 * An example: Flux runs commit A, and the checkout changes the path of the Kustomization `apps`.
 * - `wanted` is the build of the checkout.
 * - `applied` has the build of A. A suspended Kustomization can be at an older commit.
 * - `interim` is the checkout with the old path, which `apps` can apply before its parent updates
 *   it.
 */
import { isDeepStrictEqual } from "node:util";
import { commitIn } from "../../clients/flux/fluxObjects";
import { getOrCreate } from "../../contract/collections";
import type { Reference } from "../references";
import { gitRunner } from "../repository";
import { specPath } from "../tree/build";
import type { Build } from "../tree/build";
import type { GitCheckout } from "../tree/checkout";
import type { TreePrograms } from "../tree/commands";
import { listAt, mapAt, helmMerge, textAt } from "../tree/json";
import type { JsonMap } from "../tree/json";
import {
  asTreeObject,
  dataTexts,
  isKustomization,
  isSecretAt,
  kubeKey,
  labelOf,
  objectLabel,
} from "../tree/objects";
import type { ObjectContent, ObjectKey } from "../tree/objects";
import { isFluxApplied, plainObjects } from "../tree/settle";
import { sourceRefKey } from "../tree/sources";
import { withTree } from "../tree/tree";
import type { FluxTreeOptions } from "../tree/tree";
import { substituteSources } from "../tree/variables";
import type { FluxTree, Unread } from "../tree/walk";
import { KUSTOMIZE_CONTROLLER, hasSameFluxSource, isSuspended, ownerOf } from "./inventory";
import type { LiveCluster } from "./live";
import { mayBuildWithOldSpec, findStaleFluxInputs } from "./outdated";

export { asTreeObject };

/** A tree that was read, with the arguments of `withTree`, so that it can be read again. */
export interface FluxTreeReading {
  directory: string;
  path: string;
  settings: FluxTreeOptions;
  programs: TreePrograms;
  tree: FluxTree;
  /** The references that lead nowhere, and that the reader of the tree has reported already. */
  reported?: readonly Reference[];
}

/** How the commit gets to Flux. */
export interface GitDelivery {
  /** False: Flux reads another Git server. */
  isPushed: boolean;
  /** The commit may replace an unrelated history. */
  isFirstPush: boolean;
  /** Pulumi applies the root Kustomization and its variables. */
  managesFlux: boolean;
  /** `up` makes the volumes of all PVCs outlive them, before it pushes. Default: false. */
  retainsVolumes?: boolean | undefined;
}

export interface TreeVersion {
  builds: ReadonlyMap<string, Build>;
  unread: readonly Unread[];
  /** The ConfigMaps and Secrets that Flux does not apply. */
  given: readonly ObjectContent[];
  /** The files that differ from the checkout. */
  changed: readonly string[];
  files?: GitCheckout | undefined;
}

export interface TreeVersions {
  root: string;
  wanted: TreeVersion;
  /** The tree of `wanted`, which has the places of its objects. */
  tree: FluxTree;
  /** By Kustomization in the cluster: the version that it has applied, if that can be built. */
  applied: ReadonlyMap<string, TreeVersion>;
  /**
   * What Kustomizations build from the new commit with the spec and the variables that they have
   * now. Each begins at once, and does not wait until its parent has changed or deleted it.
   */
  interim: TreeVersion | undefined;
  /** A commit of Flux that the checkout lacks. Only the checkout's own changes count then. */
  ahead: string | undefined;
}

/** Limits the builds of old commits, at which suspended or failing Kustomizations stay. */
const MAX_COMMITS = 4;

/**
 * Builds the wanted, the applied and the interim versions of the tree. Undefined if Flux gets
 * nothing new, so there is nothing to forecast. `running`: the Kustomizations in the cluster.
 */
export async function buildTreeVersions(
  stated: FluxTreeReading,
  live: LiveCluster,
  running: ReadonlyMap<string, JsonMap>,
  delivery: GitDelivery,
): Promise<TreeVersions | undefined> {
  const { managesFlux } = delivery;
  if (!managesFlux && (await runsCheckout(stated, running))) return undefined;
  const rooted = managesFlux ? stated : await withRunningRoot(stated, running);
  const reading = await withOthersVariables(rooted, live, running, managesFlux);
  const { tree } = reading;
  const root = labelOf(rootOf(reading));
  const wanted = { ...(await versionOf(tree)), files: reading.settings.kept?.checkout };
  const top = running.get(root);
  const versions: TreeVersions = {
    root,
    wanted,
    tree,
    applied: new Map(),
    interim: undefined,
    ahead: undefined,
  };
  if (top === undefined) return versions;

  const given = managesFlux ? await inCluster(wanted.given, live) : wanted.given;
  const hasSameData = isDeepStrictEqual(dataIn(given), dataIn(wanted.given));
  const followers = [...running.values()].filter((one) => hasSameFluxSource(one, top));
  const local = followers.map((one) => (one === top ? inCheckout(top, stated) : one));
  // No parent updates these, so the earlier commits are built with their spec in the cluster.
  const outside = local.filter(
    (one) =>
      mayBuildWithOldSpec(one, tree, running) &&
      (ownerOf(one) === "" || isSuspended(running.get(ownerOf(one)))),
  );
  const hasSameRoot = !outside.some((one) => labelOf(one) === root);
  const base = await baseOf(reading, top, delivery);
  const read = async (commit: string): Promise<TreeVersion> => {
    const checkout = await reading.settings.kept?.checkout?.at(commit);
    if (checkout === undefined) throw new Error("the files of the tree were not kept");
    if (checkout.changed.length === 0 && hasSameData && hasSameRoot) return wanted;
    const kept = { builds: new Map(), ...reading.settings.kept, checkout };
    const earlier = { ...reading, settings: { ...reading.settings, kept } };
    const version = await versionOf(await readWith(earlier, outside, given));
    return { ...version, given, changed: checkout.changed, files: checkout };
  };
  const applied = await appliedVersions(top, running, base, read);
  const ahead = base === undefined ? undefined : commitOf(top);
  const isDone = (one: JsonMap): boolean => applied.get(labelOf(one)) === wanted;
  if (followers.every(isDone) && ahead === undefined) return undefined;
  const { kustomizations, variables } = await findStaleFluxInputs(local, tree, running, live);
  if (kustomizations.length === 0) return { ...versions, applied, ahead };
  const interim = await versionOf(await readWith(reading, kustomizations, variables));
  return { ...versions, applied, ahead, interim };
}

/**
 * Builds the commit that each Kustomization has applied, as the old side of the comparison. `base`
 * replaces all these commits if Flux is ahead of the checkout. Each commit is built once. One that
 * fails or exceeds the limit is left out. `top`: the root Kustomization.
 */
async function appliedVersions(
  top: JsonMap,
  running: ReadonlyMap<string, JsonMap>,
  base: string | undefined,
  read: (commit: string) => Promise<TreeVersion>,
): Promise<Map<string, TreeVersion>> {
  const applied = new Map<string, TreeVersion>();
  const known = new Map<string, Promise<TreeVersion | undefined>>();
  for (const one of [top, ...running.values()]) {
    const commit = base ?? ((hasSameFluxSource(one, top) && commitOf(one)) || commitOf(top));
    if (commit === "" || (known.size === MAX_COMMITS && !known.has(commit))) continue;
    const version = await getOrCreate(known, commit, () => read(commit).catch(() => undefined));
    if (version !== undefined) applied.set(labelOf(one), version);
  }
  return applied;
}

/** Only the data of ConfigMaps and Secrets, so that a comparison ignores their metadata. */
export const dataIn = (all: readonly ObjectContent[]) => all.map(({ object }) => dataTexts(object));

/** The root Kustomization with which the tree was read. It leads to all others. */
const rootOf = ({ tree }: FluxTreeReading): JsonMap => tree.root ?? {};

/**
 * Finds the Kustomization in the cluster that applies the directory of the tree. It goes by the
 * path, because somebody else may have installed Flux with other names.
 */
function runningRootOf(reading: FluxTreeReading, running: ReadonlyMap<string, JsonMap>) {
  const assumed = rootOf(reading);
  const all = [running.get(labelOf(assumed)) ?? [], ...running.values()].flat();
  return (
    all.find((one) => specPath(one) === specPath(assumed)) ??
    all.find((one) => readsSubdirectory(one, reading))
  );
}

/**
 * Whether it is the root, and reads an OCI artifact of a directory of the repository. If that
 * directory is `k8s`, the path `k8s/prod` of the checkout is `prod` in the artifact.
 */
function readsSubdirectory(one: JsonMap, reading: FluxTreeReading): boolean {
  const isTop = ["", labelOf(one)].includes(ownerOf(one));
  if (!isTop || sourceRefKey(one).kind !== "OCIRepository" || reading.path === "") return false;
  // Every artifact of another repository has this path too, so only the name can tell.
  if (specPath(one) === "") return labelOf(one) === labelOf(rootOf(reading));
  return reading.path.endsWith(`/${specPath(one)}`);
}

/**
 * Makes the cluster's root Kustomization buildable from the checkout. If it reads an OCI artifact
 * of a subdirectory, it gets the full path and a Git source. Any other is returned as it is.
 */
function inCheckout(root: JsonMap, stated: FluxTreeReading): JsonMap {
  if (!readsSubdirectory(root, stated)) return root;
  const sourceRef = { kind: "GitRepository" };
  return helmMerge(root, { spec: { path: `./${stated.path}`, sourceRef } });
}

/**
 * Whether the forecast can be skipped: all Kustomizations of the root's source are at a commit with
 * the files of the checkout, or the cluster has no Kustomization.
 */
async function runsCheckout(reading: FluxTreeReading, running: ReadonlyMap<string, JsonMap>) {
  const top = runningRootOf(reading, running);
  if (top === undefined) return running.size === 0;
  const commit = commitOf(top);
  const lags = (one: JsonMap): boolean => hasSameFluxSource(one, top) && commitOf(one) !== commit;
  if (commit === "" || [...running.values()].some(lags)) return false;
  const files = await reading.settings.kept?.checkout?.at(commit).catch(() => undefined);
  return files?.changed.length === 0;
}

/**
 * Adds the sources of variables that people or operators have created in the cluster. With them,
 * more Kustomizations can be read, which can name more sources. So this repeats until none is new.
 */
async function withOthersVariables(
  reading: FluxTreeReading,
  live: LiveCluster,
  running: ReadonlyMap<string, JsonMap>,
  managesFlux: boolean,
  added: readonly ObjectKey[] = [],
): Promise<FluxTreeReading> {
  const { objects, unread } = reading.tree;
  const own = objects.filter((one) => managesFlux || isFluxApplied(one));
  const known = new Set([...own, ...added].map(objectLabel));
  const stated = (await plainObjects(objects.filter(isKustomization))).map(({ object }) => object);
  // The earlier versions need the sources of the Kustomizations in the cluster.
  const named = [rootOf(reading), ...stated, ...running.values()].flatMap(substituteSources);
  const missing = new Map(named.map((key) => [objectLabel(key), key]));
  for (const name of known) missing.delete(name);
  const found = await Promise.all(
    [...missing.values()].map((key) => live.get({ ...key, apiVersion: "v1" })),
  );
  const given = found.flatMap((object) => {
    if (object === undefined) return [];
    // What Flux has applied leaves with the tree, unless it is from a part that is never read.
    const isOfFlux = isAppliedByFlux(object);
    const stays = unread.some((one) => !one.isFault && one.kustomization === ownerOf(object));
    if (isOfFlux && !stays) return [];
    const mayBeSecret = isOfFlux || object["kind"] === "Secret";
    return [asTreeObject({ object, redacted: mayBeSecret ? {} : object })];
  });
  if (given.length === 0) return reading;
  const settings = { ...reading.settings, stated: [...given, ...(reading.settings.stated ?? [])] };
  const wider = { ...reading, settings, tree: await readWith({ ...reading, settings }, []) };
  return withOthersVariables(wider, live, running, managesFlux, [...added, ...given]);
}

/**
 * Whether Flux has applied the object, and so may prune it or have put secrets into it. It goes by
 * the field managers, because operators pass Flux's labels on to what they create.
 */
const isAppliedByFlux = (object: JsonMap): boolean =>
  listAt(object, "metadata", "managedFields").some(
    (one) => textAt(one, "manager") === KUSTOMIZE_CONTROLLER,
  );

/**
 * Reads the tree again with the root Kustomization that the cluster has. If somebody else has
 * installed Flux, the first read could only assume one. Nothing changes if the cluster has none, or
 * if the assumed root applies it.
 */
async function withRunningRoot(
  reading: FluxTreeReading,
  running: ReadonlyMap<string, JsonMap>,
): Promise<FluxTreeReading> {
  const assumed = rootOf(reading);
  const found = runningRootOf(reading, running);
  if (found === undefined || ownerOf(found) === labelOf(assumed)) return reading;
  const real = { ...reading, settings: { ...reading.settings, root: inCheckout(found, reading) } };
  return { ...real, tree: await readWith(real, []) };
}

/**
 * Reads the tree again, to see what Flux builds with other inputs. These Kustomizations and sources
 * of variables (`given`) replace those with their names.
 */
function readWith(
  reading: FluxTreeReading,
  kustomizations: readonly JsonMap[],
  given: readonly ObjectContent[] = [],
): Promise<FluxTree> {
  const { directory, path, settings, programs } = reading;
  const root = kustomizations.find((one) => labelOf(one) === labelOf(rootOf(reading)));
  const contents = [...given, ...kustomizations.map(withUnknownSecrets)];
  const stated = [...contents.map(asTreeObject), ...(settings.stated ?? [])];
  const all = { ...settings, stated, ...(root && ownerOf(root) === "" && { root }) };
  return withTree(directory, path, all, (tree) => Promise.resolve(tree), programs);
}

/**
 * Marks the fields of a Kustomization from the cluster as secret into which its parent may have
 * substituted secrets, so that the preview does not show them. One without a parent has none.
 */
function withUnknownSecrets(object: JsonMap): ObjectContent {
  const hidden = ["patches", "images", "commonMetadata", "postBuild"];
  const open = Object.entries(mapAt(object, "spec")).filter(([key]) => !hidden.includes(key));
  return { object, redacted: ownerOf(object) === "" ? object : { spec: Object.fromEntries(open) } };
}

/**
 * Reduces a tree to what is compared: its builds, its unread parts, and the ConfigMaps and Secrets
 * that it uses but Flux does not apply.
 */
async function versionOf({ objects, builds = new Map(), unread }: FluxTree): Promise<TreeVersion> {
  const given = objects.filter(
    (one) => !isFluxApplied(one) && ["ConfigMap", "Secret"].includes(one.kind),
  );
  return { builds, unread, given: await Promise.all(given.map(({ read }) => read())), changed: [] };
}

/**
 * Reads these ConfigMaps and Secrets from the cluster, so that the old commit is built with its old
 * variables. A missing one keeps its new data. One that may have secrets is hidden entirely.
 */
function inCluster(given: readonly ObjectContent[], live: LiveCluster): Promise<ObjectContent[]> {
  return Promise.all(
    given.map(async (content) => {
      const object = (await live.get(kubeKey(content.object))) ?? content.object;
      return { object, redacted: isSecretAt(content) || isAppliedByFlux(object) ? {} : object };
    }),
  );
}

/**
 * The Git commit that a Kustomization has last applied, or else attempted, from its status. The old
 * version is built from it. Empty if there is none.
 */
function commitOf(kustomization: JsonMap): string {
  const commits = ["lastAppliedOriginRevision", "lastAppliedRevision", "lastAttemptedRevision"].map(
    (key) => commitIn(textAt(kustomization, "status", key)),
  );
  return commits.find((one) => /^[0-9a-f]{40,64}$/.test(one)) ?? "";
}

/**
 * Finds the commit to compare with if Flux runs one that the checkout's history lacks: their merge
 * base, or an estimate of it. Otherwise, the newer work of others would look like removals.
 *
 * Undefined if Flux's own commit is the one to compare with: the checkout contains it, a first push
 * replaces it, or a shallow clone cannot tell.
 */
async function baseOf(
  { directory, settings }: FluxTreeReading,
  root: JsonMap,
  { isPushed, isFirstPush }: GitDelivery,
): Promise<string | undefined> {
  const git = (...args: string[]): Promise<string> => gitRunner(directory)(...args).catch(() => "");
  const commit = commitOf(root);
  const head = settings.kept?.checkout?.commit;
  if (commit === "" || head === undefined) return undefined;
  const common = await git("merge-base", head, commit);
  if (common === commit) return undefined;
  if (isFirstPush && common !== head) return undefined;
  if (common !== "") return common;
  if ((await git("rev-parse", "--is-shallow-repository")) !== "false") return undefined;
  // The clone lacks the commit. The branch of Flux, as it was last fetched, is the best estimate.
  if (isPushed) return head;
  const revision = textAt(root, "status", "lastAppliedRevision");
  const branch = revision.replace(/^refs\/heads\/|@[^@]*$/g, "");
  const fetched = await git("for-each-ref", "--format=%(refname)", `refs/remotes/*/${branch}`);
  for (const known of [...fetched.split("\n"), "origin/HEAD", `refs/heads/${branch}`]) {
    const base = await git("merge-base", head, known);
    if (base !== "") return base;
  }
  return head;
}
