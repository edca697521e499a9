/**
 * One `nix eval` of some systems, one after another. Nix traces each system when it is done. The
 * plugin `command` returns output only at the end, so the traces go to a file that is read here.
 * The first trace is the outline, which lists the systems that the flake offers.
 */
import { randomUUID } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { z } from "zod";
import { tryReadFile } from "../base/files";
import { errorText } from "../contract/errors";
import { outputOf } from "../base/process";
import { NixLogReader } from "./log";
import { runNixEval, trimNixError, toNixExpression } from "./nix";
import type { NixFlakeRefs, RunShell } from "./nix";
import { NixReadCollector } from "./reads";
import type { RecordedReads } from "./reads";
import { parseNixWarnings, sharedNixWarnings } from "./warnings";

/** An entry of the flake's output. */
export interface NixosSystemName {
  kind: "machines" | "hypervisors";
  name: string;
}

/** A system or the outline, as Nix has computed it. */
export interface NixEvalResult {
  /** Not validated. */
  value: unknown;
  /** What Nix printed for it. */
  warnings: string[];
  /** Those of earlier systems. A value that systems share warns only for the first of a batch. */
  inheritedWarnings: string[];
  /** Undefined without the recorder. Such a result is not cached. */
  recording: RecordedReads | undefined;
}

export type EvaluatedSystem = NixosSystemName & NixEvalResult;

const names = z.array(z.string());
/** The version of the output, and the names of all systems that the flake offers. */
export const flakeOutlineSchema = z.object({
  version: z.unknown(),
  machines: names,
  hypervisors: names,
});
export type FlakeOutline = z.infer<typeof flakeOutlineSchema>;
const entries = z.record(z.string(), z.unknown()).default({});
const printedOutput = z.object({ version: z.unknown(), machines: entries, hypervisors: entries });

/** One process of Nix, with the systems that it has done and those that are pending. */
export class NixEvalBatch {
  /** Undefined until Nix has listed the systems. */
  outline: NixEvalResult | undefined;
  /** The systems that are not done, without those that the flake does not offer. */
  pending: NixosSystemName[];
  /** How many systems are done. */
  done = 0;
  isStopped = false;

  private readonly directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-evaluation-"));
  private readonly files = { log: join(this.directory, "log"), pid: join(this.directory, "pid") };
  private readonly marker = randomUUID();
  private readonly log = new NixLogReader(this.files.log);
  private readonly reads: NixReadCollector;
  /** The messages for the user since the last system was done. */
  private messages = "";
  private readonly inheritedWarnings = new Set<string>();

  /** Prepares the evaluation of these systems. `onDone` receives each as soon as Nix has it. */
  constructor(
    private readonly references: NixFlakeRefs,
    systems: readonly NixosSystemName[],
    private readonly onDone: (system: EvaluatedSystem) => void,
  ) {
    this.pending = [...systems];
    this.reads = new NixReadCollector(references.recordedFile ?? "flake.nix");
  }

  /**
   * Runs Nix until it ends or is stopped. Resolves to its error message if it fails. The error is
   * about `pending[0]`, or about the flake itself if there is no outline.
   */
  async evaluate(run: RunShell, heapMiB: number): Promise<string | undefined> {
    const { references } = this;
    const apply = selection(this.pending, this.marker);
    try {
      const printed = await runNixEval(run, references, { ...this.files, apply, heapMiB }).catch(
        (error: unknown) => ({ error }),
      );
      const rest = this.readLog();
      if (this.isAmbiguous) return "its output joins several calls of mkSite";
      if (!("error" in printed)) return this.readOutput(printed.stdout);
      if (this.isStopped) return undefined;
      // Nix has no message if a signal has ended it.
      return trimNixError(rest.includes("error:") ? rest : `${rest}${errorText(printed.error)}`);
    } finally {
      rmSync(this.directory, { recursive: true, force: true });
    }
  }

  /** Whether the recorder may have taken the systems from the wrong call of mkSite. */
  get isAmbiguous(): boolean {
    return this.reads.siteCalls > 1;
  }

