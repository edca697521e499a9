/**
 * What `init` does differently for a permanent stack and for temporary clusters, as values that say
 * what to do. The rest of `init` reads these values, and never asks for the kind of a site.
 */
import type { SiteModel } from "../../../site/model";
import type { Path } from "../../../site/parse/issues";
import type { AddressSpread } from "../../../site/traits";
import { isCopyWorkflow, temporaryRecipe } from "./copies/recipe";
import { requestedCopyCount } from "./copies/request";
import type { RecipeFlags } from "./copies/request";

export { RECIPE_KEY_COMMENTS } from "./copies/recipe";
export { checkRecipeFlags, defaultStackName, requireOwnStacks } from "./copies/request";
export type { RecipeFlags };

/** What the site adds to the next steps that `init` prints. */
export interface RecipeSteps {
  notes: string[];
  /** They replace the first `up`. */
  commands: string[];
}

export interface SiteRecipe {
  /** How many stacks share the room of each host. */
  stackCount: number;
  /** The stacks that are deployed from the site, beside its own. */
  furtherStacks: (stack: string) => string[];
  /** The spread of a new site with this step. */
  spreadWith: (addressStep: number) => AddressSpread | undefined;
  /** The steps to try first, because they leave room beside the VMs. The largest comes first. */
  widerSteps: (vms: number, services: number) => number[];
  /** The keys that a new site file gets for its spread. */
  siteKeys: (spread: AddressSpread | undefined) => object;
  /** The numbers of controllers to propose, the best first. */
  controllerCounts: number[];
  /** How many addresses a cluster gets for its Services, if the network has room. */
  serviceAddressCount: number;
  canForwardPorts: boolean;
  /** The names that its cluster cannot have, from the preferred name and those on the hosts. */
  takenClusterNames: (preferred: string[], onHosts: string[]) => string[];
  /** It tests the apps of another stack. So it has no apps, and a key that opens no other stack. */
  borrowsApps: boolean;
  /** Whether it gets the workflow at this path. */
  hasWorkflow: (path: string) => boolean;
  /** Sites of one family share their workflows. */
  family: string;
  /** The words of messages. Absent for a site with one stack. */
  texts?: {
    inEachStack: string;
    fewerStacks: string | false;
    addressesHeading: string;
    forEachStack: (addressStep: number) => string;
  };
  nextSteps?: (model: SiteModel, stack: string, keyFile: string | undefined) => RecipeSteps;
}

export const PERMANENT_RECIPE: SiteRecipe = {
  stackCount: 1,
  furtherStacks: () => [],
  spreadWith: () => undefined,
  widerSteps: () => [],
  siteKeys: () => ({}),
  controllerCounts: [3, 1],
  serviceAddressCount: 10,
  canForwardPorts: true,
  takenClusterNames: (_preferred, onHosts) => onHosts,
  borrowsApps: false,
  hasWorkflow: (path) => !isCopyWorkflow(path),
  family: "permanent",
};

/** Whether an issue of a site is about the keys that a recipe adds. */
export const isRecipeKey = (path: Path): boolean => path[0] === "copies";

const recipeFor = (count: number | undefined): SiteRecipe =>
  count === undefined ? PERMANENT_RECIPE : temporaryRecipe(count);

/** A site with errors has no model, and counts as permanent. */
export const recipeOfSite = (model: SiteModel | undefined): SiteRecipe =>
  recipeFor(model?.copies?.count);

/** The recipe of the site in `file`, or of a new one. Refuses flags that do not fit it. */
export const requestedRecipe = (
  flags: RecipeFlags,
  file: string,
  model: SiteModel | undefined,
): SiteRecipe => recipeFor(requestedCopyCount(flags, file, model));

/** The recipe of the site that a host is read for. */
export const recipeOn = (host: { recipe?: SiteRecipe } | undefined): SiteRecipe =>
  host?.recipe ?? PERMANENT_RECIPE;
