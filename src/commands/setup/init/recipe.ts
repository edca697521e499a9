/**
 * What `init` does differently for a permanent stack and for temporary clusters, as values that say
 * what to do. The rest of `init` reads these values, and never asks for the kind of a site.
 */
import type { SiteModel } from "../../../site/model";
import type { Path } from "../../../site/parse/issues";
import {
  isTemporaryWorkflow,
  temporaryRecipe,
  requestedClusterCount,
} from "../../../temporaryClusters/commands";
import type { RecipeFlags } from "../../../temporaryClusters/commands";
import type { RecipeSteps, SiteRecipe } from "./recipeTypes";

export {
  RECIPE_KEY_COMMENTS,
  checkRecipeFlags,
  defaultStackName,
  requireOwnStacks,
} from "../../../temporaryClusters/commands";
export type { RecipeFlags, RecipeSteps, SiteRecipe };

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
  hasWorkflow: (path) => !isTemporaryWorkflow(path),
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
): SiteRecipe => recipeFor(requestedClusterCount(flags, file, model));

/** The recipe of the site that a host is read for. */
export const recipeOn = (host: { recipe?: SiteRecipe } | undefined): SiteRecipe =>
  host?.recipe ?? PERMANENT_RECIPE;
