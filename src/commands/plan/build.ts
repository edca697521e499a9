/** The model of a preview, from what the engine and the provider wrote. Pure. */
import { z } from "zod";
import { hostNameNow } from "../../base/configSchema";
import { parseUrn } from "../../base/urn";
import type { ConfirmedLosses } from "../../contract/confirmation";
import type { ConsentQuestion } from "../../contract/consent";
import type { FluxPlan } from "../../contract/fluxPlan";
import { NO_CLUSTER_YET_NOTE, fluxPlanLines } from "../../contract/fluxPlanText";
import { parseJson } from "../../contract/json";
import type { PulumiRunOutput } from "../pulumi/engine";
import { eventsBeforeCancellation, parseEngineEventLog } from "../pulumi/events";
import type { PulumiLog, EngineStep } from "../pulumi/events";
import { parseSavedPlan, withPlannedSecrets } from "../pulumi/planFile";
import { ownResourceType } from "../pulumi/resources";
import { SecretHidingReader, fieldAt, redactTexts } from "../pulumi/values";
import type { StackFinding } from "../status/findings/finding";
import { confirmationOfPlan } from "./confirmation";
import { findDrift } from "./drift";
import { planHash } from "./hash";
import type { PlanHash } from "./hash";
import { hostLossesOfPlan } from "./losses";
import { listMachineEffects } from "./machines";
import type { PlannedAddOn, PreviewModel, PlanProblem } from "./model";
import { parseProviderNotices } from "./notices";
import type { RunNotices } from "./notices";
import {
  listResourceChanges,
  countOperations,
  listPlannedDeletions,
  isChangeStep,
  isCreateStep,
  listKeptVolumes,
  valueText,
  uncoveredField,
  listVolumeChanges,
} from "./plan";
import {
  blockingHosts,
  problemsOf,
  listUnreadableHosts,
  collectPreviewWarnings,
  withoutEffectsOfDeadHosts,
  withoutRepeatedErrors,
} from "./problems";

/** A failed preview has no hash, because it cannot be reviewed or applied. */
export type PreviewResult = PreviewFindings &
  ({ state: "whole"; hash: PlanHash } | { state: "failed"; hash?: undefined });

interface PreviewFindings {
  model: PreviewModel;
  /** The cases to which the user must agree, besides the plan as a whole. */
  questions: ConsentQuestion[];
  /** What an `up` of this plan may lose. */
  confirmation: ConfirmedLosses;
  /** The hypervisors that block the plan, because they do not answer. */
  offHosts: string[];
  /** Why an `up` from this checkout fails before any change, although the plan is whole. */
  refusals: string[];
}

/**
 * Turns what a preview has written into its model, hash and confirmation. `key` makes hashes of
 * secrets that nobody can guess. Without it they are not compared.
 */
export function buildPreview(recording: PulumiRunOutput, key: string | undefined): PreviewResult {
  const reader = new SecretHidingReader(key);
  const values = parseSavedPlan(recording.plan, reader);
  const events = parseEngineEventLog(recording.events, reader);
  const notices = parseProviderNotices(recording.notices, reader);
  const log = withFindings(withForgottenHosts(withPlannedSecrets(events, values)), notices);
  const problems = problemsOf(log, notices, reader.redact(recording.stderr.trim()));
  const isWhole = log.isComplete && recording.exitCode === 0 && problems.length === 0;
  const announced = notices.services.map(({ name }) => name);
  const unreachable = notices.services.filter(({ occasions }) => occasions.length > 0);
  const losses = isWhole ? hostLossesOfPlan(log.steps, announced) : [];
  const kept = listKeptVolumes(log.steps);
  const addOns = newAddOns(log.steps);
  const { questions } = notices;
  const takenOverVms = [...new Set(questions.flatMap(({ vms = [] }) => vms))].sort();
  const model: PreviewModel = {
    stack: stackOf(log),
    isWhole,
    counts: countOperations(log.steps),
    problems,
    warnings: collectPreviewWarnings(log, problems, notices),
    unread: listUnreadableHosts(log, notices),
    deletions: listPlannedDeletions(log.steps),
    ...(kept.length > 0 && { keptVolumes: kept }),
    ...(addOns.length > 0 && { newAddOns: addOns }),
    volumes: listVolumeChanges(log.steps),
    machines: listMachineEffects(log, notices, isWhole),
    ...(notices.cluster !== undefined && { cluster: notices.cluster }),
    ...(unreachable.length > 0 && { unreachableServices: unreachable }),
    ...(notices.stoppedApps.length > 0 && { stoppedApps: notices.stoppedApps }),
    ...(notices.pvcLosses.length > 0 && { claimLosses: notices.pvcLosses }),
    ...fluxField(notices),
    ...(losses.length > 0 && { losses }),
    ...uncoveredField(log.steps),
    ...(takenOverVms.length > 0 && { takenOverVms }),
    drift: findDrift(withoutHosts(log, recording.leftOut), isWhole),
    changes: listResourceChanges(log.steps),
    unchanged: log.steps.filter((step) => !isChangeStep(step)).map(({ urn }) => urn),
  };
  const findings: PreviewFindings = {
    model: redactTexts(withoutRepeatedErrors(withoutEffectsOfDeadHosts(model)), reader),
    questions,
    confirmation: confirmationOfPlan(log.steps, recording.notices),
    offHosts: blockingHosts(problems, notices.failures),
    refusals: notices.refusals,
  };
  if (!isWhole) return { ...findings, state: "failed" };
  const hash = planHash(log.steps, notices.flux, notices.pvcLosses, questions);
  return { ...findings, state: "whole", hash };
}

