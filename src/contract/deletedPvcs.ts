/** A PVC that is being deleted, as a loss of the step that ends its pod. Pure. */
import { z } from "zod";

export const deletedPvcSchema = z.object({
  /** NAMESPACE/NAME. */
  name: z.string(),
  uid: z.string(),
  volume: z.string(),
  /** False: the volume is retained. */
  isErased: z.boolean(),
});
export type DeletedPvc = z.infer<typeof deletedPvcSchema>;

export const pvcLossSchema = deletedPvcSchema.extend({
  /** The node of a pod that holds the PVC. */
  node: z.string(),
});
export type PvcLoss = z.infer<typeof pvcLossSchema>;

export function describePvcLoss({ name, volume, isErased, node }: PvcLoss): string {
  const fate = isErased ? "is erased" : "stays, but the app starts empty";
  return (
    `the PVC ${name} is being deleted, and goes when its pod on ${node} ends: ` +
    `its volume ${volume} ${fate}`
  );
}

/** Names each PVC once. Several steps of a plan may end its pods. */
export const distinctPvcLosses = (all: readonly PvcLoss[]): PvcLoss[] =>
  [...new Map(all.map((one) => [one.uid, one])).values()].sort((a, b) =>
    a.name < b.name ? -1 : 1,
  );
