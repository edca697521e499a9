/** The figures of the benchmark `evaluation`. Pure. */
import { z } from "zod";
import { usage, type Usage } from "./usage";

/** `evaluations`: how many times `nix eval` was started. */
export const pass = usage.extend({ evaluations: z.number() });
export type Pass = z.infer<typeof pass>;

export interface Measured {
  systems: number;
  cores: number;
  /** Passes that evaluate. `editNotCommitted` and `editCommitted` edit one VM in the site file. */
  passes: Record<string, Pass> & Record<"cold" | "editNotCommitted" | "editCommitted", Pass>;
  /** Passes that must not evaluate. */
  cached: Record<string, Pass>;
  /** A plain `nix eval` of the edited VM. */
  oneSystem: Usage;
  /** One plain `nix eval` of a part of the systems, which share no packages. */
  plain: Usage & { systems: number };
}

export type Flakes = Record<"template" | "usual", Measured>;

const rounded = (value: number): number => Math.round(value * 100) / 100;

export function evaluationFiguresOf({ template, usual }: Flakes) {
  return { evaluation: { ...figuresOf(template), usual: figuresOf(usual) } };
}

function figuresOf(measured: Measured) {
  const { systems, passes, cached, oneSystem, plain } = measured;
  const edits = [passes.editNotCommitted, passes.editCommitted];
  const editSeconds = Math.max(...edits.map((one) => one.processorSeconds));
  const scaledSeconds = (plain.processorSeconds * systems) / plain.systems;
  const all = [...Object.values(passes), ...Object.values(cached)];
  const note = `measured on ${plain.systems} systems, and scaled to ${systems}`;
  return {
    ...measured,
    /** Of the slower edit of the site file. */
    oneEditToOneSystem: rounded(editSeconds / oneSystem.processorSeconds),
    coldToPlain: rounded(passes.cold.processorSeconds / scaledSeconds),
    slowestToPlain: rounded(Math.max(...all.map((one) => one.processorSeconds)) / scaledSeconds),
    peakMiB: Math.max(...all.map((one) => one.peakMiB)),
    coresUsed: rounded(passes.cold.processorSeconds / passes.cold.wallSeconds),
    needlessEvaluations: Object.values(cached).reduce((sum, one) => sum + one.evaluations, 0),
    plain: { ...plain, scaledSeconds: rounded(scaledSeconds), note },
  };
}

export function evaluationTable({ evaluation }: ReturnType<typeof evaluationFiguresOf>): string {
  return `the template\n\n${tableOf(evaluation)}\na usual flake\n\n${tableOf(evaluation.usual)}`;
}

function tableOf(evaluation: ReturnType<typeof figuresOf>): string {
  const { passes, cached, oneSystem, plain } = evaluation;
  const row = (name: string, one: Usage & { evaluations?: number }): string =>
    `| ${name} | ${one.processorSeconds.toFixed(1)} | ${one.wallSeconds.toFixed(1)} | ` +
    `${one.peakMiB} | ${one.evaluations ?? 1} |`;
  return [
    "| case | processor seconds | wall seconds | peak MiB | runs of nix eval |",
    "| --- | --- | --- | --- | --- |",
    ...Object.entries({ ...passes, ...cached }).map(([name, one]) => row(name, one)),
    row("plain, 1 system", oneSystem),
    row(`plain, ${plain.systems} systems`, plain),
    "",
    `one edit / one system: ${evaluation.oneEditToOneSystem}`,
    `cold / plain: ${evaluation.coldToPlain} (plain is ${plain.note})`,
    `slowest pass / plain: ${evaluation.slowestToPlain}`,
    `needless evaluations: ${evaluation.needlessEvaluations}`,
    "",
  ].join("\n");
}
