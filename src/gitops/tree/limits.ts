/** The limits of a GitOps tree. A large tree has about 1,000 files and 100 Kustomizations. */
import { BYTES_PER_MIB } from "../../contract/sizes";
import { formatLimit } from "../../site/parse/limits";
import { MANIFEST_LIMITS } from "../../site/parse/yamlLimits";

export const TREE_LIMITS = {
  /** Of the repository with its submodules, and of each artifact. */
  files: 200_000,
  /** Of each file that is read. */
  fileBytes: MANIFEST_LIMITS.bytes,
  tokens: MANIFEST_LIMITS.tokens,
  depth: MANIFEST_LIMITS.depth,
  /** What all aliases of a file, or of a build, repeat. */
  aliasNodes: MANIFEST_LIMITS.aliasNodes,
  aliasCharacters: MANIFEST_LIMITS.aliasCharacters,
  /** What one build reads. A base counts each time that it is named. */
  buildFiles: 10_000,
  buildBytes: 64 * BYTES_PER_MIB,
  /** The memory of a build with a remote base. */
  remoteBytes: 1024 * BYTES_PER_MIB,
  /** Bases of kustomize inside each other, and Kustomizations of Flux that apply each other. */
  levels: 32,
  kustomizations: 2_000,
} as const;

type Limit = keyof typeof TREE_LIMITS;

const ALIASES = "use fewer aliases, and none inside of an anchor that is repeated";
const SPLIT = "split the Kustomization, and name each base once";

/** What exceeds the limit, and the remedy. */
const TEXTS: Readonly<Record<Limit, readonly [string, string]>> = {
  files: ["it has too many files", "move the tree to a smaller repository"],
  fileBytes: ["the file is too large", "split it, or take it out of the tree"],
  tokens: ["it has too many tokens of YAML", "split it"],
  depth: ["its maps and lists are nested too deeply", "check its brackets and aliases"],
  aliasNodes: ["its aliases repeat too many values", ALIASES],
  aliasCharacters: ["its aliases repeat too much text", ALIASES],
  buildFiles: ["its build reads too many files", SPLIT],
  buildBytes: ["its build reads too much text", SPLIT],
  remoteBytes: ["its remote base takes too much memory", "copy the base into the tree"],
  levels: ["it is below too many Kustomizations", "check that none of them includes itself"],
  kustomizations: ["the tree has too many Kustomizations", "check that none applies itself"],
};

/** Refuses the whole tree, unlike other faults of a Kustomization. */
export class TreeLimitError extends Error {
  /** `place`: the file or the object. Absent: the caller knows it. */
  constructor(
    readonly limit: Limit,
    readonly place?: string,
    readonly line?: number,
  ) {
    const [what, remedy] = TEXTS[limit];
    const where = place === undefined ? "" : `${place}${line === undefined ? "" : `:${line}`}: `;
    super(`${where}${what}: the limit is ${formatLimit(TREE_LIMITS[limit])}; ${remedy}`);
  }
}

export function enforceTreeLimit(limit: Limit, count: number, place?: string): void {
  if (count > TREE_LIMITS[limit]) throw new TreeLimitError(limit, place);
}

/** Names the place in a TreeLimitError that has none. `hasLines`: the text is a whole file. */
export function withLimitPlace<T>(place: string, work: () => T, hasLines = true): T {
  try {
    return work();
  } catch (error) {
    if (!(error instanceof TreeLimitError) || error.place !== undefined) throw error;
    throw new TreeLimitError(error.limit, place, hasLines ? error.line : undefined);
  }
}
