/**
 * Finds all objects that Flux applies from one Git repository: the objects of the root
 * Kustomization, and of the Kustomizations that it applies. kustomize starts for each of them as
 * soon as its source is known. The results are taken in a fixed order, once variables are known.
 */
import { pulumiCommand } from "../../contract/commands";
import { errorText } from "../../contract/errors";
import type { SourceFiles } from "./artifact";
import { applyFluxPostBuild } from "./build";
import type { Build, DecryptionContext } from "./build";
import { FluxBuildError } from "./commands";
import { dig, isTrueAt } from "./json";
import type { JsonMap } from "./json";
import { isOfflineOrNoTool } from "./inputs";
import type { KustomizeBuilder, Output } from "./kustomize";
import { TreeLimitError, enforceTreeLimit } from "./limits";
import { isKustomization, kubeKey, labelOf, objectLabel } from "./objects";
import type { ObjectContent, ObjectKey, TreeObject } from "./objects";
import { CLUSTER_SECRETS } from "./pulumiObjects";
import { isResourceSet, expandResourceSet } from "./resourceSet";
import { SECRET_STUB } from "./sops";
import type { FluxSourceLookup, FluxSourceResolver } from "./sources";
import { lookUpPostBuildVars } from "./variables";
import type { PostBuildLookup } from "./variables";

export interface FluxTree {
  /** The Kustomization at which the walk began. */
  root?: JsonMap;
  objects: TreeObject[];
  /** More objects of the root Kustomization, which Flux does not delete: see build.ts. */
  excluded: ObjectKey[];
  /** Kustomizations that could not be read, so their objects are unknown. */
  unread: Unread[];
  /** By NAMESPACE/NAME of each Kustomization that was read, parents first. */
  builds?: Map<string, Build>;
  /** As in `Output`. */
  copied?: string[];
  /** The inputs of all builds, relative to the root of the repository. */
  files?: string[];
  /** A source that the tree names but does not define, and that is taken for this repository. */
  assumed?: ObjectKey;
  /** NAMESPACE/NAME of the GitRepositories that are this repository. */
  repositories?: string[];
  /** The secrets for which placeholders were used so far. */
  guessed?: ReadonlySet<string> | undefined;
}

export interface Unread {
  /** NAMESPACE/NAME, or a ResourceSet with its kind. */
  kustomization: string;
  why: string;
  /** Whether Flux would fail too. Also true if this machine lacks something that is needed. */
  isFault: boolean;
  /** Flux certainly fails to build it, whatever this machine or the cluster has. */
  isBroken?: boolean;
  /** It applies nothing to this cluster. */
  isIdle?: boolean;
  /** A preview may read it. */
  isUnavailable?: boolean;
  /** Its source, if no object that was read defines it. */
  missing?: ObjectKey | undefined;
}

/** What a walk needs beside the root Kustomization. */
interface Workspace {
  sources: FluxSourceResolver;
  builder: KustomizeBuilder;
  secrets: DecryptionContext;
  /** For `validate`: a missing program is no fault of the tree. */
  isOffline: boolean;
}

/** A Kustomization that was found, and whose objects are not in the tree yet. */
interface Waiting {
  kustomization: ObjectContent;
  /** How many Kustomizations are above it. */
  level: number;
  /** Absent until its source is known. */
  build?: { artifact: SourceFiles; output: Promise<Output> };
  /** What it waits for. */
  source?: FluxSourceLookup;
  lookup?: PostBuildLookup;
}

interface Walk {
  workspace: Workspace;
  root: JsonMap;
  tree: FluxTree;
  waiting: Waiting[];
  /** NAMESPACE/NAME of all that were found. */
  known: Set<string>;
  /** Objects from the first definition of the root Kustomization. */
  superseded: TreeObject[];
  /** A Kustomization below the root reads this repository. */
  hasSource: boolean;
}

