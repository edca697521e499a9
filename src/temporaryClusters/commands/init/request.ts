/** Checks `init --copies` against the other flags, and against the sites that exist. */
import { parseTemporaryStackName } from "../../contract/stackNames";
import { MAX_TEMPORARY_CLUSTERS } from "../../site/schema";
import type { SiteModel } from "../../../site/model";
import { failUsage } from "../../../commands/terminal/errors";
import type { OtherSiteFile } from "../../../commands/setup/init/otherSites";

export interface RecipeFlags {
  /** `copies.count` of a new site. */
  copies?: number;
  manageSystem?: boolean;
  /** The path of an Ansible inventory. */
  fromInventory?: string;
}

export const defaultStackName = ({ copies }: RecipeFlags): string =>
  copies === undefined ? "prod" : "dev";

export function checkRecipeFlags(flags: RecipeFlags): void {
  if (flags.copies !== undefined && flags.fromInventory !== undefined) {
    failUsage("a temporary cluster cannot import VMs", "Omit --copies or --from-inventory.");
  }
  if ((flags.copies ?? 0) > MAX_TEMPORARY_CLUSTERS) {
    failUsage(`a site has at most ${MAX_TEMPORARY_CLUSTERS} temporary clusters`, "Lower --copies.");
  }
}

/** `copies.count` of the site in `siteFile`, or of a new one. */
export function requestedClusterCount(
  flags: RecipeFlags,
  siteFile: string,
  site: SiteModel | undefined,
): number | undefined {
  const copies = site === undefined ? flags.copies : site.copies?.count;
  if (flags.copies !== undefined && flags.copies !== copies) {
    const remedy = copies === undefined ? "Name a new site: -s STACK" : "Edit copies.count there.";
    failUsage(`${siteFile} already exists, and --copies does not change it`, remedy);
  }
  if (copies !== undefined && flags.manageSystem === true) {
    failUsage(
      "a site of temporary clusters cannot deploy the system of a host",
      "Omit --manage-system.",
    );
  }
  return copies;
}

/** The stack dev-2 cannot be both a temporary cluster of dev and a site of its own. */
export function requireOwnStacks(
  own: string,
  flags: RecipeFlags,
  others: readonly OtherSiteFile[],
): void {
  const hasTemporaryClusters = flags.copies !== undefined;
  const rival = others.find(({ stack, model }) =>
    model?.copy === undefined
      ? hasTemporaryClusters && parseTemporaryStackName(stack)?.of === own
      : model.copy.of === parseTemporaryStackName(own)?.of,
  );
  if (rival === undefined) return;
  failUsage(`${own} and ${rival.path} could have stacks of one name`, "Use another name: -s STACK");
}
