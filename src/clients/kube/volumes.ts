/** PersistentVolumes and their PVCs. */
import { z } from "zod";
import type { DeletedPvc } from "../../contract/deletedPvcs";
import { OWN_FIELD_MANAGER } from "../../contract/names";
import { isScratchData } from "../../pvcs/contract";
import type { PvcLifetime } from "../../pvcs/contract";
import { ONE_PAGE, parseKubeObject } from "./objectClient";
import type { KubeObject, ObjectApi } from "./objectClient";
import { labelRequirement, selects } from "./objects";

export const PV_API = "/api/v1/persistentvolumes";

const text = z.string().default("");
const storage = z.object({ storage: text }).prefault({});

const metadata = z.looseObject({
  name: z.string(),
  namespace: text,
  uid: z.string(),
  resourceVersion: z.string(),
  labels: z.record(z.string(), z.string()),
  annotations: z.record(z.string(), z.string()),
  ownerReferences: z
    .array(
      z.looseObject({
        apiVersion: text,
        kind: z.string(),
        uid: z.string().optional(),
        controller: z.boolean().optional(),
      }),
    )
    .default([]),
  managedFields: z.array(z.looseObject({ manager: z.string().optional() })).default([]),
  creationTimestamp: text,
  deletionTimestamp: z.string().optional(),
});

/** The nodes that can use a volume, by their labels. */
export const nodeAffinity = z.object({
  required: z.object({
    nodeSelectorTerms: z.array(z.object({ matchExpressions: z.array(labelRequirement).min(1) })),
  }),
});

/** Whether a node with these labels can use the volume. */
export function allowsNode(
  { required }: z.infer<typeof nodeAffinity>,
  labels: Readonly<Record<string, string>>,
): boolean {
  return required.nodeSelectorTerms.some(({ matchExpressions }) =>
    selects({ matchLabels: {}, matchExpressions }, labels),
  );
}

const volume = z.object({
  metadata,
  spec: z.object({
    capacity: storage,
    /** Without a UID, the volume is reserved for the next PVC of that name. */
    claimRef: z.object({ namespace: text, name: text, uid: text }).prefault({}),
    csi: z
      .object({ driver: text, volumeAttributes: z.record(z.string(), z.string()).optional() })
      .optional(),
    hostPath: z.object({ path: text }).optional(),
    local: z.object({ path: text }).optional(),
    nodeAffinity: nodeAffinity.optional().catch(undefined),
    persistentVolumeReclaimPolicy: text,
    storageClassName: z.string().optional(),
    volumeMode: text,
  }),
  status: z.object({ phase: text, lastPhaseTransitionTime: z.string().nullish() }).prefault({}),
});
export type PersistentVolume = z.infer<typeof volume>;

const pvc = z.object({
  metadata,
  spec: z.looseObject({ volumeName: text, volumeMode: text }),
  status: z.object({ phase: text }).prefault({}),
});
export type KubePvc = z.infer<typeof pvc>;

export interface PvcName {
  namespace: string;
  name: string;
}

export const pvcTitle = ({ namespace, name }: PvcName): string => `${namespace}/${name}`;

export function splitPvcTitle(title: string): PvcName {
  const [namespace = "", name = ""] = title.split("/");
  return { namespace, name };
}

export const pvcsApiPath = (namespace: string): string =>
  `/api/v1/namespaces/${namespace}/persistentvolumeclaims`;

export const pvcApiPath = ({ namespace, name }: PvcName): string =>
  `${pvcsApiPath(namespace)}/${name}`;

export async function listPersistentVolumes(objects: ObjectApi): Promise<PersistentVolume[]> {
  return (await objects.list(PV_API, ONE_PAGE)).map((one) => volume.parse(one));
}

/** Reads the output of `kubectl get pv --output=json`. */
export function parsePersistentVolumeList(json: string): PersistentVolume[] {
  const { items } = z.object({ items: z.array(z.unknown()) }).parse(JSON.parse(json));
  return items.map((one) => volume.parse(parseKubeObject(one)));
}

