/** A repository that the real Flux follows, with its Kustomizations in a namespace of its own. */
import { randomUUID } from "node:crypto";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { REQUESTED_AT, fluxObjectSchema } from "../../../src/clients/flux/fluxObjects";
import type { KubeRequestSender } from "../../../src/clients/kube/objectClient";
import { forecast } from "../../../src/gitops/forecast/forecast";
import { HELM_RELEASE, KUSTOMIZATION } from "../../../src/gitops/forecast/inventory";
import type { KubeKind } from "../../../src/gitops/forecast/inventory";
import { LiveCluster } from "../../../src/gitops/forecast/live";
import type { GitDelivery, FluxTreeReading } from "../../../src/gitops/forecast/versions";
import { PROGRAMS } from "../../../src/gitops/tree/commands";
import type { JsonMap } from "../../../src/gitops/tree/json";
import { asTreeObject, kubeKey } from "../../../src/gitops/tree/objects";
import { withTree } from "../../../src/gitops/tree/tree";
import { run } from "../../support/command";
import { LOGIN } from "./controllers";
import type { RealFlux } from "./controllers";

const SETTLE_MS = 600_000;
const SOURCE = { apiVersion: "source.toolkit.fluxcd.io/v1", kind: "GitRepository" };

/** A directory with its objects, or a file with its text. Null removes it. */
export type Edits = Readonly<Record<string, readonly JsonMap[] | string | null>>;

export class FluxTree {
  readonly directory: string;
  /** The path of the root Kustomization. */
  path = "root";
  /** Data of the ConfigMap and of the Secret `variables`. */
  settings: JsonMap = {};
  secrets: JsonMap = {};
  private remote: string | undefined;

  constructor(
    private readonly flux: RealFlux,
    readonly namespace: string,
  ) {
    this.directory = flux.directory();
  }

  object({ apiVersion, kind }: KubeKind, name: string, content: JsonMap = {}): JsonMap {
    return { apiVersion, kind, metadata: { namespace: this.namespace, name }, ...content };
  }

  map(name: string, data: JsonMap = {}): JsonMap {
    return this.object({ apiVersion: "v1", kind: "ConfigMap" }, name, { data });
  }

  secret(name: string, stringData: JsonMap): JsonMap {
    return this.object({ apiVersion: "v1", kind: "Secret" }, name, { stringData });
  }

  /** By default, it applies and prunes the directory with its name. */
  kustomization(name: string, more: JsonMap = {}): JsonMap {
    const sourceRef = { kind: SOURCE.kind, name: "git" };
    const spec = { interval: "1h", path: name, prune: true, sourceRef, ...more };
    return this.object(KUSTOMIZATION, name, { spec });
  }

  edit(edits: Edits): this {
    for (const [name, content] of Object.entries(edits)) {
      const path = join(this.directory, name);
      if (content === null) rmSync(path, { recursive: true });
      else if (typeof content === "string") {
        mkdirSync(dirname(path), { recursive: true });
        writeFileSync(path, content);
      } else {
        const text = content.map((one) => `---\n${JSON.stringify(one)}\n`).join("");
        const index = "resources: [objects.yaml]\n";
        this.edit({ [`${name}/objects.yaml`]: text, [`${name}/kustomization.yaml`]: index });
      }
    }
    return this;
  }

  git(...args: string[]): Promise<string> {
    const author = ["-c", "user.name=A", "-c", "user.email=a@example.org"];
    return run(["git", ...author, ...args], { cwd: this.directory });
  }

  async read(): Promise<FluxTreeReading> {
    const { directory, path } = this;
    const [map, secret, root] = this.ofPulumi();
    const stated = [
      { object: map, redacted: map },
      { object: secret, redacted: {} },
    ].map(asTreeObject);
    const settings = { root, stated, kept: { builds: new Map() } };
    const tree = await withTree(directory, path, settings, (read) => Promise.resolve(read));
    return { directory, path, settings, tree, programs: PROGRAMS };
  }

  async forecast(more: Partial<GitDelivery> = {}, reading?: FluxTreeReading) {
    const requests: string[] = [];
    const api: KubeRequestSender = {
      request: (limits, request) => {
        requests.push(`${request.method} ${request.path}`);
        return this.flux.api.request(limits, request);
      },
    };
    const delivery = { isPushed: true, isFirstPush: false, managesFlux: true, ...more };
    return {
      ...(await forecast(reading ?? (await this.read()), api, delivery)),
      requests,
    };
  }

  /** Does what `up` does, and waits until Flux has applied the commit or has failed at it. */
  async push(): Promise<void> {
    const { flux, namespace } = this;
    const repository = `${LOGIN.username}/${namespace}`;
    if (this.remote === undefined) {
      this.remote = flux.git.create(repository);
      await this.git("init", "-qb", "main");
      await flux.apply({ apiVersion: "v1", kind: "Namespace", metadata: { name: namespace } });
      await flux.apply(this.secret("login", LOGIN));
    }
    await this.git("add", "--all");
    await this.git("commit", "-q", "--allow-empty", "-m", "edit");
    await this.git("push", "-q", this.remote, "main");
    for (const object of this.ofPulumi()) await flux.apply(object);
    const url = `${flux.gitUrl}/${repository}.git`;
    await flux.apply({
      ...SOURCE,
      metadata: { namespace, name: "git", annotations: { [REQUESTED_AT]: randomUUID() } },
      spec: { url, interval: "1h", ref: { branch: "main" }, secretRef: { name: "login" } },
    });
    const commit = (await this.git("rev-parse", "HEAD")).trim();
    for (const deadline = Date.now() + SETTLE_MS; ;) {
      const all = await this.list(KUSTOMIZATION, HELM_RELEASE);
      const busy = all.find((one) => !isSettled(one, commit));
      if (busy === undefined) return;
      if (Date.now() > deadline) throw new Error(`Flux is not done: ${JSON.stringify(busy)}`);
      await sleep(100);
    }
  }

  /** The objects of these kinds in its namespace. */
  async list(...kinds: KubeKind[]): Promise<JsonMap[]> {
    const live = new LiveCluster(this.flux.api);
    const all: JsonMap[] = [];
    for (const kind of kinds) all.push(...(await live.list(kind, "whole")));
    return all.filter((one) => kubeKey(one).namespace === this.namespace);
  }

  private ofPulumi(): [JsonMap, JsonMap, JsonMap] {
    const root = this.kustomization("root", { path: this.path });
    return [this.map("variables", this.settings), this.secret("variables", this.secrets), root];
  }
}

function isSettled(object: JsonMap, commit: string): boolean {
  const { metadata, spec, status } = fluxObjectSchema.parse(object);
  if (metadata["deletionTimestamp"] !== undefined) return false;
  if (spec.suspend) return true;
  const ready = status.conditions.find(({ type }) => type === "Ready");
  if (ready?.["observedGeneration"] !== metadata.generation) return false;
  if (object["kind"] === HELM_RELEASE.kind) return ready.status === "True";
  const hasEnded = ready.status !== "Unknown" && ready.reason !== "DependencyNotReady";
  return hasEnded && status.lastAttemptedRevision.endsWith(commit);
}