  /**
   * Processes Nix's new messages, and reports the systems that are done. Returns the messages for
   * the user since the last system, which contain the error if Nix has failed.
   */
  readLog(): string {
    const start = `trace: ${this.marker} `;
    for (const { text, isVerbose } of this.log.next()) {
      if (this.isAmbiguous) break;
      if (text.startsWith(start)) {
        const value: unknown = JSON.parse(text.slice(start.length));
        if (this.outline === undefined) this.begin(value);
        else this.finish(value);
      } else if (!this.reads.accept(text) && !isVerbose) {
        this.messages += `${text}\n`;
      }
    }
    return this.messages;
  }

  /** Measures the resident memory of Nix, so that the caller can limit it. 0 if it has ended. */
  async memoryMiB(): Promise<number> {
    const pid = this.pid();
    if (pid === undefined) return 0;
    const kiB =
      process.platform === "linux"
        ? /^VmRSS:\s*(\d+)/m.exec(tryReadFile(`/proc/${pid}/status`) ?? "")?.[1]
        : await outputOf("ps", ["-o", "rss=", "-p", String(pid)]).catch(() => undefined);
    return Number(kiB ?? 0) / 1024;
  }

  /**
   * Ends Nix early, to free its memory or after a failure. It takes SIGKILL, because Nix ignores
   * other signals while it computes. The store stays valid. Does nothing after the last system.
   */
  stop(): void {
    const pid = this.pid();
    if (pid === undefined || this.isStopped || this.pending.length === 0) return;
    try {
      this.isStopped = process.kill(pid, "SIGKILL");
    } catch {
      // It has just ended.
    }
  }

  /** Reads the process ID of Nix from the file that its shell writes. Undefined until then. */
  private pid(): number | undefined {
    const text = tryReadFile(this.files.pid) ?? "";
    return /^[1-9]\d*\n$/.test(text) ? Number(text) : undefined;
  }

  /** Takes the outline, and drops the pending systems that it does not list. */
  private begin(value: unknown): void {
    const offered = flakeOutlineSchema.parse(value);
    this.outline = this.collect(offered);
    this.pending = this.pending.filter(({ kind, name }) => offered[kind].includes(name));
  }

  /** Reports the first pending system as done, with this value. */
  private finish(value: unknown): void {
    const system = this.pending.shift();
    if (system === undefined) return;
    const evaluated = this.collect(value);
    for (const text of sharedNixWarnings(evaluated)) this.inheritedWarnings.add(text);
    this.done += 1;
    this.onDone({ kind: system.kind, name: system.name, ...evaluated });
  }

  /** Adds to a value the warnings and the reads that Nix has printed for it. */
  private collect(value: unknown): NixEvalResult {
    const warnings = parseNixWarnings(this.messages);
    this.messages = "";
    const inheritedWarnings = [...this.inheritedWarnings];
    const recording = this.references.recordedFile === undefined ? undefined : this.reads.finish();
    return { value, warnings, inheritedWarnings, recording };
  }

  /**
   * Takes the systems from the standard output if the log lacked their traces, as with an unknown
   * version of Nix. Their reads are then unknown too. Returns a message if the output is not JSON.
   */
  private readOutput(stdout: string): string | undefined {
    if (this.outline !== undefined && this.pending.length === 0) return undefined;
    let output: z.infer<typeof printedOutput>;
    try {
      output = printedOutput.parse(JSON.parse(stdout));
    } catch {
      return "nix eval did not print JSON";
    }
    this.reads.add("all", "", false);
    this.begin({
      version: output.version,
      machines: Object.keys(output.machines),
      hypervisors: Object.keys(output.hypervisors),
    });
    for (const { kind, name } of [...this.pending]) this.finish(output[kind][name]);
    return undefined;
  }
}

/**
 * Writes the Nix function for `--apply`, which evaluates only these systems. It traces the outline
 * and then each system after `marker`, so that results arrive while Nix still runs.
 */
function selection(systems: readonly NixosSystemName[], marker: string): string {
  return `output: with builtins; let
  report = value: trace "${marker} \${toJSON value}";
  all = { inherit (output) machines; hypervisors = output.hypervisors or { }; };
  version = output.version or null;
  wanted = ${toNixExpression(systems.map(({ kind, name }) => ({ kind, name })))};
  add = done: { kind, name }: let value = all.\${kind}.\${name}; in
    report value (done // { \${kind} = done.\${kind} // { \${name} = value; }; });
in report (mapAttrs (_: attrNames) all // { inherit version; })
  (foldl' add { inherit version; machines = { }; hypervisors = { }; }
    (filter ({ kind, name }: all.\${kind} ? \${name}) wanted))`;
}
