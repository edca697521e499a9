/**
 * What one Flux Kustomization applies, from the output of kustomize: the substitutions and the
 * decryption of kustomize-controller (reconcile and build).
 */
import { join, normalize, relative } from "node:path";
import { errorText } from "../../contract/errors";
import type { SourceFiles } from "./artifact";
import { FluxBuildError, CommandError } from "./commands";
import { parseGoYaml, printGoYaml } from "./goYaml";
import { dig, mapAt, textAt } from "./json";
import type { JsonMap } from "./json";
import { KUSTOMIZE_FIELDS, parseYamlMap } from "./kustomize";
import type { Output, KustomizeDocument } from "./kustomize";
import {
  isIgnoredByFlux,
  hasMarker,
  isSecretAt,
  kubeKey,
  objectLabel,
  withCommonMetadata,
  withoutAnnotation,
} from "./objects";
import type { ObjectContent, ObjectKey, TreeObject } from "./objects";
import {
  SECRET_STUB,
  decrypt,
  isSopsEncrypted,
  mayWorkElsewhere,
  readSopsEncryption,
  withSecretPlaceholders,
} from "./sops";
import type { Sops } from "./sops";
import { substituteVars } from "./substitute";
import type { FluxVar, PostBuildVariables } from "./variables";

export interface DecryptionContext {
  sops: Sops;
  /** Present if placeholders may stand for secrets. Collects those secrets. */
  guessed?: Set<string> | undefined;
  /** The stack may have `clusterSecrets`. */
  areUnknown: boolean;
}

interface Given extends DecryptionContext {
  artifact: SourceFiles;
  variables: PostBuildVariables;
  /** The sources of variables that the tree lacks. */
  missing: readonly unknown[];
  /** A Secret with more variables, which the stack may have. */
  lacking: string | undefined;
}

interface Built {
  objects: TreeObject[];
  /**
   * Flux does not apply them, but does not delete them either. Also CustomResourceDefinitions,
   * which nothing reads.
   */
  excluded: ObjectKey[];
  build: Build;
}

/** All that one Kustomization lists in its inventory. Nothing in it is decrypted. */
export interface Build {
  kustomization: ObjectContent;
  objects: ObjectContent[];
  /** The values of its secret variables. */
  secrets: string[];
  /** Names of objects that are made from them. */
  secretNames: string[];
}

const ORIGIN_KEY = "config.kubernetes.io/origin";

/** Turns kustomize's output into the objects that Flux applies. Throws on a bad substitution. */
export function applyFluxPostBuild(content: ObjectContent, output: Output, given: Given): Built {
  const { object: kustomization } = content;
  const { namespace, name } = kubeKey(kustomization);
  const hasSecretPatches = isSecretAt(content, "spec", "patches");
  const context = { ...given, kustomization, keepsOrigin: output.keepsOrigin, hasSecretPatches };
  const excluded: ObjectKey[] = [];
  const secrets = [...given.variables.values()].flatMap(({ value, redacted }) =>
    value === redacted ? [] : [value],
  );
  const build: Build = { kustomization: content, objects: [], secrets, secretNames: [] };
  const isHidden = [...KUSTOMIZE_FIELDS, "commonMetadata"].some((field) =>
    isSecretAt(content, "spec", field),
  );
  const objects = output.documents.flatMap((document) => {
    if (textAt(document.object, "kind") === "CustomResourceDefinition") {
      excluded.push(kubeKey(document.object));
      build.objects.push({ object: document.object, redacted: {} });
      return [];
    }
    const { object, redacted } = finished(context, document);
    const isClosed = isSopsEncrypted(object);
    build.objects.push({ object, redacted: isClosed || isHidden ? {} : redacted });
    build.secretNames.push(...secretNamesOf(context, document));
    if (isIgnoredByFlux(object)) {
      excluded.push(kubeKey(object));
      return [];
    }
    // An object is decrypted only once, and only when it is read.
    let plain: Promise<ObjectContent> | undefined;
    const read = (): Promise<ObjectContent> =>
      (plain ??= isClosed ? opened(context, document) : Promise.resolve({ object, redacted }));
    return {
      ...kubeKey(object),
      origin: { file: fileOf(context, document), kustomization: `${namespace}/${name}` },
      isEncrypted: isClosed,
      ...(isClosed && { seal: readSopsEncryption(object, kustomization) }),
      made: { files: output.files, printed: document.object, variables: given.variables },
      read,
    };
  });
  return { objects, excluded, build };
}