/** The changes that wait for a host look like drift, although nothing was read there. */
function withoutHosts(log: PulumiLog, hosts: readonly string[] = []): PulumiLog {
  const steps = log.steps.filter(({ after }) => !hosts.includes(valueText(after?.inputs.host)));
  return { ...log, steps };
}

/** The errors of a `pulumi up`. `plan` is that of its preview: it has the secrets to hide. */
export function problemsOfUp(recording: PulumiRunOutput): PlanProblem[] {
  const reader = new SecretHidingReader(undefined);
  parseSavedPlan(recording.plan, reader);
  const events = eventsBeforeCancellation(recording.events);
  const log = { ...parseEngineEventLog(events, reader), hasGaps: false };
  return redactTexts(problemsOf(log, parseProviderNotices(recording.notices, reader), ""), reader);
}

/** Hides the secrets of a preview in findings, which end up in issues and in the logs of CI. */
export function hideSecretsInFindings(
  findings: readonly StackFinding[],
  { savedPlan, events }: { savedPlan: string; events: string },
): StackFinding[] {
  if (findings.length === 0) return [];
  const reader = new SecretHidingReader(undefined);
  parseSavedPlan(savedPlan, reader);
  parseEngineEventLog(events, reader);
  return findings.map(({ severity, topic, ...texts }) => ({
    severity,
    topic,
    ...redactTexts(texts, reader),
  }));
}

function fluxField(notices: RunNotices): { flux?: FluxPlan } {
  // A cluster that this run creates has nothing that the plan could miss.
  const isFounded = notices.cluster?.steps.some(({ action }) => action === "found") === true;
  const isGap = (what: string): boolean => !isFounded || what !== NO_CLUSTER_YET_NOTE;
  const plans = notices.flux
    .map((plan) => ({ ...plan, unread: plan.unread.filter(isGap) }))
    .filter((plan) => fluxPlanLines(plan).length > 0);
  const released = plans.flatMap((plan) => plan.released ?? []);
  const renamed = plans.flatMap((plan) => plan.renamed ?? []);
  const restartedApps = plans.flatMap((plan) => plan.restartedApps ?? []);
  const advice = plans.find((plan) => plan.advice !== undefined)?.advice;
  const flux = {
    isPushed: plans.every(({ isPushed }) => isPushed),
    losses: plans.flatMap(({ losses }) => losses),
    ...(released.length > 0 && { released }),
    ...(renamed.length > 0 && { renamed }),
    ...(restartedApps.length > 0 && { restartedApps }),
    ...(advice !== undefined && { advice }),
    kustomizations: plans.flatMap(({ kustomizations }) => kustomizations),
    unread: plans.flatMap(({ unread }) => unread),
  };
  return plans.length === 0 ? {} : { flux };
}

function withFindings(log: PulumiLog, { findings }: RunNotices): PulumiLog {
  return { ...log, steps: log.steps.map((step) => ({ ...step, found: findings.get(step.urn) })) };
}

function stackOf({ steps, refreshes }: PulumiLog): string {
  const urn = [...steps, ...refreshes][0]?.urn;
  if (urn === undefined) return "";
  const { project, stack } = parseUrn(urn);
  return `${project}/${stack}`;
}

/** The add-ons that a plan brings into the cluster. */
function newAddOns(steps: readonly EngineStep[]): PlannedAddOn[] {
  return steps
    .filter(isCreateStep)
    .flatMap(addOnOf)
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

function addOnOf({ urn, after }: EngineStep): PlannedAddOn[] {
  const input = (path: string): string => valueText(fieldAt(after?.inputs, path));
  const place = `in namespace ${input("namespace")}`;
  switch (ownResourceType({ urn })) {
    case "Seed": {
      const chart = input("chart.name") || input("chart.url") || input("chart.path");
      const text = `chart ${chart} ${input("chart.version")} ${place}`;
      return [{ name: input("releaseName"), text }];
    }
    case "FluxControllers":
      return [{ name: "flux", text: `its controllers ${place}` }];
    default:
      return [];
  }
}

/** The input `hosts` of the provider: `providerHostsJson` in components/providerInputs.ts. */
const hostsSchema = z.record(
  z.string(),
  z.object({ forget: z.boolean().default(false), renamedFrom: z.string().optional() }),
);
type Hosts = z.infer<typeof hostsSchema>;

/** Marks the steps on hosts with `forget: true`. A deletion there changes only the state. */
function withForgottenHosts(log: PulumiLog): PulumiLog {
  const hosts = Object.fromEntries(log.steps.flatMap((step) => Object.entries(hostsIn(step))));
  const steps = log.steps.map((step) => {
    const host = valueText((step.after ?? step.before)?.inputs.host);
    return hosts[hostNameNow({ hosts }, host)]?.forget === true
      ? { ...step, isForgotten: true }
      : step;
  });
  return { ...log, steps };
}

function hostsIn({ urn, after }: EngineStep): Hosts {
  if (parseUrn(urn).type !== "pulumi:providers:microvm") return {};
  return hostsSchema.safeParse(parseJson(valueText(fieldAt(after?.inputs, "hosts")))).data ?? {};
}
