/** The variables of a workflow. GitHub, Gitea and Forgejo Actions set the same names. */
import { setTimeout as sleep } from "node:timers/promises";
import { z } from "zod";
import { readJson } from "../../base/files";
import { failUsage } from "../terminal/errors";
import type { Terminal } from "../terminal/terminal";
import { Forge } from "./api";

const eventSchema = z.object({
  pull_request: z.object({ number: z.number(), head: z.object({ sha: z.string() }) }).optional(),
});

export interface CiWorkflowRun {
  /** For a pull request, the head of its branch, not the merge that is checked out. */
  commit: string;
  jobUrl: string;
  /** Where a summary of the job is appended. */
  summaryFile: string | undefined;
  pullRequest: number | undefined;
}

const setting = (env: NodeJS.ProcessEnv, name: string): string => env[name] ?? "";

/** Reads the commit and the pull request of this job. Outside a workflow, the fields are empty. */
export function readCiWorkflowRun(env: NodeJS.ProcessEnv): CiWorkflowRun {
  const pull = eventSchema.safeParse(readJson(setting(env, "GITHUB_EVENT_PATH"))).data
    ?.pull_request;
  return {
    commit: pull?.head.sha ?? setting(env, "GITHUB_SHA"),
    jobUrl: jobUrl(env),
    summaryFile: env["GITHUB_STEP_SUMMARY"] || undefined,
    pullRequest: pull?.number,
  };
}

/**
 * The branch of a repeated run, which checks out its old commit again. Some runners of Gitea do not
 * set the number of the attempt. Their runs count as first runs.
 */
export function pushOfRepeatedCiRun(
  env: NodeJS.ProcessEnv,
): { branch: string; commit: string } | undefined {
  const [, branch] = /^refs\/heads\/(.+)$/.exec(setting(env, "GITHUB_REF")) ?? [];
  const isFirst = ["", "1"].includes(setting(env, "GITHUB_RUN_ATTEMPT"));
  if (branch === undefined || isFirst) return undefined;
  return { branch, commit: setting(env, "GITHUB_SHA") };
}

function jobUrl(env: NodeJS.ProcessEnv): string {
  const server = setting(env, "GITHUB_SERVER_URL");
  const repository = setting(env, "GITHUB_REPOSITORY");
  // Gitea and Forgejo address a run by its number in the repository. Gitea 1.26 first tries the
  // number as an ID, unless the link has `by_index`. The others ignore that parameter.
  const query = isGitea(env) ? "?by_index=1" : "";
  const run = setting(env, isGitea(env) ? "GITHUB_RUN_NUMBER" : "GITHUB_RUN_ID");
  return [server, repository, run].includes("")
    ? ""
    : `${server}/${repository}/actions/runs/${run}${query}`;
}

const isGitea = (env: NodeJS.ProcessEnv): boolean =>
  setting(env, "GITEA_ACTIONS") === "true" || setting(env, "FORGEJO_ACTIONS") === "true";

/** The number of this run of Gitea or Forgejo Actions. Throws elsewhere. */
export function giteaRunNumber(env: NodeJS.ProcessEnv): number {
  const number = setting(env, "GITHUB_RUN_NUMBER");
  if (isGitea(env) && /^\d+$/.test(number)) return Number(number);
  return failUsage(
    "this is not a job of Gitea or Forgejo Actions",
    "On GitHub, give the workflows the same `concurrency` group instead.",
  );
}

/** The API of the forge, with the workflow's token. `account`: whose comments are read. */
export function openForge(
  env: NodeJS.ProcessEnv,
  account: string | undefined,
  terminal: Pick<Terminal, "note">,
): Forge {
  const required = (name: string, how: string): string =>
    setting(env, name) || failUsage(`${name} is not set`, how);
  return new Forge({
    apiUrl: required("GITHUB_API_URL", "Workflows set it. Elsewhere: https://api.github.com"),
    repository: required("GITHUB_REPOSITORY", "Workflows set it. Elsewhere: OWNER/NAME"),
    token: required(
      "GITHUB_TOKEN",
      "In the workflow's step: env: GITHUB_TOKEN: ${{ github.token }}",
    ),
    account,
    fallbackAccount: defaultAccount(env),
    wait: (seconds, why) => {
      terminal.note(`${why}; waiting ${seconds} s`);
      return sleep(seconds * 1000);
    },
  });
}

function defaultAccount(env: NodeJS.ProcessEnv): string {
  if (setting(env, "FORGEJO_ACTIONS") === "true") return "forgejo-actions";
  return isGitea(env) ? "gitea-actions" : "github-actions[bot]";
}
