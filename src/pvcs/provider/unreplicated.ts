/**
 * Refuses the changes of a worker that would leave a PVC without its data. Only reads.
 *
 * Released and ephemeral volumes and the PVC of Gitea hold no worker back. Neither do PVCs in a
 * temporary cluster or on a forgotten host, or during `recover` and `destroy`.
 */
import { ProviderError } from "../../base/errors";
import { within } from "../../base/wait";
import { isVmDown } from "../../clients/host/facts/vmFacts";
import { ANSWER_SECONDS } from "../../clients/host/guest";
import type { Call } from "../../clients/host/operation";
import { findGuestPaths } from "../../clients/host/reads";
import { holdsPvc, isHolderPod } from "../clients/heldPvcs";
import { parsePod } from "../../clients/kube/objects";
import { podsApiPath } from "../../clients/kube/podPaths";
import { getPvc, isScratchPvc, localVolumePath, pvcTitle } from "../../clients/kube/volumes";
import { ownCommand } from "../../contract/commands";
import { DOCS } from "../../contract/manual";
import { isWorker } from "../../contract/names";
import type { Context } from "../../provider/lifecycle/resource";
import { namePinnedPvcs } from "./pinnedVolumes";
import type { PinnedVolume } from "./pinnedVolumes";

export interface WorkerVm {
  name: string;
  host: string;
  address: string;
}

/** False for a temporary cluster, a forgotten host, and `recover`, which has its own plan. */
export function guardsDataOn({ pool, run }: Context, host: string): boolean {
  const isTemporary = pool.cluster().config.isTemporary === true;
  return !isTemporary && pool.closed(host) !== "forgotten" && !run?.isRecovery;
}

/** Selects those of a worker's bound volumes that a PVC needs, and that its disk may have. */
export async function selectUnreplicated(
  context: Context,
  call: Call,
  worker: WorkerVm,
  volumes: readonly PinnedVolume[],
): Promise<PinnedVolume[]> {
  if (volumes.length === 0 || !guardsDataOn(context, worker.host)) return [];
  const verdicts = await Promise.all(volumes.map((one) => isNeeded(context, call, one)));
  const needed = volumes.filter((_, index) => verdicts[index]);
  const paths = needed.flatMap((one) => localVolumePath(one) ?? []);
  const existing = await lookForGuestPaths(context, worker, paths);
  return needed.filter((one) => existing.get(localVolumePath(one) ?? "") !== false);
}

/** The owner gives the data up by deleting the PVC. `pvc move` deletes it too, but holds it. */
async function isNeeded({ pool }: Context, call: Call, { spec }: PinnedVolume): Promise<boolean> {
  const cluster = pool.cluster();
  const name = pvcTitle(spec.claimRef);
  if (name === cluster.config.giteaClaim) return false;
  const objects = cluster.objects(call);
  const pvc = await getPvc(objects, spec.claimRef);
  if (pvc === undefined || isScratchPvc(pvc)) return false;
  if (pvc.metadata.deletionTimestamp === undefined) return true;
  const pods = (await objects.list(podsApiPath(spec.claimRef.namespace))).map(parsePod);
  return pods.some((pod) => isHolderPod(pod) && holdsPvc(pod, { name }));
}

/** Path -> whether the guest has it. Omits what could not be read. */
export async function lookForGuestPaths(
  context: Context,
  { name, host, address }: WorkerVm,
  paths: string[],
): Promise<Map<string, boolean>> {
  if (paths.length === 0 || context.pool.closed(host) !== undefined) return new Map();
  const vm = (await context.pool.get(host).read(context)).vms.get(name);
  if (isVmDown(vm)) return new Map();
  const guest = context.pool.guest(host, { name, address: vm?.guestAddress ?? address });
  try {
    return await findGuestPaths(guest, within(context, ANSWER_SECONDS), paths);
  } catch (error) {
    if (context.signal.aborted) throw error;
    return new Map();
  }
}

/** The two ways on which a worker loses these PVCs. `vm`: its name in the last `up`. */
export function adviseToMovePvcs(
  { pool }: Context,
  vm: string,
  volumes: readonly PinnedVolume[],
): string {
  const [other = "WORKER"] = Object.entries(pool.cluster().config.members)
    .filter(([name, { role, running }]) => name !== vm && isWorker(role) && running !== false)
    .map(([name]) => name);
  const pvcs = volumes.map(({ spec }) => spec.claimRef);
  return [
    `To move the data, keep ${vm} in the site until another worker has joined. Then run:`,
    `  ${ownCommand(`pvc move ${pvcs.map(pvcTitle).join(" ")} --to ${other}`)}`,
    "Or, to give the data up:",
    ...pvcs.map((one) => `  kubectl delete pvc --wait=false -n ${one.namespace} ${one.name}`),
    `Then run up again. See ${DOCS}/operations.md#move-a-pvc-to-another-worker`,
    `If ${vm} is broken, a deleted PVC can get its backup after that up: ` +
      ownCommand(`pvc restore ${pvcs.map(pvcTitle).join(" ")}`),
  ].join("\n  ");
}

/** Throws if the worker has the only copy of one of these volumes, which no other node serves. */
export async function refuseLeaveWithData(
  context: Context,
  call: Call,
  worker: WorkerVm,
  volumes: readonly PinnedVolume[],
): Promise<void> {
  const own = await selectUnreplicated(context, call, worker, volumes);
  if (own.length === 0) return;
  throw new ProviderError(
    "checks",
    `${worker.name} cannot leave the cluster: it has the only copy of ${namePinnedPvcs(own)}`,
    adviseToMovePvcs(context, worker.name, own),
  );
}
