/** The progress of a `pulumi up`, from its event log. Pure. */
import { parseUrn } from "../../../base/urn";
import { capList, plural } from "../../../contract/plural";
import {
  diagnosticsInEvent,
  isCancellationEvent,
  parseEngineEvents,
  plain,
} from "../../pulumi/events";
import type { EngineDiagnostic, EngineEvent } from "../../pulumi/events";
import { urnLabel } from "../../pulumi/urn";
import { summarizeError } from "../../terminal/escape";
import { NO_CHANGE_OPS } from "../plan";
import { stripErrorCount } from "../problems";
import { countsAsProgressStep, isStackUrn, stepLabel, progressStepVerbs } from "./subjects";

const MAX_RESOURCES = 5;

/** What the display says about a run. */
export interface Shown {
  /** Pulumi's command. Default: up. */
  command?: string | undefined;
  /** The URNs of the resources that the plan changes. */
  planned: readonly string[];
  /** Whether the plan has shown this message already. Errors always appear. */
  isKnown?: (message: EngineDiagnostic) => boolean;
}

interface Activity {
  /** `creating`. */
  doing: string;
  /** What the provider has last said about it. */
  status?: string;
}

export class ProgressTracker {
  /** By URN, oldest first. */
  private readonly running = new Map<string, Activity>();
  private readonly reported = new Set<string>();
  /** The URNs that are planned or have begun to change. */
  private readonly steps: Set<string>;
  private readonly done = new Set<string>();
  private readonly failed = new Set<string>();
  /** The URNs whose change has begun. */
  private readonly begun = new Set<string>();
  private isCancelled = false;
  private programStatus = "";
  private partialLine = "";
  private events = 0;
  /** The engine has written its summary, and every event before it was read. */
  isComplete = false;

  /** `listsSteps`: each finished step gets a line, because no line of a log can update. */
  constructor(
    private readonly redact: (text: string) => string,
    private readonly shown: Shown,
    private readonly listsSteps = false,
  ) {
    this.steps = new Set(shown.planned.filter(countsAsProgressStep));
  }

  /** Takes the next part of the log. Returns the new messages that must stay on the screen. */
  read(part: string): string[] {
    const text = this.partialLine + part;
    const end = text.lastIndexOf("\n") + 1;
    this.partialLine = text.slice(end);
    return parseEngineEvents(text.slice(0, end))
      .flatMap((event) => [...this.messagesOf(event), ...this.track(event)])
      .filter((message) => !this.reported.has(message) && this.reported.add(message));
  }

  /** `up: step 7 of 28, 95 s`. Steps can run at once, so it counts those that have ended. */
  headline(seconds: number): string {
    const ended = this.done.size + this.failed.size;
    const step = `step ${ended + 1} of ${this.steps.size}`;
    if (this.isCancelled) return this.summary("cancelling", seconds);
    return this.summary(ended < this.steps.size ? step : "recording the result", seconds);
  }

  /** `up: 28 of 28 steps done, 292 s`. */
  lastLine(seconds: number, hasSucceeded = false): string {
    const done = `${this.done.size} of ${plural(this.steps.size, "step")} done`;
    const idle = hasSucceeded ? "nothing to change" : "no step";
    return this.summary(this.steps.size === 0 ? idle : done, seconds);
  }

  /** What happens now. Steps that say what they wait for come first. */
  activities(): string[] {
    const isSilent = ({ status }: Activity): number => Number(status === undefined);
    const all = [...this.running]
      .sort(([, a], [, b]) => isSilent(a) - isSilent(b))
      .map(([urn, { doing, status }]) => `${stepLabel(urn)}: ${status ?? doing}`);
    if (this.programStatus !== "") all.unshift(`evaluating: ${this.programStatus}`);
    // Between the refresh and the first step, the program runs.
    const isStarting = all.length + this.done.size + this.failed.size === 0;
    if (isStarting && this.shown.command !== "destroy") all.push("reading the site");
    return capList(MAX_RESOURCES, all).map((line) => `  ${line}`);
  }

