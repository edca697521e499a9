/** TCP streams to the Git server in the cluster: port-forwards to a pod of its service. */
import type { Duplex } from "node:stream";
import { z } from "zod";
import { isConditionTrue } from "../kube/objectClient";
import type { KubeObject, ObjectApi } from "../kube/objectClient";
import type { PodPort } from "../kube/portForward";
import { ProviderError } from "../../base/errors";
import type { Limits } from "../../base/wait";
import { DOCS } from "../../contract/manual";
import type { TcpStreamOpener } from "../kube/localPort";

/** The part of ClusterClient that this needs. */
export interface PortForwardApi {
  objects(call: Limits): ObjectApi;
  forward(call: Limits, target: PodPort): Promise<Duplex>;
}

export interface ServicePort {
  namespace: string;
  service: string;
  port: number;
}

const target = z.union([z.string(), z.number()]);
const serviceSchema = z.looseObject({
  spec: z.looseObject({
    selector: z.record(z.string(), z.string()).default({}),
    ports: z.array(z.looseObject({ port: z.number(), targetPort: target.optional() })).default([]),
  }),
});

const pvc = z.looseObject({ claimName: z.string() });
const podSchema = z.looseObject({
  spec: z.looseObject({
    containers: z
      .array(
        z.looseObject({
          ports: z
            .array(z.looseObject({ name: z.string().optional(), containerPort: z.number() }))
            .default([]),
        }),
      )
      .default([]),
    volumes: z.array(z.looseObject({ persistentVolumeClaim: pvc.optional() })).default([]),
  }),
});

/** Opens streams to one ready pod of a Service. After a failure, it looks for a pod again. */
export class ServicePortForwarder implements TcpStreamOpener {
  private found: PodPort | undefined;

  constructor(
    private readonly cluster: PortForwardApi,
    private readonly at: ServicePort,
  ) {}

  async open(limits: Limits): Promise<Duplex> {
    const pod = (this.found ??= await this.find(limits));
    try {
      return await this.cluster.forward(limits, pod);
    } catch (error) {
      this.found = undefined;
      throw error;
    }
  }

  private async find(limits: Limits): Promise<PodPort> {
    const { namespace, service, port } = this.at;
    const path = `/api/v1/namespaces/${namespace}`;
    const objects = this.cluster.objects(limits);
    // The namespace has few pods, so their list need not wait for the selector.
    const [found, all] = await Promise.all([
      objects.get(`${path}/services/${service}`),
      objects.list(`${path}/pods`),
    ]);
    if (found === undefined) throw this.absent("the service does not exist");
    const { selector, ports } = serviceSchema.parse(found).spec;
    const labels = Object.entries(selector);
    if (labels.length === 0) throw this.absent("the service selects no pods");
    const pods = all.filter(({ metadata }) =>
      labels.every(([key, value]) => metadata.labels[key] === value),
    );
    const ready = pods.find(isReady);
    if (ready === undefined) throw this.absent("none of its pods is ready", pvcHint(pods));
    const exposed = ports.find((one) => one.port === port)?.targetPort ?? port;
    return { namespace, pod: ready.metadata.name, port: numberOf(exposed, ready, port) };
  }

  private absent(why: string, hint = ""): ProviderError {
    const { namespace, service } = this.at;
    return new ProviderError(
      "unreachable",
      `the Git server ${namespace}/${service} is unavailable: ${why}`,
      `Check kubectl --namespace ${namespace} get pods,events.${hint}`,
    );
  }
}

const isReady = (pod: KubeObject): boolean =>
  pod.metadata["deletionTimestamp"] === undefined && isConditionTrue(pod, "Ready");

/**
 * The remedy for a lost volume. The volume is on one node. If it is lost, its PVC remains, and
 * the pod cannot start.
 */
function pvcHint(pods: readonly KubeObject[]): string {
  const volumes = pods.flatMap((pod) => podSchema.parse(pod).spec.volumes);
  const name = volumes.find((one) => one.persistentVolumeClaim)?.persistentVolumeClaim?.claimName;
  return name === undefined
    ? ""
    : " If its node is down, bring that back. If the volume of its PVC " +
        `${name} is lost, see ${DOCS}/gitops.md#a-lost-volume-of-gitea`;
}

/** The number of a port that the service names. */
function numberOf(exposed: string | number, pod: KubeObject, fallback: number): number {
  if (typeof exposed === "number") return exposed;
  const all = podSchema.parse(pod).spec.containers.flatMap(({ ports }) => ports);
  return all.find(({ name }) => name === exposed)?.containerPort ?? fallback;
}
