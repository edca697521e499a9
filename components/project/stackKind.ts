/** A stack stays what it was deployed as, because that decides what `destroy` erases. */
import type { SiteModel } from "../../src/site/model";
import { findStackKindChange } from "../../src/site/traits";
import * as pulumi from "../sdk/pulumi";
import { siteIssuesError } from "./project";

/**
 * Throws if the stack would change its kind. `resources`: of the last state.
 * The provider checks this too, but only for a host that stays.
 */
export function requireSameStackKind(model: SiteModel, resources: readonly unknown[]): void {
  const issue = findStackKindChange(model, pulumi.getStack(), resources);
  if (issue !== undefined) throw siteIssuesError(model, [issue]);
}
