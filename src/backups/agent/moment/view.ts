/**
 * A directory that looks to restic as a volume did at one moment, and takes room only for the files
 * that have changed since the live snapshot.
 *
 *     volume             view
 *     photos/1.jpg       a hole with the same size, time, owner and mode
 *     app.db             a copy
 *     cache/             a placeholder, because it counts as excluded
 *
 * restic does not open a file whose size and time are those of the parent snapshot. So it takes
 * 1.jpg from the live snapshot. Hard links would change the files of the app, would follow later
 * writes, and cannot leave a volume of Ceph.
 */
import * as fs from "node:fs";
import { join } from "node:path";
import { outputOf, runProgram, startProgram } from "../../../base/process";
import { getOrCreate } from "../../../contract/collections";
import { unlessThrown } from "../../../contract/errors";
import { spareBytes, spareInodes } from "../room";
import type { FileChanges } from "./fileIndex";
import { DisturbedMoment } from "./job";
import { flushVolume, isCacheTag } from "./live";
import type { LiveSnapshot } from "./live";
import {
  attributesInStamp,
  collectAncestors,
  nulSeparated,
  parentPath,
  parseStamp,
  pathBelow,
  walkFiles,
} from "./walk";

/** An inode, and a share of its directory. */
const ENTRY_BYTES = 1024;
const DIRECTORY_BYTES = 4096;
const TAR = ["--xattrs", "--xattrs-include=*", "--acls", "--numeric-owner"];

/** What turns the prepared view into that of the moment. */
export interface ViewUpdate {
  removed: string[];
  /** The files to copy, each with its other names. A directory is not among them. */
  copies: { path: string; stamp: string; links: string[] }[];
  /** The directories that are new or have changed. */
  directories: string[];
  /** The stamp of each entry that counts as excluded, and has changed. */
  placeholders: Map<string, string>;
  /** The directories above all these. */
  ancestors: Set<string>;
  /** The room that the copies take. */
  bytes: number;
}

export class View {
  /** What restic reads. */
  readonly tree: string;
  private readonly volume: string;
  private readonly place: string;
  private readonly copies: string;
  private readonly archive: string;
  /** Whether a copy takes neither time nor room, as on XFS. */
  private clones = false;
  /** The entries that must be taken in the pause, even if they have not changed. */
  private readonly unfit: Set<string>;
  /** The numbers in the index of the names of each file that has several, by its identity. */
  private readonly linked = new Map<string, number[]>();

  /** The place of its volume must not exist yet. */
  constructor(private readonly live: LiveSnapshot) {
    this.volume = live.volume.directory;
    this.place = live.volume.place;
    this.tree = join(this.place, "tree");
    this.copies = join(this.place, "copies");
    this.archive = join(this.place, "directories.tar");
    this.unfit = new Set(live.missed);
  }

  /** Makes the holes, while the app runs. Returns false if the disk has no room for them. */
  async prepare(signal: AbortSignal): Promise<boolean> {
    fs.mkdirSync(join(this.place, ".."), { recursive: true, mode: 0o700 });
    if (!this.hasRoomForHoles()) return false;
    fs.mkdirSync(this.copies, { recursive: true, mode: 0o700 });
    this.makeHoles();
    // It fails for entries that change meanwhile, and makes those that are new.
    const words = ["--archive", "--no-preserve=links", "--one-file-system", "--attributes-only"];
    await runProgram("cp", [...words, ".", this.tree], { cwd: this.volume, signal });
    await this.removeUnfaithful(signal);
    this.clones = await this.canClone(signal);
    // A clone waits until its source is written, and the pause should not.
    if (this.clones) await flushVolume(this.volume, signal);
    return true;
  }

  private hasRoomForHoles(): boolean {
    const { index } = this.live;
    const disk = join(this.place, "..");
    let bytes = 0;
    for (const { stamp } of index.entries()) {
      bytes += parseStamp(stamp).type === "d" ? DIRECTORY_BYTES : ENTRY_BYTES;
    }
    return bytes < spareBytes(disk) && index.size < spareInodes(disk);
  }

