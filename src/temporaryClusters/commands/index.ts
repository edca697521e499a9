/** What the core uses of temporary clusters in this layer. */
export { RECIPE_KEY_COMMENTS, isTemporaryWorkflow, temporaryRecipe } from "./init/recipe";
export {
  checkRecipeFlags,
  defaultStackName,
  requestedClusterCount,
  requireOwnStacks,
} from "./init/request";
export type { RecipeFlags } from "./init/request";
export { namesOwnTemporaryCluster, purgeTemporaryCluster } from "./remove";
