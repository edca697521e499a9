/**
 * The real Gitea with its real runner, in the operator's namespace: jobs reach the lab's hosts and
 * nothing else. The runner starts the steps as processes of this machine.
 */
import { spawn } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, openSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { stringify } from "yaml";
import { z } from "zod";
import { attempt, run } from "../../support/command";
import { waitFor } from "../../support/progress";
import { builtProgram } from "../install/goModule";
import { ensureAddOn } from "../kubernetes/ensure";
import { inOperator } from "../machines/network";
import { giteaSettings } from "./program";

const RUNNER = {
  module: "giteaRunner",
  package: "gitea.com/gitea/runner",
  binary: "gitea-runner",
  duration: "1 minute on 2 cores",
} as const;

const PORT = 3000;
const USER = "lab";
const PASSWORD = "lab-forge";
/** Gitea and its runner both read it. */
const REGISTRATION = { GITEA_RUNNER_REGISTRATION_TOKEN: "lab-runner".repeat(4) };
/** On a busy machine. */
const READY_SECONDS = 120;

/** The check for updates would call a public address. */
const SETTINGS = `
[repository]
ENABLE_PUSH_CREATE_USER = true
DEFAULT_PUSH_CREATE_PRIVATE = true

[cron.update_checker]
ENABLED = false
`;

export class LabForge {
  /** Only reachable in the operator's namespace. */
  readonly url = `http://127.0.0.1:${PORT}`;
  readonly owner = USER;
  private readonly children: ChildProcess[] = [];

  constructor(private readonly directory: string) {}

  /** Returns when Gitea answers. `jobEnvironment`: the variables that each job inherits. */
  async start(jobEnvironment: NodeJS.ProcessEnv): Promise<void> {
    mkdirSync(this.directory, { recursive: true });
    const program = join(await ensureAddOn("gitea"), "gitea");
    const config = this.write("app.ini", giteaSettings(program, this.directory, PORT) + SETTINGS);
    const gitea = (...words: string[]) => inOperator([program, ...words, "--config", config]);
    await run(gitea("migrate"));
    const account = ["--username", USER, "--password", PASSWORD, "--email", "lab@example.org"];
    await run(gitea("admin", "user", "create", ...account, "--must-change-password=false"));
    this.serve("gitea", gitea("web"), { ...process.env, ...REGISTRATION });
    await waitFor("Gitea", READY_SECONDS, async () => {
      const { code, stderr } = await attempt(this.curl("/api/healthz"));
      return code === 0 ? undefined : `${stderr}${this.logOf("gitea")}`;
    });
    await this.startRunner(jobEnvironment);
  }

  async stop(): Promise<void> {
    // The runner first: it ends its jobs, and reports that to Gitea.
    for (const child of this.children.splice(0).reverse()) {
      if (child.exitCode !== null || child.signalCode !== null) continue;
      const ended = once(child, "exit");
      child.kill("SIGTERM");
      await ended;
    }
  }

  /** The URL of a repository, with the login. A push creates it. */
  remote(repository: string): string {
    return `http://${USER}:${PASSWORD}@127.0.0.1:${PORT}/${USER}/${repository}.git`;
  }

  /** Calls the API of a repository, and returns the answer's text. Throws for an error status. */
  api(method: string, repository: string, path: string, body?: object): Promise<string> {
    const options = ["--user", `${USER}:${PASSWORD}`, "--request", method];
    if (body !== undefined) {
      options.push("--header", "Content-Type: application/json", "--data", JSON.stringify(body));
    }
    return run(this.curl(`/api/v1/repos/${USER}/${repository}${path}`, ...options));
  }

  /** Presses a button on the page of a run. The API has no call for it. */
  async press(button: "cancel" | "rerun", repository: string, runNumber: number): Promise<void> {
    const cookies = this.write("cookies", "");
    const visit = (path: string, ...options: string[]): Promise<string> => {
      // Gitea up to 1.25 requires this cookie's value in each form.
      const token = /_csrf\t(\S+)/.exec(readFileSync(cookies, "utf8"))?.[1] ?? "";
      const session = ["--cookie", cookies, "--cookie-jar", cookies];
      return run(this.curl(path, ...session, "--header", `X-Csrf-Token: ${token}`, ...options));
    };
    await visit("/user/login", "--data", `user_name=${USER}&password=${PASSWORD}`);
    await visit("/user/settings");
    const answer = await visit(
      `/${USER}/${repository}/actions/runs/${runNumber}/${button}`,
      "-XPOST",
    );
    z.object({ errorMessage: z.undefined().optional() }).parse(JSON.parse(answer));
  }

  private async startRunner(env: NodeJS.ProcessEnv): Promise<void> {
    const settings = {
      runner: {
        file: join(this.directory, "registration"),
        // Two jobs can overlap, as they do on a forge with two runners.
        capacity: 2,
        labels: ["ubuntu-latest:host"],
        fetch_interval: "1s",
        fetch_interval_max: "1s",
      },
      // Its server listens on all interfaces, and dials a public address to learn its own.
      cache: { enabled: false },
      host: { workdir_parent: join(this.directory, "jobs") },
    };
    const config = this.write("runner.yaml", stringify(settings));
    const program = await builtProgram(RUNNER);
    const runner = (...words: string[]) => inOperator([program, ...words, "--config", config]);
    const register = runner("register", "--no-interactive", "--instance", this.url);
    await run(register, { cwd: this.directory, env: { ...env, ...REGISTRATION } });
    this.serve("runner", runner("daemon"), env);
  }

  private serve(name: string, [program = "", ...args]: string[], env: NodeJS.ProcessEnv): void {
    const log = openSync(join(this.directory, `${name}.log`), "a");
    const cwd = this.directory;
    this.children.push(spawn(program, args, { cwd, env, stdio: ["ignore", log, log] }));
  }

  private logOf(name: string): string {
    return readFileSync(join(this.directory, `${name}.log`), "utf8");
  }

  private curl(path: string, ...options: string[]): string[] {
    const quiet = ["--silent", "--show-error", "--fail-with-body", "--noproxy", "*"];
    return inOperator(["curl", ...quiet, ...options, `${this.url}${path}`]);
  }

  private write(name: string, text: string): string {
    const file = join(this.directory, name);
    writeFileSync(file, text, { mode: 0o600 });
    return file;
  }
}
