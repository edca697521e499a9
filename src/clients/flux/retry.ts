/** Lets Flux go on with the apps whose pods have waited longer than its time limits. */
import { REQUESTED_AT } from "./fluxObjects";
import { FLUX_KIND_TABLE, readFlux } from "./view";
import type { Part } from "./view";
import type { ObjectApi } from "../kube/objectClient";

const RESET_AT = "reconcile.fluxcd.io/resetAt";

/**
 * Helm gives an installation up for good, and a Kustomization checks again only after its interval.
 * `namespaces`: those that have got data. Each object gets one retry for each `requestedAt`.
 */
export async function retryTimedOutApps(
  objects: ObjectApi,
  namespaces: ReadonlySet<string>,
  requestedAt: string,
): Promise<void> {
  const hasTimedOut = ({ kind, metadata, spec, status }: Part): boolean => {
    const ready = status.conditions.find(({ type }) => type === "Ready");
    if (ready?.status !== "False") return false;
    if (kind === "Kustomization") return ready.reason === "HealthCheckFailed";
    const target = spec["targetNamespace"];
    return namespaces.has(typeof target === "string" ? target : metadata.namespace);
  };
  const view = await readFlux(objects, ["HelmRelease", "Kustomization"]);
  for (const { kind, metadata } of [...view.values()].filter(hasTimedOut)) {
    if (metadata.annotations[REQUESTED_AT] === requestedAt) continue;
    const reset = kind === "HelmRelease" && { [RESET_AT]: requestedAt };
    const annotations = { [REQUESTED_AT]: requestedAt, ...reset };
    const inNamespace = `/namespaces/${metadata.namespace}$&/${metadata.name}`;
    const path = FLUX_KIND_TABLE[kind].path.replace(/\/\w+$/, inNamespace);
    await objects.patch(path, { metadata: { annotations } });
  }
}
