/**
 * The files that kustomize reads for one build. The build gets a copy of only these files. So their
 * content is a complete key for its result: a file that is missed here fails the build.
 */
import { isAbsolute, join } from "node:path";
import { decodeUtfText } from "../../base/utfText";
import { getOrCreate } from "../../contract/collections";
import { errorText } from "../../contract/errors";
import { KUSTOMIZATION_FILES, findKustomization, mayExistForFlux } from "./artifact";
import type { ArtifactFile, BuildFileSystem } from "./artifact";
import { FluxBuildError, CommandError, MissingProgram } from "./commands";
import { YamlError, checkYamlLimits, parseGoYamlDocuments } from "./goYaml";
import type { YamlAliasExpansion } from "./goYaml";
import { isJsonMap } from "./json";
import type { Json } from "./json";
import { withLimitPlace, enforceTreeLimit } from "./limits";
import { findIncompleteObject, findNoBreakSpace } from "./manifestFaults";
import type { ManifestFault } from "./manifestFaults";
import { readForFlux } from "./unusable";

/** Keys with files or directories of objects, and with those that configure plugins. */
const OBJECTS = ["resources", "bases", "components"];
const PLUGINS = ["generators", "transformers", "validators"];
/** Keys with files of YAML. Those at the end are keys of built-in plugins. */
const YAML_FILES = [
  "crds",
  "configurations",
  "patchesStrategicMerge",
  "openapi.path",
  "patches.path",
  "patchesJson6902.path",
  "replacements.path",
  "path",
  "paths",
  "targetFilePath",
];
/** Keys with files that are not parsed as YAML. */
const DATA_FILES = ["configMapGenerator.", "secretGenerator.", ""].flatMap((generator) =>
  ["files", "envs", "env"].map((key) => `${generator}${key}`),
);
/** Keys with YAML in a text. */
const INLINE = ["patches.patch", "patchesJson6902.patch", "patch", "patches", "jsonOp"];

/** What kustomize fetches with HTTP or Git (internal/git/repospec.go). */
const REMOTE = /^(git::|(https?|ssh|file):\/\/|[a-z][a-z0-9-]*@|github\.com[/:])/i;

/** A kustomization file, or the configuration of a plugin. */
interface Naming {
  content: Json;
  /** What its paths are relative to. */
  directory: string;
  /** For messages: its file, or the object that it is generated for. */
  shown: string;
  text: string;
}

/** A remote base or a key is needed, and nothing may be contacted. */
export class OfflineError extends Error {}

/** Whether `validate` lacks something that a preview may have, so that the tree may be right. */
export const isOfflineOrNoTool = (error: unknown): boolean =>
  error instanceof OfflineError || error instanceof MissingProgram;

const parsed = new WeakMap<ArtifactFile, Json[]>();
const checked = new WeakMap<ArtifactFile, YamlAliasExpansion>();

/** Parses a file once. Throws a FluxBuildError with its name if it is not YAML. */
export function readYamlDocuments(file: ArtifactFile): Json[] {
  try {
    const parse = (): Json[] => parseGoYamlDocuments(readYamlText(file));
    return getOrCreate(parsed, file, () => withLimitPlace(file.shown, parse));
  } catch (error) {
    if (!(error instanceof YamlError)) throw error;
    const remedy = "check the indentation, colons and quotes there";
    throw new FluxBuildError(`${file.shown}: ${errorText(error)}; ${remedy}`);
  }
}

/** Throws a FluxBuildError if a no-break space changes the meaning of the file. */
function readYamlText(file: ArtifactFile): string {
  const text = decodeUtfText(readForFlux(file));
  refuseFault(file, findNoBreakSpace(text));
  return text;
}

function refuseFault({ shown }: ArtifactFile, found: ManifestFault | undefined): void {
  if (found === undefined) return;
  throw new FluxBuildError(`${shown}:${found.line}: ${found.what}; ${found.remedy}`);
}

export class KustomizeInputs {
  readonly files = new Map<string, ArtifactFile>();
  /** FILE:LINE of what kustomize would fetch. */
  readonly remotes: string[] = [];
  private readonly yaml = new Set<ArtifactFile>();
  /** The files of objects. A patch, for example, needs no name. */
  private readonly manifests: ArtifactFile[];
  private readonly inline: { text: string; shown: string }[] = [];
  private count = 0;
  private bytes = 0;

  /** Throws a TreeLimitError, or a CommandError if a file is not in the artifact. */
  constructor(
    private readonly artifact: BuildFileSystem,
    private readonly top: Naming,
  ) {
    this.manifests = this.addKustomization(top, [top.directory]);
  }

  /**
   * Throws a TreeLimitError, a FluxBuildError or OfflineError. Parses all files, so call it only
   * before a build.
   */
  check(isOffline: boolean): void {
    const ofFiles = [...this.yaml].map((file) => {
      const check = (): YamlAliasExpansion => checkYamlLimits(readYamlText(file));
      return getOrCreate(checked, file, () => withLimitPlace(file.shown, check));
    });
    const ofTexts = this.inline.map(({ text, shown }) =>
      withLimitPlace(`${shown}, a patch`, () => checkYamlLimits(text), false),
    );
    for (const limit of ["aliasNodes", "aliasCharacters"] as const) {
      const sum = [...ofFiles, ...ofTexts].reduce((all, one) => all + one[limit], 0);
      enforceTreeLimit(limit, sum, `the build of ${this.top.shown}`);
    }
    const [remote] = this.remotes;
    if (remote === undefined || !isOffline) return;
    throw new OfflineError(`${remote} names a remote file, which only a preview fetches`);
  }

