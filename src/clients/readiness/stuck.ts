/** Tells whether a stuck pod keeps a workload from becoming ready. Pure. */
import { z } from "zod";
import { describeDemand } from "../kube/deadEnds";
import type { KubeObject } from "../kube/objectClient";
import { labelSelectorSchema, selects } from "../kube/objects";
import type { StuckPod } from "../kube/podWaitLimit";

const workloadSpec = z.object({
  selector: labelSelectorSchema,
  template: z.object({ spec: z.unknown() }),
});

/**
 * Finds a stuck pod of a workload, or the pod itself. A pod of an earlier template does not count:
 * after a repair, a Deployment can keep it until its replacement is ready.
 */
export function findStuckPod(object: KubeObject, stuck: readonly StuckPod[]): StuckPod | undefined {
  const { namespace, name } = object.metadata;
  const nearby = stuck.filter(({ pod }) => pod.namespace === namespace);
  if (nearby.length === 0) return undefined;
  const spec = workloadSpec.safeParse(object.spec).data;
  if (spec === undefined) {
    const isPod = ["", "Pod"].includes(object.kind);
    return nearby.find(({ pod }) => isPod && pod.name === name);
  }
  return nearby.find(
    ({ pod, container, deadEnd }) =>
      selects(spec.selector, pod.labels) &&
      describeDemand(spec.template.spec, container) === deadEnd.demand,
  );
}
