/** What the core uses of the PVCs in this layer. */
export { eraseStrayDirectory, findErasableDirectory, findStrayDirectories } from "./directories";
export { giteaPvcOfSeed } from "./giteaSeed";
