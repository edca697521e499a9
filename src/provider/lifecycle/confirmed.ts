/** Refuses the deletion of a resource that the user has not confirmed. */
import { UnconfirmedLoss } from "../../base/errors";
import { parseUrn } from "../../base/urn";
import type { ConfirmedRemoval } from "../../contract/confirmation";
import type { Context } from "./resource";

/** Returns what was confirmed for this resource, or throws. Undefined without a confirmation. */
export function requireConfirmation({ confirmation, urn }: Context): ConfirmedRemoval | undefined {
  if (confirmation === undefined) return undefined;
  const removal = confirmation.removals[urn];
  if (removal !== undefined) return removal;
  const { stack, type, name } = parseUrn(urn);
  throw new UnconfirmedLoss(
    `${type.replace(/^.*:/, "")} ${name} of ${stack} stays: its deletion was not confirmed`,
  );
}

/** The parameters with which a script on the host checks the object itself: identity.sh. */
export function removalParams({ image, record }: ConfirmedRemoval = {}): Record<string, string> {
  return {
    ...(image !== undefined && { listed: image }),
    ...(record !== undefined && { listed_record: record }),
  };
}
