/**
 * The layout of a sealed copy whose code may leave its paths. The files that the same groups reach
 * form a part with a directory of its own, in which all other names are traps. So a system that
 * reads a file outside its key fails, although one process evaluates all systems.
 */
import { posix } from "node:path";
import type { Group } from "./groups";
import { nixValue } from "./nix";
import { directoriesAbove, literalsIn } from "./reach";
import type { Literal, Reach } from "./reach";
import { MARK, PART } from "./seal";
import { pathsIn } from "./tree";
import type { Entry, Tree } from "./tree";

/** The part of all systems. */
const IN_PLACE = ".";
const EMPTY = Buffer.alloc(0);

export function isolated(reach: Reach, groups: Group[]): Tree {
  const directories = new Map<string, string>();
  /** A file has one place for all that name it, because NixOS imports a module once by its path. */
  const partOf = ({ named }: Literal, current: string): string => {
    if (named.length === 0) return current;
    const readers = groups.map(({ files }) => named.every((path) => files.has(path)));
    if (readers.at(-1) === true) return IN_PLACE;
    const part = directories.get(readers.join()) ?? `${PART}${directories.size}`;
    directories.set(readers.join(), part);
    return part;
  };

  const parts = new Map([[IN_PLACE, new Map(reach.vendored)]]);
  const add = (part: string, file: string): void => {
    const tree = parts.get(part) ?? new Map<string, Entry>();
    const entry = reach.entries.get(file);
    if (entry === undefined || tree.has(file)) return;
    const literals = literalsIn(reach, file);
    const content = rewritten(entry.content, literals, (literal) => {
      const { token, target } = literal;
      if (target === undefined) {
        const message = nixValue(`${MARK} ${token.text} in ${file}:${token.line}`);
        return `./\${builtins.abort (${message})}`;
      }
      if (partOf(literal, part) === part) return token.text;
      const up = "../".repeat(posix.join(part, file).split("/").length - 1);
      return `./${up}${partOf(literal, part)}/${target}`;
    });
    parts.set(part, tree.set(file, { ...entry, content }));
    for (const one of literals) for (const path of one.named) add(partOf(one, part), path);
  };
  add(IN_PLACE, reach.flakeFile);

  const copy: Tree = new Map();
  for (const [part, tree] of parts) {
    const put = (path: string, entry: Entry) => copy.set(posix.join(part, path), entry);
    const above = directoriesAbove([...tree.keys()], reach);
    for (const path of above.flatMap((directory) => pathsIn(reach.root, directory))) {
      put(path, { kind: above.includes(path) ? "directory" : "trap", content: EMPTY });
    }
    for (const [path, entry] of tree) put(path, entry);
  }
  return copy;
}

function rewritten(content: Buffer, literals: Literal[], textOf: (one: Literal) => string): Buffer {
  return literals.reduceRight((all, one) => {
    const { start, text } = one.token;
    const [before, after] = [all.subarray(0, start), all.subarray(start + text.length)];
    return Buffer.concat([before, Buffer.from(textOf(one)), after]);
  }, content);
}
