/** The manifests of a release: its objects and its workloads. */
import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import type { ObjectToApply } from "../kube/apply";
import { parseYamlStream } from "../kube/yamlDocuments";

const WORKLOADS: Readonly<Record<string, string>> = {
  DaemonSet: "daemonsets",
  Deployment: "deployments",
  StatefulSet: "statefulsets",
};

const rendered = z.looseObject({
  apiVersion: z.string(),
  kind: z.string(),
  metadata: z.looseObject({ name: z.string(), namespace: z.string().nullish() }),
  items: z.array(z.unknown()).optional(),
});
type Rendered = z.infer<typeof rendered>;

export interface Manifest {
  apiVersion: string;
  kind: string;
  namespace: string;
  name: string;
  content: unknown;
}

/** Parses a YAML stream of objects. Those without a namespace get `namespace`. */
export async function parseManifests(text: string, namespace: string): Promise<Manifest[]> {
  return (await parseYamlStream(text)).flatMap(objectsIn).map((one) => toManifest(one, namespace));
}

export function toManifest(content: Rendered | ObjectToApply, namespace: string): Manifest {
  const { apiVersion, kind, metadata } = content;
  const stated = metadata.namespace ?? "";
  return { apiVersion, kind, namespace: stated || namespace, name: metadata.name, content };
}

/**
 * Like `parseManifests`, but only workloads are sure to have their whole content. Each refresh
 * reads the manifests, and the CRDs of Rook alone take a second to parse.
 */
export function parseOutlines(text: string, namespace: string): Promise<Manifest[]> {
  const outlines = text.split(/^(?=---)/m).map((document) => {
    const kind = /^kind: *["']?(\w+)/m.exec(document)?.[1];
    if (kind === undefined || kind in WORKLOADS) return document;
    const blocks = document.split(/^(?=[a-z]\w*:)/m);
    const outline = blocks.filter((block) => !/^(spec|data|rules):/.test(block)).join("");
    const mayHaveAlias = /[\s[,]\*\w/.test(outline);
    return mayHaveAlias ? document : outline;
  });
  return parseManifests(outlines.join(""), namespace);
}

/** The label that Helm adds to each object of a release. */
export const MANAGED_BY_HELM = "app.kubernetes.io/managed-by=Helm";

/** Helm makes an empty text of a label without a value. */
const texts = z.record(z.string(), z.string().catch("")).catch({});

/** The object as Helm applies it, with the marks of its release (pkg/action/validate.go). */
export function withHelmMetadata(
  { content, namespace }: Manifest,
  release: { name: string; namespace: string },
): ObjectToApply {
  const { metadata, ...object } = rendered.parse(content);
  const labels = { ...texts.parse(metadata["labels"]), "app.kubernetes.io/managed-by": "Helm" };
  const annotations = {
    ...texts.parse(metadata["annotations"]),
    "meta.helm.sh/release-name": release.name,
    "meta.helm.sh/release-namespace": release.namespace,
  };
  return { ...object, metadata: { ...metadata, namespace, labels, annotations } };
}

export const isPvc = ({ kind }: Manifest): boolean => kind === "PersistentVolumeClaim";

/** Empty for the core group. */
export const apiGroupName = ({ apiVersion }: { apiVersion: string }): string =>
  apiVersion.replace(/\/?[^/]*$/, "");

export const hasCrdForGroup = (all: readonly Manifest[], object: { apiVersion: string }): boolean =>
  all.some(
    ({ kind, name }) =>
      kind === "CustomResourceDefinition" && name.replace(/^[^.]*\./, "") === apiGroupName(object),
  );

function objectsIn(content: unknown): Rendered[] {
  const parsed = rendered.safeParse(content);
  if (!parsed.success) return [];
  return parsed.data.items === undefined
    ? [parsed.data]
    : parsed.data.items.flatMap((item) => objectsIn(item));
}

/** A workload whose pods the cluster runs. */
export interface Workload {
  kind: string;
  namespace: string;
  name: string;
  path: string;
}

export const isWorkload = ({ kind }: Manifest): boolean => kind in WORKLOADS;

export function workloadsInManifests(manifests: readonly Manifest[]): Workload[] {
  return manifests.filter(isWorkload).map(workloadOf);
}

type WorkloadKey = Pick<Workload, "kind" | "namespace" | "name">;

function workloadOf({ kind, namespace, name }: WorkloadKey): Workload {
  const path = `/apis/apps/v1/namespaces/${namespace}/${WORKLOADS[kind] ?? ""}/${name}`;
  return { kind, namespace, name, path };
}

/** A cluster-wide object has an empty namespace. */
export const kubeTitle = ({ kind, namespace, name }: WorkloadKey): string =>
  `${kind} ${namespace === "" ? name : `${namespace}/${name}`}`;

/** The workload of an `kubeTitle`. */
export function parseWorkloadTitle(text: string): Workload {
  const [, kind = "", namespace = "", name = ""] = /^(\S+) ([^/]+)\/(.+)$/.exec(text) ?? [];
  return workloadOf({ kind, namespace, name });
}

/** Workloads whose pods differ between two revisions: the second one has restarted them. */
export function restartedWorkloads(
  before: readonly Manifest[],
  after: readonly Manifest[],
): string[] {
  const template = z.looseObject({ spec: z.looseObject({ template: z.unknown() }) });
  const podsOf = (manifest: Manifest | undefined): unknown =>
    template.safeParse(manifest?.content).data?.spec.template;
  const old = new Map(before.map((one) => [kubeTitle(one), one]));
  return after
    .filter(isWorkload)
    .filter((one) => old.has(kubeTitle(one)))
    .filter((one) => !isDeepStrictEqual(podsOf(old.get(kubeTitle(one))), podsOf(one)))
    .map(kubeTitle);
}

const labelled = z.object({
  spec: z.object({
    template: z.object({ metadata: z.object({ labels: z.record(z.string(), z.string()) }) }),
  }),
});
/** The version of the application, not of the chart. */
const APP_VERSION = "app.kubernetes.io/version";

/** Workloads whose pods have the version of the chart in a label: `helm.sh/chart: demo-1.2.3`. */
export function workloadsWithVersion(version: string, manifests: readonly Manifest[]): string[] {
  const isLabelled = ({ content }: Manifest): boolean => {
    const { labels = {} } = labelled.safeParse(content).data?.spec.template.metadata ?? {};
    return Object.entries(labels).some(
      ([key, value]) => key !== APP_VERSION && value.includes(version),
    );
  };
  return manifests.filter((one) => isWorkload(one) && isLabelled(one)).map(kubeTitle);
}