export async function listPvcs(objects: ObjectApi): Promise<KubePvc[]> {
  const pvcs = await objects.list("/api/v1/persistentvolumeclaims", ONE_PAGE);
  return pvcs.map((one) => pvc.parse(one));
}

/** The PVCs that have a volume, and are being deleted. A volume counts as erased unless seen. */
export async function listDeletedPvcs(objects: ObjectApi): Promise<DeletedPvc[]> {
  const deleted = (await listPvcs(objects)).filter(
    ({ metadata, spec }) => metadata.deletionTimestamp !== undefined && spec.volumeName !== "",
  );
  const volumes = deleted.length === 0 ? [] : await listPersistentVolumes(objects);
  const retained = volumes.filter(hasRetainPolicy).map(({ metadata }) => metadata.name);
  return deleted.map(({ metadata, spec: { volumeName } }) => ({
    name: pvcTitle(metadata),
    uid: metadata.uid,
    volume: volumeName,
    isErased: !retained.includes(volumeName),
  }));
}

export async function getPersistentVolume(
  objects: ObjectApi,
  name: string,
): Promise<PersistentVolume | undefined> {
  const found = await objects.get(`${PV_API}/${name}`);
  return found && volume.parse(found);
}

export async function getPvc(objects: ObjectApi, name: PvcName): Promise<KubePvc | undefined> {
  const found = await objects.get(pvcApiPath(name));
  return found && pvc.parse(found);
}

/** Applies a JSON merge patch. */
export const patchObject = (objects: ObjectApi, path: string, body: object): Promise<KubeObject> =>
  objects.patch(`${path}?fieldManager=${OWN_FIELD_MANAGER}`, body);

export const pvApiPath = ({ metadata }: PersistentVolume): string => `${PV_API}/${metadata.name}`;

/** A provisioner names a volume by the UID of its PVC, so no other volume has had that name. */
export const isProvisionedName = (name: string): boolean =>
  /^pvc-[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/.test(name);

/** The directory of a volume on the disk of a worker. Undefined for the volume of a driver. */
export const localVolumePath = ({
  spec,
}: {
  spec: Pick<PersistentVolume["spec"], "local" | "hostPath">;
}): string | undefined => (spec.local ?? spec.hostPath)?.path;

export const hasRetainPolicy = ({ spec }: PersistentVolume): boolean =>
  spec.persistentVolumeReclaimPolicy === "Retain";

export const isVolumeBound = ({ status }: PersistentVolume): boolean => status.phase === "Bound";

/** Whether its PVC was deleted. The phase alone may be stale: a controller writes it later. */
export const isVolumeReleased = ({ spec, status }: PersistentVolume): boolean =>
  status.phase === "Released" && spec.claimRef.uid !== "";

/** Whether it waits for the next PVC with the name in its `claimRef`. */
export const isPvReserved = ({ spec: { claimRef } }: PersistentVolume): boolean =>
  claimRef.name !== "" && claimRef.uid === "";

export const lifetimeOfPvc = ({ metadata, spec }: KubePvc): PvcLifetime => ({
  className: text.catch("").parse(spec["storageClassName"]),
  owners: metadata.ownerReferences,
});

/** Whether the PVC ends with its pod or its job, as that of a generic ephemeral volume. */
export const isScratchPvc = (pvc: KubePvc): boolean => isScratchData(lifetimeOfPvc(pvc));

const withPvcs = z.object({
  volumes: z
    .array(z.object({ persistentVolumeClaim: z.object({ claimName: z.string() }).optional() }))
    .default([]),
});

/** The names of the PVCs that a pod or its template mounts. */
export const mountedPvcs = ({ spec }: { spec?: unknown }): string[] =>
  withPvcs.parse(spec ?? {}).volumes.flatMap((one) => one.persistentVolumeClaim?.claimName ?? []);
