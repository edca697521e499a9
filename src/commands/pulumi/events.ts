/**
 * The engine's event log, one JSON object per line (apitype.EngineEvent of pulumi/pulumi). Events
 * that this file does not know are ignored. Pure.
 */
import { z } from "zod";
import { unescapeEngineText } from "../../base/printable";
import { fromJson } from "../../contract/json";
import type { HostLeftoverKind } from "../../contract/notices";
import type { RawProperties } from "./resources";
import { compareUrn, isHelperProviderUrn, isOwnUrn } from "./urn";
import { SecretHidingReader } from "./values";
import type { LogValue, EngineValueMap } from "./values";

const properties = z
  .record(z.string(), z.unknown())
  .nullish()
  .transform((map): RawProperties<unknown> => map ?? {});
const stateSchema = z
  .object({
    urn: z.string().default(""),
    id: z.string().default(""),
    protect: z.boolean().default(false),
    retainOnDelete: z.boolean().default(false),
    inputs: properties,
    outputs: properties,
    initErrors: z.array(z.string()).default([]),
  })
  .nullish();
const stepSchema = z.object({
  op: z.string(),
  urn: z.string(),
  old: stateSchema,
  new: stateSchema,
  diffs: z.array(z.string()).nullish(),
  detailedDiff: z
    .record(z.string(), z.object({ diffKind: z.string(), inputDiff: z.boolean() }))
    .nullish(),
});
const metadata = z.object({ metadata: stepSchema });
const eventSchema = z.object({
  /** The engine numbers all events from 0 before it writes them. */
  sequence: z.number(),
  diagnosticEvent: z
    .object({
      urn: z.string().default(""),
      message: z.string(),
      severity: z.string(),
      ephemeral: z.boolean().default(false),
    })
    .optional(),
  resourcePreEvent: metadata.optional(),
  resOutputsEvent: metadata.optional(),
  resOpFailedEvent: metadata.optional(),
  stdoutEvent: z.object({ message: z.string() }).optional(),
  policyEvent: z
    .object({
      resourceUrn: z.string().default(""),
      message: z.string(),
      enforcementLevel: z.string(),
    })
    .optional(),
  summaryEvent: z.object({ result: z.string().default("") }).optional(),
  errorEvent: z.object({ error: z.string() }).optional(),
});
export type EngineEvent = z.infer<typeof eventSchema>;

export type StepProperties = RawProperties<LogValue>;

export interface ResourceState {
  id: string;
  /** Options of the resource that decide about its deletion. */
  options: EngineValueMap;
  inputs: StepProperties;
  outputs: StepProperties;
  /** Why the provider could not read the resource or complete it. */
  initErrors: string[];
}

interface PropertyChange {
  /** add, delete or update. */
  kind: string;
  /**
   * true: the inputs changed. false: the real object changed. Many providers always report false.
   */
  inputDiff: boolean;
}

export interface EngineStep {
  op: string;
  urn: string;
  /** The URN in the recorded state. It differs after a rename. */
  formerUrn: string;
  before?: ResourceState;
  after?: ResourceState;
  /** Undefined if the provider reports no paths. `keys` may contain some in that case. */
  changes?: Record<string, PropertyChange>;
  keys: string[];
  /** Its host has `forget: true`, so the provider does not contact it. */
  isForgotten?: boolean;
  /** What the provider has found on the host. Undefined if it has not said so. */
  found?: HostLeftoverKind | undefined;
}

export interface EngineDiagnostic {
  urn: string;
  severity: "info" | "warning" | "error";
  text: string;
}

export interface PulumiLog {
  /** Planned operations, `same` included, in the order of their URNs. */
  steps: EngineStep[];
  /** What the refresh before the plan read. */
  refreshes: EngineStep[];
  diagnostics: EngineDiagnostic[];
  /** Whether the engine finished. Otherwise it was killed or failed early. */
  isComplete: boolean;
  /** Whether events are missing. The engine does not fail if it cannot write an event. */
  hasGaps: boolean;
}

type RawStep = z.infer<typeof stepSchema>;
type RawState = z.infer<typeof stateSchema>;

/** Reads a log. The last line may be cut off. */
export function parseEngineEventLog(text: string, reader: SecretHidingReader): PulumiLog {
  const events = parseEngineEvents(text);
  const hasGaps = events.some(({ sequence }, index) => sequence !== index);
  const log: PulumiLog = { steps: [], refreshes: [], diagnostics: [], isComplete: false, hasGaps };
  for (const event of events) {
    const { resourcePreEvent: planned, resOutputsEvent: done } = event;
    if (isHelperProviderUrn((planned ?? done)?.metadata.urn ?? "")) continue;
    if (planned !== undefined && planned.metadata.op !== REFRESH) {
      log.steps.push(step(planned.metadata, reader));
    }
    if (done?.metadata.op === REFRESH) log.refreshes.push(step(done.metadata, reader));
    log.diagnostics.push(...diagnosticsInEvent(event));
    if (event.summaryEvent !== undefined) log.isComplete = true;
  }
  const read = new Map(log.refreshes.map((refresh) => [refresh.urn, refresh]));
  log.steps = log.steps.map((one) => withAppliedInputs(one, read.get(one.formerUrn)?.before));
  // Must happen after all values were read, because a diagnostic may quote a secret of a later
  // event.
  for (const diagnostic of log.diagnostics) diagnostic.text = reader.redact(diagnostic.text);
  for (const list of [log.steps, log.refreshes, log.diagnostics]) list.sort(compareUrn);
  return log;
}

