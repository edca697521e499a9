/**
 * Finds the store path of a sealed copy in a system. NixOS knows the file of each module and can
 * put it there, and the plain flake would give another system.
 */
import { existsSync, lstatSync, readFileSync } from "node:fs";
import { dirname } from "node:path";

/** The two lists after the outputs of a derivation: derivations and sources. */
const INPUTS = /^Derive\(\[.*?\],\[(.*?)\],\[(|"\/[^\]]*)\],"/s;

export class LeakSearch {
  /** Systems share most of their derivations. */
  private readonly clean = new Set<string>();

  /**
   * Whether the hash is in these derivations, in those that they need, or in a source file. A file
   * that is missing could contain it.
   */
  mayFind(hash: string, derivations: readonly string[]): boolean {
    const paths = new Set(derivations);
    for (const path of paths) {
      if (this.clean.has(path)) continue;
      const text = textOf(path);
      if (text === undefined || text.includes(hash)) return true;
      for (const input of inputsOf(path, text)) paths.add(input);
    }
    for (const path of paths) this.clean.add(path);
    return false;
  }
}

/** A file of `builtins.toFile` names its inputs anywhere in its text, among other paths. */
function inputsOf(path: string, text: string): string[] {
  const lists = path.endsWith(".drv") ? (INPUTS.exec(text)?.[0] ?? text) : text;
  const store = dirname(path);
  const names = [...lists.matchAll(/\/([0-9a-z]{32}-[\w+.?=-]+)/g)].map(([, name]) => name);
  const outputs = path.endsWith(".drv") ? lists.slice(0, lists.indexOf("]")) : "";
  const paths = names.flatMap((name = "") => (outputs.includes(name) ? [] : `${store}/${name}`));
  return path.endsWith(".drv") ? paths : paths.filter((one) => existsSync(one));
}

/** Empty for a directory, whose content no expression can compute. */
function textOf(path: string): string | undefined {
  const status = lstatSync(path, { throwIfNoEntry: false });
  return status && (status.isFile() ? readFileSync(path, "latin1") : "");
}
