/**
 * Stands in for the kubelets: runs each container as a process, with its own mounts, user and
 * variables. Every image is this machine's /usr, with the programs of K8up's image. All pods share
 * the network of the test.
 */
import { spawn } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { chmodSync, mkdirSync, writeFileSync } from "node:fs";
import { get } from "node:https";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { z } from "zod";
import { pause } from "../../../base/wait";
import type { KubeRestClient } from "../../../clients/kube/objectClient";
import { podApiPath } from "../../../clients/kube/podPaths";
import { getPvc } from "../../../clients/kube/volumes";
import { THRIFTY_GO, testIdentity } from "../../../lab/kubernetes/apiServer";
import type { Storage } from "../storage";

const many = <T extends z.ZodType>(item: T) => z.array(item).default([]);
const named = z.object({ name: z.string() });
const security = z
  .object({
    runAsUser: z.number().optional(),
    runAsGroup: z.number().optional(),
    capabilities: z.object({ drop: many(z.string()) }).optional(),
  })
  .default({});
const valueFrom = z.object({ secretKeyRef: named.extend({ key: z.string() }) });
const container = named.extend({
  image: z.string(),
  command: z.array(z.string()).default(["sleep", "infinity"]),
  args: many(z.string()),
  env: many(named.extend({ value: z.string().default(""), valueFrom: valueFrom.optional() })),
  envFrom: many(z.object({ secretRef: named.optional(), configMapRef: named.optional() })),
  volumeMounts: many(named.extend({ mountPath: z.string(), readOnly: z.boolean().optional() })),
  securityContext: security,
  restartPolicy: z.string().optional(),
});
const volume = named.extend({
  persistentVolumeClaim: z.object({ claimName: z.string() }).optional(),
  configMap: named.extend({ defaultMode: z.number() }).optional(),
  secret: z.object({ secretName: z.string() }).optional(),
});
const podSchema = z.object({
  metadata: named.extend({
    namespace: z.string(),
    uid: z.string(),
    deletionTimestamp: z.string().optional(),
  }),
  spec: z.object({
    nodeName: z.string().optional(),
    restartPolicy: z.string(),
    serviceAccountName: z.string().optional(),
    automountServiceAccountToken: z.boolean().default(true),
    securityContext: security,
    initContainers: many(container),
    containers: z.array(container),
    volumes: many(volume),
  }),
});
type Pod = z.infer<typeof podSchema>;
type Container = z.infer<typeof container>;

/** The user of K8up's image. */
const K8UP_USER = 65532;
const TOKEN = "/var/run/secrets/kubernetes.io/serviceaccount";

export interface PodMachine {
  storage: Storage;
  apiPort: number;
  directory: string;
  /** Becomes /usr/local/bin. */
  programs: string;
}

export class ProcessPods {
  private readonly pods = new Map<string, ProcessPod>();
  private readonly stopped = new AbortController();

  constructor(private readonly machine: PodMachine) {
    // Without a timeout, the API server ends a watch after 30 to 60 minutes.
    const url = `https://127.0.0.1:${machine.apiPort}/api/v1/pods?watch=true&timeoutSeconds=86400`;
    const ignore = () => undefined;
    get(url, { ...testIdentity(), signal: this.stopped.signal }, (input) => {
      createInterface({ input })
        .on("error", ignore)
        .on("line", (line) => this.onEvent(line));
    }).on("error", ignore);
  }

  private onEvent(line: string) {
    const { type, object } = z
      .object({ type: z.string(), object: podSchema })
      .parse(JSON.parse(line));
    if (object.spec.nodeName === undefined || this.stopped.signal.aborted) return;
    const { uid, deletionTimestamp } = object.metadata;
    if (!this.pods.has(uid)) this.pods.set(uid, new ProcessPod(this.machine, object));
    if (type === "DELETED" || deletionTimestamp) void this.pods.get(uid)?.delete();
  }

  /** The output of all containers of the newest pod with this path in the API. */
  log(path: string): string {
    return [...this.pods.values()].findLast((pod) => pod.path === path)?.log ?? "";
  }

  async stop() {
    this.stopped.abort();
    await Promise.all([...this.pods.values()].map((pod) => pod.delete()));
  }
}

