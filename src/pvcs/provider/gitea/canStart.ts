/** Finds out whether Gitea can start with its local volume. `Seed` and `GitSeed` both ask. */
import { z } from "zod";
import { vmNameLookup } from "../../../base/clusterConfig";
import { isUnanswered } from "../../../base/errors";
import { describeVolumeLoss, localVolumeNode } from "../../clients/localData";
import { observeLocalData } from "../../clients/localData";
import { isPvc, parseManifests } from "../../../clients/helm/manifests";
import type { HelmState } from "../../../clients/helm/release";
import { isVmDown } from "../../../clients/host/facts/vmFacts";
import { getPersistentVolume, getPvc } from "../../../clients/kube/volumes";
import type { KubePvc, PersistentVolume } from "../../../clients/kube/volumes";
import { giteaPvcName } from "../../contract/giteaPvc";
import type { Context } from "../../../provider/lifecycle/resource";
import { openWorkerDisks } from "../../../observation/workerDisks";

const SELECTED_NODE = "volume.kubernetes.io/selected-node";

const pinned = z.object({ nodeSelector: z.object({ "kubernetes.io/hostname": z.string() }) });
const namedVolume = z.object({ spec: z.object({ volumeName: z.string().min(1) }) });

export const nodePinnedInValues = (values: unknown): string | undefined =>
  pinned.safeParse(values).data?.nodeSelector["kubernetes.io/hostname"];

export interface GiteaVolumeFault {
  /** `in doubt`: this run starts the node's VM, maybe with a new disk. Its guest then tells. */
  kind: "elsewhere" | "gone" | "in doubt";
  /** `its volume is on the node kw1` */
  why: string;
  pvc: KubePvc;
  /** Undefined: the PVC still waits for one. */
  volume: PersistentVolume | undefined;
}

/**
 * Why Gitea needs a new volume to run on the node. Undefined if it does not, if that is unknown, or
 * if the user provides the PVC or the volume: the chart could not create those again.
 */
export async function findGiteaVolumeFault(
  context: Context,
  release: HelmState,
  node: string,
): Promise<GiteaVolumeFault | undefined> {
  const { namespace, values, manifest } = release;
  const name = giteaPvcName(values);
  const manifests = await parseManifests(manifest, namespace);
  const stated = manifests.find((one) => isPvc(one) && one.name === name);
  if (stated === undefined || namedVolume.safeParse(stated.content).success) return undefined;
  const objects = context.pool.releases().cluster.objects(context);
  const pvc = await getPvc(objects, { namespace, name });
  if (pvc === undefined) return undefined;
  if (pvc.spec.volumeName === "") {
    const selected = pvc.metadata.annotations[SELECTED_NODE] ?? node;
    const why = `its PVC waits for the node ${selected}`;
    return selected === node ? undefined : { kind: "elsewhere", why, pvc, volume: undefined };
  }
  const volume = await getPersistentVolume(objects, pvc.spec.volumeName);
  const fault = volume && (await judgeVolume(context, volume, node));
  return fault && { ...fault, pvc, volume };
}

async function judgeVolume(
  context: Context,
  volume: PersistentVolume,
  node: string,
): Promise<Pick<GiteaVolumeFault, "kind" | "why"> | undefined> {
  const listed = await context.pool.cluster().objects(context).listMetadata("/api/v1/nodes");
  const nodes = new Map(listed.map(({ metadata }) => [metadata.name, metadata]));
  const home = localVolumeNode(volume, nodes);
  if (home === undefined) return undefined;
  const seen = (await observeLocalData([volume], openWorkerDisks(context, nodes))).get(volume);
  if (seen?.loss !== undefined) {
    return { kind: "gone", why: `its volume is lost: ${describeVolumeLoss(seen.loss)}` };
  }
  if (home !== node) return { kind: "elsewhere", why: `its volume is on the node ${home}` };
  if (seen?.data === "present" || !(await mayNodeLackDisk(context, node))) return undefined;
  return { kind: "in doubt", why: `the VM of ${node} does not run` };
}

/** Whether the node's hypervisor is forgotten, or its VM is down by accident. */
export async function mayNodeLackDisk(context: Context, node: string): Promise<boolean> {
  const { pool } = context;
  const { config } = pool.releases().cluster;
  const vm = vmNameLookup(config)(node);
  const host = config.members[vm]?.host;
  if (host === undefined || !pool.names().includes(host)) return false;
  if (pool.closed(host) !== undefined) return pool.closed(host) === "forgotten";
  // `status` starts no VM, and neither does a run whose site stops it.
  if (context.project !== undefined || config.members[vm]?.running === false) return false;
  try {
    const found = (await pool.get(host).read(context)).vms.get(vm);
    return found === undefined || isVmDown(found);
  } catch (error) {
    if (isUnanswered(error)) return false;
    throw error;
  }
}
