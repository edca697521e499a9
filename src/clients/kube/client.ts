/** The API calls that change a cluster, and those of a drain. */
import { z } from "zod";
import type { Limits } from "../../base/wait";
import type { DeletedPvc } from "../../contract/deletedPvcs";
import { askForReplacement } from "./admission";
import type { Admission } from "./admission";
import type { KubeApiFailover } from "./controllers";
import { workingDuties } from "./duties";
import type { NodeDuty } from "./duties";
import { ifNotFound, isConflict, isNamespaceEnding } from "./failure";
import { ETCD_MEMBER_API, PAGE_SIZE, listNodes } from "./lists";
import { resetNetworkProbe } from "./networkProbe";
import { KubeRestClient } from "./objectClient";
import type { KubeObject, ListQuery } from "./objectClient";
import { parseDisruptionBudget, parseKubeNode, parsePod } from "./objects";
import type { DisruptionBudget, KubeLabels, KubeNode, Pod, PodOwner, NodeTaint } from "./objects";
import { podsApiPath } from "./podPaths";
import { listPodWebhooks } from "./podWebhooks";
import type { PodWebhook } from "./podWebhooks";
import { excludesStoppingNodes } from "./servicePools";
import { listLoadBalancers } from "./services";
import type { LoadBalancerService } from "./services";
import { retainHeldVolumes } from "../../pvcs/clients";
import { listDeletedPvcs, listPersistentVolumes, patchObject } from "./volumes";
import type { PersistentVolume } from "./volumes";

const lease = z.object({ renewTime: z.string().optional() });

const NODES = "/api/v1/nodes";
/**
 * Objects of k0s's autopilot. Our clusters do not run it, but clusters that were taken over may.
 */
const CONTROL_NODES = "/apis/autopilot.k0sproject.io/v1beta2/controlnodes";

/** Null removes a key. */
export type AnnotationPatch = Readonly<Record<string, string | null>>;

/** Null removes a key. */
export interface NodePatch {
  /** The patch fails with a conflict if the node has changed since. */
  resourceVersion?: string;
  labels?: Readonly<Record<string, string | null>>;
  annotations?: AnnotationPatch;
  taints?: readonly NodeTaint[];
  unschedulable?: boolean;
}

/** The methods of `KubeClient`, so that tests can replace it. */
export type KubeApi = Pick<KubeClient, keyof KubeClient>;

/** The part of the cluster's API that the provider uses. Throws ApiFailure, or `unreachable`. */
export class KubeClient {
  private readonly objects: KubeRestClient;

  /**
   * `limits`: the limits of the call that uses this client. `onChange`: called after each patch and
   * deletion, also after a failed one, which may have had its effect.
   */
  constructor(
    private readonly controllers: KubeApiFailover,
    private readonly limits: Limits,
    private readonly onChange: () => void = () => undefined,
  ) {
    this.objects = new KubeRestClient(controllers, limits);
  }

  listNodes(): Promise<KubeNode[]> {
    return listNodes(this.controllers, this.limits);
  }

  async patchNode(name: string, patch: NodePatch): Promise<KubeNode> {
    const { resourceVersion, labels, annotations, taints, unschedulable } = patch;
    const body = {
      metadata: { resourceVersion, labels, annotations },
      spec: { taints, unschedulable },
    };
    return parseKubeNode(await this.patch(`${NODES}/${name}`, body));
  }

  /** Does nothing if the node does not exist. The other deletions work in the same way. */
  deleteNode(name: string): Promise<void> {
    return this.delete(`${NODES}/${name}`);
  }

  async setLeave(name: string, leave: boolean): Promise<void> {
    await this.patch(`${ETCD_MEMBER_API}/${name}`, { spec: { leave } });
  }

  /** k0s keeps annotations, also when the controller restarts. */
  async annotateEtcdMember(name: string, annotations: AnnotationPatch): Promise<void> {
    await this.patch(`${ETCD_MEMBER_API}/${name}`, { metadata: { annotations } });
  }

