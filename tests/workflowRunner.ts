/** Runs the shell steps of a workflow of the template, by the rules of GitHub's runner. */
import { parse } from "yaml";
import { z } from "zod";
import { startProgram } from "../base/process";
import type { StartedProgram } from "../base/process";
import { pause } from "../base/wait";
import { read } from "./documents";

const variables = z.record(z.string(), z.string()).default({});
const text = z.string().optional();
const step = z.object({ id: text, if: text, run: text, env: variables });
const schema = z.object({
  env: variables,
  jobs: z.record(z.string(), z.object({ if: text, steps: z.array(step) })),
});

/** The values of expressions, such as `vars.NAME`. */
export type Context = Record<string, string | string[]>;

/** Knows only what the template uses. */
function holds(condition: string, context: Context): boolean {
  const valueOf = (word: string) => /^'(.*)'$/.exec(word)?.[1] ?? context[word] ?? "";
  return condition.split(" && ").every((term) => {
    if (term === "always()") return true;
    const [, list, item = ""] = /^contains\((\S+), '(.*)'\)$/.exec(term) ?? [];
    if (list !== undefined) return valueOf(list).includes(item);
    const [, left = "", operator, right = ""] = /^(\S+) ([=!]=) (\S+)$/.exec(term) ?? [];
    if (operator === undefined) throw new Error(`unknown expression: ${term}`);
    return (valueOf(left) === valueOf(right)) === (operator === "==");
  });
}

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

/** Returns the result of the job, and what its steps have printed. Actions are left out. */
export async function runWorkflow(
  path: string,
  given: Context,
  { cwd, env: ofRunner, cancelsAt }: Runner,
): Promise<{ result: string; log: string }> {
  const workflow = schema.parse(parse(read(`templates/site/${path}`)));
  const [job] = Object.values(workflow.jobs);
  const context = { ...given };
  if (!job || !holds(job.if ?? "always()", context)) return { result: "skipped", log: "" };
  let [result, log] = ["success", ""];
  for (const { id = "", if: condition, run, env: own } of job.steps) {
    context[`steps.${id}.outcome`] = "skipped";
    const isReached = result === "success" || condition?.includes("always()") === true;
    if (run === undefined || !isReached || !holds(condition ?? "always()", context)) continue;
    const env = { ...ofRunner };
    for (const [name, value] of Object.entries({ ...workflow.env, ...own })) {
      env[name] = value.replace(/\$\{\{ (\S+) \}\}/g, (_, key: string) =>
        String(context[key] ?? ""),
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

/** The pull request 17, from a branch of the repository and with the label. */
export const LABELLED: Context = {
  "github.repository": "me/site",
  "github.run_number": "42",
  "github.token": "token",
  "github.event.pull_request.number": "17",
  "github.event.pull_request.state": "open",
  "github.event.pull_request.head.repo.full_name": "me/site",
  "github.event.pull_request.labels.*.name": ["bug", "cluster"],
  "vars.COPIES_STACK": "dev",
};