/** Reads the tree from `root` on. `given`: objects in the cluster. Can throw a TreeLimitError. */
export async function walkFluxTree(
  workspace: Workspace,
  root: JsonMap,
  given: readonly TreeObject[],
): Promise<FluxTree> {
  const { guessed } = workspace.secrets;
  const tree: FluxTree = { objects: [...given], excluded: [], unread: [], copied: [], guessed };
  tree.builds = new Map();
  const known = new Set([labelOf(root)]);
  const waiting = [{ kustomization: { object: root, redacted: root }, level: 0 }];
  const all: Walk = { workspace, root, tree, waiting, known, superseded: [], hasSource: false };
  for (const found of await kustomizationsIn(given)) follow(all, found, 1);
  for (;;) {
    for (const one of [...all.waiting]) await attempt(all, one, () => start(all, one));
    const next = await nextOf(all);
    if (next !== undefined) await attempt(all, next, () => take(all, next));
    else if (!assumeSource(all)) break;
  }
  const lacked = new Set(all.waiting.flatMap(({ lookup }) => lookup?.missing[0]?.what ?? []));
  const isPartial = tree.unread.length > 0 || lacked.size > 1;
  tree.unread.push(...all.waiting.map((one) => neverReady(one, isPartial)));
  return { ...tree, repositories: await workspace.sources.repositories(tree.objects) };
}

function remove(all: Walk, one: Waiting, unread?: Omit<Unread, "kustomization">): void {
  all.waiting = all.waiting.filter((other) => other !== one);
  const kustomization = labelOf(one.kustomization.object);
  if (unread !== undefined) all.tree.unread.push({ kustomization, ...unread });
}

const UNAVAILABLE = { isFault: false, isUnavailable: true };

/** If the step fails, the Kustomization is marked as unread. */
async function attempt(all: Walk, one: Waiting, step: () => Promise<void>): Promise<void> {
  try {
    await step();
  } catch (error) {
    if (error instanceof TreeLimitError) {
      const place = objectLabel(kubeKey(one.kustomization.object));
      throw error.place === undefined ? new TreeLimitError(error.limit, place) : error;
    }
    const kind = all.workspace.isOffline && isOfflineOrNoTool(error) && UNAVAILABLE;
    const isBroken = error instanceof FluxBuildError && !restsOnGuess(all, one);
    remove(all, one, {
      why: errorText(error),
      isFault: true,
      ...kind,
      ...(isBroken && { isBroken }),
    });
  }
}

/** Whether a placeholder stands in the Kustomization, or the content of an image was assumed. */
function restsOnGuess({ tree }: Walk, { kustomization }: Waiting): boolean {
  if (tree.assumed?.kind === "OCIRepository") return true;
  const hasGuesses = (tree.guessed?.size ?? 0) > 0;
  return hasGuesses && JSON.stringify(kustomization.object).includes(SECRET_STUB);
}

/** Starts kustomize, which needs no variables. */
async function start(all: Walk, one: Waiting): Promise<void> {
  if (one.build !== undefined) return;
  const { sources, builder } = all.workspace;
  const source = await sources.of(one.kustomization.object, all.tree.objects);
  one.source = source;
  if ("artifact" in source) {
    const output = builder.build(source.artifact, one.kustomization);
    // `take` reports the failure.
    output.catch(() => undefined);
    one.build = { artifact: source.artifact, output };
    all.hasSource ||= labelOf(one.kustomization.object) !== labelOf(all.root);
  } else if (source.missing === undefined) remove(all, one, { why: source.why, isFault: false });
}

/**
 * The next Kustomization whose variables are known. An optional source of variables counts as
 * absent only when no other Kustomization can still create it.
 */
async function nextOf(all: Walk): Promise<Waiting | undefined> {
  for (const one of all.waiting.filter(({ build }) => build !== undefined)) {
    delete one.lookup;
    await attempt(all, one, async () => {
      one.lookup = await lookUpPostBuildVars(one.kustomization, all.tree.objects);
    });
    if (lacks(one) === 0) return one;
  }
  const mayGuess = all.workspace.secrets.areUnknown;
  return all.waiting.find(({ lookup }) =>
    lookup?.missing.every(({ what, isOptional }) => isOptional || (mayGuess && what === OF_STACK)),
  );
}

const lacks = ({ lookup }: Waiting): number | undefined => lookup?.missing.length;

const OF_STACK = objectLabel(kubeKey(CLUSTER_SECRETS));