class ProcessPod {
  log = "";
  readonly path: string;
  private readonly children: ChildProcess[] = [];
  private readonly statuses = new Map<string, object>();
  private readonly sources = new Map<string, string>();
  private readonly ended: Promise<void>;
  private isKilled = false;
  private phase = "Pending";

  constructor(
    private readonly machine: PodMachine,
    private readonly pod: Pod,
  ) {
    this.path = podApiPath(pod);
    // As with a kubelet, a pod whose volume or Secret is missing stays pending.
    this.ended = this.run().catch((error: unknown) => void (this.log += String(error)));
  }

  private get objects(): KubeRestClient {
    return this.machine.storage.objects;
  }

  async delete() {
    this.kill();
    await this.ended;
    await this.objects.delete(this.path, this.pod.metadata.uid, 0).catch(() => undefined);
  }

  private kill() {
    this.isKilled = true;
    for (const child of this.children) child.kill("SIGKILL");
  }

  private async run() {
    const { volumes, initContainers, containers, restartPolicy } = this.pod.spec;
    for (const one of volumes) this.sources.set(one.name, await this.prepareVolume(one));
    await this.prepareToken();
    let codes = [0];
    for (const one of initContainers) {
      if (codes[0] !== 0) break;
      if (one.restartPolicy === "Always") this.supervise(one, "Always").catch(() => undefined);
      else codes = [await this.supervise(one, restartPolicy === "Never" ? "Never" : "OnFailure")];
    }
    if (codes[0] === 0) {
      codes = await Promise.all(containers.map((one) => this.supervise(one, restartPolicy)));
    }
    this.kill();
    this.phase = codes.every((code) => code === 0) ? "Succeeded" : "Failed";
    await this.report();
  }

  /** Runs a container until its policy lets it end. Returns its last exit code. */
  private async supervise(container: Container, policy: string): Promise<number> {
    const { name, image } = container;
    const args = await this.commandLine(container);
    for (let restartCount = 0; !this.isKilled; restartCount++) {
      const status = { name, image, imageID: "", restartCount };
      const child = spawn("setpriv", args, { stdio: ["ignore", "pipe", "pipe"] });
      const closed = once(child, "close");
      this.children.push(child);
      for (const output of [child.stdout, child.stderr]) {
        output.on("data", (text: Buffer) => (this.log += text.toString()));
      }
      this.statuses.set(name, {
        ...status,
        ready: true,
        state: { running: { startedAt: new Date() } },
      });
      if (this.pod.spec.containers.includes(container)) this.phase = "Running";
      await this.report();
      await closed;
      const exitCode = child.exitCode ?? 137;
      this.statuses.set(name, { ...status, ready: false, state: { terminated: { exitCode } } });
      const isFinal = policy === "Never" || (policy === "OnFailure" && exitCode === 0);
      if (isFinal || child.killed) return exitCode;
      await pause(500 * (restartCount + 1));
    }
    return 137;
  }

  private async report() {
    const { phase, pod } = this;
    const statusesOf = (all: Container[]) =>
      all.flatMap(({ name }) => this.statuses.get(name) ?? []);
    await this.objects.patch(`${this.path}/status`, {
      metadata: { uid: pod.metadata.uid },
      status: {
        phase,
        conditions: [
          { type: "PodScheduled", status: "True" },
          { type: "Ready", status: phase === "Running" ? "True" : "False" },
        ],
        initContainerStatuses: statusesOf(pod.spec.initContainers),
        containerStatuses: statusesOf(pod.spec.containers),
      },
    });
  }

  private async commandLine(container: Container): Promise<string[]> {
    const env = await this.variables(container);
    const {
      runAsUser = container.image.includes("k8up") ? K8UP_USER : 0,
      runAsGroup = 0,
      capabilities,
    } = { ...this.pod.spec.securityContext, ...container.securityContext };
    const token = this.sources.get(TOKEN);
    const mounts = [
      ["/usr", "/usr", "ro"],
      ["/etc", "/etc", "ro"],
      [this.machine.programs, "/usr/local/bin", "ro"],
      token === undefined ? [] : [token, TOKEN, "ro"],
      ...container.volumeMounts
        .toSorted((a, b) => a.mountPath.length - b.mountPath.length)
        .map((one) => [
          this.sources.get(one.name) ?? "",
          one.mountPath,
          one.readOnly ? "ro" : "rw",
        ]),
    ];
    return [
      ["--pdeathsig=KILL", "unshare", "--mount", "--uts", "--ipc", "--pid", "--kill-child"],
      ["sh", join(__dirname, "container.sh"), this.writeFiles(".root", {}), this.pod.metadata.name],
      ...mounts,
      ["--", "setpriv", `--reuid=${runAsUser}`, `--regid=${runAsGroup}`, "--clear-groups"],
      capabilities?.drop.includes("ALL") ? ["--bounding-set=-all", "--inh-caps=-all"] : [],
      ["env", "-i", ...Object.entries(env).map(([name, value]) => `${name}=${value}`)],
      [...container.command, ...container.args].map((word) => expand(word, env)),
    ].flat();
  }

