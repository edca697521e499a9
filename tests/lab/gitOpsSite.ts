/** The lab's GitOps tree in a repository, and a Helm repository with charts, for sites. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { checkout } from "../../dev/lab/paths";
import { terminate } from "./kill";
import { STACK, execute, lab, ok, start } from "./lab";
import type { Started } from "./lab";

const PORT = 18_879;

export class LabGitOps {
  readonly directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-gitops-"));
  readonly tree = join(this.directory, "gitops");
  private server: Started | undefined;

  /** With the lab's tree as its first commit. */
  async makeTree(): Promise<void> {
    await ok(lab(["gitops", this.tree]));
    this.git("init", "--quiet", "--initial-branch=main");
    this.commit("the lab's tree");
  }

  /** Serves the charts of these directories. */
  async serve(...directories: string[]): Promise<void> {
    const charts = join(this.directory, "charts");
    await execute("helm", "package", ...directories, "--destination", charts);
    await execute("helm", "repo", "index", charts);
    const program = join(checkout, "dev", "lab", "standIns", "chartRepository.mjs");
    this.server = start(["exec", "node", program, charts, String(PORT)], "", 0);
    await this.server.printed(/serving/);
  }

  git(...words: string[]): string {
    return gitIn(this.tree, ...words);
  }

  /** All files. Returns the commit. */
  commit(message: string): string {
    this.git("add", "--all");
    this.git("commit", "--quiet", "--message", message);
    return this.git("rev-parse", "HEAD");
  }

  async close(): Promise<void> {
    if (this.server !== undefined) await terminate(this.server);
    rmSync(this.directory, { recursive: true, force: true });
  }
}

export function gitIn(repository: string, ...words: string[]): string {
  const identity = ["-c", "user.name=lab", "-c", "user.email=lab@example.org"];
  const all = ["-C", repository, ...identity, ...words];
  return execFileSync("git", all, { encoding: "utf8", stdio: "pipe" }).trim();
}

/** A chart as a site states it. */
export const servedChart = (name: string, version: string): object => ({
  repository: `http://127.0.0.1:${PORT}`,
  name,
  version,
});

export const GITEA_CHART = join(checkout, "dev", "lab", "gitops", "charts", "gitea");

export const giteaChart = (): object => labChart("gitea");

/** A chart of the lab's tree, as `serve` offers it. */
export function labChart(name: string): object {
  const text = readFileSync(join(GITEA_CHART, "..", name, "Chart.yaml"), "utf8");
  return servedChart(name, /^version: *(\S+)/m.exec(text)?.[1] ?? "");
}

/** In the configuration of the stack, by standard input. `path`: `clusterSecrets.NAME`. */
export async function setSecret(path: string, value: string): Promise<void> {
  const set = ["exec", "pulumi", "config", "set", "--secret", "--path", path, STACK];
  await ok(lab(set, value));
}
