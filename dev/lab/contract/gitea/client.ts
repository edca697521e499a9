/** A user of Gitea: calls the API, and runs Git in a working copy. */
import { chmodSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseBranchHeads } from "../../../../src/clients/git/gitServer";
import type { GitAccount } from "../../../../src/clients/git/gitServer";
import { attempt, run } from "../../../support/command";
import type { CommandResult } from "../../../support/command";
import { same } from "../report";

interface Answer {
  status: number;
  text: string;
}

export class Client {
  constructor(
    readonly url: string,
    readonly account: GitAccount,
  ) {}

  withPassword(password: string): Client {
    return new Client(this.url, { ...this.account, password });
  }

  /** A path of the API, version 1. */
  api(method: string, path: string, body?: object): Promise<Answer> {
    return this.request(method, `/api/v1/${path}`, body);
  }

  async status(method: string, path: string, body?: object): Promise<number> {
    return (await this.api(method, path, body)).status;
  }

  /** Git's list of branches. */
  list(repository: string): Promise<Answer> {
    return this.request("GET", listPath(repository));
  }

  /** Branch -> commit. */
  async heads(repository: string): Promise<Record<string, string>> {
    const { status, text } = await this.list(repository);
    same(status, 200, `HTTP status of the heads of ${repository}`);
    return Object.fromEntries(parseBranchHeads(text));
  }

  /** The URL for Git, with the password. */
  remote(repository: string): string {
    const url = new URL(`${this.url}/${repository}.git`);
    url.username = this.account.user;
    url.password = this.account.password;
    return url.href;
  }

  private async request(method: string, path: string, body?: object): Promise<Answer> {
    const { user, password } = this.account;
    const response = await fetch(`${this.url}${path}`, {
      method,
      headers: {
        Authorization: `Basic ${Buffer.from(`${user}:${password}`).toString("base64")}`,
        "Content-Type": "application/json",
      },
      ...(body !== undefined && { body: JSON.stringify(body) }),
    });
    return { status: response.status, text: await response.text() };
  }
}

export const listPath = (repository: string): string =>
  `/${repository}.git/info/refs?service=git-upload-pack`;

const IDENTITY = ["-c", "user.name=contract", "-c", "user.email=contract@example.org"];

/** Excludes the Git configuration of this machine. */
const ENVIRONMENT = {
  PATH: process.env["PATH"],
  LC_ALL: "C",
  GIT_CONFIG_GLOBAL: "/dev/null",
  GIT_CONFIG_NOSYSTEM: "1",
  GIT_TERMINAL_PROMPT: "0",
};

export class WorkingCopy {
  private constructor(readonly path: string) {}

  static async create(path: string): Promise<WorkingCopy> {
    mkdirSync(path, { recursive: true });
    const made = new WorkingCopy(path);
    await made.git("init", "--quiet", "--template=", "--initial-branch=main");
    return made;
  }

  static async clone(remote: string, path: string): Promise<WorkingCopy> {
    await run(["git", "clone", "--quiet", "--template=", remote, path], { env: ENVIRONMENT });
    return new WorkingCopy(path);
  }

  /** Throws if the command fails. */
  async git(...words: string[]): Promise<string> {
    return (await run(["git", ...IDENTITY, ...words], this.options)).trim();
  }

  /** Returns the new commit. */
  async commit(text: string): Promise<string> {
    writeFileSync(join(this.path, "file"), text);
    await this.git("add", "--all");
    await this.git("commit", "--quiet", "--message", "a commit");
    return this.git("rev-parse", "HEAD");
  }

  /** A refused push is a result too. */
  push(remote: string, branch = "main"): Promise<CommandResult> {
    return attempt(["git", "push", "--quiet", remote, `HEAD:refs/heads/${branch}`], this.options);
  }

  /** Runs a shell command after Git has read the branches and before it pushes. */
  beforePush(command: string): void {
    const hooks = join(this.path, ".git", "hooks");
    mkdirSync(hooks);
    const file = join(hooks, "pre-push");
    // githooks(5): a hook that works in another repository must forget its own one.
    writeFileSync(file, `#!/bin/sh\nunset $(git rev-parse --local-env-vars)\n${command}\n`);
    chmodSync(file, 0o755);
  }

  private get options() {
    return { cwd: this.path, env: ENVIRONMENT };
  }
}

/** Throws unless the command has succeeded. */
export function succeeded({ code, stderr }: CommandResult): void {
  if (code !== 0) throw new Error(`exit code ${code}: ${stderr}`);
}
