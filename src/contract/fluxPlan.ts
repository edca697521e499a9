/** What Flux does with a new tree. It never contains a secret value. Pure. */
import { z } from "zod";

/**
 * In the order of a report.
 * - `abandon`: the object leaves the tree, and stays in the cluster without a manager.
 * - `move`: another Kustomization takes the object over.
 */
export const FLUX_ACTIONS = ["delete", "abandon", "change", "move", "create"] as const;
export type FluxAction = (typeof FLUX_ACTIONS)[number];

const fluxChange = z.object({
  action: z.enum(FLUX_ACTIONS),
  /** `KIND NAMESPACE/NAME`, or `KIND NAME`. */
  object: z.string(),
  /** Lines such as `chart: 1.2.0 -> 1.3.0`. */
  details: z.array(z.string()),
});
export type FluxChange = z.infer<typeof fluxChange>;

const kustomizationPlan = z.object({
  /** `NAMESPACE/NAME`. */
  name: z.string(),
  /** Why Flux does not make these changes now, for example a suspension. Empty: it makes them. */
  held: z.string(),
  /** In the order of `FLUX_ACTIONS`. */
  changes: z.array(fluxChange),
});
export type KustomizationPlan = z.infer<typeof kustomizationPlan>;

/** An object with data that Flux deletes, itself or with another object. */
const fluxLoss = z.object({
  object: z.string(),
  /** For example `with Namespace shop, which Kustomization flux-system/apps deletes`. */
  why: z.string(),
});
export type FluxLoss = z.infer<typeof fluxLoss>;

export const fluxPlanSchema = z.object({
  /** False: Flux reads another Git server, and acts when the commit arrives there. */
  isPushed: z.boolean(),
  /** The objects whose data goes. */
  losses: z.array(fluxLoss),
  /** The PVCs whose volume stays, with its data. Absent: none. */
  released: z.array(fluxLoss).optional(),
  /** The PVCs that get the volume of an earlier one, as NAMESPACE/NAME. Absent: none. */
  renamed: z.array(z.object({ claim: z.string(), from: z.string() })).optional(),
  /** The workloads whose pods are replaced, as NAMESPACE/NAME. Absent: none. */
  restartedApps: z.array(z.string()).optional(),
  /** How to keep the data of the PVCs among `losses`. Absent: nothing would keep it. */
  advice: z.string().optional(),
  /** Only those with changes, and first those that delete. */
  kustomizations: z.array(kustomizationPlan),
  /** What could not be read, each with its cause. The plan says nothing about it. */
  unread: z.array(z.string()),
});
export type FluxPlan = z.infer<typeof fluxPlanSchema>;
