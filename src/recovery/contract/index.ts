/** What the core uses of the recovery in this layer. */
export {
  formatVmIdentity,
  makeVmIdentity,
  parseVmIdentity,
  parseVmMarks,
  vmIdentitySchema,
} from "./vmMarks";
export type { VmIdentity, VmMark } from "./vmMarks";
