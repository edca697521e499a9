/** Which observed values of a VM are drift. contract/changes/drift.ts lists and explains them. Pure. */
import type { VmDrift } from "../../../contract/changes/drift";
import { RENAMING } from "../vm/state";
import type { Inputs, State } from "../vm/state";
import { tapChange } from "../vm/tap";
import { isMember } from "./member";

/** These are inputs too: lifecycle.ts compares them. */
export const MIRRORED = ["runner", "toplevel", "running", "restart"] as const;
type Compared = Exclude<VmDrift, (typeof MIRRORED)[number]>;

/** The guest will run another system from its next start on. */
const waits = ({ updatePolicy }: Inputs): boolean => updatePolicy === "onNextBoot";

const IS_DRIFT: Readonly<Record<Compared, (state: State, wanted: Inputs) => boolean>> = {
  ownership: ({ ownership }) => ownership !== "owned",
  stale: ({ stale }, wanted) => stale && !waits(wanted),
  system: ({ running, system }, wanted) =>
    running && system !== "" && system !== wanted.toplevel && !waits(wanted),
  taps: (state, wanted) => tapChange(state, wanted) !== undefined,
  autostart: ({ autostart }, wanted) => autostart !== wanted.running,
  // The key of a running guest cannot be created: the provider creates it before a start.
  guestHostKey: ({ guestHostKey, running }) => guestHostKey === "" && !running,
  status: ({ status }) => status !== "ready",
  memoryTargetMiB: ({ memoryTargetMiB }, wanted) =>
    memoryTargetMiB !== (wanted.memoryTargetMiB ?? 0),
  memoryPending: ({ memoryPending }) => memoryPending,
};

/** The same for members of a cluster. K0sNode reports what it applies. */
const OF_MEMBERS: Readonly<Record<Compared, (state: State, wanted: Inputs) => boolean>> = {
  ...IS_DRIFT,
  stale: () => false,
  system: () => false,
  taps: (state, wanted) => tapChange(state, wanted) === "tap",
  autostart: ({ autostart }, wanted) => wanted.running && !autostart,
  status: ({ status }) => status === RENAMING,
};

export function microVmDrift(wanted: Inputs, state: State): string[] {
  return Object.entries(isMember(wanted, state) ? OF_MEMBERS : IS_DRIFT)
    .filter(([, isDrift]) => isDrift(state, wanted))
    .map(([property]) => property);
}
