/** The files that a source of Flux gives to its Kustomizations. Nothing is copied for that. */
import { existsSync, readFileSync, readdirSync, statSync } from "node:fs";
import { basename, dirname, join, relative } from "node:path";
import { shownPath, ancestorDirectories } from "../../base/project";
import { enforceTreeLimit } from "./limits";

export interface ArtifactFile {
  /** Where it is in the repository, relative to the root. */
  origin: string;
  /** The innermost submodule that it is in. */
  submodule?: string;
  /** Its object in Git. Absent if it is not from a commit. */
  blob?: string;
  /** For messages. */
  shown: string;
  /** Always the same content. Throws a TreeLimitError. */
  read: () => Buffer;
}

interface Entry {
  name: string;
  isDirectory: boolean;
}

/** The entries of a directory, in any order. */
type Listing = (directory: string) => Entry[];

/** The answer of `whyAbsent` that needs no explanation. */
export const PATH_MISSING_TEXT = "does not exist; add it, or correct the path";

export const SUBMODULE_REMEDY = "run git submodule update --init --recursive";
export const MAYBE_INCLUDED_TEXT = "may be in a repository that the GitRepository includes";

/** Whether this answer of `whyAbsent` is about the checkout alone. */
export const mayExistForFlux = (why: string): boolean =>
  why === MAYBE_INCLUDED_TEXT || why.endsWith(SUBMODULE_REMEDY);

/** The files of a source as a tree. Paths are relative and normalized. The root is `.`. */
export class SourceFiles {
  private readonly directories = new Map<string, Entry[]>([[".", []]]);

  /** `whyAbsent` completes a sentence about a path, and gives the remedy. */
  constructor(
    readonly files: ReadonlyMap<string, ArtifactFile>,
    readonly whyAbsent: (path: string) => string,
  ) {
    for (const path of files.keys()) this.enter(path, false);
  }

  readonly list: Listing = (directory) => this.directories.get(directory) ?? [];

  isDirectory(path: string): boolean {
    return this.directories.has(path);
  }

  has(path: string): boolean {
    return this.files.has(path) || this.isDirectory(path);
  }

  /** The files below a directory, by their paths in it. */
  below(directory: string): [string, ArtifactFile][] {
    return this.list(directory).flatMap(({ name }): [string, ArtifactFile][] => {
      const file = this.files.get(join(directory, name));
      if (file !== undefined) return [[name, file]];
      return this.below(join(directory, name)).map(([path, one]) => [join(name, path), one]);
    });
  }

  private enter(path: string, isDirectory: boolean): void {
    const parent = dirname(path);
    if (!this.directories.has(parent)) {
      this.directories.set(parent, []);
      this.enter(parent, true);
    }
    this.directories.get(parent)?.push({ name: basename(path), isDirectory });
  }
}

/** Makes a path relative to the root of an artifact, which it cannot leave (securejoin). */
export const clampPath = (path: string): string => relative("/", join("/", path)) || ".";

/** Describes a file of the checkout. It is read on first use, and only once. */
export function lazyArtifactFile(
  root: string,
  origin: string,
  load: (file: string) => Buffer = readLimited,
): ArtifactFile {
  let content: Buffer | undefined;
  return {
    origin,
    get shown() {
      return shownPath(join(root, origin));
    },
    read: () => (content ??= load(join(root, origin))),
  };
}

export function readLimited(file: string): Buffer {
  enforceTreeLimit("fileBytes", statSync(file).size, shownPath(file));
  return readFileSync(file);
}

export function findGitRoot(directory: string): string | undefined {
  return ancestorDirectories(directory).find((one) => existsSync(join(one, ".git")));
}

const onDisk: Listing = (directory) =>
  readdirSync(directory, { withFileTypes: true }).map((entry) => {
    return { name: entry.name, isDirectory: entry.isDirectory() };
  });

/** What a build needs of an artifact. */
export type BuildFileSystem = Pick<SourceFiles, "list" | "isDirectory" | "has" | "whyAbsent"> & {
  files: Pick<SourceFiles["files"], "get" | "has">;
};

const statusOf = (path: string) => statSync(join("/", path), { throwIfNoEntry: false });
const isFile = (path: string): boolean => statusOf(path)?.isFile() === true;

/** All files of this machine, relative to `/`. For directories that Flux does not build. */
export const LOCAL_FILES: BuildFileSystem = {
  files: { has: isFile, get: (path) => (isFile(path) ? lazyArtifactFile("/", path) : undefined) },
  list: (directory) => onDisk(join("/", directory)),
  isDirectory: (path) => statusOf(path)?.isDirectory() === true,
  has: (path) => statusOf(path) !== undefined,
  whyAbsent: () => PATH_MISSING_TEXT,
};

export const KUSTOMIZATION_FILES = ["kustomization.yaml", "kustomization.yml", "Kustomization"];

export function findKustomization(directory: string, list = onDisk): string | undefined {
  const files = list(directory).filter(({ isDirectory }) => !isDirectory);
  const found = KUSTOMIZATION_FILES.find((one) => files.some(({ name }) => name === one));
  return found === undefined ? undefined : join(directory, found);
}

/**
 * What a generated kustomization.yaml lists: YAML files, and directories with a kustomization file
 * of their own (fluxcd/pkg kustomize_generator.go, scanManifests).
 */
export function listManifestPaths(directory: string, list = onDisk, below = "."): string[] {
  return list(join(directory, below))
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
    .flatMap(({ name, isDirectory }) => {
      const path = `${below}/${name}`;
      if (!isDirectory) return /\.ya?ml$/.test(name) ? [path] : [];
      const own = findKustomization(join(directory, path), list);
      return own === undefined ? listManifestPaths(directory, list, path) : [path];
    });
}
