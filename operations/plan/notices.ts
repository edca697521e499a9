/** The provider's notices: contract/notices.ts. Lines of a newer provider are ignored. Pure. */
import { z } from "zod";
import { FLUX_ACTIONS } from "../../contract/fluxPlan";
import type { FluxNotice } from "../../contract/fluxPlan";
import { fromJson } from "../../contract/json";
import { CLUSTER_ACTIONS, HOST_LEFTOVER_KINDS, PLAN_EFFECTS } from "../../contract/notices";
import type {
  ClusterNotice,
  ClusterPlan,
  FailureNotice,
  FaultNotice,
  HostLeftoverKind,
  HostLeftoverNotice,
  PlanNotice,
  RefusalNotice,
  ServiceOutage,
  ServiceOutageNotice,
  TakeoverNotice,
} from "../../contract/notices";
import { mergeOutages } from "../../contract/outages";
import type { DataSurvey } from "../../provider/survey/data";
import { compareUrn } from "../pulumi/urn";
import type { SecretHidingReader } from "../pulumi/values";

const change = z.object({
  name: z.string(),
  from: z.string().exactOptional(),
  to: z.string().exactOptional(),
});
const planNotice = z.object({
  kind: z.literal("plan"),
  urn: z.string(),
  effect: z.enum(PLAN_EFFECTS),
  reason: z.string(),
  packages: z.array(change),
}) satisfies z.ZodType<PlanNotice>;
const clusterStep = z.object({
  action: z.enum(CLUSTER_ACTIONS),
  names: z.array(z.string()),
  text: z.string(),
  blockers: z.array(z.string()),
});
const clusterNotice = z.object({
  kind: z.literal("cluster"),
  urn: z.string(),
  name: z.string(),
  steps: z.array(clusterStep),
  interruption: z.string(),
  unread: z.string(),
  remark: z.string(),
}) satisfies z.ZodType<ClusterNotice>;
const outages = z.array(z.object({ name: z.string(), occasions: z.array(z.string()) }));
const servicesNotice = z.object({
  kind: z.literal("services"),
  urn: z.string(),
  services: outages,
  apps: outages.optional(),
}) satisfies z.ZodType<ServiceOutageNotice>;
const fluxChange = z.object({
  action: z.enum(FLUX_ACTIONS),
  object: z.string(),
  details: z.array(z.string()),
});
const fluxLoss = z.object({ object: z.string(), why: z.string() });
const fluxNotice = z.object({
  kind: z.literal("flux"),
  urn: z.string(),
  isPushed: z.boolean(),
  losses: z.array(fluxLoss),
  released: z.array(fluxLoss).optional(),
  advice: z.string().optional(),
  kustomizations: z.array(
    z.object({ name: z.string(), held: z.string(), changes: z.array(fluxChange) }),
  ),
  unread: z.array(z.string()),
}) satisfies z.ZodType<FluxNotice>;
const foundNotice = z.object({
  kind: z.literal("found"),
  urn: z.string(),
  found: z.enum(HOST_LEFTOVER_KINDS),
}) satisfies z.ZodType<HostLeftoverNotice>;
const failureNotice = z.object({
  kind: z.literal("failure"),
  urn: z.string(),
  host: z.string(),
  cause: z.string(),
  what: z.string(),
  remedy: z.string().exactOptional(),
}) satisfies z.ZodType<FailureNotice>;
const takeoverNotice = z.object({
  kind: z.literal("takeover"),
  urn: z.string(),
  vms: z.array(z.string()),
}) satisfies z.ZodType<TakeoverNotice>;
const refusalNotice = z.object({
  kind: z.literal("refusal"),
  urn: z.string(),
  what: z.string(),
}) satisfies z.ZodType<RefusalNotice>;
const notice = z.discriminatedUnion("kind", [
  planNotice,
  clusterNotice,
  servicesNotice,
  fluxNotice,
  foundNotice,
  failureNotice,
  takeoverNotice,
  refusalNotice,
]);

/** The plan of each resource, and each failure once. */
export interface RunNotices {
  plans: ReadonlyMap<string, PlanNotice>;
  failures: readonly FailureNotice[];
  /** Undefined if the cluster does not change, or if there is none. */
  cluster: ClusterPlan | undefined;
  /** The announced Services. Empty unless a step takes a member down. */
  services: ServiceOutage[];
  stoppedApps: ServiceOutage[];
  /** The last plan of each resource. A program with several sites can have several. */
  flux: readonly FluxNotice[];
  findings: ReadonlyMap<string, HostLeftoverKind>;
  /** The VMs of this stack on hypervisors that are new to the state. */
  takenOverVms: string[];
  refusals: string[];
}

export function parseProviderNotices(text: string, reader: SecretHidingReader): RunNotices {
  const plans = new Map<string, PlanNotice>();
  const failures = new Map<string, FailureNotice>();
  const flux = new Map<string, FluxNotice>();
  const services = new Map<string, ServiceOutageNotice>();
  const findings = new Map<string, HostLeftoverKind>();
  const takenOver = new Set<string>();
  const refusals: string[] = [];
  let cluster: ClusterPlan | undefined;
  for (const line of text.split("\n")) {
    const found = fromJson(notice, reader.redact(line));
    if (found === undefined) continue;
    if (found.kind === "plan") plans.set(found.urn, found);
    else if (found.kind === "cluster") cluster = planIn(found);
    else if (found.kind === "services") services.set(found.urn, found);
    else if (found.kind === "flux") flux.set(found.urn, found);
    else if (found.kind === "found") findings.set(found.urn, found.found);
    else if (found.kind === "takeover") found.vms.forEach((vm) => takenOver.add(vm));
    else if (found.kind === "refusal") refusals.push(found.what);
    else failures.set(JSON.stringify([found.urn, found.cause, found.what]), found);
  }
  const outageNotices = [...services.values()].sort(compareUrn);
  return {
    plans,
    failures: [...failures.values()].sort(compareUrn),
    cluster,
    services: mergeOutages(outageNotices.flatMap((one) => one.services)),
    stoppedApps: mergeOutages(outageNotices.flatMap((one) => one.apps ?? [])),
    flux: [...flux.values()].sort(compareUrn),
    findings,
    takenOverVms: [...takenOver].sort(),
    refusals,
  };
}

function planIn({ name, steps, interruption, unread, remark }: ClusterNotice): ClusterPlan {
  return { name, steps, interruption, unread, remark };
}

const faultNotice = z.object({
  kind: z.literal("fault"),
  urn: z.string(),
  text: z.string(),
}) satisfies z.ZodType<FaultNotice>;
const surveyNotice = z.object({
  kind: z.literal("survey"),
  // The provider of this package has written it.
  survey: z.custom<DataSurvey>((value) => typeof value === "object" && value !== null),
});

/** What the provider has observed besides its resources. The texts can contain secrets. */
export function parseObservationNotices(text: string): {
  faults: FaultNotice[];
  surveys: DataSurvey[];
} {
  const lines = text.split("\n");
  return {
    faults: lines.flatMap((line) => fromJson(faultNotice, line) ?? []),
    surveys: lines.flatMap((line) => fromJson(surveyNotice, line)?.survey ?? []),
  };
}