  private summary(state: string, seconds: number): string {
    const failed = this.failed.size === 0 ? "" : `, ${this.failed.size} failed`;
    return `${this.shown.command ?? "up"}: ${state}${failed}, ${seconds} s`;
  }

  /** Returns the line of a step that the event finishes, if steps are listed. */
  private track(event: EngineEvent): string[] {
    if (event.summaryEvent !== undefined) this.isComplete = event.sequence === this.events;
    this.events += 1;
    if (isCancellationEvent(event)) this.isCancelled = true;
    const { diagnosticEvent: status, resourcePreEvent: begun, resOpFailedEvent: failed } = event;
    if (status?.ephemeral === true) this.noteStatus(status.urn, this.redact(plain(status.message)));
    const step = (begun ?? failed ?? event.resOutputsEvent)?.metadata;
    if (step === undefined) return [];
    const { urn, op } = step;
    this.programStatus = "";
    if (!countsAsProgressStep(urn)) return [];
    if (NO_CHANGE_OPS.includes(op)) {
      // The preview could not know that it stays the same.
      if (!this.done.has(urn)) this.steps.delete(urn);
      return [];
    }
    const { doing, done } = progressStepVerbs(urn, op);
    if (begun !== undefined) this.running.set(urn, { doing });
    else this.running.delete(urn);
    if (op === "refresh" && failed === undefined) return [];
    if (failed !== undefined && this.isCancelled) return [];
    this.steps.add(urn);
    this.begun.add(urn);
    if (begun !== undefined) return [];
    (failed === undefined ? this.done : this.failed).add(urn);
    const number = this.done.size + this.failed.size;
    const result = failed === undefined ? done : "failed";
    return this.listsSteps
      ? [`step ${number} of ${this.steps.size}: ${stepLabel(urn)}: ${result}`]
      : [];
  }

  private noteStatus(urn: string, status: string): void {
    const activity = this.running.get(urn);
    if (activity !== undefined) activity.status = status;
    else if (urn !== "" && isStackUrn(urn)) this.programStatus = status;
  }

  private messagesOf(event: EngineEvent): string[] {
    if (event.diagnosticEvent?.severity === "debug") return [];
    // For example, the engine's answer to Ctrl-C.
    if (event.stdoutEvent !== undefined) return [this.redact(plain(event.stdoutEvent.message))];
    return diagnosticsInEvent(event)
      .map((one) => ({ ...one, text: this.redact(one.text) }))
      .filter((one) => one.severity === "error" || this.shown.isKnown?.(one) !== true)
      .filter((one) => !this.isNoise(one))
      .map((one) => this.lineOf(one));
  }

  /** The errors of the whole run after Ctrl-C, and the health of what is about to be destroyed. */
  private isNoise({ urn, severity }: EngineDiagnostic): boolean {
    if (urn === "" || isStackUrn(urn)) return this.isCancelled && severity === "error";
    return this.shown.command === "destroy" && severity === "warning" && !this.begun.has(urn);
  }

  private lineOf({ urn, severity, text }: EngineDiagnostic): string {
    if (urn === "" || isStackUrn(urn)) return severity === "info" ? text : `${severity}: ${text}`;
    const name = urnLabel(urn);
    if (severity === "info") return `${name}: ${withoutName(urn, text)}`;
    if (severity === "warning") return `warning ${name}: ${withoutName(urn, text)}`;
    // `apply` ends with the whole error. The last status can say what a cleanup has left behind.
    const status = this.running.get(urn)?.status;
    const last = status === undefined ? "" : `\n  last status: ${status}`;
    const error = withoutName(urn, stripErrorCount(text));
    if (this.isCancelled) return `interrupted ${name}: ${error}${last}`;
    return `error ${name}: ${summarizeError(error)}${last}`;
  }
}

/** The provider's messages start with the name of their machine, which the line already has. */
function withoutName(urn: string, text: string): string {
  const prefix = `${parseUrn(urn).name}: `;
  return text.startsWith(prefix) ? text.slice(prefix.length) : text;
}
