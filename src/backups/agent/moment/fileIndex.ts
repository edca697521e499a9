/**
 * Remembers the entries of a directory, and finds those that have changed since.
 *
 * A large PVC has millions of files, and a Map of strings takes several times their length. So the
 * entries are packed into buffers, and a hash table has their numbers.
 */
import { isSameStamp, toResticName, walkFiles } from "./walk";

const BLOCK_ENTRIES = 1024;

export interface IndexEntry {
  /** From 0 to the size of the index, a directory before its content. */
  number: number;
  path: string;
  stamp: string;
}

export interface FileChanges {
  /** The stamp of each entry that is new or has changed. */
  changed: Map<string, string>;
  removed: Set<string>;
  /** Present if some entries could not be read. */
  error: string | undefined;
}

/** Records of the form STAMP/PATH. */
interface Block {
  bytes: Buffer;
  ends: Uint32Array;
}

function packRecords(records: readonly string[]): Block {
  let end = 0;
  const ends = Uint32Array.from(records, ({ length }) => (end += length));
  return { bytes: Buffer.from(records.join(""), "latin1"), ends };
}

/** FNV-1a */
function hashName(name: string): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < name.length; at++) hash = Math.imul(hash ^ name.charCodeAt(at), 0x1000193);
  return hash >>> 1;
}

const deviceAndInode = (stamp = ""): string => stamp.split(":", 2).join();

export class FileIndex {
  /** Each entry has the first free slot from the hash of its name on. -1 is free. */
  private readonly slots: Int32Array;
  /** find lists a path twice if the app replaces it meanwhile. The first one counts. */
  private readonly repeated = new Set<number>();

  private constructor(
    private readonly directory: string,
    private readonly blocks: readonly Block[],
    readonly size: number,
  ) {
    this.slots = new Int32Array(2 * size + 1).fill(-1);
    for (const { number, path } of this.entries()) {
      const slot = this.search(toResticName(path), (one) => one.path === path);
      if (typeof slot === "number") this.slots[slot] = number;
      else this.repeated.add(number);
    }
  }

  static async scan(directory: string, signal: AbortSignal): Promise<FileIndex> {
    const blocks: Block[] = [];
    const records: string[] = [];
    await walkFiles(directory, signal, (path, stamp) => {
      records.push(`${stamp}/${path}`);
      if (records.length === BLOCK_ENTRIES) blocks.push(packRecords(records.splice(0)));
    });
    const size = blocks.length * BLOCK_ENTRIES + records.length;
    return new FileIndex(directory, [...blocks, packRecords(records)], size);
  }

  at(number: number): IndexEntry {
    const block = this.blocks[Math.floor(number / BLOCK_ENTRIES)];
    const place = number % BLOCK_ENTRIES;
    const start = place === 0 ? 0 : block?.ends[place - 1];
    const record = block?.bytes.toString("latin1", start, block.ends[place]) ?? "";
    const end = record.indexOf("/");
    return { number, path: record.slice(end + 1), stamp: record.slice(0, end) };
  }

  /** `marks`: leaves out the entries whose number has one. */
  *entries(marks?: Uint8Array): Generator<IndexEntry> {
    for (let number = 0; number < this.size; number++) {
      if (!marks?.[number] && !this.repeated.has(number)) yield this.at(number);
    }
  }

  /** Returns the first entry that passes the test, or else the free slot for this name. */
  private search(name: string, isIt: (entry: IndexEntry) => boolean): IndexEntry | number {
    const { slots } = this;
    for (let slot = hashName(name) % slots.length; ; slot = (slot + 1) % slots.length) {
      const number = slots[slot] ?? -1;
      if (number < 0) return slot;
      const entry = this.at(number);
      if (isIt(entry)) return entry;
    }
  }

  find(path: string): IndexEntry | undefined {
    const found = this.search(toResticName(path), (one) => one.path === path);
    return typeof found === "number" ? undefined : found;
  }

  /** Marks the entries that restic calls so. Names that are not UTF-8 can look the same there. */
  markResticName(name: string, marks: Uint8Array): void {
    this.search(name, ({ number, path }) => {
      if (toResticName(path) === name) marks[number] = 1;
      return false;
    });
  }

  /** Throws if the directory is another one now, as after its volume was unmounted. */
  async findChanges(signal: AbortSignal): Promise<FileChanges> {
    const seen = new Uint8Array(this.size);
    const changed = new Map<string, string>();
    let next = 0;
    const error = await walkFiles(this.directory, signal, (path, stamp) => {
      // The pause waits for this. Most entries come in the order of the index, and need no search.
      const guess = this.at(next);
      const known = guess.path === path && !this.repeated.has(next) ? guess : this.find(path);
      if (known !== undefined) {
        seen[known.number] = 1;
        next = known.number + 1;
      }
      if (!isSameStamp(known?.stamp, stamp)) changed.set(path, stamp);
    });
    const removed = new Set(Array.from(this.entries(seen), ({ path }) => path));
    const top = this.find("")?.stamp;
    const isSame = deviceAndInode(changed.get("") ?? top) === deviceAndInode(top);
    if (top === undefined || removed.has("") || !isSame) {
      throw new Error("its volume was removed or unmounted meanwhile");
    }
    return { changed, removed, error };
  }
}
