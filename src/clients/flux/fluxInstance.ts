/**
 * Flux by the flux-operator: the manifests of the site have the operator and a FluxInstance, and
 * the operator makes Flux's controllers from it. It accepts one instance, of the name `flux`.
 * https://fluxcd.control-plane.io/operator/fluxinstance/
 */
import { z } from "zod";
import { statusConditions } from "../kube/objectClient";
import type { KubeObject, ObjectApi } from "../kube/objectClient";
import { ProviderError } from "../../base/errors";
import type { ObjectToApply } from "../kube/apply";
import type { Gate } from "../readiness/gate";
import type { KubeLabels } from "../kube/objects";

const GROUP = "fluxcd.controlplane.io";
const KIND = "FluxInstance";
const NAME = "flux";

const pathIn = (namespace: string): string =>
  `/apis/${GROUP}/v1/namespaces/${namespace}/fluxinstances/${NAME}`;

const withSync = z.looseObject({ spec: z.looseObject({ sync: z.looseObject({}) }) });

/**
 * Whether the manifests contain a FluxInstance. Throws if it would create objects that Pulumi
 * creates.
 */
export function hasFluxInstance(manifests: string, objects: readonly ObjectToApply[]): boolean {
  const instances = objects.filter(({ kind }) => kind === KIND);
  if (instances.some((one) => withSync.safeParse(one).success)) {
    throw new ProviderError(
      "input",
      `${manifests}: the ${KIND} has spec.sync, and the site makes the GitRepository and the ` +
        "root Kustomization",
      "Remove spec.sync.",
    );
  }
  return instances.length > 0;
}

/**
 * The FluxInstance from which these controllers were created. Undefined if they were applied
 * directly.
 */
export async function instanceOf(
  objects: ObjectApi,
  namespace: string,
  controllers: readonly { metadata: { labels: KubeLabels } }[],
): Promise<KubeObject | undefined> {
  const isMade = controllers.some(({ metadata }) => `${GROUP}/name` in metadata.labels);
  return isMade ? objects.get(pathIn(namespace)) : undefined;
}

/** Waits until the flux-operator has made the current spec of the FluxInstance Ready. */
export const fluxInstanceGate = (namespace: string): Gate => ({
  what: `${KIND} ${namespace}/${NAME} is Ready`,
  async look(objects) {
    const found = await objects.get(pathIn(namespace));
    if (found === undefined) return { why: "it does not exist", about: [] };
    const ready = statusConditions(found).find(({ type }) => type === "Ready");
    const isCurrent = (ready?.observedGeneration ?? 0) === found.metadata.generation;
    if (ready?.status === "True" && isCurrent) return undefined;
    const object = { ...found, kind: KIND };
    return { why: "the flux-operator has not finished", about: [{ kind: "object", object }] };
  },
});
