/** Flux, Gitea and a GitOps tree in a cluster of the lab, without the provider. */
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { cpSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execute, lab, ok, start } from "./lab";
import { terminate } from "./kill";
import { FLUX_NAMESPACE, FLUX_SYNC } from "../../src/gitops/tree/pulumiObjects";

const GITEA_PORT = 3000;
const LOCAL_PORT = 13_000;
const USER = "gitops";
/** Of the administrator. No file of a test has it, so that tests can search it. */
export const PASSWORD = `lab-${randomBytes(12).toString("hex")}`;

/** Applies manifests as administrator, on a controller. */
export async function apply(controller: string, manifests: string): Promise<void> {
  const command = "k0s kubectl apply --server-side --force-conflicts -f - >/dev/null";
  await ok(lab(["ssh", controller, command], manifests));
}

/** Gitea through the API server. */
export interface Gitea {
  url: string;
  /** Runs git or curl as the administrator. The password is in a file, not in the arguments. */
  run: (...words: string[]) => Promise<string>;
}

export async function withGitea(
  work: (gitea: Gitea) => Promise<void>,
  { namespace, username, password } = { namespace: "gitea", username: USER, password: PASSWORD },
): Promise<void> {
  const home = mkdtempSync(join(tmpdir(), "pulumi-microvm-canary-"));
  const login = `machine 127.0.0.1 login ${username} password ${password}\n`;
  writeFileSync(join(home, ".netrc"), login, { mode: 0o600 });
  const words = ["-n", namespace, "port-forward", "deploy/gitea", `${LOCAL_PORT}:${GITEA_PORT}`];
  const forward = start(["exec", "kubectl", ...words], "", 0);
  await forward.printed(/Forwarding from 127\.0\.0\.1/);
  try {
    await work({
      url: `http://127.0.0.1:${LOCAL_PORT}`,
      run: (...words) => execute("env", `HOME=${home}`, ...words),
    });
  } finally {
    rmSync(home, { recursive: true });
    await terminate(forward);
  }
}

export async function createRepository({ url, run }: Gitea, repository: string): Promise<void> {
  const [owner = "", name = ""] = repository.split("/");
  const post = (path: string, body: object): Promise<unknown> =>
    run("curl", "--netrc", "--silent", "--json", JSON.stringify(body), `${url}/api/v1/${path}`);
  // It may exist.
  await post("orgs", { username: owner });
  await post(`orgs/${owner}/repos`, { name, default_branch: "main" });
}

/** A repository on this machine whose commits go to Gitea. */
export class PushedRepository {
  readonly directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-pushed-"));

  constructor(private readonly name: string) {
    this.git("init", "--quiet", "--initial-branch=main");
  }

  private git(...words: string[]): string {
    const identity = ["-c", "user.name=lab", "-c", "user.email=lab@example.org"];
    const all = ["-C", this.directory, ...identity, ...words];
    return execFileSync("git", all, { encoding: "utf8", stdio: "pipe" }).trim();
  }

  /** The new commit. */
  async push({ url, run }: Gitea, message: string): Promise<string> {
    this.git("add", "--all");
    this.git("commit", "--quiet", "--allow-empty", "--message", message);
    const remote = `${url}/${this.name}.git`;
    await run("git", "-C", this.directory, "push", "--quiet", remote, "HEAD:refs/heads/main");
    return this.git("rev-parse", "HEAD");
  }

  /** Replaces all files. */
  fill(source: string): void {
    for (const name of readdirSync(this.directory)) {
      if (name !== ".git") rmSync(join(this.directory, name), { recursive: true });
    }
    cpSync(source, this.directory, { recursive: true });
  }

  remove(): void {
    rmSync(this.directory, { recursive: true, force: true });
  }
}

/** A GitRepository for a repository in Gitea, and its credentials. */
export function gitRepository(repository: string): object[] {
  const metadata = { name: FLUX_SYNC, namespace: FLUX_NAMESPACE };
  return [
    {
      apiVersion: "v1",
      kind: "Secret",
      metadata,
      stringData: { username: USER, password: PASSWORD },
    },
    {
      apiVersion: "source.toolkit.fluxcd.io/v1",
      kind: "GitRepository",
      metadata,
      spec: {
        interval: "10s",
        url: `http://gitea-http.gitea.svc.cluster.local:${GITEA_PORT}/${repository}.git`,
        ref: { branch: "main" },
        secretRef: { name: FLUX_SYNC },
      },
    },
  ];
}