const REFRESH = "refresh";

export function parseEngineEvents(text: string): EngineEvent[] {
  return text.split("\n").flatMap((line) => fromJson(eventSchema, line) ?? []);
}

/** Whether this is the engine's answer to Ctrl-C or SIGTERM. */
export const isCancellationEvent = ({ stdoutEvent }: EngineEvent): boolean =>
  stdoutEvent?.message.includes(" received; cancelling") === true;

/** The log without what follows a cancellation: each step that it interrupts reports an error. */
export function eventsBeforeCancellation(text: string): string {
  const lines = text.split("\n");
  const index = lines.findIndex((line) => parseEngineEvents(line).some(isCancellationEvent));
  return index < 0 ? text : lines.slice(0, index).join("\n");
}

/** Each run has this warning with the Pulumi of nixpkgs, whose language host is another package. */
const LANGUAGE_HOST_OF_NIX = /^using pulumi-language-nodejs from \$PATH at \/nix\/store\/\S+$/;

export function diagnosticsInEvent(event: EngineEvent): EngineDiagnostic[] {
  const { diagnosticEvent: diagnostic, policyEvent: policy, errorEvent: error } = event;
  const found: EngineDiagnostic[] = [];
  if (diagnostic !== undefined && !diagnostic.ephemeral) {
    const { urn, message, severity } = diagnostic;
    found.push({ urn, severity: severityOf(severity), text: plain(message) });
  }
  if (policy !== undefined) {
    const severity = policy.enforcementLevel === "mandatory" ? "error" : "warning";
    found.push({ urn: policy.resourceUrn, severity, text: plain(policy.message) });
  }
  if (error !== undefined) found.push({ urn: "", severity: "error", text: plain(error.error) });
  return found.filter(({ text }) => text !== "" && !LANGUAGE_HOST_OF_NIX.test(text));
}

function severityOf(text: string): EngineDiagnostic["severity"] {
  return text === "error" || text === "warning" ? text : "info";
}

/** Removes the engine's marks for colors, such as `<{%reset%}>`. */
export function plain(text: string): string {
  return unescapeEngineText(text).trim();
}

function step(raw: RawStep, reader: SecretHidingReader): EngineStep {
  const before = state(raw.old, reader);
  const after = state(raw.new, reader);
  const { op, urn, detailedDiff } = raw;
  return {
    op,
    urn,
    formerUrn: raw.old?.urn || urn,
    ...(before !== undefined && { before }),
    ...(after !== undefined && { after }),
    ...(detailedDiff && { changes: changesOf(urn, detailedDiff) }),
    keys: raw.diffs ?? [],
  };
}

/**
 * Uses the inputs of the last `up` as `before`. Some providers replace them with the values of the
 * real object in a refresh. Drift would then look like a changed input.
 */
function withAppliedInputs(planned: EngineStep, recorded: ResourceState | undefined): EngineStep {
  const { op, before } = planned;
  if (op !== "update" || before === undefined || recorded === undefined) return planned;
  return { ...planned, before: { ...before, inputs: recorded.inputs } };
}

/** Our provider names the items of a list only for Pulumi's display. A plan has the whole list. */
function changesOf(
  urn: string,
  diff: NonNullable<RawStep["detailedDiff"]>,
): Record<string, PropertyChange> {
  const entries = Object.entries(diff).map(([path, { diffKind, inputDiff }]) => {
    const whole = inputDiff && isOwnUrn(urn) ? path.replace(/\[\d+\](\.[\w-]+)*$/, "") : path;
    return [whole, { kind: whole === path ? diffKind : "update", inputDiff }] as const;
  });
  return Object.fromEntries(entries);
}

function state(raw: RawState, reader: SecretHidingReader): ResourceState | undefined {
  if (raw === undefined || raw === null) return undefined;
  const { id, protect, retainOnDelete, initErrors } = raw;
  const inputs = reader.map(raw.inputs);
  const outputs = reader.map(raw.outputs);
  return { id, options: { protect, retainOnDelete }, initErrors, inputs, outputs };
}

/** The steps that a run has begun, with their values as the engine has written them. */
export const listPlannedSteps = (eventLog: string): RawStep[] =>
  parseEngineEvents(eventLog).flatMap((event) => event.resourcePreEvent?.metadata ?? []);
