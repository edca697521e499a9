/** The limits of a site file. A site with 1,000 VMs has about 200 KiB. */
import { BYTES_PER_MIB } from "../../contract/sizes";
import type { Issue } from "./issues";
import { YAML_LIMITS } from "./yamlLimits";

export const LIMITS = {
  ...YAML_LIMITS,
  /** Jump hosts behind each other. */
  hops: 32,
  /** Of all entries with `count` together. */
  countedVms: 2_000,
  /** Of one list or map. Values of charts have no such limit. */
  items: 5_000,
  /** Of one key or value. Values of charts and `gitops.settings` have no such limit. */
  characters: 65_536,
  /** For the process that runs a site in TypeScript. */
  moduleSeconds: 60,
  moduleMemoryMiB: 1024,
} as const;

export const formatLimit = (limit: number): string =>
  limit % BYTES_PER_MIB === 0 ? `${limit / BYTES_PER_MIB} MiB` : limit.toLocaleString("en-US");

const beyond = (what: string, remedy: string): Issue => ({ path: [], code: "limit", what, remedy });

export const FILE_SIZE_ISSUE = beyond(
  `the file is too large: the limit is ${formatLimit(LIMITS.bytes)}`,
  "check that this is the site file, and move large values of charts to the GitOps tree",
);

export const YAML_TOKEN_LIMIT_ISSUE = beyond(
  `the file has too many tokens of YAML: the limit is ${formatLimit(LIMITS.tokens)}`,
  FILE_SIZE_ISSUE.remedy,
);

export const YAML_DEPTH_ISSUE = beyond(
  `maps and lists are nested too deeply: the limit is ${LIMITS.depth} levels`,
  "close the brackets, or use fewer levels",
);

export const ALIAS_NODES_ISSUE = beyond(
  `aliases expand to too many nodes: the limit is ${formatLimit(LIMITS.aliasNodes)} in all`,
  "use fewer aliases inside anchors, and profiles for what VMs share",
);

export const TOO_MUCH_TEXT = beyond(
  `aliases expand to too much text: the limit is ${formatLimit(LIMITS.aliasCharacters)} in all`,
  "use fewer aliases of long values",
);

/** Ends the reading of a file at once. */
export class SiteTooLarge extends Error {
  constructor(
    readonly issue: Issue,
    readonly offset: number,
  ) {
    super(issue.what);
  }
}
