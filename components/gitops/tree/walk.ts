/**
 * Finds all objects that Flux applies from one Git repository: the objects of the root
 * Kustomization, and of the Kustomizations that it applies. Builds each Kustomization as soon as
 * its variables are known.
 */
import { messageOf } from "../../../contract/errors";
import { build } from "./build";
import type { Variable, Variables, Workspace } from "./build";
import { at, isTrueAt, listAt, mapAt, textAt, textMapAt } from "./json";
import type { JsonMap } from "./json";
import { FLUX_GROUPS, dataOf, groupOf, isSame, keyOf, shown } from "./objects";
import type { Content, ObjectKey, TreeObject } from "./objects";
import { SECRETS } from "./pulumiObjects";
import { CommandError } from "./commands";

export interface Tree {
  objects: TreeObject[];
  /** More objects of the root Kustomization, which Flux does not delete: see build.ts. */
  excluded: ObjectKey[];
  /** Kustomizations that could not be read, so their objects are unknown. */
  unread: Unread[];
}

export interface Unread {
  /** NAMESPACE/NAME */
  kustomization: string;
  why: string;
  /** Whether Flux would fail too. Also true if this machine lacks something that is needed. */
  isFault: boolean;
}

interface Walk {
  workspace: Workspace;
  root: JsonMap;
  tree: Tree;
  /** Kustomizations that were found, and are not built yet. */
  waiting: Content[];
  /** NAMESPACE/NAME of all that were found. */
  known: Set<string>;
  /** Objects from the first definition of the root Kustomization. */
  superseded: TreeObject[];
}

/** `given` are objects that are in the cluster, but not in the tree. */
export async function walk(
  workspace: Workspace,
  root: JsonMap,
  given: readonly TreeObject[],
): Promise<Tree> {
  const tree: Tree = { objects: [...given], excluded: [], unread: [] };
  const known = new Set([labelOf(root)]);
  const waiting = [{ object: root, redacted: root }];
  const all: Walk = { workspace, root, tree, waiting, known, superseded: [] };
  for (const found of await kustomizationsIn(given)) follow(all, found);
  for (;;) {
    const next = await nextOf(all);
    if (next === undefined) return tree;
    const objects = await builtObjects(all, next.kustomization, next.lookup);
    tree.objects.push(...objects);
    if (await isRedefined(all, next.kustomization.object, objects)) continue;
    for (const found of await kustomizationsIn(objects)) follow(all, found);
  }
}

function labelOf(object: JsonMap): string {
  const { namespace, name } = keyOf(object);
  return `${namespace}/${name}`;
}

interface Next {
  kustomization: Content;
  lookup: Lookup;
}

/**
 * The next Kustomization whose variables are known. An optional source counts as absent only when
 * no other Kustomization can still create it.
 */
async function nextOf(all: Walk): Promise<Next | undefined> {
  const { waiting, tree } = all;
  const lacking: Next[] = [];
  let next: Next | undefined;
  while (next === undefined) {
    const kustomization = waiting.shift();
    if (kustomization === undefined) break;
    try {
      const lookup = await lookUpVariables(kustomization, tree.objects);
      if (lookup.missing.length === 0) next = { kustomization, lookup };
      else lacking.push({ kustomization, lookup });
    } catch (error) {
      markUnread(all, kustomization, error);
    }
  }
  next ??= lacking.find(({ lookup }) => lookup.missing.every(({ isOptional }) => isOptional));
  const left = lacking.filter((one) => one !== next);
  waiting.unshift(...left.map(({ kustomization }) => kustomization));
  if (next === undefined) {
    for (const { kustomization, lookup } of left) {
      const why = whyMissing(lookup);
      tree.unread.push({ kustomization: labelOf(kustomization.object), why, isFault: true });
    }
  }
  return next;
}

function whyMissing({ missing }: Lookup): string {
  const names = missing.filter(({ isOptional }) => !isOptional).map(({ what }) => what);
  const why = `its substituteFrom names ${names.join(", ")}, which the tree does not have`;
  if (!names.includes(shown(keyOf(SECRETS)))) return why;
  return `${why}; run pulumi config set --secret --path clusterSecrets.NAME`;
}

