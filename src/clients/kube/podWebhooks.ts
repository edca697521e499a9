/** The webhooks without which no pod can be created, and the pods that serve them. */
import { z } from "zod";
import type { KubeRestClient } from "./objectClient";
import { labelSelectorSchema } from "./objects";
import type { Selector } from "./objects";

const GROUP = "/apis/admissionregistration.k8s.io/v1";
const KINDS = ["mutatingwebhookconfiguration", "validatingwebhookconfiguration"];

export interface PodWebhook {
  name: string;
  /** KIND/NAME of the object that has it. */
  configuration: string;
  namespaceSelector: Selector;
  objectSelector: Selector;
  /** Expressions may exempt further pods. */
  hasConditions: boolean;
  /** Empty if it has a URL, or if its Service has no pods. */
  backends: { uid: string; isReady: boolean }[];
}

const names = z.array(z.string()).default([]);
const service = z.object({ namespace: z.string(), name: z.string() });
const webhook = z.object({
  name: z.string(),
  failurePolicy: z.string(),
  clientConfig: z.object({ service: service.optional() }),
  rules: z.array(z.object({ apiGroups: names, operations: names, resources: names })).default([]),
  namespaceSelector: labelSelectorSchema,
  objectSelector: labelSelectorSchema,
  matchConditions: z.array(z.unknown()).default([]),
});
const configuration = z.object({ webhooks: z.array(webhook).default([]) });

const endpointSlice = z.object({
  endpoints: z
    .array(
      z.object({
        conditions: z.object({ ready: z.boolean().default(true) }).prefault({}),
        targetRef: z.object({ uid: z.string().default("") }).prefault({}),
      }),
    )
    .nullish(),
});

export async function listPodWebhooks(objects: KubeRestClient): Promise<PodWebhook[]> {
  const ofKind = async (kind: string): Promise<PodWebhook[]> => {
    const found = (await objects.listRequired(`${GROUP}/${kind}s`, {})).flatMap((object) =>
      configuration
        .parse(object)
        .webhooks.filter(isRequiredForPods)
        .map(async (one) => ({
          name: one.name,
          configuration: `${kind}/${object.metadata.name}`,
          namespaceSelector: one.namespaceSelector,
          objectSelector: one.objectSelector,
          hasConditions: one.matchConditions.length > 0,
          backends: await listBackends(objects, one.clientConfig.service),
        })),
    );
    return Promise.all(found);
  };
  return (await Promise.all(KINDS.map(ofKind))).flat();
}

function isRequiredForPods({ failurePolicy, rules }: z.infer<typeof webhook>): boolean {
  const has = (all: readonly string[], wanted: string): boolean =>
    all.some((one) => [wanted, "*", "*/*"].includes(one));
  return (
    failurePolicy === "Fail" &&
    rules.some(
      ({ apiGroups, operations, resources }) =>
        has(apiGroups, "") && has(operations, "CREATE") && has(resources, "pods"),
    )
  );
}

async function listBackends(
  objects: KubeRestClient,
  target: z.infer<typeof service> | undefined,
): Promise<PodWebhook["backends"]> {
  if (target === undefined) return [];
  const slices = await objects.listRequired(
    `/apis/discovery.k8s.io/v1/namespaces/${target.namespace}/endpointslices`,
    { labelSelector: `kubernetes.io/service-name=${target.name}` },
  );
  const backends = slices
    .flatMap((slice) => endpointSlice.parse(slice).endpoints ?? [])
    .map(({ conditions, targetRef }) => ({ uid: targetRef.uid, isReady: conditions.ready }));
  // With IPv4 and IPv6, a pod is in two slices.
  return [...new Map(backends.map((one) => [one.uid, one])).values()];
}
