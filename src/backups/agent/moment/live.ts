/**
 * Backs up the files of a volume while its app runs, and learns what restic excludes.
 *
 * Only restic can evaluate the patterns. So what it has left out counts as excluded, although it
 * may only have been away. That never makes a backup wrong: an entry that comes or goes changes its
 * directory, so the backup gets a view, and there restic judges the entry again.
 */
import { outputOf, startProgram } from "../../../base/process";
import { FileIndex } from "./fileIndex";
import type { FileChanges } from "./fileIndex";
import type { CaptureVolume, ResticPass } from "./job";
import { nulSeparated, parentPath, parseStamp } from "./walk";

/** What may only have been away is copied up to this size, which is cheaper than a repeat. */
const LARGE_BYTES = 16 * 2 ** 20;
/** Each entry takes as long to copy as so many bytes. */
const ENTRY_BYTES = 16 * 2 ** 10;

/** After this, the next write through mmap changes the ctime of its file. */
export const flushVolume = (directory: string, signal: AbortSignal): Promise<string> =>
  outputOf("sync", ["--file-system", directory], { signal });

export class LiveSnapshot<Volume extends CaptureVolume = CaptureVolume> {
  /** Whether anything that is not excluded is known to have changed since the index was made. */
  hasChanged = false;
  /** The topmost directories that count as excluded. */
  readonly excludedDirectories = new Set<string>();
  /** The files that the snapshot lacks, although they do not count as excluded. */
  readonly missed: string[] = [];
  /** Marks the numbers of the files that count as excluded, outside those directories. */
  private readonly excludedFiles: Uint8Array;
  private readonly hasSizeLimit: boolean;

  private constructor(
    readonly volume: Volume,
    readonly index: FileIndex,
    readonly pass: ResticPass,
    /** After the index was made, and before restic has started. */
    readonly began: Date,
  ) {
    this.excludedFiles = new Uint8Array(index.size);
    this.hasSizeLimit = volume.excludes.some((word) => word.startsWith("--exclude-larger-than"));
  }

  /** Throws if restic has made no snapshot. */
  static async save<Volume extends CaptureVolume>(
    volume: Volume,
    parent: string | undefined,
  ): Promise<LiveSnapshot<Volume>> {
    const { directory, signal } = volume;
    const index = await FileIndex.scan(directory, signal);
    await flushVolume(directory, signal);
    const moment = new Date();
    // The top directory is the first entry.
    const saved = new Uint8Array(index.size).fill(1, 0, 1);
    const onSaved = (name: string): void => index.markResticName(name, saved);
    const pass = await volume.save({ kind: "live", directory, moment, parent, signal, onSaved });
    const changes = await index.findChanges(signal);
    await renewCtimes(volume, changes);
    const live = new LiveSnapshot(volume, index, pass, moment);
    live.divideUnsaved(saved, changes);
    live.hasChanged = live.findIncludedChange(changes) !== undefined;
    return live;
  }

  /** Divides the files and directories that the snapshot lacks into excluded and missed ones. */
  private divideUnsaved(saved: Uint8Array, { changed, removed }: FileChanges): void {
    const hasExcludes = this.volume.excludes.length > 0;
    const mayHaveMoved = (path: string): boolean =>
      [path, parentPath(path)].every((one) => changed.has(one) || removed.has(one));
    for (const { number, path, type, bytes } of listTopmostUnsaved(this.index, saved)) {
      if (!hasExcludes || (mayHaveMoved(path) && bytes <= LARGE_BYTES)) continue;
      if (type === "d") this.excludedDirectories.add(path);
      else this.excludedFiles[number] = 1;
    }
    for (const { number, path, stamp } of this.index.entries(saved)) {
      const isExcluded = this.excludedFiles[number] === 1 || this.isBelowExcluded(path);
      if (!isExcluded && parseStamp(stamp).type === "f") this.missed.push(path);
    }
  }

  isBelowExcluded(path: string): boolean {
    if (this.excludedDirectories.size === 0) return false;
    for (let above = parentPath(path); above !== ""; above = parentPath(above)) {
      if (this.excludedDirectories.has(above)) return true;
    }
    return false;
  }

  /** Whether the entry counts as excluded, now that it has this stamp. */
  isExcluded(path: string, stamp: string): boolean {
    if (this.isBelowExcluded(path)) return true;
    const { type, bytes } = parseStamp(stamp);
    if (type !== "f") return type === "d" && this.excludedDirectories.has(path);
    if (isCacheTag(path) || (this.hasSizeLimit && bytes <= LARGE_BYTES)) return false;
    return this.excludedFiles[this.index.find(path)?.number ?? 0] === 1;
  }

  /** The first change that may concern the backup. Each removal changes a directory too. */
  findIncludedChange({ changed }: FileChanges): string | undefined {
    for (const [path, stamp] of changed) {
      if (this.isBelowExcluded(path)) continue;
      const mayHaveShrunk = this.hasSizeLimit && parseStamp(stamp).type === "f";
      if (mayHaveShrunk || !this.isExcluded(path, stamp)) return path;
    }
    return undefined;
  }
}

/** `--exclude-caches` reads such a file. */
export const isCacheTag = (path: string): boolean => `/${path}`.endsWith("/CACHEDIR.TAG");

interface Unsaved {
  number: number;
  path: string;
  type: string;
  /** What it would cost to copy it, with its content. */
  bytes: number;
}

/** restic names only files and directories. */
function* listTopmostUnsaved(index: FileIndex, saved: Uint8Array): Generator<Unsaved> {
  let top: Unsaved | undefined;
  for (const { number, path, stamp } of index.entries(saved)) {
    const { type, bytes } = parseStamp(stamp);
    if (top !== undefined && path.startsWith(`${top.path}/`)) {
      top.bytes += ENTRY_BYTES + bytes;
    } else if (type === "f" || type === "d") {
      if (top !== undefined) yield top;
      top = { number, path, type, bytes };
    }
  }
  if (top !== undefined) yield top;
}

/**
 * Further writes through mmap change no time. So a later backup could take the outdated content of
 * a changed file from the live snapshot. A new atime gives it a new ctime too.
 */
async function renewCtimes(
  { directory, signal }: CaptureVolume,
  { changed }: FileChanges,
): Promise<void> {
  const files = [...changed].filter(([, stamp]) => parseStamp(stamp).type === "f");
  if (files.length === 0) return;
  const words = ["--null", "touch", "-a", "--no-create", "--no-dereference"];
  const options = { cwd: directory, output: "duplex", signal } as const;
  const { child, finished } = startProgram("xargs", words, options);
  child.stdin?.end(nulSeparated(files.map(([path]) => path)));
  await finished;
}
