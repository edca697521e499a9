/**
 * Stands in for the nodes of a cluster. Deployments of Flux and Gitea start the real programs, and
 * others only become ready. Gitea's volume is on the node where its claim was first used.
 */
import { spawn } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { mkdirSync, openSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { z } from "zod";
import { freePorts } from "../../../dev/lab/machines/freePorts";
import { GiteaProgram } from "../../../dev/lab/gitea/program";
import { addOnDirectory } from "../../../dev/lab/kubernetes/ensure";
import type { KubeObject } from "../../../src/clients/kube/objectClient";
import type { Cluster } from "../cluster";

const texts = z.record(z.string(), z.string());
const deployment = z.object({
  metadata: z.object({ name: z.string(), namespace: z.string(), generation: z.number() }),
  spec: z.object({
    replicas: z.number(),
    template: z.object({
      metadata: z.looseObject({ labels: texts }),
      spec: z.looseObject({ nodeSelector: texts.default({}) }),
    }),
  }),
  status: z.object({
    observedGeneration: z.number().default(0),
    readyReplicas: z.number().default(0),
  }),
});
type Deployment = z.infer<typeof deployment>;

export const prepareGitea = (directory: string): Promise<GiteaProgram> =>
  GiteaProgram.prepare(join(addOnDirectory("gitea"), "gitea"), { directory, process: () => 0 });

/** As the pod of the chart starts. */
export async function startGitea(
  gitea: GiteaProgram,
  password: string,
  user = "gitops",
): Promise<void> {
  await gitea.attempt("migrate");
  if ((await gitea.createAdministrator({ user, password })).code !== 0) {
    const account = [
      `--username=${user}`,
      `--password=${password}`,
      "--must-change-password=false",
    ];
    await gitea.attempt("admin", "user", "change-password", ...account);
  }
  await gitea.start();
}

export class Pods {
  readonly lostNodes = new Set<string>();
  private readonly controllers = new Map<string, ChildProcess>();
  private volume: { claim: unknown; node: string } | undefined;
  /** The template of Gitea's running pod. */
  private running: string | undefined;
  private isStopped = false;
  private readonly loop: Promise<void>;

  constructor(
    private readonly cluster: Cluster,
    private readonly directory: string,
    readonly gitea: GiteaProgram,
  ) {
    this.loop = this.run();
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    await this.loop.finally(() => {
      for (const child of this.controllers.values()) child.kill("SIGKILL");
      return this.gitea.stop();
    });
  }

  private async run(): Promise<void> {
    while (!this.isStopped) {
      for (const found of await this.cluster.objects.list("/apis/apps/v1/deployments")) {
        const one = deployment.parse(found);
        const { name, namespace } = one.metadata;
        if (namespace === "flux-system" && name.endsWith("-controller")) await this.runFlux(name);
        await this.report(one, name === "gitea" ? await this.runGitea(one) : 1);
      }
      await sleep(1000);
    }
  }

  private async report({ metadata, status }: Deployment, ready: number): Promise<void> {
    const { namespace, name, generation } = metadata;
    if (status.observedGeneration === generation && status.readyReplicas === ready) return;
    const counts = { updatedReplicas: ready, readyReplicas: ready, availableReplicas: ready };
    const conditions = [
      { type: "Available", status: ready > 0 ? "True" : "False" },
      { type: "Progressing", status: "True", reason: "NewReplicaSetAvailable" },
    ];
    const path = `/apis/apps/v1/namespaces/${namespace}/deployments/${name}/status`;
    await this.cluster.request("PATCH", path, {
      status: { observedGeneration: generation, replicas: ready, ...counts, conditions },
    });
  }

  private async runFlux(name: string): Promise<void> {
    if (this.controllers.has(name)) return;
    const storage = join(this.directory, name);
    mkdirSync(storage);
    const address = `127.0.0.1:${(await freePorts(1)).join()}`;
    const own =
      name === "source-controller"
        ? [
            `--storage-path=${storage}`,
            `--storage-addr=${address}`,
            `--storage-adv-addr=${address}`,
          ]
        : ["--requeue-dependency=1s"];
    const env = {
      PATH: process.env["PATH"],
      HOME: storage,
      TMPDIR: storage,
      KUBECONFIG: join(this.directory, ".kube", "prod"),
      RUNTIME_NAMESPACE: "flux-system",
      // Takes the place of the cluster's DNS: Gitea also answers requests in the form for a proxy.
      HTTP_PROXY: this.gitea.url,
    };
    const log = openSync(`${storage}.log`, "w");
    const args = ["--metrics-addr=0", "--health-addr=0", "--max-retry-delay=2s", ...own];
    const program = join(addOnDirectory("flux"), name);
    this.controllers.set(name, spawn(program, args, { env, stdio: ["ignore", log, log] }));
  }

  /** The number of ready pods. */
  private async runGitea(one: Deployment): Promise<number> {
    const { replicas, template } = one.spec;
    const place = `/api/v1/namespaces/${one.metadata.namespace}`;
    const claimPath = `${place}/persistentvolumeclaims/gitea-shared-storage`;
    const { objects, request } = this.cluster;
    const node = template.spec.nodeSelector["kubernetes.io/hostname"] ?? "";
    const claim = await objects.get(claimPath);
    const isScheduled = replicas > 0 && !this.lostNodes.has(node) && this.mounts(claim, node);
    const wanted = isScheduled ? JSON.stringify(template) : undefined;
    if (this.running !== undefined && this.running !== wanted) {
      await this.gitea.stop();
      await request("DELETE", `${place}/pods/gitea?gracePeriodSeconds=0`);
      this.running = undefined;
    }
    if (this.running === undefined && claim?.metadata["deletionTimestamp"] !== undefined) {
      await request("PATCH", claimPath, { metadata: { finalizers: null } });
    }
    if (this.running === undefined && wanted !== undefined) {
      const annotations = { "volume.kubernetes.io/selected-node": node };
      await request("PATCH", claimPath, { metadata: { annotations } });
      const secret = await objects.get(`${place}/secrets/gitea-admin`);
      const { username = "", password = "" } = texts.parse(secret?.["data"]);
      await startGitea(this.gitea, atob(password), atob(username));
      const metadata = { ...template.metadata, name: "gitea" };
      await request("POST", `${place}/pods`, { metadata, spec: template.spec });
      const conditions = [{ type: "Ready", status: "True" }];
      await request("PATCH", `${place}/pods/gitea/status`, { status: { conditions } });
      this.running = wanted;
    }
    return this.running === undefined ? 0 : 1;
  }

  /** A new claim gets an empty volume on the node. */
  private mounts(claim: KubeObject | undefined, node: string): boolean {
    if (claim === undefined || claim.metadata["deletionTimestamp"] !== undefined) return false;
    if (this.volume?.claim !== claim.metadata.uid) {
      rmSync(join(this.directory, "gitea", "data"), { recursive: true, force: true });
      this.volume = { claim: claim.metadata.uid, node };
    }
    return this.volume.node === node;
  }
}
