/** What the core uses of temporary clusters in this layer. */
export { findCommonFixedAddress, findCommonPoolBlock } from "./addresses";
export { sharedStorageFaults } from "./sharedStorage";
