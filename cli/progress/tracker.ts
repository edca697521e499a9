/** The progress of a `pulumi up`, from its event log. Pure. */
import { atMost, plural } from "../../contract/plural";
import { parseUrn } from "../../base/urn";
import { diagnosticsOf, parseEvents, plain } from "../preview/events";
import type { Diagnostic, EngineEvent } from "../preview/events";
import { SILENT } from "../preview/plan";
import { withoutCount } from "../preview/problems";
import { summaryOf } from "../preview/summary";
import { isComponent, isEvaluator, shortName } from "../preview/urn";

const MOST_RESOURCES = 5;

const DOING: Readonly<Record<string, string>> = {
  create: "creating",
  update: "updating",
  delete: "removing",
  import: "importing",
  refresh: "reading",
};

const isStack = (urn: string): boolean => parseUrn(urn).type === "pulumi:pulumi:Stack";

/** What the display says about a run. */
export interface Shown {
  /** Pulumi's command. Default: up. */
  command?: string | undefined;
  /** Whether the plan has shown this message already. Errors always appear. */
  isKnown?: (message: Diagnostic) => boolean;
}

export class Tracker {
  /** URN -> what it does now, oldest first. */
  private readonly running = new Map<string, string>();
  private readonly reported = new Set<string>();
  private programStatus = "";
  private partialLine = "";
  private events = 0;
  private done = 0;
  private failed = 0;
  /** The engine has written its summary, and every event before it was read. */
  isComplete = false;

  constructor(
    private readonly redact: (text: string) => string,
    private readonly shown: Shown = {},
  ) {}

  /** Takes the next part of the log. Returns the new messages that must stay on the screen. */
  read(part: string): string[] {
    const text = this.partialLine + part;
    const end = text.lastIndexOf("\n") + 1;
    this.partialLine = text.slice(end);
    return parseEvents(text.slice(0, end))
      .flatMap((event) => {
        const messages = this.messagesOf(event);
        this.track(event);
        return messages;
      })
      .filter((message) => !this.reported.has(message) && this.reported.add(message));
  }

  headline(seconds: number): string {
    const { command = "up" } = this.shown;
    const failed = this.failed === 0 ? "" : `, ${this.failed} failed`;
    return `pulumi ${command}: ${plural(this.done, "change")} done${failed}, ${seconds} s`;
  }

  /** What happens now. */
  activities(): string[] {
    const all = [...this.running].map(([urn, doing]) => `${shortName(urn)}: ${doing}`);
    if (this.programStatus !== "") all.unshift(this.programStatus);
    return atMost(MOST_RESOURCES, all).map((line) => `  ${line}`);
  }

  private track(event: EngineEvent): void {
    if (event.summaryEvent !== undefined) this.isComplete = event.sequence === this.events;
    this.events += 1;
    const { diagnosticEvent: status, resourcePreEvent: begun, resOpFailedEvent: failed } = event;
    if (status?.ephemeral === true) {
      const text = this.redact(plain(status.message));
      if (isStack(status.urn)) this.programStatus = text;
      else if (this.running.has(status.urn)) this.running.set(status.urn, text);
    }
    const step = (begun ?? failed ?? event.resOutputsEvent)?.metadata;
    if (step === undefined) return;
    const { urn, op } = step;
    this.programStatus = "";
    if (SILENT.includes(op) || isComponent(urn) || isEvaluator(urn)) return;
    if (begun !== undefined) {
      if (!isStack(urn)) this.running.set(urn, DOING[op] ?? op);
      return;
    }
    this.running.delete(urn);
    if (failed !== undefined) this.failed += 1;
    else if (op !== "refresh") this.done += 1;
  }

  private messagesOf(event: EngineEvent): string[] {
    if (event.diagnosticEvent?.severity === "debug") return [];
    // For example, the engine's answer to Ctrl-C.
    if (event.stdoutEvent !== undefined) return [this.redact(plain(event.stdoutEvent.message))];
    return diagnosticsOf(event)
      .map((one) => ({ ...one, text: this.redact(one.text) }))
      .filter((one) => one.severity === "error" || this.shown.isKnown?.(one) !== true)
      .map((one) => this.lineOf(one));
  }

  private lineOf({ urn, severity, text }: Diagnostic): string {
    if (urn === "" || isStack(urn)) return severity === "info" ? text : `${severity}: ${text}`;
    const name = shortName(urn);
    if (severity === "info") return `${name}: ${text}`;
    if (severity === "warning") return `warning ${name}: ${text}`;
    // `apply` ends with the whole error. The last status can say what a cleanup has left behind.
    const status = this.running.get(urn);
    const isPlain = status === undefined || Object.values(DOING).includes(status);
    const last = isPlain ? "" : `\n  last status: ${status}`;
    return `error ${name}: ${summaryOf(withoutCount(text))}${last}`;
  }
}
