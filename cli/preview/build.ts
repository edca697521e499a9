/** The model of a preview, from what the engine and the provider wrote. Pure. */
import { z } from "zod";
import { parseUrn } from "../../base/urn";
import { nameOf } from "../../base/configSchema";
import type { Confirmation } from "../../contract/confirmation";
import type { FluxPlan } from "../../contract/fluxPlan";
import { NO_CLUSTER_YET, fluxPlanLines } from "../../contract/fluxPlanText";
import { parseJson } from "../../contract/json";
import { confirmationOfPlan } from "./confirmation";
import { plannedLosses } from "./losses";
import { driftOf } from "./drift";
import { parseEventLog } from "./events";
import type { EventLog, Step } from "./events";
import { planHash } from "./hash";
import type { PlanHash } from "./hash";
import { machinesOf } from "./machines";
import type { AddOn, PreviewModel, Problem } from "./model";
import { parseNotices } from "./notices";
import type { Notices } from "./notices";
import { parsePlanFile, withPlannedSecrets } from "./planFile";
import {
  changesOf,
  countsOf,
  deletionsOf,
  isChange,
  isCreation,
  keptVolumes,
  textOf,
  uncoveredField,
  volumeChanges,
} from "./plan";
import { blockingHosts, problemsOf, unreadOf, warningsOf } from "./problems";
import { startsWithoutState } from "./takeover";
import { ValueReader, at } from "./values";

/** What a preview left behind. */
export interface Recording {
  /** The engine's event log. */
  events: string;
  /** The provider's notices. */
  notices: string;
  /** The plan that the engine saved. Empty if the preview failed. */
  plan: string;
  /** The end of what the engine wrote to stderr. */
  stderr: string;
  exitCode: number;
  /** The hypervisors that the run has not contacted. */
  leftOut?: readonly string[];
}

export interface Preview {
  model: PreviewModel;
  /** Undefined if the plan is not whole: it cannot be reviewed. */
  hash: PlanHash | undefined;
  /** What an `up` of this plan may lose. */
  confirmation: Confirmation;
  /** The hypervisors that block the plan, because they do not answer. */
  offHosts: string[];
}

/**
 * Turns what a preview has written into its model, hash and confirmation. `key` makes hashes of
 * secrets that nobody can guess. Without it they are not compared.
 */
export function buildPreview(recording: Recording, key: string | undefined): Preview {
  const reader = new ValueReader(key);
  const values = parsePlanFile(recording.plan, reader);
  const events = parseEventLog(recording.events, reader);
  const notices = parseNotices(recording.notices, reader);
  const log = withFindings(withForgottenHosts(withPlannedSecrets(events, values)), notices);
  const problems = problemsOf(log, notices, reader.redact(recording.stderr.trim()));
  const isWhole = log.isComplete && recording.exitCode === 0 && problems.length === 0;
  const announced = notices.services.map(({ name }) => name);
  const unreachable = notices.services.filter(({ occasions }) => occasions.length > 0);
  const losses = isWhole ? plannedLosses(log.steps, announced) : [];
  const kept = keptVolumes(log.steps);
  const addOns = newAddOns(log.steps);
  const isFirst = startsWithoutState(log.steps);
  const { takenOverVms } = notices;
  const model: PreviewModel = {
    stack: stackOf(log),
    isWhole,
    counts: countsOf(log.steps),
    problems,
    warnings: warningsOf(log, problems, notices),
    unread: unreadOf(log, notices),
    deletions: deletionsOf(log.steps),
    ...(kept.length > 0 && { keptVolumes: kept }),
    ...(addOns.length > 0 && { newAddOns: addOns }),
    volumes: volumeChanges(log.steps),
    machines: machinesOf(log, notices, isWhole),
    ...(notices.cluster !== undefined && { cluster: notices.cluster }),
    ...(unreachable.length > 0 && { unreachableServices: unreachable }),
    ...fluxField(notices),
    ...(losses.length > 0 && { losses }),
    ...uncoveredField(log.steps),
    ...(isFirst && takenOverVms.length > 0 && { takenOverVms }),
    drift: driftOf(withoutHosts(log, recording.leftOut), isWhole),
    changes: changesOf(log.steps),
    unchanged: log.steps.filter((step) => !isChange(step)).map(({ urn }) => urn),
  };
  return {
    model: redacted(model, reader),
    hash: isWhole ? planHash(log.steps, notices.flux) : undefined,
    confirmation: {
      ...confirmationOfPlan(log.steps, recording.notices),
      ...(isFirst && { refusesTakeover: true }),
    },
    offHosts: blockingHosts(problems, notices.failures),
  };
}