/**
 * The objects of a Kustomization. If it cannot be built, it is marked as unread, and the list is
 * empty.
 */
async function builtObjects(
  all: Walk,
  kustomization: Content,
  { variables }: Lookup,
): Promise<TreeObject[]> {
  try {
    const { objects, excluded } = await build(all.workspace, kustomization, variables);
    if (labelOf(kustomization.object) === labelOf(all.root)) all.tree.excluded = excluded;
    return objects;
  } catch (error) {
    markUnread(all, kustomization, error);
    return [];
  }
}

function markUnread({ tree }: Walk, { object }: Content, error: unknown): void {
  const why = messageOf(error);
  tree.unread.push({ kustomization: labelOf(object), why, isFault: true });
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
  all.superseded.push(...objects);
  all.waiting.unshift(own);
  return true;
}

async function kustomizationsIn(objects: readonly TreeObject[]): Promise<Content[]> {
  const found = objects.filter(
    (one) => one.kind === "Kustomization" && groupOf(one) === FLUX_GROUPS.kustomize,
  );
  return Promise.all(found.map(({ read }) => read()));
}

function follow(all: Walk, found: Content): void {
  const label = labelOf(found.object);
  if (all.known.has(label)) return;
  all.known.add(label);
  const why = notFollowed(found.object, all.root);
  if (why === undefined) all.waiting.push(found);
  else all.tree.unread.push({ kustomization: label, why, isFault: false });
}

/** Why Flux applies the objects of this Kustomization from elsewhere, or not at all. */
function notFollowed(found: JsonMap, root: JsonMap): string | undefined {
  if (isTrueAt(found, "spec", "suspend")) return "it is suspended";
  if (at(found, "spec", "kubeConfig") !== undefined) return "it is for another cluster";
  const source = sourceOf(found);
  return source === sourceOf(root) ? undefined : `it reads ${source}`;
}

function sourceOf(kustomization: JsonMap): string {
  const source = mapAt(kustomization, "spec", "sourceRef");
  const namespace = textAt(source, "namespace") || keyOf(kustomization).namespace;
  return `${textAt(source, "kind")} ${namespace}/${textAt(source, "name")}`;
}

// The variables of a Flux Kustomization: LoadVariables of fluxcd/pkg kustomize_varsub.go.

export interface Lookup {
  variables: Variables;
  missing: { what: string; isOptional: boolean }[];
}

const NAME = /^[_a-zA-Z][_a-zA-Z0-9]*$/;
/** Replaces each character of a secret. */
const REDACTED = "\uFFFD";

/**
 * The variables of `substituteFrom` in their order, then the variables of `substitute`. Rejects if
 * a Secret cannot be decrypted, or if Flux would not accept a name.
 */
async function lookUpVariables(
  { object: kustomization, redacted }: Content,
  objects: readonly TreeObject[],
): Promise<Lookup> {
  const variables = new Map<string, Variable>();
  const missing: Lookup["missing"] = [];
  const { namespace } = keyOf(kustomization);
  for (const reference of listAt(kustomization, "spec", "postBuild", "substituteFrom")) {
    const key = { kind: textAt(reference, "kind"), namespace, name: textAt(reference, "name") };
    const found = objects.find((one) => isSame(one, key));
    if (found === undefined) {
      missing.push({ what: shown(key), isOptional: isTrueAt(reference, "optional") });
      continue;
    }
    const content = await found.read();
    add(variables, dataOf(content.object), dataOf(content.redacted));
  }
  const own = ["spec", "postBuild", "substitute"];
  add(variables, textMapAt(kustomization, ...own), textMapAt(redacted, ...own));
  return { variables, missing };
}

type Texts = Readonly<Record<string, string>>;

/** Line breaks are removed, as Flux does. */
function add(into: Map<string, Variable>, data: Texts, redacted: Texts): void {
  for (const [name, text] of Object.entries(data)) {
    if (!NAME.test(name)) {
      throw new CommandError(`'${name}' is not a variable name for postBuild.substituteFrom`);
    }
    const value = text.replaceAll("\n", "");
    const isSecret = redacted[name] !== text;
    into.set(name, { value, redacted: isSecret ? REDACTED.repeat(value.length) : value });
  }
}