  /** Throws a FluxBuildError with the file and the line of invalid YAML or an incomplete object. */
  requireManifests(): void {
    for (const file of this.yaml) readYamlDocuments(file);
    for (const file of this.manifests) refuseFault(file, findIncompleteObject(readYamlText(file)));
  }

  /** `above`: the directories that include it, and its own. Returns the files of its objects. */
  private addKustomization(naming: Naming, above: readonly string[]): ArtifactFile[] {
    enforceTreeLimit("levels", above.length, naming.shown);
    // kustomize refuses a directory with several of them.
    for (const path of KUSTOMIZATION_FILES.map((name) => join(naming.directory, name))) {
      const file = this.artifact.files.get(path);
      if (file !== undefined) this.add(path, file);
    }
    this.addFiles(naming);
    for (const entry of textsIn(naming.content, PLUGINS)) this.addPlugins(naming, entry, above);
    return textsIn(naming.content, OBJECTS).flatMap((one) => this.addObjects(naming, one, above));
  }

  private addObjects(naming: Naming, entry: string, above: readonly string[]): ArtifactFile[] {
    const directory = this.pathOf(naming, entry);
    if (directory === undefined) return [];
    if (!this.artifact.isDirectory(directory)) return this.addYaml(naming, entry);
    if (above.includes(directory)) throw fault(naming, entry, "includes itself; remove the entry");
    const file = this.artifact.files.get(findKustomization(directory, this.artifact.list) ?? "");
    if (file === undefined) {
      throw fault(naming, entry, "has no kustomization.yaml; add one, or name its files");
    }
    const [content = null] = readYamlDocuments(file);
    const inner = { content, directory, shown: file.shown, text: file.read().toString() };
    return this.addKustomization(inner, [...above, directory]);
  }

  private addPlugins(naming: Naming, entry: string, above: readonly string[]): void {
    const configurations = isInline(entry)
      ? withLimitPlace(naming.shown, () => parseGoYamlDocuments(entry), false)
      : this.addObjects(naming, entry, above).flatMap(readYamlDocuments);
    for (const content of configurations) this.addFiles({ ...naming, content });
  }

  private addFiles(naming: Naming): void {
    const { content, shown } = naming;
    for (const text of textsIn(content, INLINE)) this.inline.push({ text, shown });
    for (const entry of textsIn(content, YAML_FILES)) {
      if (isInline(entry)) this.inline.push({ text: entry, shown });
      else this.addYaml(naming, entry);
    }
    // KEY=FILE
    for (const entry of textsIn(content, DATA_FILES)) {
      this.addFile(naming, this.has(naming, entry) ? entry : entry.replace(/^[^=/]*=/, ""));
    }
  }

  private addYaml(naming: Naming, entry: string): ArtifactFile[] {
    const file = this.addFile(naming, entry);
    if (file !== undefined) this.yaml.add(file);
    return file === undefined ? [] : [file];
  }

  private addFile(naming: Naming, entry: string): ArtifactFile | undefined {
    const path = this.pathOf(naming, entry);
    if (path === undefined) return undefined;
    const file = this.artifact.files.get(path);
    if (file === undefined) throw fault(naming, entry, "is a directory; name a file");
    this.add(path, file);
    return file;
  }

  private add(path: string, file: ArtifactFile): void {
    this.files.set(path, file);
    enforceTreeLimit("buildFiles", ++this.count, this.top.shown);
    enforceTreeLimit("buildBytes", (this.bytes += readForFlux(file).length), this.top.shown);
  }

  private has({ directory }: Naming, entry: string): boolean {
    return this.artifact.has(join(directory, entry, "."));
  }

  /** The path in the artifact. Undefined: it is remote. */
  private pathOf(naming: Naming, entry: string): string | undefined {
    const path = join(naming.directory, entry).replace(/\/$/, "");
    // A directory with the name of a repository does not keep kustomize from fetching it.
    if (REMOTE.test(entry) && !(this.artifact.files.has(path) && !entry.includes("://"))) {
      this.remotes.push(placeOf(naming, entry));
      return undefined;
    }
    if (isAbsolute(entry) || path.split("/")[0] === "..") {
      throw fault(naming, entry, "is outside of the source, where Flux cannot read; move it in");
    }
    if (!this.artifact.has(path)) throw fault(naming, entry, this.artifact.whyAbsent(path));
    return path;
  }
}

const isInline = (entry: string): boolean => /\n|: |^\s*[{[]/.test(entry);

/** The texts at paths of keys, through lists. Go's decoder ignores the case of keys. */
function textsIn(content: Json, paths: readonly string[]): string[] {
  const below = (value: Json, [key, ...rest]: readonly string[]): string[] => {
    if (Array.isArray(value))
      return value.flatMap((item) => below(item, key ? [key, ...rest] : []));
    if (key === undefined) return typeof value === "string" && value !== "" ? [value] : [];
    const entries = isJsonMap(value) ? Object.entries(value) : [];
    return entries.flatMap(([name, inner]) =>
      name.toLowerCase() === key ? below(inner, rest) : [],
    );
  };
  return paths.flatMap((path) => below(content, path.toLowerCase().split(".")));
}

function placeOf({ shown, text }: Naming, entry: string): string {
  const index = text.split("\n").findIndex((line) => line.replace(/(^|\s)#.*/, "").includes(entry));
  return index === -1 ? shown : `${shown}:${index + 1}`;
}

function fault(naming: Naming, entry: string, what: string): CommandError {
  const text = `${placeOf(naming, entry)}: ${entry} ${what}`;
  return mayExistForFlux(what) ? new CommandError(text) : new FluxBuildError(text);
}
