import type { FaultAndRemedy } from "../../contract/faults";

/** Something that is missing or wrong. */
export interface DoctorFinding extends FaultAndRemedy {
  /** `this machine`, or the name of a host. */
  where: string;
}

export const localFinding = (what: string, remedy: string): DoctorFinding => ({
  where: "this machine",
  what,
  remedy,
});
