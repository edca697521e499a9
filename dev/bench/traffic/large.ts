/** The objects of a large cluster. Its Deployments have no pods, and its PVCs are unbound. */
import { randomBytes } from "node:crypto";

const DEPLOYMENTS_PER_NAMESPACE = 2;
const SECRETS_PER_NAMESPACE = 2000 / 300;

export const largeNamespace = (index: number): string => `large-${index}`;

export function largeClusterObjects(namespaces: number): object[] {
  const each = (count: number, make: (metadata: Metadata) => object): object[] =>
    Array.from({ length: Math.round(count) }, (_, index) =>
      make({ name: `app-${index}`, namespace: largeNamespace(index % namespaces) }),
    );
  return [
    ...each(namespaces, namespace),
    ...each(namespaces * DEPLOYMENTS_PER_NAMESPACE, deployment),
    ...each(namespaces, claim),
    ...each(namespaces * SECRETS_PER_NAMESPACE, secret),
  ];
}

interface Metadata {
  name: string;
  namespace: string;
}

const namespace = ({ namespace: name }: Metadata): object => ({
  apiVersion: "v1",
  kind: "Namespace",
  metadata: { name },
});

const deployment = (metadata: Metadata): object => ({
  apiVersion: "apps/v1",
  kind: "Deployment",
  metadata,
  spec: {
    replicas: 0,
    selector: { matchLabels: { app: metadata.name } },
    template: {
      metadata: { labels: { app: metadata.name } },
      spec: { containers: [{ name: "app", image: "lab.invalid/app:1" }] },
    },
  },
});

const claim = (metadata: Metadata): object => ({
  apiVersion: "v1",
  kind: "PersistentVolumeClaim",
  metadata,
  spec: {
    storageClassName: "openebs-hostpath",
    accessModes: ["ReadWriteOnce"],
    resources: { requests: { storage: "1Mi" } },
  },
});

const secret = (metadata: Metadata): object => ({
  apiVersion: "v1",
  kind: "Secret",
  metadata,
  data: { key: randomBytes(256).toString("base64") },
});
