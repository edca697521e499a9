/** What Flux does with a new tree. It never contains a secret value. Imports nothing. Pure. */

/**
 * In the order of a report.
 * - `abandon`: the object leaves the tree, and stays in the cluster without a manager.
 * - `move`: another Kustomization takes the object over.
 */
export const FLUX_ACTIONS = ["delete", "abandon", "change", "move", "create"] as const;
export type FluxAction = (typeof FLUX_ACTIONS)[number];

export interface FluxChange {
  action: FluxAction;
  /** `KIND NAMESPACE/NAME`, or `KIND NAME`. */
  object: string;
  /** Lines such as `chart: 1.2.0 -> 1.3.0`. */
  details: string[];
}

export interface KustomizationPlan {
  /** `NAMESPACE/NAME`. */
  name: string;
  /** Why Flux does not make these changes now, for example a suspension. Empty: it makes them. */
  held: string;
  /** In the order of `FLUX_ACTIONS`. */
  changes: FluxChange[];
}

/** An object with data that Flux deletes, itself or with another object. */
export interface FluxLoss {
  object: string;
  /** For example `with Namespace shop, which Kustomization flux-system/apps deletes`. */
  why: string;
}

export interface FluxPlan {
  /** False: Flux reads another Git server, and acts when the commit arrives there. */
  isPushed: boolean;
  /** The objects whose data goes. */
  losses: FluxLoss[];
  /** The claims whose volume stays, with its data. Absent: none. */
  released?: FluxLoss[] | undefined;
  /** How to keep the data of the claims among `losses`. Absent: nothing would keep it. */
  advice?: string | undefined;
  /** Only those with changes, and first those that delete. */
  kustomizations: KustomizationPlan[];
  /** What could not be read, each with its cause. The plan says nothing about it. */
  unread: string[];
}

/** The plan as a line of the file of notices: contract/notices.ts. */
export interface FluxNotice extends FluxPlan {
  kind: "flux";
  urn: string;
}
