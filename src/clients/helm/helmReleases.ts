/** Reads HelmReleases of Flux. Pure. */
import { z } from "zod";
import { sha256 } from "../../base/hash";
import type { KubeObject } from "../kube/objectClient";
import { fluxWriterIn } from "../flux/writers";

export const HELM_RELEASES_PATH = "/apis/helm.toolkit.fluxcd.io/v2/helmreleases";

const text = z.string().catch("");
const statedNames = z
  .object({ releaseName: text, targetNamespace: text, storageNamespace: text })
  .catch({ releaseName: "", targetNamespace: "", storageNamespace: "" });

export interface HelmReleaseNames {
  /** Before `shortenReleaseName`. */
  releaseName: string;
  /** Where Helm installs it. */
  namespace: string;
  storageNamespace: string;
}

/** The names of a HelmRelease, with the defaults of helm-controller (GetReleaseName). */
export function helmReleaseNames(
  { namespace, name }: { namespace: string; name: string },
  { spec }: { spec?: unknown },
): HelmReleaseNames {
  const { releaseName, targetNamespace, storageNamespace } = statedNames.parse(spec);
  return {
    releaseName: releaseName || (targetNamespace ? `${targetNamespace}-${name}` : name),
    namespace: targetNamespace || namespace,
    storageNamespace: storageNamespace || namespace,
  };
}

const helmRelease = z.object({
  spec: z
    .object({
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
  const { releaseName, storageNamespace } = helmReleaseNames(object.metadata, object);
  const made = (status?.history ?? []).filter((one) =>
    ["deployed", "superseded"].includes(one.status),
  );
  return {
    namespace,
    name,
    releaseName: shortenReleaseName(releaseName),
    storageNamespace,
    isSuspended: spec.suspend,
    writer: fluxWriterIn(labels) ?? "others",
    revisions: made.map(({ version }) => version).sort((a, b) => b - a),
  };
}

/** Helm's limit. */
export const MAX_RELEASE_NAME = 53;
const HASH = 12;

/** Shortens a name in the same way as helm-controller (internal/release/name.go). */
export function shortenReleaseName(name: string): string {
  if (name.length <= MAX_RELEASE_NAME) return name;
  const hash = sha256(name).slice(0, HASH);
  return `${name.slice(0, MAX_RELEASE_NAME - HASH - 1)}-${hash}`;
}