/** The changes that wait for a host look like drift, although nothing was read there. */
function withoutHosts(log: EventLog, hosts: readonly string[] = []): EventLog {
  const steps = log.steps.filter(({ after }) => !hosts.includes(textOf(after?.inputs["host"])));
  return { ...log, steps };
}

/** The errors of a `pulumi up`. `plan` is that of its preview: it has the secrets to hide. */
export function problemsOfUp(recording: Recording): Problem[] {
  const reader = new ValueReader(undefined);
  parsePlanFile(recording.plan, reader);
  const log = { ...parseEventLog(recording.events, reader), hasGaps: false };
  return redacted(problemsOf(log, parseNotices(recording.notices, reader), ""), reader);
}

function fluxField(notices: Notices): { flux?: FluxPlan } {
  // A cluster that this run creates has nothing that the plan could miss.
  const isFounded = notices.cluster?.steps.some(({ action }) => action === "found") === true;
  const isGap = (what: string): boolean => !isFounded || what !== NO_CLUSTER_YET;
  const plans = notices.flux
    .map((plan) => ({ ...plan, unread: plan.unread.filter(isGap) }))
    .filter((plan) => fluxPlanLines(plan).length > 0);
  const released = plans.flatMap((plan) => plan.released ?? []);
  const advice = plans.find((plan) => plan.advice !== undefined)?.advice;
  const flux = {
    isPushed: plans.every(({ isPushed }) => isPushed),
    losses: plans.flatMap(({ losses }) => losses),
    ...(released.length > 0 && { released }),
    ...(advice !== undefined && { advice }),
    kustomizations: plans.flatMap(({ kustomizations }) => kustomizations),
    unread: plans.flatMap(({ unread }) => unread),
  };
  return plans.length === 0 ? {} : { flux };
}

function withFindings(log: EventLog, { findings }: Notices): EventLog {
  return { ...log, steps: log.steps.map((step) => ({ ...step, found: findings.get(step.urn) })) };
}

function stackOf({ steps, refreshes }: EventLog): string {
  const urn = [...steps, ...refreshes][0]?.urn;
  if (urn === undefined) return "";
  const { project, stack } = parseUrn(urn);
  return `${project}/${stack}`;
}

/** Every text without the secrets: one may be part of a value that is not marked. */
function redacted<T>(value: T, reader: ValueReader): T;
function redacted(value: unknown, reader: ValueReader): unknown {
  if (typeof value === "string") return reader.redact(value);
  if (Array.isArray(value)) return value.map((item) => redacted<unknown>(item, reader));
  if (typeof value !== "object" || value === null) return value;
  const entries = Object.entries(value).map(
    ([name, item]) => [name, redacted<unknown>(item, reader)] as const,
  );
  return Object.fromEntries(entries);
}

/** The add-ons that a plan brings into the cluster. */
function newAddOns(steps: readonly Step[]): AddOn[] {
  return steps
    .filter(isCreation)
    .flatMap(addOnOf)
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

function addOnOf({ urn, after }: Step): AddOn[] {
  const input = (path: string): string => textOf(at(after?.inputs, path));
  const place = `in namespace ${input("namespace")}`;
  switch (parseUrn(urn).type) {
    case "microvm:index:Seed": {
      const chart = input("chart.name") || input("chart.url") || input("chart.path");
      const text = `chart ${chart} ${input("chart.version")} ${place}`;
      return [{ name: input("releaseName"), text }];
    }
    case "microvm:index:FluxControllers":
      return [{ name: "flux", text: `its controllers ${place}` }];
    default:
      return [];
  }
}

/** The input `hosts` of the provider: `hostsJson` in components/providerInputs.ts. */
const hostsSchema = z.record(
  z.string(),
  z.object({ forget: z.boolean().default(false), renamedFrom: z.string().optional() }),
);
type Hosts = z.infer<typeof hostsSchema>;

/** Marks the steps on hosts with `forget: true`. A deletion there changes only the state. */
function withForgottenHosts(log: EventLog): EventLog {
  const hosts = Object.fromEntries(log.steps.flatMap((step) => Object.entries(hostsIn(step))));
  const steps = log.steps.map((step) => {
    const host = textOf((step.after ?? step.before)?.inputs["host"]);
    return hosts[nameOf({ hosts }, host)]?.forget === true ? { ...step, isForgotten: true } : step;
  });
  return { ...log, steps };
}

function hostsIn({ urn, after }: Step): Hosts {
  if (parseUrn(urn).type !== "pulumi:providers:microvm") return {};
  return hostsSchema.safeParse(parseJson(textOf(after?.inputs["hosts"]))).data ?? {};
}
