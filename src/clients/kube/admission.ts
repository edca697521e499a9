/**
 * Asks the API server by a dry run whether it would admit the replacement of a pod. The dry run
 * passes through all webhooks, policies and quotas, and stores nothing.
 */
import { z } from "zod";
import { printable } from "../../base/printable";
import { parseQuantityText } from "../../contract/sizes";
import { ApiFailure, isNamespaceEnding, redactRejectedValues } from "./failure";
import type { KubeObject, KubeRestClient } from "./objectClient";
import type { Pod, PodOwner } from "./objects";
import { podsApiPath } from "./podPaths";

/** `silent webhook`: the API server cannot call it. */
export type AdmissionJudge = "webhook" | "silent webhook" | "Pod Security" | "quota" | "other";

/** A message is whole, and can quote a secret variable of Flux. */
export type Admission =
  /** Also if nothing would replace the pod. */
  | { verdict: "admitted" }
  | { verdict: "refused"; by: AdmissionJudge; message: string; webhook: string | undefined }
  /** A dry run cannot tell, however often it is repeated. */
  | { verdict: "unknown"; message: string };

const ADMITTED: Admission = { verdict: "admitted" };

/** API version and kind of the owners that have a template -> their name in a path. */
const TEMPLATE_OWNERS: Readonly<Record<string, string>> = {
  "apps/v1 ReplicaSet": "replicasets",
  "apps/v1 StatefulSet": "statefulsets",
  "apps/v1 DaemonSet": "daemonsets",
  "batch/v1 Job": "jobs",
};

/** Admission and the scheduler set these. A new pod must not state them. */
const ASSIGNED_FIELDS = [
  "nodeName",
  "priority",
  "preemptionPolicy",
  "overhead",
  "ephemeralContainers",
];
/** The labels that a StatefulSet adds to those of its template. */
const IDENTITY_LABEL = /^(controller-revision-hash$|(statefulset|apps)\.kubernetes\.io\/)/;

const texts = z.record(z.string(), z.string()).default({});
const podSpec = z.looseObject({
  volumes: z.array(z.looseObject({ name: z.string() })).default([]),
  containers: z.array(
    z.looseObject({ resources: z.looseObject({ requests: texts, limits: texts }).prefault({}) }),
  ),
});
const podTemplate = z.object({
  metadata: z.object({ labels: texts, annotations: texts }).prefault({}),
  spec: podSpec,
});
type PodTemplate = z.infer<typeof podTemplate>;

const ownerSpec = z.object({
  template: podTemplate,
  volumeClaimTemplates: z.array(z.object({ metadata: z.object({ name: z.string() }) })).default([]),
});

/** Throws if the API server gives no verdict. `owner`: the controller of the pod. */
export async function askForReplacement(
  objects: KubeRestClient,
  { namespace, name }: Pod,
  owner: PodOwner,
): Promise<Admission> {
  const pods = podsApiPath(namespace);
  const resource = TEMPLATE_OWNERS[`${owner.apiVersion} ${owner.kind}`];
  const ownerPath = `/apis/${owner.apiVersion}/namespaces/${namespace}/${resource}/${owner.name}`;
  const [found, controller] = await Promise.all([
    objects.get(`${pods}/${name}`),
    resource === undefined ? undefined : objects.get(ownerPath),
  ]);
  if (found === undefined || (resource !== undefined && controller === undefined)) return ADMITTED;
  const old = podTemplate.parse(found);
  const { metadata, spec } =
    controller === undefined ? asUnscheduled(old) : fromTemplate(owner, controller, old);
  // The name of the old pod gives the same message each time. The server checks it last.
  const identity = { name, ownerReferences: [{ ...owner, controller: true }] };
  try {
    const pod = { apiVersion: "v1", kind: "Pod", metadata: { ...metadata, ...identity }, spec };
    await objects.createAsDryRun(pods, pod);
    return ADMITTED;
  } catch (error) {
    if (!(error instanceof ApiFailure)) throw error;
    return judgeFailure(error, old, controller === undefined);
  }
}

