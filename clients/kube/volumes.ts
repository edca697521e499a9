/** PersistentVolumes and their claims. */
import { z } from "zod";
import { OWN_FIELD_MANAGER } from "../../contract/names";
import type { KubeObject, ObjectApi } from "./objectClient";
import { requirement, selects } from "./objects";

export const VOLUMES = "/api/v1/persistentvolumes";

/** The label of a volume whose reclaim policy we have changed. Its value is the former policy. */
export const FORMER_POLICY = "pulumi-microvm/former-policy";

/** Lists everything in one request. A volume or a claim has about 2 kB. */
const ONE_PAGE = { limit: "0" };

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
    .array(z.looseObject({ kind: z.string(), controller: z.boolean().optional() }))
    .default([]),
  managedFields: z.array(z.looseObject({ manager: z.string().optional() })).default([]),
  creationTimestamp: text,
  deletionTimestamp: z.string().optional(),
});

/** The nodes that can use a volume, by their labels. */
export const nodeAffinity = z.object({
  required: z.object({
    nodeSelectorTerms: z.array(z.object({ matchExpressions: z.array(requirement).min(1) })),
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
    /** Without a UID, the volume is reserved for the next claim of that name. */
    claimRef: z.object({ namespace: text, name: text, uid: text }).prefault({}),
    csi: z.object({ driver: text }).optional(),
    nodeAffinity: nodeAffinity.optional().catch(undefined),
    persistentVolumeReclaimPolicy: text,
    volumeMode: text,
  }),
  status: z.object({ phase: text, lastPhaseTransitionTime: z.string().nullish() }).prefault({}),
});
export type PersistentVolume = z.infer<typeof volume>;

const claim = z.object({
  metadata,
  spec: z.looseObject({ volumeName: text, volumeMode: text }),
  status: z.object({ phase: text }).prefault({}),
});
export type Claim = z.infer<typeof claim>;

export interface ClaimName {
  namespace: string;
  name: string;
}

export const claimText = ({ namespace, name }: ClaimName): string => `${namespace}/${name}`;

export const claimsPath = (namespace: string): string =>
  `/api/v1/namespaces/${namespace}/persistentvolumeclaims`;

export const claimPath = ({ namespace, name }: ClaimName): string =>
  `${claimsPath(namespace)}/${name}`;

export async function listVolumes(objects: ObjectApi): Promise<PersistentVolume[]> {
  return (await objects.list(VOLUMES, ONE_PAGE)).map((one) => volume.parse(one));
}

export async function listClaims(objects: ObjectApi): Promise<Claim[]> {
  const claims = await objects.list("/api/v1/persistentvolumeclaims", ONE_PAGE);
  return claims.map((one) => claim.parse(one));
}

export async function getVolume(
  objects: ObjectApi,
  name: string,
): Promise<PersistentVolume | undefined> {
  const found = await objects.get(`${VOLUMES}/${name}`);
  return found && volume.parse(found);
}

export async function getClaim(objects: ObjectApi, name: ClaimName): Promise<Claim | undefined> {
  const found = await objects.get(claimPath(name));
  return found && claim.parse(found);
}

/** Applies a JSON merge patch. */
export const patchObject = (objects: ObjectApi, path: string, body: object): Promise<KubeObject> =>
  objects.patch(`${path}?fieldManager=${OWN_FIELD_MANAGER}`, body);

export const volumePath = ({ metadata }: PersistentVolume): string => `${VOLUMES}/${metadata.name}`;

export const isRetained = ({ spec }: PersistentVolume): boolean =>
  spec.persistentVolumeReclaimPolicy === "Retain";

/** Whether its claim was deleted. The phase alone may be stale: a controller writes it later. */
export const isReleased = ({ spec, status }: PersistentVolume): boolean =>
  status.phase === "Released" && spec.claimRef.uid !== "";

/** Whether it waits for the next claim with the name in its `claimRef`. */
export const isReserved = ({ spec: { claimRef } }: PersistentVolume): boolean =>
  claimRef.name !== "" && claimRef.uid === "";

/** The claim of a generic ephemeral volume, which ends with its pod. */
export const isEphemeral = ({ metadata }: Claim): boolean =>
  metadata.ownerReferences.some(({ kind, controller }) => kind === "Pod" && controller === true);
