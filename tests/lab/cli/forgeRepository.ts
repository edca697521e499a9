/**
 * A user's repository on the lab's forge. Its workflows are the template's, but for the address of
 * the actions. These are stand-ins: `checkout` clones, and the others do nothing, because the lab
 * has their programs. For the same reason, the step `nix profile install` does nothing.
 */
import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { stringify } from "yaml";
import { z } from "zod";
import { shellWord } from "../../../src/base/shell";
import { LabForge } from "../../../dev/lab/gitea/forge";
import { inOperator } from "../../../dev/lab/machines/network";
import { labEnvironment } from "../../../dev/lab/stack/environment";
import { run } from "../../../dev/support/command";
import { until } from "../lab";
import { UserRepository } from "../userRepository";

const NAME = "site";
export const WORKFLOWS = ".gitea/workflows";
/** For a job on a busy machine, with a wait for the heartbeat of a killed one. */
const JOB_SECONDS = 900;

/** Like actions/checkout with `fetch-depth: 0`: all branches, and no credentials afterwards. */
const CHECKOUT = `git init --quiet
git remote | grep -q origin || git remote add origin "\${GITHUB_SERVER_URL%/}/$GITHUB_REPOSITORY"
git -c http.extraHeader="Authorization: Bearer $TOKEN" fetch --quiet origin
if git show-ref --quiet --verify "refs/remotes/origin/$REF"; then
  git checkout --quiet --force -B "$REF" "origin/$REF"
else
  git checkout --quiet --force "\${REF:-$GITHUB_SHA}"
fi`;

function actionStandIn(name: string): object {
  const env = { REF: "${{ inputs.ref }}", TOKEN: "${{ github.token }}" };
  const step = name === "actions/checkout" ? { run: CHECKOUT, env } : { run: "true" };
  const runs = { using: "composite", steps: [{ shell: "bash", ...step }] };
  return { name, description: "A stand-in", inputs: { ref: { default: "" } }, runs };
}

const runSchema = z.object({
  id: z.number(),
  run_number: z.number(),
  /** FILE@REF. */
  path: z.string(),
  status: z.string(),
  conclusion: z.string().optional(),
});
export type ForgeRun = z.infer<typeof runSchema>;

export class ForgeRepository extends UserRepository {
  readonly forge = new LabForge(join(this.root, "forge"));

  /** Starts the forge, with the actions and an empty branch `main`. Requires the directory. */
  async startForge(): Promise<void> {
    await this.forge.start(await this.jobEnvironment());
    const actions = new Set<string>();
    for (const file of readdirSync(join(this.directory, WORKFLOWS))) {
      const path = join(WORKFLOWS, file);
      const text = this.read(path).replace(/https:\/\/github\.com\/(\S+)/g, (_, action: string) => {
        actions.add(action);
        return `${this.forge.url}/${this.forge.owner}/${action.replace("/", "-")}`;
      });
      this.write(path, text);
    }
    for (const action of actions) await this.publishAction(action);
    await this.git("init", "--quiet", "--initial-branch=main");
    await this.git("remote", "add", "origin", this.forge.remote(NAME));
    await this.git("commit", "--quiet", "--allow-empty", "--message", "The beginning");
    await this.git("push", "--quiet", "origin", "main");
  }

  git(...words: string[]): Promise<string> {
    const identity = ["-c", "user.name=lab", "-c", "user.email=lab@example.org"];
    return run(inOperator(["git", "-C", this.directory, ...identity, ...words]));
  }

  /** Commits all files to the current branch, and pushes it. */
  async push(message: string): Promise<void> {
    await this.git("add", "--all");
    await this.git("commit", "--quiet", "--allow-empty", "--message", message);
    await this.git("push", "--quiet", "origin", "HEAD");
  }

  api(method: string, path: string, body?: object): Promise<string> {
    return this.forge.api(method, NAME, path, body);
  }