  private async variables({ image, env, envFrom }: Container) {
    const applets = image.includes("k8up") ? "/usr/local/bin/busybox:" : "";
    const all: Record<string, string> = {
      ...THRIFTY_GO,
      PATH: `${applets}/usr/local/bin:/usr/bin:/usr/sbin`,
      HOME: "/",
      TZ: "UTC",
      KUBERNETES_SERVICE_HOST: "127.0.0.1",
      KUBERNETES_SERVICE_PORT: String(this.machine.apiPort),
    };
    for (const { secretRef, configMapRef } of envFrom) {
      if (secretRef) Object.assign(all, await this.readData("secrets", secretRef.name));
      if (configMapRef) Object.assign(all, await this.readData("configmaps", configMapRef.name));
    }
    for (const { name, value, valueFrom } of env) {
      const entry = valueFrom?.secretKeyRef;
      const secret = entry && (await this.readData("secrets", entry.name))[entry.key];
      all[name] = secret ?? expand(value, all);
    }
    return all;
  }

  private async readData(kind: string, name: string): Promise<Record<string, string>> {
    const { namespace } = this.pod.metadata;
    const found = await this.objects.get(`/api/v1/namespaces/${namespace}/${kind}/${name}`);
    const entries = Object.entries(z.record(z.string(), z.string()).parse(found?.["data"]));
    return Object.fromEntries(
      entries.map(([key, one]) => [key, kind === "secrets" ? atob(one) : one]),
    );
  }

  private async prepareVolume(one: z.infer<typeof volume>): Promise<string> {
    const { name, configMap, secret, persistentVolumeClaim } = one;
    if (secret) return this.writeFiles(name, await this.readData("secrets", secret.secretName));
    if (configMap) {
      const files = await this.readData("configmaps", configMap.name);
      return this.writeFiles(name, files, configMap.defaultMode);
    }
    if (!persistentVolumeClaim) return this.writeFiles(name, {});
    const { namespace } = this.pod.metadata;
    const claim = await getPvc(this.objects, { namespace, name: persistentVolumeClaim.claimName });
    if (claim?.spec.volumeMode !== "Filesystem") throw new Error(`cannot mount ${name}`);
    return this.machine.storage.directoryOf(claim.spec.volumeName);
  }

  private async prepareToken() {
    const { serviceAccountName, automountServiceAccountToken } = this.pod.spec;
    if (!serviceAccountName || !automountServiceAccountToken) return;
    const { namespace } = this.pod.metadata;
    const path = `/api/v1/namespaces/${namespace}/serviceaccounts/${serviceAccountName}/token`;
    const { status } = await this.objects.create(path, { spec: {} });
    const { token } = z.object({ token: z.string() }).parse(status);
    const files = { token, namespace, "ca.crt": testIdentity().ca };
    this.sources.set(TOKEN, this.writeFiles(".token", files));
  }

  private writeFiles(name: string, files: Record<string, string>, mode = 0o644): string {
    const directory = join(this.machine.directory, this.pod.metadata.uid, name);
    mkdirSync(directory, { recursive: true });
    chmodSync(directory, 0o777);
    for (const [file, text] of Object.entries(files)) {
      writeFileSync(join(directory, file), text, { mode });
    }
    return directory;
  }
}

/** Replaces `$(NAME)` and `$$`, as Kubernetes does. */
const expand = (text: string, env: Record<string, string>): string =>
  text.replace(/\$\$|\$\(([^)]*)\)/g, (all, name?: string) =>
    name === undefined ? "$" : (env[name] ?? all),
  );
