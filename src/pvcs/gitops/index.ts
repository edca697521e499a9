/** What the core uses of the PVCs in this layer. */
export { reviewOpenRenames } from "./renames/open";
export { forecastRenames } from "./renames/renames";
export type { OwedPvcs } from "./renames/renames";
export { adviceOf, judgeLosses } from "./retention";
export type { JudgedLoss } from "./retention";
