/** What the core uses of temporary clusters in this layer. */
export { parseTemporaryStackName, temporaryStackName } from "./stackNames";
export type { NumberedCluster } from "./stackNames";
