/**
 * Runs the shell steps of a workflow of the template as GitHub's runner does, which the lab does
 * not have. The scenario `cli/workflows` has the real runner of Gitea, which evaluates conditions.
 */
import { parse } from "yaml";
import { z } from "zod";
import { startProgram } from "../src/base/process";
import type { StartedProgram } from "../src/base/process";
import { pause } from "../src/base/wait";
import { read } from "./documents";

const variables = z.record(z.string(), z.string()).default({});
const text = z.string().optional();
const step = z.object({ id: text, if: text, run: text, env: variables });
const schema = z.object({
  env: variables,
  jobs: z.record(z.string(), z.object({ steps: z.array(step) })),
});

/** `${{ KEY }}` or `${{ KEY || 'DEFAULT' }}`. */
const EXPRESSION = /\$\{\{ (\S+)(?: \|\| '(.*?)')? \}\}/g;

/** The only condition that a shell step of the template has. */
const AFTER_INSTALL = "always() && steps.install.outcome == 'success'";

/** Ends a step as GitHub's runner does. Only the shell of the step gets the signals. */
async function cancel({ child }: StartedProgram): Promise<void> {
  const exited = new AbortController();
  child.once("exit", () => exited.abort());
  child.kill("SIGINT");
  await pause(7_500, exited.signal);
  child.kill("SIGTERM");
  await pause(2_500, exited.signal);
  child.kill("SIGKILL");
}

interface Runner {
  cwd: string;
  env: NodeJS.ProcessEnv;
  /** A step is cancelled when it prints this text. */
  cancelsAt?: string;
}

/**
 * Returns the result of the job, and what its steps have printed. Actions are left out. `given`:
 * the values of expressions, such as `vars.NAME`.
 */
export async function runWorkflow(
  name: string,
  given: Record<string, string>,
  { cwd, env: ofRunner, cancelsAt }: Runner,
): Promise<{ result: string; log: string }> {
  const workflow = schema.parse(parse(read(`templates/site/.github/workflows/${name}`)));
  const steps = Object.values(workflow.jobs).flatMap((job) => job.steps);
  const context = { ...given };
  let result = "success";
  let log = "";
  for (const { id = "", if: condition, run, env: own } of steps) {
    if (run === undefined) continue;
    if (condition !== undefined && condition !== AFTER_INSTALL) {
      throw new Error(`unknown condition: ${condition}`);
    }
    context[`steps.${id}.outcome`] = "skipped";
    const precondition = condition === undefined ? result : context["steps.install.outcome"];
    if (precondition !== "success") continue;
    const env = { ...ofRunner };
    for (const [variable, value] of Object.entries({ ...workflow.env, ...own })) {
      env[variable] = value.replace(
        EXPRESSION,
        (_, key: string, otherwise?: string) => context[key] ?? otherwise ?? "",
      );
    }
    // The runner passes a file. With -c alone, Bash would replace itself with the last command.
    const started = startProgram("bash", ["-ec", `${run}\nexit`], { cwd, env });
    started.child.stdout?.on("data", (printed: string) => {
      if (cancelsAt !== undefined && printed.includes(cancelsAt)) void cancel(started);
    });
    const { code, stdout, stderr } = await started.finished;
    log += stdout + stderr;
    context[`steps.${id}.outcome`] = code === 0 ? "success" : "failure";
    if (code !== 0) result = "failure";
  }
  return { result, log };
}
