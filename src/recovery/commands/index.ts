/** What the core uses of the recovery in this layer. */
export { checkRecoveryTools } from "./doctor";
export { deferRemedies, findOpenRecovery, hasOneNextStep } from "./findings";