/** The pod as its controller makes it. A StatefulSet adds the volumes and names of the replica. */
function fromTemplate({ kind }: PodOwner, controller: KubeObject, old: PodTemplate): PodTemplate {
  const { template, volumeClaimTemplates } = ownerSpec.parse(controller.spec);
  if (kind !== "StatefulSet") return template;
  const isPvc = ({ name }: { name: string }): boolean =>
    volumeClaimTemplates.some(({ metadata }) => metadata.name === name);
  const added = Object.entries(old.metadata.labels).filter(([key]) => IDENTITY_LABEL.test(key));
  const labels = { ...template.metadata.labels, ...Object.fromEntries(added) };
  const volumes = [
    ...old.spec.volumes.filter(isPvc),
    ...template.spec.volumes.filter((volume) => !isPvc(volume)),
  ];
  const { hostname, subdomain } = old.spec;
  return {
    metadata: { ...template.metadata, labels },
    spec: { ...template.spec, volumes, hostname, subdomain },
  };
}

/** An operator has no template that we know, so the pod itself stands for its replacement. */
function asUnscheduled({ metadata, spec }: PodTemplate): PodTemplate {
  const unset = Object.fromEntries(ASSIGNED_FIELDS.map((field) => [field, undefined]));
  return { metadata, spec: { ...spec, ...unset } };
}

/** Kubernetes gives the kind of a refusal only in its message. `isCopy`: of the old pod. */
function judgeFailure(error: ApiFailure, old: PodTemplate, isCopy: boolean): Admission {
  const said = error.message.replace(/^(pods "[^"]*" is forbidden|Internal error occurred): /, "");
  const message = printable(redactRejectedValues(said));
  const [, kind, webhook] = /^(failed calling|admission) webhook "([^"]+)"/.exec(said) ?? [];
  const refused = (by: AdmissionJudge): Admission => ({ verdict: "refused", by, message, webhook });
  const unknown: Admission = { verdict: "unknown", message };
  if (kind === "failed calling") return refused("silent webhook");
  // A webhook with side effects may refuse only the dry run.
  if (kind === "admission") return /dry[- ]?run/i.test(said) ? unknown : refused("webhook");
  if (error.reason === "AlreadyExists" || isNamespaceEnding(error)) return ADMITTED;
  if (said.startsWith("violates PodSecurity")) return refused("Pod Security");
  if (said.startsWith("exceeded quota")) {
    return { fits: ADMITTED, overdrawn: refused("quota"), unknown }[judgeQuota(said, old)];
  }
  if (said.startsWith("failed quota")) return refused("quota");
  if (said.startsWith("ValidatingAdmissionPolicy")) return refused("other");
  // A webhook may add a sidecar that the copy has already.
  if (error.code === 422) return isCopy ? unknown : refused("other");
  if (error.code === 403 && !said.includes("cannot create resource")) return refused("other");
  throw error;
}

/**
 * A quota counts the old pod until it has ended. Decides from the server's own figures whether the
 * replacement fits then: `exceeded quota: a, requested: pods=1, used: pods=2, limited: pods=2`.
 */
function judgeQuota(message: string, old: PodTemplate): "fits" | "overdrawn" | "unknown" {
  const [, requested, used = "", limited = ""] =
    /requested: (\S+), used: (\S+), limited: (\S+)/.exec(message) ?? [];
  if (requested === undefined) return "unknown";
  const limits = parseAmounts(limited);
  const isOverdrawn = [...parseAmounts(used)].some(
    ([resource, amount]) => amount > (limits.get(resource) ?? Infinity),
  );
  if (isOverdrawn) return "overdrawn";
  const isFreed = [...parseAmounts(requested)].every(
    ([resource, amount]) => amount <= amountUsedBy(old, resource),
  );
  return isFreed ? "fits" : "unknown";
}

/** In thousandths, so that sums of processor shares are exact. */
const thousandths = (quantity: string): number => Math.round(parseQuantityText(quantity) * 1000);

function parseAmounts(text: string): Map<string, number> {
  const pairs = text.split(",").map((pair) => pair.split("="));
  return new Map(pairs.map(([resource = "", amount = ""]) => [resource, thousandths(amount)]));
}

/** What the pod uses at least. `resource`: as a quota names it, such as `limits.memory`. */
function amountUsedBy({ spec }: PodTemplate, resource: string): number {
  if (["pods", "count/pods"].includes(resource)) return thousandths("1");
  const side = resource.startsWith("limits.") ? "limits" : "requests";
  const name = resource.replace(/^(limits|requests)\./, "");
  const amounts = spec.containers.map(({ resources }) => thousandths(resources[side][name] ?? "0"));
  return amounts.reduce((sum, amount) => sum + amount, 0);
}
