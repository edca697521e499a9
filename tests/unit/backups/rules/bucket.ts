/** Snapshots as a bucket lists them, and the objects of a cluster that has a bucket. */
import type { InstalledBackups } from "../../../../src/backups/clients/installation";
import { receiptPath, toSnapshotTags } from "../../../../src/backups/rules/receipts";
import type { StoredSnapshot } from "../../../../src/backups/rules/receipts";
import { listPersistentVolumes, listPvcs } from "../../../../src/clients/kube/volumes";
import { VOLUMES, clusterWith } from "../../clients/apps/objects";

export const CLAIMS = "/api/v1/persistentvolumeclaims";
export const BACKUP_MAPS = "/api/v1/namespaces/pulumi-microvm/configmaps";

export const hoursAgo = (hours: number, now = Date.now()): string =>
  new Date(now - hours * 3_600_000).toISOString();

export const SETTINGS: InstalledBackups = {
  repository: "s3:https://s3.example.org/backups/home.prod",
  pvcSchedule: "0 2 * * *",
  checkSchedule: "17 5 * * *",
  checkDays: 28,
  excludedNamespaces: [],
  clusterSchedule: "none",
  stoppedMembers: [],
  created: "2020-01-01T00:00:00Z",
};

/** The ConfigMap with these settings. */
export function settingsMap(more: Partial<InstalledBackups> = {}) {
  const { created, ...settings } = { ...SETTINGS, ...more };
  const metadata = { name: "backups", namespace: "pulumi-microvm", creationTimestamp: created };
  return { metadata, data: { settings: JSON.stringify(settings) } };
}

/** A name as a provisioner gives it. */
export const volumeName = (digit: number): string =>
  `pvc-${digit}f0c1a2b-3c4d-4e5f-8a6b-7c8d9e0f1a2b`;

export interface Attempt {
  time: string;
  /** NAMESPACE/NAME. Default: shop/data. */
  pvc?: string;
  volume: string;
  since?: string;
  generation?: string;
  /** Only its receipt has it. */
  serial?: string;
  accepted?: string;
  /** `killed`: it has no receipt. Default: complete. */
  result?: "complete" | "incomplete" | "failed" | "killed";
  fault?: string;
  cause?: string;
  /** `moment`: it also has a draft. `k8up`: in the former format. */
  form?: "live" | "moment" | "k8up";
  files?: number;
  attempt?: string;
  run?: string;
  runTime?: string;
  runPvcs?: string;
  node?: string;
  from?: string;
}

/** A number of the bucket, as if it had counted each minute. */
export const countAt = (time: string): string => String(Math.round(Date.parse(time) / 60_000));

/** The snapshots of one attempt. Their IDs begin with `data`, `draft` or `receipt`. */
export function snapshotsOf(attempt: Attempt): StoredSnapshot[] {
  const { time, pvc = "shop/data", form = "live", files = 1, ...rest } = attempt;
  const { result = "complete", fault, cause, serial, ...ofVolume } = rest;
  const [hostname = "", name = ""] = pvc.split("/");
  const id = `${pvc} ${attempt.volume} ${time}`;
  const snapshot = (kind: string, path: string, fields: object): StoredSnapshot => ({
    id: `${kind} ${id}`,
    time,
    hostname,
    paths: [path],
    tags: form === "k8up" ? null : toSnapshotTags({ attempt: id, ...ofVolume, ...fields }),
    content: { files, bytes: files },
  });
  const inPath = toSnapshotTags({ claim: name, ...ofVolume, result, serial }).join("&");
  const read = result === "failed" ? undefined : form;
  const parts = [
    form === "moment" && snapshot("draft", `/data/${name}`, { read: "live" }),
    result !== "failed" && snapshot("data", `/data/${name}`, { read }),
    result !== "killed" &&
      snapshot("receipt", form === "k8up" ? `/receipt?${inPath}` : receiptPath(name), {
        read,
        serial,
        result,
        fault,
        cause,
      }),
  ];
  return parts.filter((one) => one !== false);
}

/** The PVC shop/data and its volume, as the API has them. Both get the annotations. */
export function boundClaim(volume: string, creationTimestamp: string, annotations: object = {}) {
  const metadata = { name: "data", namespace: "shop", creationTimestamp, annotations };
  return {
    [CLAIMS]: [{ metadata, spec: { volumeName: volume } }],
    [VOLUMES]: [{ metadata: { ...metadata, name: volume }, spec: {} }],
  };
}

export async function parseClaimsAndVolumes(lists: Record<string, object[]>) {
  const { objects } = clusterWith(lists);
  return { pvcs: await listPvcs(objects), volumes: await listPersistentVolumes(objects) };
}