/** Adds the objects of a Kustomization to the tree, and follows the Kustomizations among them. */
async function take(all: Walk, one: Waiting): Promise<void> {
  const { kustomization, build, lookup, level } = one;
  const { tree, workspace } = all;
  remove(all, one);
  if (build === undefined || lookup === undefined) return;
  const output = await build.output;
  (tree.files ??= []).push(...output.files);
  const lacking = lookup.missing.find(({ what }) => what === OF_STACK)?.what;
  const context = { ...lookup, ...workspace.secrets, lacking, artifact: build.artifact };
  const { objects, excluded, build: built } = applyFluxPostBuild(kustomization, output, context);
  tree.builds?.set(labelOf(kustomization.object), built);
  for (const set of objects.filter(isResourceSet)) {
    const made = await expandResourceSet(set);
    objects.push(...made.objects);
    const why = "the templates of a ResourceSet are evaluated only in the cluster";
    if (!made.isComplete)
      tree.unread.push({ kustomization: objectLabel(set), why, isFault: false });
  }
  if (labelOf(kustomization.object) === labelOf(all.root)) tree.excluded = excluded;
  tree.objects = tree.objects.concat(objects);
  tree.copied?.push(...new Set(output.copied));
  if (await isRedefined(all, kustomization.object, objects)) return;
  for (const found of await kustomizationsIn(objects)) follow(all, found, level + 1);
}

/**
 * If nothing reads the source of the root Kustomization, the tree was bootstrapped with another
 * one. That is the source which its Kustomizations name, but which it does not define.
 */
function assumeSource({ workspace, tree, waiting, hasSource }: Walk): boolean {
  if (hasSource || tree.assumed !== undefined) return false;
  for (const { source } of waiting) {
    const missing = source !== undefined && "missing" in source ? source.missing : undefined;
    if (missing === undefined || !workspace.sources.assume(missing.key, missing.wanted)) continue;
    tree.assumed = missing.key;
    return true;
  }
  return false;
}

function neverReady(
  { kustomization: { object }, source, lookup }: Waiting,
  isPartial: boolean,
): Unread {
  const kustomization = labelOf(object);
  if (source !== undefined && "why" in source) {
    return { kustomization, why: source.why, isFault: false, missing: source.missing?.key };
  }
  const required = lookup?.missing.filter(({ isOptional }) => !isOptional) ?? [];
  const names = required.map(({ what }) => what);
  const lack = isPartial ? "may be in a part that was not read" : "the tree does not have";
  const why = `its substituteFrom names ${names.join(", ")}, which ${lack}`;
  const remedy = `; run ${pulumiCommand("config set", "--secret --path clusterSecrets.NAME")}`;
  return { kustomization, why: names.includes(OF_STACK) ? `${why}${remedy}` : why, isFault: true };
}

/**
 * Whether the tree contains its own root Kustomization, as `flux bootstrap` commits it. Flux then
 * follows that one. The objects of the first build are only kept for its variables.
 */
async function isRedefined(
  all: Walk,
  kustomization: JsonMap,
  objects: readonly TreeObject[],
): Promise<boolean> {
  const { tree, root } = all;
  if (kustomization !== root) {
    if (labelOf(kustomization) === labelOf(root)) {
      tree.objects = tree.objects.filter((one) => !all.superseded.includes(one));
    }
    return false;
  }
  const found = await kustomizationsIn(objects);
  const own = found.find(({ object }) => labelOf(object) === labelOf(root));
  if (own === undefined || JSON.stringify(own.object["spec"]) === JSON.stringify(root["spec"])) {
    return false;
  }
  tree.builds?.delete(labelOf(root));
  all.superseded.push(...objects);
  all.waiting.unshift({ kustomization: own, level: 1 });
  return true;
}

async function kustomizationsIn(objects: readonly TreeObject[]): Promise<ObjectContent[]> {
  return Promise.all(objects.filter(isKustomization).map(({ read }) => read()));
}

function follow(all: Walk, kustomization: ObjectContent, level: number): void {
  const { object } = kustomization;
  const label = labelOf(object);
  if (all.known.has(label)) return;
  all.known.add(label);
  enforceTreeLimit("kustomizations", all.known.size, objectLabel(kubeKey(object)));
  enforceTreeLimit("levels", level, objectLabel(kubeKey(object)));
  const why = whyIdle(object);
  if (why === undefined) all.waiting.push({ kustomization, level });
  else all.tree.unread.push({ kustomization: label, why, isFault: false, isIdle: true });
}

function whyIdle(kustomization: JsonMap): string | undefined {
  if (isTrueAt(kustomization, "spec", "suspend")) return "it is suspended";
  const isForeign = dig(kustomization, "spec", "kubeConfig") !== undefined;
  return isForeign ? "it is for another cluster" : undefined;
}
