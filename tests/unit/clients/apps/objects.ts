/** A cluster in memory with workloads, pods and volumes, as lists of all namespaces give them. */
import { FakeApi } from "../kube/fakeApi";

export const MEMBERS = {
  kw1: { host: "hv1", address: "192.0.2.31", role: "worker" as const },
  kw2: { host: "hv1", address: "192.0.2.32", role: "worker" as const },
  kw3: { host: "hv2", address: "192.0.2.33", role: "worker" as const, hostName: "third" },
};
export const NODES = new Map(
  ["kw1", "kw2", "third"].map((name) => [
    name,
    { name, annotations: {}, labels: { "kubernetes.io/hostname": name } },
  ]),
);

export const DEPLOYMENTS = "/apis/apps/v1/deployments";
export const PODS = "/api/v1/pods";
export const VOLUMES = "/api/v1/persistentvolumes";

export function clusterWith(lists: Record<string, object[]>) {
  const api = new FakeApi();
  for (const [path, items] of Object.entries(lists)) api.set(path, { items });
  const objects = api.objects({ deadline: Infinity, signal: new AbortController().signal });
  return { api, objects };
}

export const workload = (name: string, status: object = {}, metadata: object = {}) => ({
  metadata: { name, namespace: "shop", uid: name, generation: 1, ...metadata },
  spec: { replicas: 1, selector: { matchLabels: { app: name } } },
  status: { observedGeneration: 1, replicas: 1, updatedReplicas: 1, ...status },
});

export const READY = { phase: "Running", conditions: [{ type: "Ready", status: "True" }] };

export const pod = (app: string, status: object, spec: object = {}, metadata: object = {}) => ({
  metadata: {
    name: `${app}-5d8f-x`,
    namespace: "shop",
    uid: `pod of ${app}`,
    labels: { app, "pod-template-hash": "5d8f" },
    ownerReferences: [{ kind: "ReplicaSet", name: `${app}-5d8f`, controller: true }],
    ...metadata,
  },
  spec,
  status,
});

export const volume = (name: string, spec: object, phase = "Bound") => ({
  metadata: { name: `pvc-${name}`, uid: `volume of ${name}` },
  spec: { capacity: { storage: "1Gi" }, claimRef: { namespace: "shop", name }, ...spec },
  status: { phase },
});

export function onNodes(...values: string[]) {
  const matchExpressions = [{ key: "kubernetes.io/hostname", operator: "In", values }];
  return { nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } } };
}
