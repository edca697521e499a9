/**
 * Runs kustomize for the Kustomizations of Flux: side by side, each in its own copy of its inputs,
 * and only if the cache lacks the result. The cache has what kustomize prints, so nothing that is
 * substituted or decrypted afterwards.
 */
import { createHash } from "node:crypto";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { dirname, join } from "node:path";
import { z } from "zod";
import { unlessThrown, errorText } from "../../contract/errors";
import { cacheDirectory, readEntry, pruneCache, writeCacheEntry } from "../../base/cache";
import {
  LOCAL_FILES,
  PATH_MISSING_TEXT,
  clampPath,
  findKustomization,
  mayExistForFlux,
  listManifestPaths,
} from "./artifact";
import type { SourceFiles } from "./artifact";
import { FluxBuildError, CommandError, MissingProgram } from "./commands";
import type { KustomizeRunner } from "./commands";
import { generateKustomization } from "./generate";
import { parseGoYaml } from "./goYaml";
import { KustomizeInputs, readYamlDocuments } from "./inputs";
import { isJsonMap, mapAt, textAt } from "./json";
import type { JsonMap } from "./json";
import { TreeLimitError, TREE_LIMITS, withLimitPlace } from "./limits";
import { isSecretAt, kubeKey, objectLabel } from "./objects";
import type { ObjectContent } from "./objects";
import { hasPlainSecret } from "./sops";

/** Raise it if the same output of kustomize gives other `KustomizeDocument` documents. */
const CACHE_FORMAT = 3;
const MAX_PARALLEL = 8;

/** The fields of a Kustomization that kustomize sees. */
export const KUSTOMIZE_FIELDS = [
  "path",
  "targetNamespace",
  "namePrefix",
  "nameSuffix",
  "patches",
  "components",
  "images",
  "buildMetadata",
];

const printedSchema = z.array(z.object({ text: z.string(), object: z.custom<JsonMap>(isJsonMap) }));

/** A document of kustomize. Of a CustomResourceDefinition, only its names and a hash are kept. */
export type KustomizeDocument = z.infer<typeof printedSchema>[number];

export interface Output {
  documents: KustomizeDocument[];
  /** Flux too would annotate objects with their origin. */
  keepsOrigin: boolean;
  /** Where its inputs come from, beside its path: what a generator has copied, and submodules. */
  copied: string[];
  /** Its inputs, relative to the root of the repository. */
  files: string[];
}

/** Wraps kustomize, so that it first checks the limits of a directory on the disk. */
export function withinLimits(kustomize: KustomizeRunner, isOffline = false): KustomizeRunner {
  return async (absolute) => {
    const directory = clampPath(absolute);
    const file = LOCAL_FILES.files.get(findKustomization(directory, LOCAL_FILES.list) ?? "");
    if (file === undefined) return kustomize(absolute);
    const [content = null] = readYamlDocuments(file);
    const top = { content, directory, shown: file.shown, text: file.read().toString() };
    const inputs = new KustomizeInputs(LOCAL_FILES, top);
    inputs.check(isOffline);
    return kustomize(absolute, inputs.remotes[0]);
  };
}

interface Job {
  inputs: KustomizeInputs;
  directory: string;
  /** The kustomization file that replaces the directory's own. */
  path: string;
  text: string;
  title: string;
}

export class KustomizeBuilder {
  private readonly cache = cacheDirectory("trees");
  private readonly queue: (() => void)[] = [];
  private free = Math.min(availableParallelism(), MAX_PARALLEL);
  private version: Promise<string | undefined> | undefined;
  private hasWritten = false;
  /** Ends the builds that have not begun. */
  private stop: Error | undefined;

  /** `scratch`: a private directory. `started`: the builds of an earlier read. */
  constructor(
    private readonly kustomize: KustomizeRunner,
    private readonly scratch: string,
    private readonly isOffline = false,
    private readonly started = new Map<string, Promise<KustomizeDocument[]>>(),
  ) {}

  /** Rejects with a TreeLimitError, a CommandError or OfflineError. */
  async build(artifact: SourceFiles, kustomization: ObjectContent): Promise<Output> {
    try {
      if (this.stop !== undefined) throw this.stop;
      const { job, keepsOrigin } = jobOf(artifact, kustomization.object);
      const isSecret = KUSTOMIZE_FIELDS.some((field) => isSecretAt(kustomization, "spec", field));
      const key = `${keyOfJob(job)}${isSecret ? " secret" : ""}`;
      const documents = this.started.get(key) ?? this.documentsOf(job, isSecret ? undefined : key);
      this.started.set(key, documents);
      const moved = [...job.inputs.files].filter(([path, { origin }]) => path !== origin);
      const submodules = [...job.inputs.files.values()].flatMap((one) => one.submodule ?? []);
      const copied = [...moved.map(([, { origin }]) => dirname(origin)), ...submodules];
      const files = [...job.inputs.files.values()].map(({ origin }) => origin);
      return { documents: await documents, keepsOrigin, copied, files };
    } catch (error) {
      if (error instanceof TreeLimitError) this.stop ??= error;
      throw error;
    }
  }

  /** Waits for the builds that are running, so that the scratch directory can be removed. */
  async close(): Promise<void> {
    this.stop ??= new Error("the tree is closed");
    const closed = this.stop;
    // A later read runs the builds that this one has given up.
    const forget = (key: string) => (error: unknown) =>
      error === closed && this.started.delete(key);
    await Promise.all([...this.started].map(([key, build]) => build.catch(forget(key))));
    if (this.hasWritten) unlessThrown(() => pruneCache(this.cache));
  }

