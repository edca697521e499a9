/** Connects the evaluation of the flake to Pulumi's engine. */
import type * as localRun from "@pulumi/command/local/run";
import { explainFullDisk } from "../src/base/fullDisk";
import { InputError } from "../src/contract/errors";
import * as evaluation from "../src/evaluation/evaluate";
import { runDirectly } from "../src/evaluation/nix";
import type { RunShell } from "../src/evaluation/nix";
import type { EvaluationReporter } from "../src/evaluation/report";
import type { SiteModel } from "../src/site/model";
import { finishProgramMessage } from "./sdk/messages";
import { loadPluginSdk } from "./sdk/pluginSdk";
import * as pulumi from "./sdk/pulumi";

/** Rethrows an InputError or a full disk as a RunError, without a stack. Finishes other texts. */
export function rethrowForPulumi(error: unknown): never {
  if (error instanceof InputError) throw new pulumi.RunError(error.message);
  const fullDisk = explainFullDisk(error);
  if (fullDisk !== undefined) throw new pulumi.RunError(fullDisk);
  if (error instanceof Error && error.stack !== undefined) {
    error.stack = finishProgramMessage(error.stack);
    Reflect.set(error, "message", finishProgramMessage(error.message));
  }
  throw error;
}

/** By the plugin `command`, whose errors contain all output. Loaded only when it is needed. */
const runLocally: RunShell = async (command, environment) => {
  const local = loadPluginSdk<typeof localRun>("@pulumi/command/local/run");
  const { stdout, stderr } = await local.run({ command, environment, logging: "none" });
  return { stdout, stderr };
};

/** What the flake builds for the site. Writes site.json to `directory`. Rejects with a RunError. */
export function evaluateForPulumi(
  model: SiteModel,
  directory: string,
  /** @internal */
  run: RunShell = runLocally,
  /** @internal */
  inspect: RunShell = runDirectly,
  /** @internal */
  report?: Pick<EvaluationReporter, "progress" | "note">,
): Promise<evaluation.FlakeOutput> {
  const stack = pulumi.getStackResource();
  const all: EvaluationReporter = {
    progress: (text) =>
      report ? report.progress(text) : void pulumi.log.info(text, stack, undefined, true),
    note: (text) => (report ? report.note(text) : void pulumi.log.info(text)),
    warn: (text) => void pulumi.log.warn(text),
    isPreview: pulumi.isDryRun(),
  };
  return evaluation.evaluateSite(model, directory, run, inspect, all).catch(rethrowForPulumi);
}
