/**
 * A real API server with a real etcd, and the real Helm of the lab's cache. Nothing else runs: no
 * controllers, so workloads get a status only by `settle`.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ApiServer } from "../../dev/lab/kubernetes/apiServer";
import { ensureKubernetes } from "../../dev/lab/kubernetes/ensure";
import { ClusterClient } from "../../src/clients/k0s/access";
import { clusterConfigSchema } from "../../src/contract/resources/config";
import { newestDirectory } from "../../dev/lab/paths";
import { KubeRestClient } from "../../src/clients/kube/objectClient";
import type { KubeObject } from "../../src/clients/kube/objectClient";
import type { HttpAnswer } from "../../src/clients/kube/connection";
import { EMPTY, GuestStandIn } from "../unit/provider/clusterStandIns";
import { identity } from "../unit/clients/kube/apiServer";

const ADDRESS = "198.18.0.21";

export interface Cluster {
  access: ClusterClient;
  /** The program. */
  helm: string;
  kubeconfig: string;
  /** `METHOD PATH` of each request that was sent through `access`. */
  requests: string[];
  objects: KubeRestClient;
  request: (method: string, path: string, body?: object) => Promise<HttpAnswer>;
  /** Connections are refused. */
  cut: (isCut: boolean) => void;
  stop: () => Promise<void>;
}

export const limits = () => ({
  deadline: Date.now() + 60_000,
  signal: new AbortController().signal,
});

export async function startCluster(): Promise<Cluster> {
  const programs = await ensureKubernetes();
  const scratch = mkdtempSync(join(tmpdir(), "pulumi-microvm-kube-"));
  const api = await ApiServer.start({ directory: scratch, process: () => undefined }, programs);
  let isCut = false;
  const guest = new GuestStandIn("kc1", {
    ...EMPTY,
    role: "controller",
    unit: "active",
    hasData: true,
    version: "v1.36.3+k0s.2",
    identity: { expires: identity.expires },
  });
  const access = new ClusterClient(
    {
      guest: () => guest,
      stream: () =>
        isCut
          ? Promise.reject(new Error("no route to host"))
          : Promise.resolve(connect(api.port, "127.0.0.1")),
      closed: () => undefined,
    },
    clusterConfigSchema.parse({
      name: "production",
      members: { kc1: { host: "hv1", address: ADDRESS, role: "controller" } },
      drain: {},
    }),
  );
  const requests: string[] = [];
  const send = access.request.bind(access);
  access.request = (call, request) => {
    requests.push(`${request.method} ${request.path.replace(/\?.*/, "")}`);
    return send(call, request);
  };
  const request = (method: string, path: string, body?: object): Promise<HttpAnswer> => {
    const type = method === "PATCH" ? "application/merge-patch+json" : "application/json";
    const headers = { "content-type": type };
    return send(limits(), { method, path, headers, body: body && JSON.stringify(body) });
  };
  const stop = async (): Promise<void> => {
    access.close();
    await api.stop();
    rmSync(scratch, { recursive: true });
  };
  const objects = new KubeRestClient({ request: (_, one) => send(limits(), one) }, limits());
  const cut = (now: boolean): void => void (isCut = now);
  const helm = join(newestDirectory ? join(newestDirectory, "bin") : programs, "helm");
  const { kubeconfig } = api;
  return { access, helm, kubeconfig, requests, objects, request, cut, stop };
}

/** Gives a workload the status that its controller and its pods would have. */
export async function settle(cluster: Cluster, path: string): Promise<void> {
  const object = await cluster.objects.get(path);
  if (object !== undefined) await cluster.request("PATCH", `${path}/status`, settled(object));
}

function settled({ metadata }: KubeObject): object {
  const count = { replicas: 1, readyReplicas: 1, updatedReplicas: 1, availableReplicas: 1 };
  return { status: { observedGeneration: metadata.generation, ...count } };
}
