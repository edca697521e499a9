/** Rook and its Ceph cluster. Nothing else waits for it. */
import type { SeedRelease } from "../../../contract/gitops";
import type * as pulumi from "../../sdk/pulumi";
import { AddOn, textIn } from "../addOns";
import type { AddOnArgs } from "../addOns";
import { rookValues } from "../releases/k0sValues";

export interface RookCephArgs extends Pick<AddOnArgs, "cluster" | "seed" | "after"> {
  /** How many OSDs must be up. Absent: it is not checked. */
  osds?: number | undefined;
}

export class RookCeph extends AddOn {
  constructor({ osds, ...args }: RookCephArgs, opts?: pulumi.ComponentResourceOptions) {
    const release = args.seed.releases.at(-1)?.release;
    const isChecked = osds !== undefined && release !== undefined;
    const gate = isChecked && { gate: { cephCluster: { ...cephClusterOf(release), osds } } };
    super("RookCeph", { ...args, ...gate, defaults: rookValues }, opts);
  }
}

/** As the chart rook-ceph-cluster names it. */
function cephClusterOf(release: SeedRelease): { namespace: string; name: string } {
  const { namespace } = release;
  return { namespace, name: textIn(release, "clusterName") || namespace };
}
