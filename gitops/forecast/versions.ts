/**
 * The versions of the tree that a forecast compares. What Flux runs is built again from its commit,
 * because only a build knows which of the old values are secret. Unchanged inputs are not rebuilt.
 */
import { isDeepStrictEqual } from "node:util";
import { commitIn } from "../../clients/flux/fluxObjects";
import type { Reference } from "../references";
import { runner } from "../repository";
import { pathOf } from "../tree/build";
import type { Build } from "../tree/build";
import type { Checkout } from "../tree/checkout";
import type { Programs } from "../tree/commands";
import { listAt, mapAt, merged, textAt } from "../tree/json";
import type { JsonMap } from "../tree/json";
import { dataOf, isKustomization, isSecretAt, keyOf, labelOf, shown } from "../tree/objects";
import type { Content, ObjectKey, TreeObject } from "../tree/objects";
import { isApplied, plainObjects } from "../tree/settle";
import { sourceKeyOf } from "../tree/sources";
import { withTree } from "../tree/tree";
import type { TreeSettings } from "../tree/tree";
import { variableSources } from "../tree/variables";
import type { Tree, Unread } from "../tree/walk";
import { MANAGER, hasSameSource, isSuspended, ownerOf } from "./inventory";
import { remembered } from "./live";
import type { Live } from "./live";
import { hasOldSpec, oldInputsOf } from "./outdated";

/** The arguments of `withTree`, and its result. */
export interface Reading {
  directory: string;
  path: string;
  settings: TreeSettings;
  programs: Programs;
  tree: Tree;
  /** The references that lead nowhere, and that the reader of the tree has reported already. */
  reported?: readonly Reference[];
}

export interface Delivery {
  /** False: Flux reads another Git server. */
  isPushed: boolean;
  /** The commit may replace an unrelated history. */
  isFirstPush: boolean;
  /** Pulumi applies the root Kustomization and its variables. */
  managesFlux: boolean;
  /** `up` makes the volumes of all claims outlive them, before it pushes. Default: false. */
  retainsVolumes?: boolean | undefined;
}

export interface Version {
  builds: ReadonlyMap<string, Build>;
  unread: readonly Unread[];
  /** The ConfigMaps and Secrets that Flux does not apply. */
  given: readonly Content[];
  /** The files that differ from the checkout. */
  changed: readonly string[];
  files?: Checkout | undefined;
}

export interface Versions {
  root: string;
  wanted: Version;
  /** The tree of `wanted`, which has the places of its objects. */
  tree: Tree;
  /** By Kustomization in the cluster: the version that it has applied, if that can be built. */
  applied: ReadonlyMap<string, Version>;
  /**
   * What Kustomizations build from the new commit with the spec and the variables that they have
   * now. Each begins at once, and does not wait until its parent has changed or deleted it.
   */
  interim: Version | undefined;
  /** A commit of Flux that the checkout lacks. Only the checkout's own changes count then. */
  ahead: string | undefined;
}

/** Kustomizations that are suspended or fail stay at older commits. */
const MOST_COMMITS = 4;

