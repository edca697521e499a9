/** What the core uses of the recovery in this layer. */
export { endAfterMachinesIfAsked } from "./machinesOnly";