  private makeHoles(): void {
    const { index, volume } = this.live;
    for (const { number, path, stamp } of index.entries()) {
      if (this.live.isBelowExcluded(path)) continue;
      if (volume.excludes.length > 0 && isCacheTag(path)) this.unfit.add(path);
      const { isLinked, identity } = parseStamp(stamp);
      const names = isLinked ? getOrCreate(this.linked, identity, () => []) : [];
      const [first] = names;
      names.push(number);
      // What is missing afterwards counts as unfit.
      unlessThrown(() =>
        first === undefined ? this.makeHole(path, stamp) : this.link(index.at(first).path, path),
      );
    }
  }

  private makeHole(path: string, stamp: string): void {
    const { type, bytes } = parseStamp(stamp);
    if (type === "d") fs.mkdirSync(pathBelow(this.tree, path), { recursive: true });
    if (type !== "f") return;
    const file = fs.openSync(pathBelow(this.tree, path), "wx");
    try {
      if (bytes > 0) fs.ftruncateSync(file, bytes);
    } finally {
      fs.closeSync(file);
    }
  }

  private link(path: string, name: string): void {
    fs.linkSync(pathBelow(this.tree, path), pathBelow(this.tree, name));
  }

  private remove(paths: Iterable<string>): void {
    for (const path of paths) {
      fs.rmSync(pathBelow(this.tree, path), { recursive: true, force: true });
    }
  }

  /** Afterwards, each entry of the index is in the view as it was, or is unfit. */
  private async removeUnfaithful(signal: AbortSignal): Promise<void> {
    const { index } = this.live;
    const faithful = new Uint8Array(index.size);
    const wrong: string[] = [];
    await walkFiles(this.tree, signal, (path, stamp) => {
      if (this.live.isBelowExcluded(path)) return;
      const known = index.find(path);
      if (known !== undefined && attributesInStamp(known.stamp) === attributesInStamp(stamp)) {
        faithful[known.number] = 1;
      } else if (parseStamp(stamp).type !== "d" || parseStamp(known?.stamp ?? "").type !== "d") {
        wrong.push(path);
      }
    });
    this.remove(wrong);
    for (const path of wrong) this.unfit.add(parentPath(path));
    for (const { path } of index.entries(faithful)) {
      if (!this.live.isBelowExcluded(path)) this.unfit.add(path);
    }
  }

  private async canClone(signal: AbortSignal): Promise<boolean> {
    if (fs.statSync(this.volume).dev !== fs.statSync(this.place).dev) return false;
    fs.writeFileSync(join(this.place, "probe"), "probe");
    const words = ["--reflink=always", "probe", "clone"];
    return (await runProgram("cp", words, { cwd: this.place, signal })).code === 0;
  }

  /** `changes`: those that the pause has found. */
  planUpdate(changes: FileChanges): ViewUpdate {
    const outdated = this.findOutdated(changes);
    const removed = [...changes.removed].filter((path) => !this.live.isBelowExcluded(path));
    const ancestors = collectAncestors([...outdated.keys(), ...removed]);
    for (const path of ancestors) {
      const stamp = this.stampAt(changes, path);
      if (stamp === undefined || parseStamp(stamp).type !== "d") ancestors.delete(path);
    }
    const copies = new Map<string, ViewUpdate["copies"][number]>();
    const directories: string[] = [];
    const placeholders = new Map<string, string>();
    for (const [path, stamp] of outdated) {
      const { type, isLinked, identity } = parseStamp(stamp);
      const key = isLinked ? identity : `/${path}`;
      if (this.live.isExcluded(path, stamp)) placeholders.set(path, stamp);
      else if (type === "d") directories.push(path);
      else if (copies.has(key)) copies.get(key)?.links.push(path);
      else copies.set(key, { path, stamp, links: [] });
    }
    let bytes = 0;
    for (const { stamp } of copies.values()) {
      bytes += ENTRY_BYTES + (this.clones ? 0 : parseStamp(stamp).allocatedBytes);
    }
    return { removed, copies: [...copies.values()], directories, placeholders, ancestors, bytes };
  }

  private stampAt({ changed, removed }: FileChanges, path: string): string | undefined {
    if (removed.has(path)) return undefined;
    return changed.get(path) ?? this.live.index.find(path)?.stamp;
  }

