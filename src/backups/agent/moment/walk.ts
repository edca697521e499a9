/**
 * Lists the entries of a directory, each with a *stamp*. A stamp has the inode and the ctime, which
 * no program can set, so it changes with each change of its entry.
 *
 * A name can have any bytes, so each character of a path here stands for one byte: Latin-1.
 */
import { startProgram } from "../../../base/process";

/** The identity, the room, the links, and then the attributes that a copy has too. */
const FORMAT = String.raw`%D:%i:%C@ %b %n %y %s %m %U %G %T@/%p\0`;

export interface FileState {
  /** The same for all names of a file, until it changes. */
  identity: string;
  device: number;
  /** As find prints it: `f`, `d`, `l`, and so on. */
  type: string;
  bytes: number;
  allocatedBytes: number;
  /** Whether it is a regular file with several names. */
  isLinked: boolean;
}

export function parseStamp(stamp: string): FileState {
  const [identity = "", blocks, links, type = "", bytes] = stamp.split(" ", 5);
  return {
    identity,
    device: parseInt(identity),
    type,
    bytes: Number(bytes),
    allocatedBytes: Number(blocks) * 512,
    isLinked: type === "f" && links !== "1",
  };
}

/** What a faithful copy has too. Each directory has a size of its own. */
export const attributesInStamp = (stamp: string): string =>
  stamp.replace(/^\S+ \S+ \S+ /, "").replace(/^d \d+/, "d");

const withoutRoom = (stamp: string): string => stamp.replace(/ \d+/, "");

/** The room of a file changes without a write, when the kernel allocates or releases its blocks. */
export const isSameStamp = (earlier: string | undefined, stamp: string): boolean =>
  earlier === stamp || (earlier !== undefined && withoutRoom(earlier) === withoutRoom(stamp));

export const pathBelow = (directory: string, path: string): Buffer =>
  Buffer.concat([Buffer.from(`${directory}/`), Buffer.from(path, "latin1")]);

/** The input of `xargs -0`, and the like. */
export const nulSeparated = (paths: Iterable<string>): Buffer =>
  Buffer.from([...paths].map((path) => `./${path}\0`).join(""), "latin1");

/** Empty for a file of the top directory. */
export const parentPath = (path: string): string =>
  path.slice(0, Math.max(0, path.lastIndexOf("/")));

/** All directories above these paths. */
export function collectAncestors(paths: Iterable<string>): Set<string> {
  const ancestors = new Set<string>();
  for (let path of paths) {
    while (path !== "" && !ancestors.has(parentPath(path))) {
      path = parentPath(path);
      ancestors.add(path);
    }
  }
  return ancestors;
}

/** The form in which a path is compared with one from restic's JSON, which has only valid UTF-8. */
export const toResticName = (path: string): string =>
  /[\x80-\xff]/.test(path) ? fromResticItem(Buffer.from(path, "latin1").toString()) : path;
export const fromResticItem = (item: string): string => item.replace(/\ufffd+/g, "\ufffd");

/**
 * Visits each entry, a directory before its content. The top directory has the empty path. Returns
 * the first error of find, if it could not read everything.
 */
export async function walkFiles(
  directory: string,
  signal: AbortSignal,
  visit: (path: string, stamp: string) => unknown,
): Promise<string | undefined> {
  const words = [".", "-ignore_readdir_race", "-xdev", "-printf", FORMAT];
  const options = { cwd: directory, output: "duplex", signal } as const;
  const { child, finished } = startProgram("find", words, options);
  let rest = "";
  child.stdout?.setEncoding("latin1").on("data", (text: string) => {
    const records = (rest + text).split("\0");
    rest = records.pop() ?? "";
    for (const record of records) {
      const end = record.indexOf("/");
      // The path begins with "./", or is ".".
      visit(record.slice(end + 3), record.slice(0, end));
    }
  });
  const { code, stderr } = await finished;
  return code === 0 ? undefined : stderr.split("\n", 1).join();
}