/** Undefined if Flux gets nothing new. `running`: the Kustomizations in the cluster. */
export async function versionsOf(
  stated: Reading,
  live: Live,
  running: ReadonlyMap<string, JsonMap>,
  delivery: Delivery,
): Promise<Versions | undefined> {
  const { managesFlux } = delivery;
  if (!managesFlux && (await runsCheckout(stated, running))) return undefined;
  const rooted = managesFlux ? stated : await withRunningRoot(stated, running);
  const reading = await withOthersVariables(rooted, live, running, managesFlux);
  const { tree } = reading;
  const root = labelOf(rootOf(reading));
  const wanted = { ...(await versionOf(tree)), files: reading.settings.kept?.checkout };
  const top = running.get(root);
  const applied = new Map<string, Version>();
  const versions = { root, wanted, tree, applied, interim: undefined, ahead: undefined };
  if (top === undefined) return versions;

  const given = managesFlux ? await inCluster(wanted.given, live) : wanted.given;
  const hasSameData = isDeepStrictEqual(dataIn(given), dataIn(wanted.given));
  const followers = [...running.values()].filter((one) => hasSameSource(one, top));
  const local = followers.map((one) => (one === top ? inCheckout(top, stated) : one));
  const outside = local.filter(
    (one) =>
      hasOldSpec(one, tree, running) &&
      (ownerOf(one) === "" || isSuspended(running.get(ownerOf(one)))),
  );
  const hasSameRoot = !outside.some((one) => labelOf(one) === root);
  const base = await baseOf(reading.directory, top, delivery);
  const read = async (commit: string): Promise<Version> => {
    const checkout = await reading.settings.kept?.checkout?.at(commit);
    if (checkout === undefined) throw new Error("the files of the tree were not kept");
    if (checkout.changed.length === 0 && hasSameData && hasSameRoot) return wanted;
    const kept = { builds: new Map(), ...reading.settings.kept, checkout };
    const earlier = { ...reading, settings: { ...reading.settings, kept } };
    const version = await versionOf(await readWith(earlier, outside, given));
    return { ...version, given, changed: checkout.changed, files: checkout };
  };
  const known = new Map<string, Promise<Version | undefined>>();
  for (const one of [top, ...running.values()]) {
    const commit = base ?? ((hasSameSource(one, top) && commitOf(one)) || commitOf(top));
    if (commit === "" || (known.size === MOST_COMMITS && !known.has(commit))) continue;
    const version = await remembered(known, commit, () => read(commit).catch(() => undefined));
    if (version !== undefined) applied.set(labelOf(one), version);
  }
  const ahead = base === undefined ? undefined : commitOf(top);
  const isDone = (one: JsonMap): boolean => applied.get(labelOf(one)) === wanted;
  if (followers.every(isDone) && ahead === undefined) return undefined;
  const { kustomizations, variables } = await oldInputsOf(local, tree, running, live);
  if (kustomizations.length === 0) return { ...versions, ahead };
  const interim = await versionOf(await readWith(reading, kustomizations, variables));
  return { ...versions, ahead, interim };
}

export const dataIn = (all: readonly Content[]) => all.map(({ object }) => dataOf(object));

const rootOf = ({ tree }: Reading): JsonMap => tree.root ?? {};

/** The Kustomization in the cluster that applies the directory of the tree. */
function runningRootOf(reading: Reading, running: ReadonlyMap<string, JsonMap>) {
  const assumed = rootOf(reading);
  const all = [running.get(labelOf(assumed)) ?? [], ...running.values()].flat();
  return (
    all.find((one) => pathOf(one) === pathOf(assumed)) ??
    all.find((one) => readsSubdirectory(one, reading))
  );
}

/**
 * Whether it is the root, and reads an OCI artifact of a directory of the repository. If that
 * directory is `k8s`, the path `k8s/prod` of the checkout is `prod` in the artifact.
 */
function readsSubdirectory(one: JsonMap, reading: Reading): boolean {
  const isTop = ["", labelOf(one)].includes(ownerOf(one));
  if (!isTop || sourceKeyOf(one).kind !== "OCIRepository" || reading.path === "") return false;
  // Every artifact of another repository has this path too, so only the name can tell.
  if (pathOf(one) === "") return labelOf(one) === labelOf(rootOf(reading));
  return reading.path.endsWith(`/${pathOf(one)}`);
}

/** The root Kustomization of the cluster, with the path and the source that the checkout has. */
function inCheckout(root: JsonMap, stated: Reading): JsonMap {
  if (!readsSubdirectory(root, stated)) return root;
  const sourceRef = { kind: "GitRepository" };
  return merged(root, { spec: { path: `./${stated.path}`, sourceRef } });
}

/** Whether Flux has applied these files everywhere, or applies nothing at all. */
async function runsCheckout(reading: Reading, running: ReadonlyMap<string, JsonMap>) {
  const top = runningRootOf(reading, running);
  if (top === undefined) return running.size === 0;
  const commit = commitOf(top);
  const lags = (one: JsonMap): boolean => hasSameSource(one, top) && commitOf(one) !== commit;
  if (commit === "" || [...running.values()].some(lags)) return false;
  const files = await reading.settings.kept?.checkout?.at(commit).catch(() => undefined);
  return files?.changed.length === 0;
}

/**
 * Adds the sources of variables that people or operators have created in the cluster. With them,
 * more Kustomizations can be read, which can name more sources. So this repeats until none is new.
 */
