/**
 * Takes away a PVC with which Gitea cannot start. A PVC cannot change its volume.
 *
 * Example: Helm has pinned Gitea to kw2, and its volume is on kw1. The steps are:
 * 1. Retain the volume, so that no provisioner erases it.
 * 2. Scale Gitea to 0. A pod that is still pinned to kw1 would bind the next PVC there.
 * 3. Delete its pods, which keep the PVC from going.
 * 4. Delete the PVC.
 *
 * The seed then restores the PVC and the replicas, as it does after any damage. So the next run
 * continues after an interruption at any step.
 */
import { z } from "zod";
import { ProviderError } from "../../../base/errors";
import { PollAgain, poll } from "../../../base/wait";
import type { Workload } from "../../../clients/helm/manifests";
import { warnCall } from "../../../clients/host/operation";
import { describeRetainedPvc, retainHeldVolumes } from "../../clients/heldPvcs";
import { KubeRestClient, isConditionTrue } from "../../../clients/kube/objectClient";
import type { KubeObject } from "../../../clients/kube/objectClient";
import { parsePod } from "../../../clients/kube/objects";
import { podApiPath, podsApiPath } from "../../../clients/kube/podPaths";
import {
  mountedPvcs,
  getPersistentVolume,
  getPvc,
  pvcApiPath,
  pvcTitle,
} from "../../../clients/kube/volumes";
import type { KubePvc } from "../../../clients/kube/volumes";
import type { Context } from "../../../provider/lifecycle/resource";
import { setRetainPolicy } from "../../clients/retain";

const PAUSE_MS = 500;

const podSpec = z.looseObject({ nodeName: z.string().optional() });
const workloadSpec = z.object({ template: z.object({ spec: podSpec }) });
const owners = z.array(z.object({ kind: z.string() })).default([]);

const usesPvc = (spec: unknown, { metadata }: KubePvc): boolean =>
  mountedPvcs({ spec }).includes(metadata.name);

const apiFor = (context: Context): KubeRestClient =>
  new KubeRestClient(context.pool.releases().cluster, context);

/** Deletes the PVC, and keeps its volume. `manager`: the field manager of the workloads. */
export async function releaseGiteaPvc(
  context: Context,
  pvc: KubePvc,
  workloads: readonly Workload[],
  manager: string,
): Promise<void> {
  const objects = apiFor(context);
  const name = pvcTitle(pvc.metadata);
  const waiting = `waiting for the PVC ${name} and its pods to end`;
  const remedy = "No volume is erased. Run up again to continue.";
  context.status(waiting);
  const { signal, deadline } = context;
  await poll({ name, signal, deadline, pauseMs: PAUSE_MS }, async () => {
    const now = await getPvc(objects, pvc.metadata);
    if (now?.metadata.uid !== pvc.metadata.uid) return undefined;
    const { volumeName } = now.spec;
    const volume = volumeName === "" ? undefined : await getPersistentVolume(objects, volumeName);
    if (volume !== undefined) await setRetainPolicy(objects, volume);
    await keepHeldVolumes(context, await listPodsOfPvc(objects, pvc), name);
    for (const { path } of workloads) {
      const spec = workloadSpec.safeParse((await objects.get(path))?.spec).data?.template.spec;
      if (spec === undefined || !usesPvc(spec, pvc)) continue;
      await objects.patch(`${path}?fieldManager=${manager}`, { spec: { replicas: 0 } });
    }
    if (await endPodsOfPvc(objects, pvc)) {
      await objects.delete(pvcApiPath(pvc.metadata), pvc.metadata.uid);
    }
    return new PollAgain(new ProviderError("deadline", `timed out ${waiting}`, remedy));
  });
}

/** Retains the volumes of the Terminating PVCs that go with the pods, and names all but `own`. */
async function keepHeldVolumes(
  context: Context,
  pods: readonly KubeObject[],
  own?: string,
): Promise<void> {
  const held = await retainHeldVolumes(apiFor(context), pods.map(parsePod));
  for (const pvc of held.filter(({ name }) => name !== own)) {
    warnCall(context, describeRetainedPvc(pvc));
  }
}

async function listPodsOfPvc(objects: KubeRestClient, pvc: KubePvc): Promise<KubeObject[]> {
  const all = await objects.list(podsApiPath(pvc.metadata.namespace));
  return all.filter(({ spec }) => usesPvc(spec, pvc));
}

/** True if no pod is left. A node that is down would never confirm the end of its pod. */
async function endPodsOfPvc(objects: KubeRestClient, pvc: KubePvc): Promise<boolean> {
  const pods = await listPodsOfPvc(objects, pvc);
  for (const pod of pods) {
    const { nodeName } = podSpec.parse(pod.spec);
    const node =
      nodeName === undefined ? undefined : await objects.get(`/api/v1/nodes/${nodeName}`);
    const isAlive = node !== undefined && isConditionTrue(node, "Ready");
    await objects.delete(podApiPath(pod), pod.metadata.uid, isAlive ? undefined : 0);
  }
  return pods.length === 0;
}

/**
 * Lets Deployments replace their pods on the dead nodes of forgotten hypervisors. Gitea may need
 * them, such as the provisioner of its volume, and these nodes leave only at the end of the run.
 */
export async function endPodsOnForgottenNodes(context: Context): Promise<void> {
  const { pool } = context;
  const { config } = pool.releases().cluster;
  const objects = apiFor(context);
  for (const [vm, { host, hostName = vm }] of Object.entries(config.members)) {
    if (pool.closed(host) !== "forgotten") continue;
    const node = await objects.get(`/api/v1/nodes/${hostName}`);
    if (node === undefined || isConditionTrue(node, "Ready")) continue;
    const pods = await objects.list("/api/v1/pods", { fieldSelector: `spec.nodeName=${hostName}` });
    await keepHeldVolumes(context, pods);
    for (const pod of pods) {
      const kinds = owners.parse(pod.metadata["ownerReferences"]).map(({ kind }) => kind);
      if (kinds.includes("ReplicaSet")) await objects.delete(podApiPath(pod), pod.metadata.uid, 0);
    }
  }
}
