/** Limits for an inventory as a whole. Ranges, aliases and groups multiply a small file. Pure. */
import { formatLimit } from "../../../../site/parse/limits";
import { YAML_LIMITS } from "../../../../site/parse/yamlLimits";
import { CliError, EXIT } from "../../../terminal/errors";

export interface InventoryPlace {
  file: string;
  line?: number;
}

export const formatFileAndLine = ({ file, line }: InventoryPlace): string =>
  line === undefined ? file : `${file}:${line}`;

const SMALLER = "Use a copy of the inventory that has only the VMs and their hypervisors.";

/** An inventory above a limit. It is refused even if Ansible could read it. */
export class InventoryLimitError extends CliError {
  override readonly name = "InventoryLimitError";

  constructor(at: InventoryPlace, what: string, remedy = SMALLER) {
    super(`${formatFileAndLine(at)}: ${what}`, EXIT.usage, remedy);
  }
}

const LIMITS = {
  bytes: [YAML_LIMITS.bytes, formatLimit(YAML_LIMITS.bytes)],
  files: [50_000, "50000 files"],
  hosts: [20_000, "20000 hosts"],
  groups: [20_000, "20000 groups"],
  mentions: [500_000, "500000 entries of hosts in groups"],
  entries: [1_000_000, "1000000 YAML entries, with those that aliases repeat"],
  values: [5_000_000, "5000000 variables and groups, summed over all hosts"],
} as const;

/** Counts what one inventory uses. Call it before the work that it counts. */
export class InventoryBudget {
  private readonly used = new Map<keyof typeof LIMITS, number>();

  spend(kind: keyof typeof LIMITS, count: number, at: InventoryPlace): void {
    const [limit, name] = LIMITS[kind];
    const used = (this.used.get(kind) ?? 0) + count;
    if (used > limit)
      throw new InventoryLimitError(at, `the inventory has more than the limit of ${name}`);
    this.used.set(kind, used);
  }
}
