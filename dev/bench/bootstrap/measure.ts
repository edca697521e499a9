/** An `up` from bare hypervisors to a cluster that Flux runs, then passes without changes. */
import type { ClusterMeasured } from "../cluster/figures";
import { measurePasses } from "../cluster/nodes";
import { measured, upFromNothing } from "../cluster/up";
import type { Options } from "../options";
import type { Ours } from "../ours";
import { bootstrapPath } from "./path";
import { bootstrapSite } from "./site";
import { addOnSpans } from "./times";

const NODES = 3;

export async function measureBootstrap({ rounds }: Options, ours: Ours): Promise<ClusterMeasured> {
  const site = await bootstrapSite();
  let isUp = false;
  await ours.stack.ensure({});
  await ours.stack.setSecret("giteaPassword", "bench-password");
  const ups = await measured("everything from nothing", rounds, async () => {
    if (isUp) await ours.stack.destroy();
    isUp = true;
    return upFromNothing(ours, site, async (cluster, ended) =>
      bootstrapPath(cluster, await addOnSpans(), ended),
    );
  });
  const passes = await measurePasses("everything", rounds, ours);
  return { ups, nodes: new Map([[NODES, passes]]) };
}
