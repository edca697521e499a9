/** A PVC that is being deleted, as a loss of the step that ends its pod. Pure. */
import { z } from "zod";

export const deletedClaimSchema = z.object({
  /** NAMESPACE/NAME. */
  name: z.string(),
  uid: z.string(),
  volume: z.string(),
  /** False: the volume is retained. */
  isErased: z.boolean(),
});
export type DeletedClaim = z.infer<typeof deletedClaimSchema>;

export const claimLossSchema = deletedClaimSchema.extend({
  /** The node of a pod that holds the PVC. */
  node: z.string(),
});
export type ClaimLoss = z.infer<typeof claimLossSchema>;

export function describeClaimLoss({ name, volume, isErased, node }: ClaimLoss): string {
  const fate = isErased ? "is erased" : "stays, but the app starts empty";
  return (
    `the PVC ${name} is being deleted, and goes when its pod on ${node} ends: ` +
    `its volume ${volume} ${fate}`
  );
}

/** Names each PVC once. Several steps of a plan may end its pods. */
export const distinctClaimLosses = (all: readonly ClaimLoss[]): ClaimLoss[] =>
  [...new Map(all.map((one) => [one.uid, one])).values()].sort((a, b) =>
    a.name < b.name ? -1 : 1,
  );
