/** The lab's stack for `followRemedy` and `followProcedure`. */
import type { Operator } from "../remedies/follow";
import { expectNoChanges, failingPreview, up } from "./lab";
import type { SiteCopy } from "./site";

/** As for `SiteCopy.set`. */
export type Changes = Record<string, unknown>;

/** Each site is `base` with its changes. A refusal must come from the preview. */
export function operatorOf(site: SiteCopy, base: Changes = {}): Operator<Changes> {
  const write = (changes: Changes): Promise<void> => site.set({ ...base, ...changes });
  return {
    refusal: (changes) => write(changes).then(failingPreview),
    up: (changes) => write(changes).then(() => up()),
    expectEmptyPreview: (changes) => write(changes).then(expectNoChanges),
  };
}