  /** The stamps of the entries that the view lacks as they are now. A file brings all its names. */
  private findOutdated(changes: FileChanges): Map<string, string> {
    const { index } = this.live;
    const paths = new Set([...changes.changed.keys(), ...changes.removed, ...this.unfit]);
    const outdated = new Map<string, string>();
    const seen = new Set<number[] | undefined>();
    // The loop also visits the paths that it adds.
    for (const path of paths) {
      const stamp = this.stampAt(changes, path);
      if (stamp !== undefined && !this.live.isBelowExcluded(path)) outdated.set(path, stamp);
      for (const one of [stamp, index.find(path)?.stamp]) {
        const names = this.linked.get(parseStamp(one ?? "").identity);
        if (!seen.has(names)) for (const number of names ?? []) paths.add(index.at(number).path);
        seen.add(names);
      }
    }
    return outdated;
  }

  /** The only step that needs the pause. */
  async copy({ copies, directories, ancestors }: ViewUpdate, signal: AbortSignal): Promise<void> {
    const cp = ["cp", "--archive", "--parents", "--reflink=auto", "-t", this.copies];
    const tar = ["--create", "--format=posix", ...TAR, "--no-recursion", "--null", "-T", "-"];
    const files = copies.map(({ path }) => path);
    await this.feed("xargs", ["--null", "--no-run-if-empty", ...cp], files, signal);
    const all = [...new Set([...directories, ...ancestors])].sort();
    await this.feed("tar", [...tar, "--file", this.archive], all, signal);
  }

  private async feed(
    program: string,
    words: readonly string[],
    paths: Iterable<string>,
    signal: AbortSignal,
  ): Promise<void> {
    const options = { cwd: this.volume, output: "duplex", isDetached: true, signal } as const;
    const { child, finished } = startProgram(program, words, options);
    child.stdin?.end(nulSeparated(paths));
    const { code, stderr } = await finished.catch((error: unknown) => {
      const { pid } = child;
      // xargs would leave its cp running.
      if (pid !== undefined) unlessThrown(() => process.kill(-pid, "SIGKILL"));
      throw error;
    });
    if (code !== 0) throw new DisturbedMoment("unreadable", stderr.split("\n", 1).join());
  }

  /** Puts the copies in place of their holes. */
  async complete(update: ViewUpdate, signal: AbortSignal): Promise<void> {
    const { copies, directories, placeholders, removed } = update;
    const names = copies.flatMap(({ path, links }) => [path, ...links]);
    this.removeOutdated([...removed, ...names, ...placeholders.keys()], directories);
    for (const path of directories) this.renewDirectory(path);
    for (const [path, stamp] of placeholders) this.makeHole(path, stamp);
    for (const { path, stamp, links } of copies) {
      const target = pathBelow(this.tree, path);
      fs.renameSync(pathBelow(this.copies, path), target);
      if (parseStamp(stamp).type !== "f") continue;
      // A write through mmap can leave the time as it is. restic must still read the copy.
      const { atimeMs, mtimeMs } = fs.lstatSync(target);
      fs.lutimesSync(target, atimeMs / 1000, (mtimeMs + 0.002) / 1000);
      for (const name of links) this.link(path, name);
    }
    const words = ["--extract", ...TAR, "--same-permissions", "--file", this.archive];
    await outputOf("tar", words, { cwd: this.tree, signal });
  }

  /**
   * The view has only entries of the index, so their directories are real ones. Afterwards, no link
   * is left at a path that gets a directory. So no step follows one.
   */
  private removeOutdated(paths: readonly string[], directories: readonly string[]): void {
    const typeInIndex = (path: string): string =>
      parseStamp(this.live.index.find(path)?.stamp ?? "").type;
    const replaced = directories.filter((path) => typeInIndex(path) !== "d");
    const isInView = (path: string): boolean =>
      typeInIndex(path) !== "" && typeInIndex(parentPath(path)) === "d";
    this.remove([...paths, ...replaced].filter(isInView));
  }

  /** tar would keep the extended attributes that the app has removed, and inherited ones. */
  private renewDirectory(path: string): void {
    const target = pathBelow(this.tree, path);
    const fresh = join(this.place, "fresh");
    fs.mkdirSync(target, { recursive: true });
    fs.mkdirSync(fresh);
    const content = fs.opendirSync(target, { encoding: "latin1" });
    try {
      for (let one = content.readSync(); one !== null; one = content.readSync()) {
        fs.renameSync(pathBelow(this.tree, `${path}/${one.name}`), pathBelow(fresh, one.name));
      }
    } finally {
      content.closeSync();
    }
    fs.renameSync(fresh, target);
  }
}
