/**
 * Finds what each system has read in the messages of one Nix process. Pure.
 *
 * Nix computes a value once, so a system may use what was read for an earlier one without a new
 * message. A read therefore also counts for all later systems. The exception is an own read: a
 * module that mkSite loads anew for each system that has it.
 *
 *   message                  counts for
 *   import flake.nix         kc1, kw1
 *   import kc1.nix (own)     kc1
 *   content motd.txt         kc1, kw1
 *   -- kc1 is done --
 *   type extra.nix           kw1
 *   -- kw1 is done --
 */
import { z } from "zod";
import { parseJson } from "../contract/json";

export const FILE_READ_KINDS = ["type", "content", "import", "tree"] as const;
/**
 * What was read. The first four have a path in the repository as their name.
 * - `type`: whether it exists, and as what
 * - `content`: the bytes of a file, or the listing of a directory
 * - `import`: the bytes of a file, or of the default.nix of a directory
 * - `tree`: everything below it
 * - `self`: the named attribute of `self`, such as `lastModified`
 * - `site`: the whole site
 * - `snapshot`: the store path of the repository, and so all files. The name is that of the reader
 * - `all`: everything that can reach Nix, because this Nix does not report each read
 */
const kind = z.enum([...FILE_READ_KINDS, "self", "site", "snapshot", "all"]);
export const nixFileReadSchema = z.object({
  kind,
  name: z.string(),
  /** It was read for an earlier system, so this one may not need it. */
  isInherited: z.boolean(),
});
export type NixFileRead = z.infer<typeof nixFileReadSchema>;

export interface RecordedReads {
  reads: NixFileRead[];
  /** All that the process has written so far. */
  derivations: string[];
}

const TRACE = "trace: pulumi-microvm reads ";
const SEALED = "trace: pulumi-microvm seals an output";
const traced = z.tuple([kind, z.string(), z.boolean()]);
/** Nix's verbose messages for `"${./file}"`, which calls no builtin, and for a derivation. */
const ADDED = /^copied source '(.*)' -> '[^']*'(?: \(hash '[^']*'\))?$/s;
const INSTANTIATED = /^instantiated '.*' -> '([^']*)'$/;

interface Seen extends Omit<NixFileRead, "isInherited"> {
  isOwn: boolean;
  /** The number of the last system for which Nix has reported it. */
  system: number;
}

export class NixReadCollector {
  /** By kind and name. */
  private readonly seen = new Map<string, Seen>();
  private readonly derivations: string[] = [];
  private system = 0;
  /** How Nix's messages name the root of the repository. */
  private root: string | undefined;
  /** How many calls of mkSite have gone into the flake's output. */
  siteCalls = 0;

  /** `flakeFile` is the first path that the recorder adds to the store. */
  constructor(private readonly flakeFile: string) {}

  /** Takes note of a message. Returns whether it was about a read or a derivation. */
  accept(text: string): boolean {
    if (text.startsWith(TRACE)) {
      this.add(...traced.parse(parseJson(text.slice(TRACE.length))));
      return true;
    }
    if (text === SEALED && this.system === 0) this.siteCalls += 1;
    const derivation = INSTANTIATED.exec(text)?.[1];
    if (derivation !== undefined) this.derivations.push(derivation);
    const source = ADDED.exec(text)?.[1];
    if (source !== undefined) this.addSource(source);
    return text === SEALED || (derivation ?? source) !== undefined;
  }

  /**
   * Returns what the system that is now done may have read, and goes on to the next. The first call
   * is for the outline, the list of systems. Without the expected messages, everything counts.
   */
  finish(): RecordedReads {
    const isLogKnown =
      this.root !== undefined && (this.system === 0 || this.derivations.length > 0);
    if (!isLogKnown) this.add("all", "", false);
    const all = [...this.seen.values()];
    // Code that reads the whole site can also read other systems, with their own modules.
    const readsSite = all.some((one) => one.kind === "site");
    const reads = all
      .filter(({ isOwn, system }) => !isOwn || readsSite || system === this.system)
      .map(({ kind, name, system }) => ({ kind, name, isInherited: system !== this.system }));
    this.system += 1;
    return { reads, derivations: [...this.derivations] };
  }

  /**
   * Notes a path that Nix has added to the store as a read of all below it, if it is in the
   * repository. The first one is flake.nix, which shows how the log names the root.
   */
  private addSource(path: string): void {
    if (this.root === undefined && path.endsWith(`/${this.flakeFile}`)) {
      this.root = path.slice(0, -this.flakeFile.length);
    }
    if (this.root === undefined || !`${path}/`.startsWith(this.root)) return;
    this.add("tree", path.slice(this.root.length), false);
  }

  /** Notes a read of the current system. Once it counts for later systems, it always does. */
  add(kind: NixFileRead["kind"], name: string, isOwn: boolean): void {
    const key = `${kind} ${name}`;
    const wasShared = this.seen.get(key)?.isOwn === false;
    this.seen.set(key, { kind, name, isOwn: isOwn && !wasShared, system: this.system });
  }
}
