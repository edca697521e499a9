/** A user's repository, a Git server, and a cluster that forwards to it, for tests. */
import { execFileSync } from "node:child_process";
import { appendFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { Duplex } from "node:stream";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { GiteaStandIn } from "../../../../dev/lab/gitea/server";
import type { HttpAnswer, KubeApiRequest } from "../../../../src/clients/kube/connection";
import { KubeRestClient } from "../../../../src/clients/kube/objectClient";
import type { ObjectApi } from "../../../../src/clients/kube/objectClient";
import type { PodPort } from "../../../../src/clients/kube/portForward";
import { parseKubeApiError } from "../../../../src/clients/kube/failure";
import { DRAINED } from "../../../../src/clients/k0s/observed";
import { ProviderError } from "../../../../src/base/errors";
import type { ErrorReason } from "../../../../src/base/errors";
import {
  ROOT_KUSTOMIZATION_PATH,
  gitRepositoryPath,
} from "../../../../src/clients/flux/fluxObjects";
import type { Context } from "../../../../src/provider/lifecycle/resource";
import type { Limits } from "../../../../src/base/wait";
import type { EngineLog } from "../../../../src/base/log";
import { contextOf } from "../../provider/context";

const ROOT_SOURCE = gitRepositoryPath("flux-system", "flux-system");

export const USER = "gitops";
export const PASSWORD = "hunter2-canary";

/** Without the last setting, each commit would start a second process. */
const CONFIG = "[user]\nname = A\nemail = a@example.org\n[maintenance]\nauto = false\n";

/** A repository of a user, with a configuration that must not matter. */
export class UserRepository {
  readonly path: string;

  constructor(directory: string) {
    this.path = join(directory, "user");
    mkdirSync(this.path, { recursive: true });
    this.git("init", "--quiet", "--initial-branch=main", ".");
    appendFileSync(join(this.path, ".git/config"), CONFIG);
    mkdirSync(join(this.path, "gitops"));
  }

  git(...args: string[]): string {
    const env = { ...process.env, GIT_CONFIG_GLOBAL: "/dev/null" };
    const options = { cwd: this.path, encoding: "utf8", env, stdio: "pipe" } as const;
    return execFileSync("git", args, options).trim();
  }

  /** The new commit. */
  commit(text: string, file = "gitops/a.yaml"): string {
    mkdirSync(join(this.path, file, ".."), { recursive: true });
    writeFileSync(join(this.path, file), `${text}\n`);
    this.git("add", "--all");
    this.git("commit", "--quiet", "--message", text);
    return this.head();
  }

  head(revision = "HEAD"): string {
    return this.git("rev-parse", revision);
  }

  /** The inputs of a GitSeed at the present commit. */
  inputs(more: object = {}) {
    const [commit = "", content = ""] = this.git("rev-parse", "HEAD", "HEAD^{tree}").split("\n");
    return {
      directory: join(this.path, "gitops"),
      commit,
      content,
      branch: "main",
      repository: "platform/cluster",
      namespace: "gitea",
      service: "gitea-http",
      port: 3000,
      user: USER,
      password: PASSWORD,
      ...more,
    };
  }
}

/** As the program writes it. */
const SOURCE = "http://gitea-http.gitea.svc.cluster.local:3000/platform/cluster.git";

const service = {
  spec: { selector: { app: "gitea" }, ports: [{ port: 3000, targetPort: "http" }] },
};

const podNamed = (name: string, isReady: boolean): object => ({
  metadata: { name, labels: { app: "gitea" } },
  spec: {
    containers: [{ ports: [{ name: "http", containerPort: 3001 }] }],
    volumes: [{ emptyDir: {} }, { persistentVolumeClaim: { claimName: "gitea-data" } }],
  },
  status: { conditions: [{ type: "Ready", status: isReady ? "True" : "False" }] },
});

/** The API of a cluster in which the Git server is a pod. */
export class ClusterStandIn {
  readonly config = { name: "production", members: {} };
  readonly requests: string[] = [];
  readonly forwards: PodPort[] = [];
  isReady = true;
  /** An operator has drained the node worker-1. */
  isDrained = false;
  /** The commit that Flux has fetched and applied. Undefined: there is no Flux. */
  applied: string | undefined;
  /** The URL that Flux reads from. Undefined: somebody has deleted the GitRepository. */
  source: string | undefined = SOURCE;
  isSuspended = false;
  /** What the root Kustomization reads. */
  sourceKind = "GitRepository";
  /** Other objects, by their paths. */
  readonly others = new Map<string, object>();
  /** konnectivity has no agent for so many forwards. */
  refusals = 0;
  refusal: ErrorReason = "unreachable";

  constructor(private readonly port: number) {}

  objects(call: Limits): ObjectApi {
    return new KubeRestClient(this, call);
  }

  async request(_call: object, { method, path }: KubeApiRequest): Promise<HttpAnswer> {
    await Promise.resolve();
    this.requests.push(`${method} ${path}`);
    const answer = (body: object): HttpAnswer => ({
      status: 200,
      body: JSON.stringify(body),
    });
    if (path.endsWith("/services/gitea-http")) return answer(service);
    if (path.includes("/pods?")) {
      const other = { ...podNamed("other", true), metadata: { name: "other" } };
      return answer({
        items: [other, podNamed("gitea-0", false), podNamed("gitea-1", this.isReady)],
      });
    }
    if (path === "/api/v1/nodes/worker-1" && this.isDrained) {
      return answer({ metadata: { annotations: { [DRAINED]: "hv1" } } });
    }
    const revision = `main@sha1:${this.applied ?? ""}`;
    if (path === ROOT_KUSTOMIZATION_PATH && this.applied !== undefined) {
      const spec = { sourceRef: { kind: this.sourceKind }, suspend: this.isSuspended };
      return answer({ spec, status: { lastAppliedRevision: revision } });
    }
    if (path === ROOT_SOURCE && this.applied !== undefined && this.source !== undefined) {
      return answer({ spec: { url: this.source }, status: { artifact: { revision } } });
    }
    const other = this.others.get(path);
    if (other !== undefined) return answer(other);
    throw parseKubeApiError(404, JSON.stringify({ reason: "NotFound" }));
  }

  async forward(_call: object, target: PodPort): Promise<Duplex> {
    await Promise.resolve();
    this.forwards.push(target);
    if (this.refusals-- > 0) {
      throw new ProviderError(this.refusal, "production: no agent available");
    }
    // Like a port-forward, no socket.
    const socket = connect(this.port, "127.0.0.1");
    return Duplex.from({ readable: socket, writable: socket });
  }
}

export interface Bench {
  directory: string;
  user: UserRepository;
  gitea: GiteaStandIn;
  cluster: ClusterStandIn;
  /** Somebody pushes a commit to `main` of platform/cluster. Returns the commit. */
  pushByOthers: (text: string) => string;
  close: () => Promise<void>;
}

export async function startBench(): Promise<Bench> {
  const directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-git-"));
  const repositories = join(directory, "gitea");
  mkdirSync(repositories);
  const gitea = new GiteaStandIn({ directory: repositories, users: { [USER]: PASSWORD } });
  const cluster = new ClusterStandIn(await gitea.listen());
  const user = new UserRepository(directory);
  const close = async (): Promise<void> => {
    await gitea.close();
    rmSync(directory, { recursive: true });
  };
  const pushByOthers = (text: string): string => {
    const git = (...args: string[]): string =>
      user.git("--git-dir", gitea.pathOf("platform/cluster"), ...args);
    const identity = ["-c", "user.name=B", "-c", "user.email=b"];
    const commit = git(...identity, "commit-tree", "-p", "main", "-m", text, "main^{tree}");
    git("update-ref", "refs/heads/main", commit);
    return commit;
  };
  return { directory, user, gitea, cluster, pushByOthers, close };
}

export const URN = "urn:pulumi:lab::microvm::microvm:index:GitSeed::gitea";

/** What the resource logs is in `said`. */
export function contextWith(cluster: object, said: string[] = []): Context {
  const log: Partial<EngineLog> = {
    warning: (_urn, message) => void said.push(`warning: ${message}`),
    info: (_urn, message) => void said.push(message),
  };
  const context = contextOf(URN, log);
  Object.assign(context.pool, { cluster: () => cluster });
  return { ...context, status: (text) => void said.push(`status: ${text}`) };
}