function secretNamesOf(context: Context, { object }: KustomizeDocument): string[] {
  const { namespace, name } = kubeKey(object);
  return [namespace, name]
    .map((text) => substituted(context, { object, text }))
    .flatMap(({ text, redacted }) => (text === redacted ? [] : [text]));
}

/** `spec.path` of a Kustomization, relative to the root, which it cannot leave (securejoin). */
export function specPath(kustomization: JsonMap): string {
  const path = normalize(`/${textAt(kustomization, "spec", "path")}`);
  return relative("/", path);
}

interface Context extends Given {
  kustomization: JsonMap;
  keepsOrigin: boolean;
  /** The Kustomization's patches contain a secret, and could put it into any object. */
  hasSecretPatches: boolean;
}

/** The file of the repository that a document comes from. Empty if there is none. */
function fileOf({ artifact, kustomization }: Context, { object }: KustomizeDocument): string {
  const annotation = textAt(object, "metadata", "annotations", ORIGIN_KEY);
  // Most of them need no parser.
  const path =
    /^path: ([\w./-]+)\n$/.exec(annotation)?.[1] ?? textAt(parseGoYaml(annotation), "path");
  return artifact.files.get(join(specPath(kustomization), path))?.origin ?? "";
}

/** A document of kustomize after the substitutions and with the common metadata. */
function finished(context: Context, document: KustomizeDocument): ObjectContent {
  const { kustomization, keepsOrigin, hasSecretPatches } = context;
  const { text, redacted } = substituted(context, document);
  const complete = (one: JsonMap): JsonMap => {
    const bare = keepsOrigin ? one : withoutAnnotation(one, ORIGIN_KEY);
    return withCommonMetadata(bare, mapAt(kustomization, "spec"));
  };
  const object = complete(text === document.text ? document.object : parseYamlMap(text));
  if (hasSecretPatches || textAt(object, "kind") === "Secret") return { object, redacted: {} };
  return { object, redacted: redacted === text ? object : complete(parseYamlMap(redacted)) };
}

async function opened(context: Context, { object }: KustomizeDocument): Promise<ObjectContent> {
  const { kustomization, sops, guessed } = context;
  if (dig(kustomization, "spec", "decryption") === undefined) {
    const { namespace, name } = kubeKey(kustomization);
    throw new CommandError(
      `it is encrypted, and the Kustomization ${namespace}/${name} has no spec.decryption`,
    );
  }
  const plain = await decrypt(sops, object).catch((error: unknown) => {
    if (guessed === undefined || !mayWorkElsewhere(error, sops.ageKey)) throw error;
    guessed.add(objectLabel(kubeKey(object)));
    return withSecretPlaceholders(object);
  });
  const text = printGoYaml(plain);
  return { object: finished(context, { text, object: parseYamlMap(text) }).object, redacted: {} };
}

const GUESSED: FluxVar = { value: SECRET_STUB, redacted: "\uFFFD" };

/** SubstituteVariables of fluxcd/pkg kustomize_varsub.go. */
function substituted(
  { kustomization, variables, guessed, areUnknown, lacking, missing }: Context,
  { object, text }: KustomizeDocument,
): { text: string; redacted: string } {
  const postBuild = dig(kustomization, "spec", "postBuild");
  const always = textAt(postBuild, "substituteStrategy") === "Always";
  const isOff = hasMarker(object, "kustomize.toolkit.fluxcd.io/substitute", "disabled");
  const mayGuess = areUnknown && lacking !== undefined;
  const hasVariables = variables.size > 0 || always || mayGuess;
  if (postBuild === undefined || isOff || !hasVariables || !text.includes("$")) {
    return { text, redacted: text };
  }
  const both = (otherwise?: FluxVar): { text: string; redacted: string } => {
    const variable = (name: string): FluxVar | undefined => variables.get(name) ?? otherwise;
    const after = substituteVars(text, (name) => variable(name)?.value);
    if (after === text) return { text, redacted: text };
    return { text: after, redacted: substituteVars(text, (name) => variable(name)?.redacted) };
  };
  const withGuesses = (): { text: string; redacted: string } => {
    try {
      return both();
    } catch {
      guessed?.add(lacking ?? "");
      return both(GUESSED);
    }
  };
  try {
    return mayGuess ? withGuesses() : both();
  } catch (error) {
    const label = objectLabel(kubeKey(object));
    const what = `a substitution in ${label} is malformed: ${errorText(error)}`;
    // A source of variables that only the cluster has, or a secret, can make it work.
    const isCertain = missing.length === 0 && (guessed?.size ?? 0) === 0;
    throw isCertain ? new FluxBuildError(what) : new CommandError(what);
  }
}
