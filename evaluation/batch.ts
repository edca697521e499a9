/**
 * One `nix eval` of some systems, one after another. Nix traces each system when it is done. The
 * plugin `command` returns output only at the end, so the traces go to a file that is read here.
 */
import { randomUUID } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { z } from "zod";
import { readIfPossible } from "../base/files";
import { messageOf } from "../contract/errors";
import { outputOf } from "../base/process";
import { evaluateBatch, nixMessage, nixValue } from "./nix";
import type { References, Run } from "./nix";
import { parseWarnings } from "./warnings";

/** An entry of the flake's output. */
export interface SystemName {
  kind: "machines" | "hypervisors";
  name: string;
}

export interface EvaluatedSystem extends SystemName {
  /** The entry as Nix printed it. Not validated. */
  value: unknown;
  /** What Nix printed for it. A value that systems share warns only for the first of a batch. */
  warnings: string[];
}

/** What the output has besides its systems. */
export interface Outline {
  version: unknown;
  /** All names that the flake offers. */
  machines: string[];
  hypervisors: string[];
  /** What Nix printed before the first system, such as the warnings of mkSite. */
  warnings: string[];
}

const names = z.array(z.string());
const outline = z.object({ version: z.unknown(), machines: names, hypervisors: names });
const entries = z.record(z.string(), z.unknown()).default({});
const printedOutput = z.object({ version: z.unknown(), machines: entries, hypervisors: entries });

export class Batch {
  /** Undefined until Nix has listed the systems. */
  outline: Outline | undefined;
  /** The systems that are not done, without those that the flake does not offer. */
  pending: SystemName[];
  /** How many systems are done. */
  done = 0;
  isStopped = false;

  private readonly directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-evaluation-"));
  private readonly files = { log: join(this.directory, "log"), pid: join(this.directory, "pid") };
  private readonly marker = randomUUID();
  /** The length of the log up to the end of the last trace that was read. */
  private offset = 0;

  constructor(
    systems: readonly SystemName[],
    private readonly onDone: (system: EvaluatedSystem) => void,
  ) {
    this.pending = [...systems];
  }

  /** Resolves to Nix's message if it fails. That is about `pending[0]` if there is an outline. */
  async evaluate(run: Run, references: References, heapMiB: number): Promise<string | undefined> {
    const apply = selection(this.pending, this.marker);
    try {
      const printed = await evaluateBatch(run, references, { ...this.files, apply, heapMiB }).then(
        (result) => result,
        (error: unknown) => ({ error }),
      );
      const rest = this.readLog();
      if (!("error" in printed)) return this.readOutput(printed.stdout, rest + printed.stderr);
      if (this.isStopped) return undefined;
      // Nix has no message if a signal has ended it.
      return nixMessage(rest.includes("error:") ? rest : `${rest}${messageOf(printed.error)}`);
    } finally {
      rmSync(this.directory, { recursive: true, force: true });
    }
  }

  /** Reports the systems that are done since the last call. Returns the log after the last one. */
  readLog(): string {
    const log = readIfPossible(this.files.log) ?? "";
    const start = `trace: ${this.marker} `;
    for (;;) {
      const from = log.indexOf(start, this.offset);
      const to = from < 0 ? -1 : log.indexOf("\n", from);
      if (to < 0) return log.slice(this.offset);
      const warnings = parseWarnings(log.slice(this.offset, from));
      const value: unknown = JSON.parse(log.slice(from + start.length, to));
      this.offset = to + 1;
      if (this.outline === undefined) this.begin({ ...outline.parse(value), warnings });
      else this.finish(value, warnings);
    }
  }

  /** The resident memory of Nix. 0 if it does not run. */
  async memoryMiB(): Promise<number> {
    const pid = this.pid();
    if (pid === undefined) return 0;
    const kiB =
      process.platform === "linux"
        ? /^VmRSS:\s*(\d+)/m.exec(readIfPossible(`/proc/${pid}/status`) ?? "")?.[1]
        : await outputOf("ps", ["-o", "rss=", "-p", String(pid)]).catch(() => undefined);
    return Number(kiB ?? 0) / 1024;
  }

  /**
   * With SIGKILL, because Nix ignores other signals while it computes. Its store stays valid. After
   * its last system, it ends by itself.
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

  private pid(): number | undefined {
    const text = readIfPossible(this.files.pid) ?? "";
    return /^[1-9]\d*\n$/.test(text) ? Number(text) : undefined;
  }

  private begin(found: Outline): void {
    this.outline = found;
    this.pending = this.pending.filter(({ kind, name }) => found[kind].includes(name));
  }

  private finish(value: unknown, warnings: string[]): void {
    const system = this.pending.shift();
    if (system === undefined) return;
    this.done += 1;
    this.onDone({ ...system, value, warnings });
  }

  /** The standard output has all systems again, for a Nix whose traces do not reach the log. */
  private readOutput(stdout: string, stderr: string): string | undefined {
    if (this.outline !== undefined && this.pending.length === 0) return undefined;
    let output: z.infer<typeof printedOutput>;
    try {
      output = printedOutput.parse(JSON.parse(stdout));
    } catch {
      return "nix eval did not print JSON";
    }
    this.begin({
      version: output.version,
      machines: Object.keys(output.machines),
      hypervisors: Object.keys(output.hypervisors),
      warnings: parseWarnings(stderr),
    });
    for (const { kind, name } of [...this.pending]) this.finish(output[kind][name], []);
    return undefined;
  }
}

/** The function for `--apply`. It traces the outline, and then each system in the given order. */
function selection(systems: readonly SystemName[], marker: string): string {
  return `output: with builtins; let
  report = value: trace "${marker} \${toJSON value}";
  all = { inherit (output) machines; hypervisors = output.hypervisors or { }; };
  version = output.version or null;
  wanted = ${nixValue(systems.map(({ kind, name }) => ({ kind, name })))};
  add = done: { kind, name }: let value = all.\${kind}.\${name}; in
    report value (done // { \${kind} = done.\${kind} // { \${name} = value; }; });
in report (mapAttrs (_: attrNames) all // { inherit version; })
  (foldl' add { inherit version; machines = { }; hypervisors = { }; }
    (filter ({ kind, name }: all.\${kind} ? \${name}) wanted))`;
}
