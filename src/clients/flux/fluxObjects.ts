/** Reads the state of Flux's objects. Pure. */
import { z } from "zod";
import { FLUX_NAMESPACE, FLUX_SYNC } from "../../contract/gitops";
import { conditionSchema } from "../kube/objectClient";

export const REQUESTED_AT = "reconcile.fluxcd.io/requestedAt";

export const KUSTOMIZATIONS_PATH = "/apis/kustomize.toolkit.fluxcd.io/v1/kustomizations";
export const kustomizationPath = (namespace: string, name: string): string =>
  `/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/${namespace}/kustomizations/${name}`;
export const gitRepositoryPath = (namespace: string, name: string): string =>
  `/apis/source.toolkit.fluxcd.io/v1/namespaces/${namespace}/gitrepositories/${name}`;

/** The Kustomization that applies the GitOps tree, unless the tree gives it another name. */
export const ROOT_KUSTOMIZATION_PATH = kustomizationPath(FLUX_NAMESPACE, FLUX_SYNC);

const reference = z.looseObject({
  kind: z.string().default(""),
  namespace: z.string().default(""),
  name: z.string().default(""),
});

/** A reconciliation of a Kustomization, or a revision of a HelmRelease, which has `status`. */
const attempt = z.looseObject({
  status: z.string().default(""),
  lastReconciledStatus: z.string().default(""),
  metadata: z.record(z.string(), z.string()).default({}),
});

/** The fields of a source, a Kustomization or a HelmRelease that the provider reads. */
export const fluxObjectSchema = z.looseObject({
  metadata: z.looseObject({
    namespace: z.string().default(""),
    name: z.string().default(""),
    generation: z.number().default(0),
    labels: z.record(z.string(), z.string()).default({}),
    annotations: z.record(z.string(), z.string()).default({}),
    managedFields: z.array(z.unknown()).default([]),
  }),
  spec: z
    .looseObject({
      suspend: z.boolean().default(false),
      /** Only a GitRepository has it. */
      url: z.string().default(""),
      /** Only a Kustomization has it. */
      path: z.string().default(""),
      sourceRef: reference.prefault({}),
      dependsOn: z.array(reference).default([]),
    })
    .prefault({}),
  status: z
    .looseObject({
      observedGeneration: z.number().default(-1),
      lastHandledReconcileAt: z.string().default(""),
      conditions: z.array(conditionSchema).default([]),
      /** Only a GitRepository has it. */
      artifact: z.looseObject({ revision: z.string() }).optional(),
      /** Only a Kustomization has these revisions. */
      lastAppliedRevision: z.string().default(""),
      lastAttemptedRevision: z.string().default(""),
      /** The latest first. */
      history: z.array(attempt).nullish(),
      /** Only a HelmRelease has it. */
      lastAttemptedGeneration: z.number().default(-1),
    })
    .prefault({}),
});
export type FluxObject = z.infer<typeof fluxObjectSchema>;

/** `main@sha1:COMMIT` -> COMMIT. */
export const commitIn = (revision: string): string => revision.replace(/^.*:/, "");

/** Whether the object has our request, or has handled it. A later request replaces ours. */
export function isRequested({ metadata, status }: FluxObject, requestedAt: string): boolean {
  return (
    metadata.annotations[REQUESTED_AT] === requestedAt ||
    status.lastHandledReconcileAt === requestedAt
  );
}

/** What the object waits for. Undefined if it has handled the request and is Ready. */
export function whyUnready(object: FluxObject, requestedAt: string): string | undefined {
  const { metadata, status } = object;
  const ready = status.conditions.find(({ type }) => type === "Ready");
  const said = ready === undefined ? "no condition Ready" : `${ready.reason}: ${ready.message}`;
  if (status.lastHandledReconcileAt !== requestedAt) return `not reconciled yet (${said})`;
  if (status.observedGeneration !== metadata.generation) return `not observed yet (${said})`;
  return ready?.status === "True" ? undefined : said;
}
