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

export async function isServiceIdle(
  objects: ObjectApi,
  { namespace, name }: { namespace: string; name: string },
): Promise<boolean> {
  const [service, workloads] = await Promise.all([
    objects.get(`/api/v1/namespaces/${namespace}/services/${name}`),
    listAllWorkloads(inNamespace(objects, namespace)),
  ]);
  const matchLabels = selecting.safeParse(service?.spec).data?.selector;
  if (matchLabels === undefined) return false;
  const behind = workloads.filter(({ metadata, spec }) => {
    const ofPods = templated.safeParse(spec).data?.template.metadata.labels ?? {};
    return (
      metadata.namespace === namespace && selects({ matchLabels, matchExpressions: [] }, ofPods)
    );
  });
  return behind.length > 0 && behind.every((one) => replicaCount(one) === 0);
}
