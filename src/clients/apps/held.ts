/**
 * Finds the objects of Flux that cannot become ready, because they wait for a stuck pod.
 *
 * For example, the HelmRelease shop waits for the Deployment web, whose image does not exist. The
 * Kustomization apps waits for that release, and the Kustomization extras depends on apps. All
 * three are held. An object that lacks the newest commit is not: that commit may be the repair.
 */
import { z } from "zod";
import { dependenciesOf, isAtHealthCheck } from "../flux/health";
import { fluxObjectTitle, readFlux } from "../flux/view";
import type { FluxView, Part } from "../flux/view";
import { fluxOwnerTitle } from "../flux/writers";
import type { KubeObject, ObjectApi } from "../kube/objectClient";
import type { PodWaitLimit, StuckPod } from "../kube/podWaitLimit";
import { findStuckPod } from "../readiness/stuck";
import { listAllWorkloads } from "./unready";

/** By `KIND NAMESPACE/NAME`. */
export type HeldObjects = ReadonlyMap<string, StuckPod>;
export type HeldReader = (api: ObjectApi) => Promise<HeldObjects>;

/** Returns a function that reads them once after each look of `limit` that finds stuck pods. */
export function followHeldObjects(limit: Pick<PodWaitLimit, "stuck">): HeldReader {
  let last: { stuck: readonly StuckPod[]; held: HeldObjects } | undefined;
  return async (api) => {
    const { stuck } = limit;
    if (stuck.length === 0) return new Map();
    if (last?.stuck !== stuck) {
      // Flux comes first, so that the workloads are at least as new as what it has applied.
      const view = await readFlux(api, ["GitRepository", "Kustomization", "HelmRelease"]);
      last = { stuck, held: findHeldObjects(view, await listAllWorkloads(api), stuck) };
    }
    return last.held;
  };
}

/** Pure. */
export function findHeldObjects(
  view: FluxView,
  workloads: readonly KubeObject[],
  stuck: readonly StuckPod[],
): HeldObjects {
  const held = new Map<string, StuckPod>();
  const hold = (part: Part, pod: StuckPod): void => {
    const title = fluxObjectTitle(part);
    if (held.has(title)) return;
    held.set(title, pod);
    holdOwner(part, pod);
    for (const other of view.values()) if (dependenciesOf(other).includes(title)) hold(other, pod);
  };
  const holdOwner = (object: KubeObject | Part, pod: StuckPod): void => {
    const owner = view.get(fluxOwnerTitle(object.metadata.labels) ?? "");
    if (owner !== undefined && waitsFor(owner, object, view)) hold(owner, pod);
  };
  for (const workload of workloads) {
    const pod = findStuckPod(workload, stuck);
    if (pod !== undefined) holdOwner(workload, pod);
  }
  return held;
}

const healthChecks = z.array(z.object({ kind: z.string(), name: z.string() })).catch([]);

/** Whether `owner` has applied its newest version, and now waits for this object. */
function waitsFor(owner: Part, { kind, metadata }: KubeObject | Part, view: FluxView): boolean {
  const { spec, status } = owner;
  if (owner.kind === "HelmRelease") {
    const isReady = status.conditions.some((one) => one.type === "Ready" && one.status === "True");
    return !isReady && status.lastAttemptedGeneration === owner.metadata.generation;
  }
  const isNamed = healthChecks
    .parse(spec["healthChecks"])
    .some((one) => one.kind === kind && one.name === metadata.name);
  return isAtHealthCheck(owner, view) && (spec["wait"] === true || isNamed);
}
