/** The volumes that have outlived their PVC: which there are, and which one a name means. */
import { ProviderError } from "../../base/errors";
import { withKubeErrors } from "../../clients/kube/failure";
import type { KubeRequestSender, ObjectApi } from "../../clients/kube/objectClient";
import {
  allowsNode,
  pvcTitle,
  isVolumeReleased,
  isPvReserved,
  hasRetainPolicy,
  listPvcs,
  listPersistentVolumes,
} from "../../clients/kube/volumes";
import { FORMER_RECLAIM_LABEL } from "../contract/retention";
import type { PersistentVolume } from "../../clients/kube/volumes";
import { PV_REATTACHING, REPLACED_BY } from "../../backups/contract/pvcBackups";
import { ownCommand } from "../../contract/commands";
import { apiStoppedError, isApiStopped } from "../../observation/stoppedCluster";
import type { Context } from "../../provider/lifecycle/resource";
import { pvPvcNames, coverageOf } from "../clients/retain";

export interface ReleasedVolume {
  name: string;
  /** Its former PVC: NAMESPACE/NAME. */
  claim: string;
  /** As Kubernetes states it: `10Gi`. */
  size: string;
  /** When the volume was made, and when it got its state: RFC 3339. */
  created: string;
  since: string;
  /** `reserved`: it waits for the next PVC of that name. `erasing`: `purge` has begun. */
  state: "released" | "reserved" | "erasing";
  /** The volume that `reattach` gave to the PVC in its place. Absent: none. */
  replacedBy?: string;
}

export interface RetentionStatus {
  released: ReleasedVolume[];
  /** PVCs whose volume the next `up` retains. */
  uncovered: string[];
}

/** For `status`. Undefined if a site without `retainVolumes` has nothing to show. */
export async function observeRetention(
  objects: ObjectApi,
  hasKey: boolean,
): Promise<RetentionStatus | undefined> {
  const found = await readRetention(objects, hasKey);
  return hasKey || found.released.length > 0 ? found : undefined;
}

/** Lists released volumes and unprotected PVCs. Without the key, only those retained earlier. */
export async function readRetention(objects: ObjectApi, hasKey: boolean): Promise<RetentionStatus> {
  const volumes = await listPersistentVolumes(objects);
  const pvcs = hasKey ? await listPvcs(objects) : [];
  const isListed = (volume: PersistentVolume): boolean =>
    (hasKey && hasRetainPolicy(volume)) || FORMER_RECLAIM_LABEL in volume.metadata.labels;
  const released = volumes.filter(
    (volume) => isReservedByReattach(volume) || (isVolumeReleased(volume) && isListed(volume)),
  );
  return {
    released: released
      .map(toReleasedVolume)
      .sort((a, b) => (a.claim + a.since < b.claim + b.since ? -1 : 1)),
    uncovered: pvPvcNames(coverageOf(volumes, pvcs).uncovered),
  };
}

export const isVolumeReattaching = ({ metadata }: PersistentVolume): boolean =>
  PV_REATTACHING in metadata.annotations;

/** `reattach` has reserved it, and no PVC has it yet. */
export const isReservedByReattach = (volume: PersistentVolume): boolean =>
  isPvReserved(volume) && isVolumeReattaching(volume);

export function toReleasedVolume(volume: PersistentVolume): ReleasedVolume {
  const { metadata, spec, status } = volume;
  const replacedBy = metadata.annotations[REPLACED_BY];
  const ofReleased = hasRetainPolicy(volume) ? "released" : "erasing";
  return {
    name: metadata.name,
    claim: pvcTitle(spec.claimRef),
    size: spec.capacity.storage,
    created: metadata.creationTimestamp,
    since: status.lastPhaseTransitionTime ?? metadata.creationTimestamp,
    state: isPvReserved(volume) ? "reserved" : ofReleased,
    ...(replacedBy !== undefined && { replacedBy }),
  };
}

/** The volume of this name, or those that have or had the PVC NAMESPACE/NAME. */
export const pvsNamed = (all: readonly PersistentVolume[], name: string): PersistentVolume[] =>
  all.filter(({ metadata, spec }) => [metadata.name, pvcTitle(spec.claimRef)].includes(name));

/** Throws unless there is exactly one volume. */
export function requireOnePv(volumes: readonly PersistentVolume[], name: string): PersistentVolume {
  const [first, second] = volumes;
  if (first === undefined) {
    const remedy = `${ownCommand("status")} lists the released volumes.`;
    throw new ProviderError("input", `the cluster has no released volume ${name}`, remedy);
  }
  if (second === undefined) return first;
  const all = volumes
    .map(toReleasedVolume)
    .map((one) => `${one.name} (${one.size}, made ${one.created})`);
  throw new ProviderError(
    "input",
    `several volumes had the PVC ${name}: ${all.join(", ")}`,
    "Repeat the command with the name of one volume.",
  );
}

/** Throws if the volume is tied to nodes, and the cluster has none of them. */
export async function refuseVolumeWithoutNode(
  objects: ObjectApi,
  { metadata: { name }, spec: { nodeAffinity } }: PersistentVolume,
  remedy: string,
): Promise<void> {
  if (nodeAffinity === undefined) return;
  const nodes = await objects.list("/api/v1/nodes");
  if (nodes.some(({ metadata }) => allowsNode(nodeAffinity, metadata.labels))) return;
  const what = `the volume ${name} is on the disk of a worker that has left the cluster`;
  throw new ProviderError("input", what, remedy);
}

/** Runs the work of a command with the API. `name` is the object of its errors. */
export async function withClusterApi<T>(
  context: Context,
  name: string,
  work: (api: KubeRequestSender) => Promise<T>,
): Promise<T> {
  if (isApiStopped(context)) throw apiStoppedError(context, name);
  const cluster = context.pool.cluster();
  return withKubeErrors(name, cluster.config.name, () => work(cluster));
}