  async get<T>(path: string, schema: z.ZodType<T>): Promise<T> {
    return schema.parse(JSON.parse(await this.api("GET", path)));
  }

  press(button: "cancel" | "rerun", { run_number: number }: ForgeRun): Promise<void> {
    return this.forge.press(button, NAME, number);
  }

  /** Returns the run of this workflow that the action starts. */
  async trigger(workflow: string, action: () => Promise<unknown>): Promise<ForgeRun> {
    const newest = async (): Promise<ForgeRun | undefined> => {
      const list = z.object({ workflow_runs: z.array(runSchema) });
      const { workflow_runs: runs } = await this.get("/actions/runs", list);
      return runs.find(({ path }) => path.startsWith(`${workflow}@`));
    };
    const before = await newest();
    await action();
    return until(`a run of ${workflow}`, JOB_SECONDS, async () => {
      const found = await newest();
      return found?.id === before?.id ? undefined : found;
    });
  }

  /** Waits for the end of a run, and returns its log. Throws if it has another conclusion. */
  async ends(forgeRun: ForgeRun, expected: string): Promise<string> {
    const { conclusion } = await until(`the end of ${forgeRun.path}`, JOB_SECONDS, async () => {
      const now = await this.get(`/actions/runs/${forgeRun.id}`, runSchema);
      return now.status === "completed" ? now : undefined;
    });
    const log = await this.logOf(forgeRun);
    if (conclusion === expected) return log;
    throw new Error(`${forgeRun.path}: ${conclusion} instead of ${expected}:\n${log}`);
  }

  /** Empty before a runner has taken the job. */
  async logOf({ id }: ForgeRun): Promise<string> {
    const job = z.object({ id: z.number(), runner_id: z.number().optional() });
    const { jobs } = await this.get(`/actions/runs/${id}/jobs`, z.object({ jobs: z.array(job) }));
    const [only] = jobs;
    return only?.runner_id ? this.api("GET", `/actions/jobs/${only.id}/logs`) : "";
  }

  private async publishAction(action: string): Promise<void> {
    const [name = "", tag = ""] = action.split("@");
    const repository = name.replace("/", "-");
    const directory = join(this.root, "actions", repository);
    mkdirSync(directory, { recursive: true });
    writeFileSync(join(directory, "action.yml"), stringify(actionStandIn(name)));
    const git = (...words: string[]) => this.git("-C", directory, ...words);
    await git("init", "--quiet", "--initial-branch=main");
    await git("add", "--all");
    await git("commit", "--quiet", "--message", name);
    await git("tag", tag);
    await git("push", "--quiet", this.forge.remote(repository), "main", tag);
    await this.forge.api("PATCH", repository, "", { private: false });
  }

  /** That of the lab, without what the settings of the repository must supply. */
  private async jobEnvironment(): Promise<NodeJS.ProcessEnv> {
    const lab = labEnvironment();
    const programs = join(this.root, "programs");
    const home = join(this.root, "home");
    for (const folder of [programs, home]) mkdirSync(folder);
    const nix = shellWord((await run(["sh", "-c", "command -v nix"], { env: lab })).trim());
    const script = `#!/bin/sh\n[ "$1" = profile ] || exec ${nix} "$@"\n`;
    writeFileSync(join(programs, "nix"), script, { mode: 0o755 });
    const inherited = Object.entries(lab).filter(
      ([name]) =>
        !/^(npm_|GITHUB_|PULUMI_BACKEND_URL|PULUMI_CONFIG_PASSPHRASE)|_proxy$/i.test(name),
    );
    return {
      ...Object.fromEntries(inherited),
      PATH: [programs, lab["PATH"]].join(delimiter),
      HOME: home,
      // The installation in the directory has filled this cache.
      npm_config_cache: (await run(["npm", "config", "get", "cache"])).trim(),
      npm_config_offline: "true",
      npm_config_audit: "false",
    };
  }
}
