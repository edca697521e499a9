/** The manifests of a release: its objects and its workloads. */
import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import { yamlDocuments } from "../kube/yamlDocuments";

const WORKLOADS: Readonly<Record<string, string>> = {
  DaemonSet: "daemonsets",
  Deployment: "deployments",
  StatefulSet: "statefulsets",
};

const rendered = z.looseObject({
  apiVersion: z.string(),
  kind: z.string(),
  metadata: z.looseObject({ name: z.string(), namespace: z.string().optional() }),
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

/** `namespace`: of the release, for objects that state none. */
export async function parseManifests(text: string, namespace: string): Promise<Manifest[]> {
  return (await yamlDocuments(text)).flatMap(objectsIn).map((content) => ({
    apiVersion: content.apiVersion,
    kind: content.kind,
    namespace: content.metadata.namespace ?? namespace,
    name: content.metadata.name,
    content,
  }));
}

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

export function workloadsIn(manifests: readonly Manifest[]): Workload[] {
  return manifests.filter(isWorkload).map(workloadOf);
}

type WorkloadKey = Pick<Workload, "kind" | "namespace" | "name">;

function workloadOf({ kind, namespace, name }: WorkloadKey): Workload {
  const path = `/apis/apps/v1/namespaces/${namespace}/${WORKLOADS[kind] ?? ""}/${name}`;
  return { kind, namespace, name, path };
}

/** A cluster-wide object has an empty namespace. */
export const objectName = ({ kind, namespace, name }: WorkloadKey): string =>
  `${kind} ${namespace === "" ? name : `${namespace}/${name}`}`;

/** The workload of an `objectName`. */
export function workloadNamed(text: string): Workload {
  const [, kind = "", namespace = "", name = ""] = /^(\S+) ([^/]+)\/(.+)$/.exec(text) ?? [];
  return workloadOf({ kind, namespace, name });
}

/** Workloads whose pods differ between two revisions: the second one has restarted them. */
export function restartedBetween(
  before: readonly Manifest[],
  after: readonly Manifest[],
): string[] {
  const template = z.looseObject({ spec: z.looseObject({ template: z.unknown() }) });
  const podsOf = (manifest: Manifest | undefined): unknown =>
    template.safeParse(manifest?.content).data?.spec.template;
  const old = new Map(before.map((one) => [objectName(one), one]));
  return after
    .filter(isWorkload)
    .filter((one) => old.has(objectName(one)))
    .filter((one) => !isDeepStrictEqual(podsOf(old.get(objectName(one))), podsOf(one)))
    .map(objectName);
}

const labelled = z.object({
  spec: z.object({
    template: z.object({ metadata: z.object({ labels: z.record(z.string(), z.string()) }) }),
  }),
});
/** The version of the application, not of the chart. */
const APP_VERSION = "app.kubernetes.io/version";

/** Workloads whose pods have the version of the chart in a label: `helm.sh/chart: demo-1.2.3`. */
export function labelledWith(version: string, manifests: readonly Manifest[]): string[] {
  const isLabelled = ({ content }: Manifest): boolean => {
    const { labels = {} } = labelled.safeParse(content).data?.spec.template.metadata ?? {};
    return Object.entries(labels).some(
      ([key, value]) => key !== APP_VERSION && value.includes(version),
    );
  };
  return manifests.filter((one) => isWorkload(one) && isLabelled(one)).map(objectName);
}
