/** Reads HelmReleases of Flux. Pure. */
import { z } from "zod";
import { sha256 } from "../../base/hash";
import type { KubeObject } from "../kube/objectClient";
import { fluxWriterIn } from "../flux/writers";

export const HELM_RELEASES_PATH = "/apis/helm.toolkit.fluxcd.io/v2/helmreleases";

const helmRelease = z.object({
  spec: z
    .object({
      releaseName: z.string().default(""),
      targetNamespace: z.string().default(""),
      storageNamespace: z.string().default(""),
      suspend: z.boolean().default(false),
      kubeConfig: z.unknown().optional(),
    })
    .prefault({}),
  status: z
    .object({
      history: z
        .array(
          z.object({
            name: z.string(),
            namespace: z.string(),
            version: z.number(),
            status: z.string(),
          }),
        )
        .nullish(),
    })
    .nullish(),
});

/** A HelmRelease, with the names that helm-controller derives (api/v2/helmrelease_types.go). */
export interface HelmRelease {
  namespace: string;
  name: string;
  releaseName: string;
  storageNamespace: string;
  isSuspended: boolean;
  /** The controller or program that applies it. */
  writer: string;
  /** Revisions that helm-controller has installed successfully, the latest first. */
  revisions: number[];
}

/** Parses a HelmRelease of Flux. Undefined if its release is in another cluster. */
export function parseHelmRelease(object: KubeObject): HelmRelease | undefined {
  const { name, namespace, labels } = object.metadata;
  const { spec, status } = helmRelease.parse(object);
  if (spec.kubeConfig !== undefined) return undefined;
  const { targetNamespace, storageNamespace } = spec;
  const made = (status?.history ?? []).filter((one) =>
    ["deployed", "superseded"].includes(one.status),
  );
  return {
    namespace,
    name,
    releaseName: shortened(spec.releaseName || [targetNamespace, name].filter(Boolean).join("-")),
    storageNamespace: storageNamespace || namespace,
    isSuspended: spec.suspend,
    writer: fluxWriterIn(labels) ?? "others",
    revisions: made.map(({ version }) => version).sort((a, b) => b - a),
  };
}

const MAX_LENGTH = 53;
const HASH = 12;

/** Shortens a name in the same way as helm-controller (internal/release/name.go). */
function shortened(name: string): string {
  if (name.length <= MAX_LENGTH) return name;
  const hash = sha256(name).slice(0, HASH);
  return `${name.slice(0, MAX_LENGTH - HASH - 1)}-${hash}`;
}
