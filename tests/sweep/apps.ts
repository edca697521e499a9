/** The apps of a swept site. All are in the namespace `shop`. */
import type { KubeObject } from "../../src/clients/kube/objectClient";
import { BACKUP_NAMESPACE, UPLOAD_RESULT_NAME } from "../../src/backups/contract/backups";
import { backupName } from "../k0s/machines";
import type { Machines } from "../k0s/machines";
import type { Objects } from "../k0s/objects";
import { settingsMap } from "../unit/backups/rules/bucket";

const namespace = "shop";

/** A Deployment with one ready pod. `claim`: the PVC that it mounts. */
export function addApp(objects: Objects, name: string, nodeName: string, claim?: string): void {
  const labels = { app: name };
  const volumes = claim ? [{ name: "data", persistentVolumeClaim: { claimName: claim } }] : [];
  const spec = { containers: [{ name, image: name }], volumes };
  const template = { metadata: { labels }, spec };
  const workload = { replicas: 1, selector: { matchLabels: labels }, template };
  const status = {
    observedGeneration: 1,
    replicas: 1,
    updatedReplicas: 1,
    readyReplicas: 1,
    availableReplicas: 1,
  };
  const ownedBy = (kind: string, { metadata }: KubeObject) => [
    { apiVersion: "apps/v1", kind, name: metadata.name, uid: metadata.uid, controller: true },
  ];
  const metadata = { name, namespace, labels, generation: 1 };
  const deployment = objects.add("deployments", { metadata, spec: workload, status });
  const set = objects.add("replicasets", {
    metadata: {
      ...metadata,
      name: `${name}-1`,
      ownerReferences: ownedBy("Deployment", deployment),
    },
    spec: workload,
    status,
  });
  objects.add("pods", {
    metadata: { ...metadata, name: `${name}-1-a`, ownerReferences: ownedBy("ReplicaSet", set) },
    spec: { ...spec, nodeName },
    status: { phase: "Running", conditions: [{ type: "Ready", status: "True" }] },
  });
}

/** A pod that nothing makes again. */
export function addBarePod(objects: Objects, nodeName: string): void {
  objects.add("pods", {
    metadata: { name: "bare", namespace },
    spec: { nodeName },
    status: { phase: "Running", conditions: [{ type: "Ready", status: "True" }] },
  });
}

/** A budget that never lets the pod of this app go. */
export function addTightBudget(objects: Objects, app: string): void {
  objects.add("poddisruptionbudgets", {
    metadata: { name: app, namespace, generation: 1 },
    spec: { selector: { matchLabels: { app } } },
    status: {
      observedGeneration: 1,
      disruptionsAllowed: 0,
      currentHealthy: 1,
      desiredHealthy: 1,
      expectedPods: 1,
    },
  });
}

/** A bound PVC with a local volume on this worker. */
export function addClaim(machines: Machines, title: string, worker: string): KubeObject {
  const { objects } = machines.api;
  const [namespace, name] = title.split("/");
  const volumeName = `pvc-${name}`;
  const path = `/var/openebs/local/${volumeName}`;
  const claim = objects.add("persistentvolumeclaims", {
    metadata: { name, namespace },
    spec: { volumeName, accessModes: ["ReadWriteOnce"] },
    status: { phase: "Bound" },
  });
  const matchExpressions = [{ key: "kubernetes.io/hostname", operator: "In", values: [worker] }];
  objects.add("persistentvolumes", {
    metadata: { name: volumeName, annotations: { "pv.kubernetes.io/provisioned-by": "openebs" } },
    spec: {
      capacity: { storage: "1Gi" },
      claimRef: { namespace, name, uid: claim.metadata.uid },
      local: { path },
      nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
      persistentVolumeReclaimPolicy: "Delete",
    },
    status: { phase: "Bound" },
  });
  machines.directories.set(path, worker);
  return claim;
}

/** The settings of a bucket that the site has got just now. */
export function addBucket(objects: Objects): void {
  const created = new Date().toISOString();
  objects.add("configmaps", settingsMap({ created, clusterSchedule: "daily" }));
}

/** The record of the upload of the cluster's first backup. `fault`: empty if it has succeeded. */
export function addUpload({ api: { objects } }: Machines, fault: string): void {
  const metadata = { name: UPLOAD_RESULT_NAME, namespace: BACKUP_NAMESPACE };
  const data = { time: new Date().toISOString(), name: backupName(0), fault };
  objects.add("configmaps", { metadata, data });
}
