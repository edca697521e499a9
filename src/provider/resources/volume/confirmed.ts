/** Binds the loss of an image to what the user has confirmed: contract/confirmation.ts. */
import { UnconfirmedLoss } from "../../../base/errors";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import { NO_IMAGE_IDENTITY } from "../../../contract/confirmation";
import { requireConfirmation, removalParams } from "../../lifecycle/confirmed";
import type { Context } from "../../lifecycle/resource";
import { willWipeVolume } from "./refusals";
import { volumeKey, locateVolume } from "./state";
import type { Inputs } from "./state";

/** Tells the CLI which file a deletion would take. A preview only reads a volume that leaves. */
export function reportImageIdentity(context: Context, wanted: Inputs, facts: HostFacts): void {
  if (wanted.onDelete === "retain") return;
  const { image } = locateVolume(facts, wanted, context);
  const identity = facts.images.has(image) ? facts.identities?.get(image)?.file : NO_IMAGE_IDENTITY;
  if (identity !== undefined) context.log.notice({ kind: "image", urn: context.urn, identity });
}

/** Throws unless the fate of the image was confirmed. Returns what the host must check. */
export function confirmedImageRemoval(context: Context, wanted: Inputs): Record<string, string> {
  const removal = requireConfirmation(context);
  const { host, onDelete } = wanted;
  if (removal === undefined || onDelete === "retain") return {};
  if (removal.onDelete === onDelete) return removalParams(removal);
  throw new UnconfirmedLoss(
    `${host}: volume ${volumeKey(wanted)} stays: its onDelete has become ${onDelete}`,
  );
}

/** Throws if the next operation would erase the image, and the plan has not said so. */
export async function requireConfirmedWipe(
  context: Context,
  wanted: Inputs,
  facts: HostFacts,
): Promise<void> {
  const { confirmation, urn } = context;
  if (confirmation === undefined || confirmation.wipes[urn] === wanted.wipe) return;
  if (!(await willWipeVolume(context, wanted, facts))) return;
  throw new UnconfirmedLoss(
    `${wanted.host}: volume ${volumeKey(wanted)} keeps its data: its erasure was not confirmed`,
  );
}
