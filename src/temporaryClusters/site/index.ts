/** What the core uses of temporary clusters in this layer. */
export { buildTemporaryModels } from "./models";
export { checkTemporarySiteRules } from "./rules";