async function withOthersVariables(
  reading: Reading,
  live: Live,
  running: ReadonlyMap<string, JsonMap>,
  managesFlux: boolean,
  added: readonly ObjectKey[] = [],
): Promise<Reading> {
  const { objects, unread } = reading.tree;
  const own = objects.filter((one) => managesFlux || isApplied(one));
  const known = new Set([...own, ...added].map(shown));
  const stated = (await plainObjects(objects.filter(isKustomization))).map(({ object }) => object);
  // The earlier versions need the sources of the Kustomizations in the cluster.
  const named = [rootOf(reading), ...stated, ...running.values()].flatMap(variableSources);
  const missing = new Map(named.map((key) => [shown(key), key]));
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

/** Operators copy Flux's labels to what they create, so the labels do not tell it. */
const isAppliedByFlux = (object: JsonMap): boolean =>
  listAt(object, "metadata", "managedFields").some((one) => textAt(one, "manager") === MANAGER);

/** Others have installed Flux, so the reader has only assumed the root Kustomization. */
async function withRunningRoot(
  reading: Reading,
  running: ReadonlyMap<string, JsonMap>,
): Promise<Reading> {
  const assumed = rootOf(reading);
  const found = runningRootOf(reading, running);
  if (found === undefined || ownerOf(found) === labelOf(assumed)) return reading;
  const real = { ...reading, settings: { ...reading.settings, root: inCheckout(found, reading) } };
  return { ...real, tree: await readWith(real, []) };
}

/** Reads the tree again. These Kustomizations and variables replace those with their names. */
function readWith(
  reading: Reading,
  kustomizations: readonly JsonMap[],
  given: readonly Content[] = [],
): Promise<Tree> {
  const { directory, path, settings, programs } = reading;
  const root = kustomizations.find((one) => labelOf(one) === labelOf(rootOf(reading)));
  const contents = [...given, ...kustomizations.map(withUnknownSecrets)];
  const stated = [...contents.map(asTreeObject), ...(settings.stated ?? [])];
  const all = { ...settings, stated, ...(root && ownerOf(root) === "" && { root }) };
  return withTree(directory, path, all, (tree) => Promise.resolve(tree), programs);
}

/** A parent may have substituted secrets in a Kustomization of the cluster. */
function withUnknownSecrets(object: JsonMap): Content {
  const hidden = ["patches", "images", "commonMetadata", "postBuild"];
  const open = Object.entries(mapAt(object, "spec")).filter(([key]) => !hidden.includes(key));
  return { object, redacted: ownerOf(object) === "" ? object : { spec: Object.fromEntries(open) } };
}

export const asTreeObject = (content: Content): TreeObject => ({
  ...keyOf(content.object),
  origin: { file: "", kustomization: "" },
  read: () => Promise.resolve(content),
});

async function versionOf({ objects, builds = new Map(), unread }: Tree): Promise<Version> {
  const given = objects.filter(
    (one) => !isApplied(one) && ["ConfigMap", "Secret"].includes(one.kind),
  );
  return { builds, unread, given: await Promise.all(given.map(({ read }) => read())), changed: [] };
}

/** The same objects with the data that they have now. */
function inCluster(given: readonly Content[], live: Live): Promise<Content[]> {
  return Promise.all(
    given.map(async (content) => {
      const object = (await live.get(keyOf(content.object))) ?? content.object;
      return { object, redacted: isSecretAt(content) || isAppliedByFlux(object) ? {} : object };
    }),
  );
}

/** Empty if it has applied none. */
function commitOf(kustomization: JsonMap): string {
  const commits = ["lastAppliedOriginRevision", "lastAppliedRevision", "lastAttemptedRevision"].map(
    (key) => commitIn(textAt(kustomization, "status", key)),
  );
  return commits.find((one) => /^[0-9a-f]{40,64}$/.test(one)) ?? "";
}

/** Where the checkout has left the history that Flux runs. Undefined: it replaces that commit. */
async function baseOf(
  directory: string,
  root: JsonMap,
  { isPushed, isFirstPush }: Delivery,
): Promise<string | undefined> {
  const git = (...args: string[]): Promise<string> => runner(directory)(...args).catch(() => "");
  const commit = commitOf(root);
  if (commit === "") return undefined;
  const common = await git("merge-base", "HEAD", commit);
  if (common === commit) return undefined;
  if (isFirstPush && common !== (await git("rev-parse", "HEAD"))) return undefined;
  if (common !== "") return common;
  if ((await git("rev-parse", "--is-shallow-repository")) !== "false") return undefined;
  if (isPushed) return "HEAD";
  const revision = textAt(root, "status", "lastAppliedRevision");
  const branch = revision.replace(/^refs\/heads\/|@[^@]*$/g, "");
  const fetched = await git("for-each-ref", "--format=%(refname)", `refs/remotes/*/${branch}`);
  for (const known of [...fetched.split("\n"), "origin/HEAD", `refs/heads/${branch}`]) {
    const base = await git("merge-base", "HEAD", known);
    if (base !== "") return base;
  }
  return "HEAD";
}
