/** Runs `git` without the user's configuration, hooks and credential helpers. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { isAbortError, runProgram } from "../../base/process";
import type { Finished } from "../../base/process";
import { ProviderError, errorText } from "../../base/errors";
import type { Call } from "../host/operation";
import { printable } from "../../base/printable";
import { Wait } from "../../base/wait";
import type { GitAccount } from "./gitServer";

const LAST_LINES = 20;

/** Settings that every command gets on its command line. */
const SETTINGS = {
  "core.hooksPath": "/dev/null",
  "credential.helper": "",
  "gc.auto": "0",
  "maintenance.auto": "false",
  "http.proxy": "",
  "http.followRedirects": "false",
  "advice.detachedHead": "false",
} as const;

/** Runs Git with the private `directory` as its home, and `account` as its login. */
export class IsolatedGit {
  constructor(
    private readonly directory: string,
    account: GitAccount,
  ) {
    // With a prompt instead, Git would first send each request without the login.
    const login = Buffer.from(`${account.user}:${account.password}`).toString("base64");
    const config = `[http]\nextraHeader = "Authorization: Basic ${login}"\n`;
    writeFileSync(join(directory, "config"), config, { mode: 0o600 });
  }

  /**
   * Rejects if git cannot run or was stopped. A failure of git itself is a result. Its `stderr` has
   * only the last lines, safe for a terminal.
   */
  async run(call: Call, doing: string, args: readonly string[]): Promise<Finished> {
    const settings = Object.entries(SETTINGS).flatMap(([key, value]) => ["-c", `${key}=${value}`]);
    const wait = new Wait(doing, call);
    const options = { cwd: this.directory, env: this.environment(), signal: wait.signal };
    try {
      const finished = await runProgram("git", [...settings, ...args], options);
      return { ...finished, stderr: lastLines(finished.stderr) };
    } catch (error) {
      throw isAbortError(error) ? wait.over() : cannotRun(doing, error);
    }
  }

  /** Like `run`, but also rejects if git fails. */
  async require(call: Call, doing: string, args: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await this.run(call, doing, args);
    if (code === 0) return stdout;
    throw new ProviderError("operation", `${doing}: git ended with code ${code}:\n${stderr}`);
  }

  private environment(): Record<string, string> {
    return {
      PATH: process.env["PATH"] ?? "",
      HOME: this.directory,
      LC_ALL: "C",
      GIT_CONFIG_NOSYSTEM: "1",
      GIT_CONFIG_GLOBAL: join(this.directory, "config"),
      GIT_TERMINAL_PROMPT: "0",
      GIT_NO_REPLACE_OBJECTS: "1",
      NO_PROXY: "*",
    };
  }
}

function cannotRun(doing: string, error: unknown): ProviderError {
  return new ProviderError(
    "operation",
    `${doing}: cannot run git: ${errorText(error)}`,
    "Install Git on this machine.",
  );
}

function lastLines(text: string): string {
  return text
    .trimEnd()
    .split(/[\n\r]+/)
    .slice(-LAST_LINES)
    .map(printable)
    .join("\n");
}
