/** What backups and restores of claims read of pods. */
import { z } from "zod";
import { ApiFailure } from "../../clients/kube/failure";
import type { KubeObject, KubeRestClient } from "../../clients/kube/objectClient";
import { mainCauseOfPod } from "../../clients/readiness/reasons";
import type { Call } from "../../clients/host/operation";

/** The API of the cluster, and the limits and the progress of a command. */
export interface ClaimWork {
  objects: KubeRestClient;
  call: Pick<Call, "deadline" | "signal" | "status">;
}

/** How long a pod may wait for its node, its volume and its image. */
export const POD_START_MS = 300_000;

export const podsApiPath = (namespace: string): string => `/api/v1/namespaces/${namespace}/pods`;

const status = z.object({
  phase: z.string().default("Pending"),
  containerStatuses: z
    .array(
      z.object({
        restartCount: z.number().default(0),
        state: z.object({ terminated: z.object({ exitCode: z.number() }).optional() }).optional(),
      }),
    )
    .default([]),
});

export interface PodProgress {
  phase: string;
  restarts: number;
  exitCode: number | undefined;
}

/** For a pod with one container. */
export function readPodProgress(pod: KubeObject): PodProgress {
  const { phase, containerStatuses } = status.parse(pod.status ?? {});
  const [first] = containerStatuses;
  return {
    phase,
    restarts: first?.restartCount ?? 0,
    exitCode: first?.state?.terminated?.exitCode,
  };
}

export const listWarningEvents = (
  objects: KubeRestClient,
  namespace: string,
): Promise<KubeObject[]> =>
  objects.list(`/api/v1/namespaces/${namespace}/events`, { fieldSelector: "type=Warning" });

/** Why the pod has not succeeded: the first error of restic, or what Kubernetes reports. */
export async function explainResticPod(objects: KubeRestClient, pod: KubeObject): Promise<string> {
  const { namespace, name } = pod.metadata;
  // A container that has just restarted has not failed yet.
  for (const previous of ["false", "true"]) {
    const log = await objects
      .getText(`${podsApiPath(namespace)}/${name}/log?tailLines=200&previous=${previous}`)
      .catch((error: unknown) => {
        // A container that has not started has no log.
        if (error instanceof ApiFailure) return "";
        throw error;
      });
    const fault = /Fatal: [^\n\t]*|[^\n\t]*(returned|ignoring) error[^\n\t]*/.exec(log)?.[0];
    if (fault !== undefined) return fault.replace(/(\\?"})+$/, "");
  }
  return mainCauseOfPod(pod, await listWarningEvents(objects, namespace));
}
