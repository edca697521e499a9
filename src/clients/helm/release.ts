/**
 * Helm's records of releases: Secrets `sh.helm.release.v1.NAME.vREVISION`, with base64 of gzip of
 * JSON in them (helm pkg/storage/driver). Pure.
 */
import { gunzipSync, gzipSync } from "node:zlib";
import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import { chartName, isExactSemver } from "../../contract/gitops";
import type { SeedChart } from "../../contract/gitops";
import type { SeedRelease } from "../../contract/resources/seed";
import type { KubeObject } from "../kube/objectClient";
import { isJsonMap } from "../../contract/json";
import type { JsonMap } from "../../contract/json";

const GZIP_MAGIC = Buffer.from([0x1f, 0x8b, 0x08]);

/**
 * Limits the unpacked size. A record of Helm unpacks to some MiB, but a malicious Secret could
 * unpack to 1 GiB.
 */
const LIMIT = { maxOutputLength: 32 * 1024 * 1024 };

const whole = z.looseObject({ info: z.looseObject({ status: z.string() }) });

const stored = z.object({
  info: z.object({ status: z.string(), description: z.string().default("") }),
  chart: z.object({
    metadata: z.object({ name: z.string().default(""), version: z.string().default("") }),
  }),
  config: z.record(z.string(), z.unknown()).nullish(),
  manifest: z.string().default(""),
});

/** The latest record of a release. */
export interface HelmState {
  name: string;
  /** The namespace of the record. */
  namespace: string;
  revision: number;
  /** helm pkg/release/common/status.go */
  status: string;
  description: string;
  labels: Readonly<Record<string, string>>;
  chart: { name: string; version: string };
  /** The values that the user has set. */
  values: Record<string, unknown>;
  manifest: string;
  secret: KubeObject;
}

/** Decodes the record of a release from its Secret. Undefined if it is unreadable. */
export function parseHelmRecord(secret: KubeObject): HelmState | undefined {
  const { labels, namespace } = secret.metadata;
  const parsed = stored.safeParse(decoded(secret));
  if (!parsed.success) return undefined;
  const { info, chart, config, manifest } = parsed.data;
  return {
    name: labels["name"] ?? "",
    namespace,
    revision: Number(labels["version"] ?? "0"),
    status: info.status,
    description: info.description,
    labels,
    chart: chart.metadata,
    values: config ?? {},
    manifest,
    secret,
  };
}

/** The newest of the records of one release. */
export function latestHelmSecret(secrets: readonly KubeObject[]): KubeObject | undefined {
  const revision = ({ metadata }: KubeObject): number => Number(metadata.labels["version"] ?? "0");
  return [...secrets].sort((a, b) => revision(b) - revision(a))[0];
}

export const helmRecordPath = (namespace: string, name: string, revision: number): string =>
  `/api/v1/namespaces/${namespace}/secrets/sh.helm.release.v1.${name}.v${revision}`;

const data = z.object({ release: z.string() });

function decoded(secret: KubeObject): unknown {
  const parsed = data.safeParse(secret["data"]);
  if (!parsed.success) return undefined;
  try {
    const packed = Buffer.from(Buffer.from(parsed.data.release, "base64").toString(), "base64");
    const isPacked = packed.subarray(0, GZIP_MAGIC.length).equals(GZIP_MAGIC);
    return JSON.parse((isPacked ? gunzipSync(packed, LIMIT) : packed).toString());
  } catch {
    return undefined;
  }
}

export function encodeRelease(record: object): string {
  const packed = gzipSync(JSON.stringify(record)).toString("base64");
  return Buffer.from(packed).toString("base64");
}

/** Helm is working on the release, or was killed meanwhile. */
export const isPendingHelmStatus = (status: string): boolean =>
  ["pending-install", "pending-upgrade", "pending-rollback"].includes(status);

/**
 * A merge patch that marks a pending release as failed, as helm-controller does
 * (internal/reconcile/unlock.go). The patch fails if the record has changed.
 */
export function helmUnlockPatch({ secret, status }: HelmState, now = Date.now()): object {
  const record = whole.parse(decoded(secret));
  const description = `Release unlocked from stale '${status}' state`;
  const info = { ...record.info, status: "failed", description };
  return {
    metadata: {
      resourceVersion: secret.metadata.resourceVersion,
      labels: { status: "failed", modifiedAt: String(Math.floor(now / 1000)) },
    },
    data: { release: encodeRelease({ ...record, info }) },
  };
}

export function isReleaseUpToDate(
  { chart, values }: Pick<HelmState, "chart" | "values">,
  wanted: Pick<SeedRelease, "chart" | "values">,
): boolean {
  return (
    chart.name === chartName(wanted.chart) &&
    (isVersionRange(wanted.chart) ||
      bareVersion(chart.version) === bareVersion(wanted.chart.version)) &&
    isDeepStrictEqual(values, JSON.parse(wanted.values))
  );
}

/**
 * Whether the version is a range. Any installed version is accepted then, because Flux selects the
 * right one when it adopts the release. A chart in a path has the version of its Chart.yaml.
 */
export function isVersionRange({ kind, version }: SeedChart): boolean {
  return kind !== "path" && !isExactSemver(version);
}

/**
 * The version without `v` and without the part after `+`. Helm finds 1.2.3 for v1.2.3, and ignores
 * that part in tags of OCI registries.
 */
export function bareVersion(version: string): string {
  return version.replace(/^v/, "").replace(/\+.*$/, "");
}

/** The part of `from` that has the same keys as `shape`. */
export function sameKeys(from: JsonMap, shape: JsonMap): JsonMap {
  const entries = Object.entries(from).filter(([key]) => Object.hasOwn(shape, key));
  return Object.fromEntries(
    entries.map(([key, value]) => {
      const inner = shape[key];
      return [key, isJsonMap(value) && isJsonMap(inner) ? sameKeys(value, inner) : value];
    }),
  );
}
