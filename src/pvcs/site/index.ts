/** What the core uses of the PVCs in this layer. */
export { giteaPvcInSite } from "./giteaPvc";
