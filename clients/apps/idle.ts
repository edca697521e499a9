/** Finds Services that cannot answer, because their app is scaled to 0. */
import { z } from "zod";
import { replicaCount } from "../helm/inventory";
import type { ObjectApi } from "../kube/objectClient";
import { selects } from "../kube/objects";
import { inNamespace } from "./narrowed";
import { listAllWorkloads } from "./unready";

const labels = z.record(z.string(), z.string());
const selecting = z.object({ selector: labels });
const templated = z.object({ template: z.object({ metadata: z.object({ labels }) }) });

/** Each text of `services` begins with NAMESPACE/NAME. */
export async function findIdleServices(
  objects: ObjectApi,
  services: readonly string[],
): Promise<string[]> {
  const idle: string[] = [];
  for (const label of services) {
    const [namespace = "", name = ""] = label.split(/[/ ]/);
    const [service, workloads] = await Promise.all([
      objects.get(`/api/v1/namespaces/${namespace}/services/${name}`),
      listAllWorkloads(inNamespace(objects, namespace)),
    ]);
    const matchLabels = selecting.safeParse(service?.spec).data?.selector;
    if (matchLabels === undefined) continue;
    const behind = workloads.filter(({ metadata, spec }) => {
      const ofPods = templated.safeParse(spec).data?.template.metadata.labels ?? {};
      return (
        metadata.namespace === namespace && selects({ matchLabels, matchExpressions: [] }, ofPods)
      );
    });
    if (behind.length > 0 && behind.every((one) => replicaCount(one) === 0)) idle.push(label);
  }
  return idle;
}