  deleteEtcdMember(name: string): Promise<void> {
    return this.delete(`${ETCD_MEMBER_API}/${name}`);
  }

  deleteControlNode(name: string): Promise<void> {
    return this.delete(`${CONTROL_NODES}/${name}`);
  }

  /** When the kubelet of a node last renewed its lease. Changes about every 10 s while it runs. */
  async kubeletRenewal(name: string): Promise<string | undefined> {
    const path = `/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/${name}`;
    const found = await this.objects.get(path);
    return lease.safeParse(found?.spec).data?.renewTime;
  }

  workingDuties(node: KubeNode): Promise<NodeDuty[]> {
    return workingDuties(this.objects, node);
  }

  resetNetworkProbe(node: string, anew: boolean): Promise<void> {
    return resetNetworkProbe(this.objects, node, anew);
  }

  async listPods(node: string): Promise<Pod[]> {
    const pods = await this.list("/api/v1/pods", { fieldSelector: `spec.nodeName=${node}` });
    return pods.map(parsePod);
  }

  async listBudgets(): Promise<DisruptionBudget[]> {
    const budgets = await this.list("/apis/policy/v1/poddisruptionbudgets");
    return budgets.map(parseDisruptionBudget);
  }

  listVolumes(): Promise<PersistentVolume[]> {
    return listPersistentVolumes(this.objects);
  }

  /** The PVCs that have a volume, and are being deleted. */
  listDeletedPvcs(): Promise<DeletedPvc[]> {
    return listDeletedPvcs(this.objects);
  }

  /** Retains the volumes of those that the pods of the node hold, and returns these PVCs. */
  async retainVolumesHeldOn(node: string): Promise<DeletedPvc[]> {
    return retainHeldVolumes(this.objects, await this.listPods(node));
  }

  askForReplacement(pod: Pod, owner: PodOwner): Promise<Admission> {
    return askForReplacement(this.objects, pod, owner);
  }

  listPodWebhooks(): Promise<PodWebhook[]> {
    return listPodWebhooks(this.objects);
  }

  /** Returns an empty list if the API does not have this kind. */
  listObjects(path: string, query?: ListQuery): Promise<KubeObject[]> {
    return this.objects.list(path, query);
  }

  /** By the name of the namespace. */
  async namespaceLabels(): Promise<Map<string, KubeLabels>> {
    const namespaces = await this.list("/api/v1/namespaces");
    return new Map(namespaces.map(({ metadata }) => [metadata.name, metadata.labels]));
  }

  listBalancedServices(): Promise<LoadBalancerService[]> {
    return listLoadBalancers(this.objects);
  }

  excludesStoppingNodes(): Promise<boolean> {
    return excludesStoppingNodes(this.objects);
  }

  /**
   * Does nothing if the pod is gone, or if its namespace is being deleted. The uid protects a new
   * pod with the same name. A StatefulSet starts one on another node at once.
   */
  async evict({ namespace, name, uid }: Pod): Promise<void> {
    const request = {
      method: "POST",
      path: `${podsApiPath(namespace)}/${name}/eviction`,
      headers: { accept: "application/json", "content-type": "application/json" },
      body: JSON.stringify({
        apiVersion: "policy/v1",
        kind: "Eviction",
        metadata: { namespace, name },
        deleteOptions: { preconditions: { uid } },
      }),
    };
    try {
      await this.controllers.request(this.limits, request).catch(ifNotFound(undefined));
    } catch (error) {
      if (!isConflict(error) && !isNamespaceEnding(error)) throw error;
    }
  }

  private patch(path: string, body: object): Promise<KubeObject> {
    return patchObject(this.objects, path, body).finally(this.onChange);
  }

  private delete(path: string): Promise<void> {
    return this.objects.deleteByName(path).finally(this.onChange);
  }

  private list(path: string, query?: ListQuery): Promise<KubeObject[]> {
    return this.objects.listRequired(path, { limit: String(PAGE_SIZE), ...query });
  }
}
