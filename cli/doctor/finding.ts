import type { FaultAndRemedy } from "../../contract/faults";

/** Something that is missing or wrong. */
export interface Finding extends FaultAndRemedy {
  /** `this machine`, or the name of a host. */
  where: string;
}

export const here = (what: string, remedy: string): Finding => ({
  where: "this machine",
  what,
  remedy,
});
