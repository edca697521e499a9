/** Explains why Helm has not ended in time. In the cluster, it waits only for hooks. */
import { ProviderError } from "../../../base/errors";
import { within } from "../../../base/wait";
import { tryExplainNotReady } from "../../../clients/readiness/gate";
import type { NotReadySubject } from "../../../clients/readiness/reasons";
import { isConditionTrue } from "../../../clients/kube/objectClient";
import type { KubeObject } from "../../../clients/kube/objectClient";
import type { Context } from "../../lifecycle/resource";
import type { Inputs } from "./state";

const LOOK_SECONDS = 20;

const isOpenHook = (job: KubeObject): boolean =>
  job.metadata.annotations["helm.sh/hook"] !== undefined && !isConditionTrue(job, "Complete");

/** `doing`: as in `installing chart demo 1.0.0`. `known`: other reasons, one for each line. */
export async function helmTimeoutError(
  context: Context,
  { releaseName, namespace }: Inputs,
  doing: string,
  known: readonly string[],
): Promise<ProviderError> {
  const { cluster } = context.pool.releases();
  const jobs = await cluster
    .objects(within(context, LOOK_SECONDS))
    .list(`/apis/batch/v1/namespaces/${namespace}/jobs`)
    .catch((): KubeObject[] => []);
  const hooks = jobs.filter(isOpenHook).map(({ metadata }) => metadata.name);
  const pods = hooks.map((name): NotReadySubject => {
    return { kind: "pods", namespace, selector: { "job-name": name } };
  });
  const lines = [
    `${releaseName}: ${doing}: timed out while running helm`,
    ...hooks.map((name) => `the hook Job ${namespace}/${name} has not ended`),
    ...new Set([...(await tryExplainNotReady(context, cluster, pods)), ...known]),
  ];
  const remedy =
    hooks.length > 0
      ? "Read the log of the Job with kubectl logs, and fix the cause. Then run up."
      : "Check that this machine reaches the source of the chart, or raise timeout of the seed.";
  return new ProviderError("deadline", lines.join("\n  "), remedy);
}