  /** Without `key`, the cache is not used. */
  private async documentsOf(job: Job, key: string | undefined): Promise<KustomizeDocument[]> {
    const [remote] = job.inputs.remotes;
    this.version ??= this.kustomize.version?.().catch(() => undefined);
    const version = await this.version;
    const isCached = key !== undefined && version !== undefined && remote === undefined;
    const name = hashOf([JSON.stringify([CACHE_FORMAT, TREE_LIMITS, version, key])]);
    const known = isCached ? readEntry(this.cache, name, printedSchema) : undefined;
    if (known !== undefined) return known;
    job.inputs.check(this.isOffline);
    const text = await this.inTurn(() => this.run(job));
    const documents = withLimitPlace(`the build of ${job.title}`, () => documentsOf(text), false);
    if (isCached && !documents.some(({ object }) => hasPlainSecret(object))) {
      // A cache that cannot be written only costs time.
      unlessThrown(() => writeCacheEntry(this.cache, name, documents));
      this.hasWritten = true;
    }
    return documents;
  }

  private async inTurn<T>(work: () => Promise<T>): Promise<T> {
    if (this.free > 0) this.free--;
    else await new Promise<void>((resolve) => this.queue.push(resolve));
    try {
      if (this.stop !== undefined) throw this.stop;
      return await work();
    } finally {
      const next = this.queue.shift();
      if (next === undefined) this.free++;
      else next();
    }
  }

  private async run({ inputs, directory, path, text }: Job): Promise<string> {
    const buildRoot = mkdtempSync(join(this.scratch, "build-"));
    const write = (file: string, content: Buffer | string): void => {
      mkdirSync(dirname(join(buildRoot, file)), { recursive: true });
      writeFileSync(join(buildRoot, file), content);
    };
    try {
      for (const [file, { read }] of inputs.files) write(file, read());
      write(path, text);
      return await this.kustomize(join(buildRoot, directory), inputs.remotes[0]);
    } catch (error) {
      if (error instanceof TreeLimitError || error instanceof MissingProgram) throw error;
      const said = errorText(error).replaceAll(`${buildRoot}/`, "");
      // The server of a remote base may answer Flux, and a killed kustomize has judged nothing.
      if (inputs.remotes.length > 0 || said.startsWith("ended by ")) throw new CommandError(said);
      // kustomize hides the place of a broken manifest in a long chain of causes.
      inputs.requireManifests();
      throw new FluxBuildError(said);
    } finally {
      rmSync(buildRoot, { recursive: true, force: true });
    }
  }
}

function jobOf(artifact: SourceFiles, kustomization: JsonMap): { job: Job; keepsOrigin: boolean } {
  const directory = clampPath(textAt(kustomization, "spec", "path"));
  if (!artifact.isDirectory(directory)) {
    const why = artifact.has(directory) ? "is a file" : artifact.whyAbsent(directory);
    const what = `spec.path ${directory} is not a directory of the tree that Git would commit`;
    const text = why === PATH_MISSING_TEXT ? what : `${what}: it ${why}`;
    throw mayExistForFlux(why) ? new CommandError(text) : new FluxBuildError(text);
  }
  const path = findKustomization(directory, artifact.list) ?? join(directory, "kustomization.yaml");
  const file = artifact.files.get(path);
  const { kustomization: content, keepsOrigin } = generateKustomization(
    file && mapAt(readYamlDocuments(file)[0]),
    file === undefined ? listManifestPaths(directory, artifact.list) : [],
    mapAt(kustomization, "spec"),
    (component) => artifact.has(clampPath(join(directory, component))),
  );
  const title = file?.shown ?? objectLabel(kubeKey(kustomization));
  const own = file?.read().toString() ?? "";
  const inputs = new KustomizeInputs(artifact, { content, directory, shown: title, text: own });
  return { job: { inputs, directory, path, text: JSON.stringify(content), title }, keepsOrigin };
}

function keyOfJob({ inputs, path, text }: Job): string {
  return hashOf([path, text, ...[...inputs.files].flatMap(([name, { read }]) => [name, read()])]);
}

function hashOf(parts: readonly (string | Buffer)[]): string {
  const hash = createHash("sha256");
  for (const part of parts) hash.update(`${Buffer.byteLength(part)}:`).update(part);
  return hash.digest("hex");
}

/**
 * Splits the output of kustomize. The content of documents is indented, so only separators start
 * with three dashes.
 */
function documentsOf(output: string): KustomizeDocument[] {
  const texts = output.split(/^---\n/m).filter((text) => text.trim() !== "");
  return texts.map((text) => {
    // CustomResourceDefinitions are long, and nothing reads them.
    const kind = /^kind: (CustomResourceDefinition)$/m.exec(text)?.[1];
    if (kind === undefined) return { text, object: parseYamlMap(text) };
    const name = /^ {2}name: (.*)$/m.exec(text)?.[1] ?? "";
    const spec = hashOf([text.slice(text.indexOf("\nspec:"))]);
    const apiVersion = "apiextensions.k8s.io/v1";
    return { text: "", object: { apiVersion, kind, metadata: { name }, spec } };
  });
}

export function parseYamlMap(document: string): JsonMap {
  const object = parseGoYaml(document);
  if (!isJsonMap(object)) {
    throw new CommandError("kustomize has printed a document that is not an object");
  }
  return object;
}
