/**
 * Finds the store path of a sealed copy in a system. A module that converts a path with `toString`
 * puts it there, and the plain flake would give another system.
 */
import { readFileSync, statSync } from "node:fs";
import { dirname } from "node:path";

/** The two lists after the outputs of a derivation: derivations and sources. */
const INPUTS = /^Derive\(\[.*?\],\[(.*?)\],\[(|"\/[^\]]*)\],"/s;

export class LeakSearch {
  /** Systems share most of their derivations. */
  private readonly clean = new Set<string>();

  /** Whether the hash is in these derivations, in those that they need, or in a source file. */
  finds(hash: string, derivations: readonly string[]): boolean {
    const paths = new Set(derivations);
    for (const path of paths) {
      if (this.clean.has(path)) continue;
      const text = textOf(path);
      if (text.includes(hash)) return true;
      for (const input of inputsOf(path, text)) paths.add(input);
    }
    for (const path of paths) this.clean.add(path);
    return false;
  }
}

/** A file of `builtins.toFile` names its inputs anywhere in its text. */
function inputsOf(path: string, text: string): string[] {
  const lists = path.endsWith(".drv") ? (INPUTS.exec(text)?.[0] ?? text) : text;
  const store = dirname(path);
  const names = [...lists.matchAll(/\/([0-9a-z]{32}-[\w+.?=-]+)/g)].map(([, name]) => name);
  const outputs = path.endsWith(".drv") ? lists.slice(0, lists.indexOf("]")) : "";
  return names.flatMap((name = "") => (outputs.includes(name) ? [] : `${store}/${name}`));
}

/** Empty for a directory, whose content no expression can compute. */
function textOf(path: string): string {
  const isFile = statSync(path, { throwIfNoEntry: false })?.isFile() === true;
  return isFile ? readFileSync(path, "latin1") : "";
}
