/**
 * A cluster for the tests of backups. The API server, the controllers, the scheduler, K8up, restic
 * and the S3 server are real, and the manifests are those of `claims add-backups`. Pods are
 * processes: pods.ts. Each test has its own namespace and repository: namespace.ts.
 */
import { execFileSync, spawn } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import {
  symlinkSync,
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { parseAllDocuments } from "yaml";
import { z } from "zod";
import {
  generateOperatorObjects,
  readBackupTemplate,
} from "../../../operations/setup/backups/manifests";
import { exitCodeForError, messageWithRemedy } from "../../../operations/terminal/errors";
import { makeProgram } from "../../../cli/program";
import type { Terminal } from "../../../operations/terminal/terminal";
import { KubeRestClient } from "../../../clients/kube/objectClient";
import type { KubeRequestSender } from "../../../clients/kube/objectClient";
import { withoutCommandMarks } from "../../../contract/commands";
import { debianRoot } from "../../../lab/install/debian";
import { THRIFTY_GO } from "../../../lab/kubernetes/apiServer";
import { ensureK8up, ensureRestic } from "../../../lab/kubernetes/backupPrograms";
import { ensureKubernetes } from "../../../lab/kubernetes/ensure";
import { freePorts } from "../../../lab/machines/freePorts";
import { objectStoreCommand } from "../../../lab/standIns/objectStore";
import type { ClaimWork } from "../../../operations/backups/claims/pods";
import { startCluster } from "../cluster";
import type { Cluster } from "../cluster";
import { NODE, Storage, soon } from "../storage";
import { ProcessPods } from "./pods";

export const BUCKET = "backups";
/** The second node. Its taint keeps the pods of other tests away. */
export const TAINTED = { node: "w2", key: "example.org/databases" };

const CONTROLLERS = [
  "job-controller",
  "resourcequota-controller",
  "deployment-controller",
  "replicaset-controller",
];
const OPERATOR_SETTINGS = {
  BACKUP_IMAGE: "lab.invalid/k8up:1",
  BACKUP_OPERATOR_NAMESPACE: "k8up",
  BACKUP_ENABLE_LEADER_ELECTION: "false",
  BACKUP_GLOBAL_CPU_LIMIT: "10m",
};
/** What the chart allows the pods of backups. */
const EXECUTOR_RULES = [
  { apiGroups: [""], resources: ["pods"], verbs: ["get", "list"] },
  { apiGroups: ["k8up.io"], resources: ["snapshots"], verbs: ["*"] },
];
const manifest = z.looseObject({ metadata: z.looseObject({}) });

class BackupCluster {
  storage!: Storage;
  pods!: ProcessPods;
  directory = "";
  storePort = 0;
  /** The volumes that their worker would report as lost. */
  readonly goneVolumes = new Set<string>();
  private cluster!: Cluster;
  private readonly children: ChildProcess[] = [];
  private readonly namespaces: string[] = [];
  private rights: Promise<unknown> = Promise.resolve();

  /** The API, with the logs that it would get from a kubelet. */
  readonly api: KubeRequestSender = {
    request: (call, request) => {
      const [, pod] = /^(.*\/pods\/[^/]+)\/log\b/.exec(request.path) ?? [];
      if (pod === undefined) return this.cluster.access.request(call, request);
      return Promise.resolve({ status: 200, body: this.pods.log(pod) });
    },
  };

  get objects(): KubeRestClient {
    return this.storage.objects;
  }

  async start() {
    this.directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-claims-"));
    const programs = await this.copyPrograms();
    [this.storePort = 0] = await freePorts(1);
    const store = await objectStoreCommand(this.directory, `127.0.0.1:${this.storePort}`, BUCKET);
    this.spawn(store.command, store.env);
    this.cluster = await startCluster();
    this.storage = await Storage.start(this.api, this.cluster.kubeconfig, CONTROLLERS);
    await this.addNodes();
    const apiPort = Number(/127\.0\.0\.1:(\d+)/.exec(this.cluster.kubeconfig)?.[1]);
    const directory = join(this.directory, "pods");
    this.pods = new ProcessPods({ storage: this.storage, apiPort, directory, programs });
    await this.installK8up();
  }

  async stop() {
    for (const child of this.children) child.kill("SIGKILL");
    await this.pods.stop();
    this.storage.stop();
    await this.cluster.stop();
    rmSync(this.directory, { recursive: true, force: true, maxRetries: 3 });
  }

  private async copyPrograms(): Promise<string> {
    const programs = join(this.directory, "bin");
    mkdirSync(programs);
    const sources = { k8up: ensureK8up, restic: ensureRestic, kubectl: ensureKubernetes };
    for (const [name, ensure] of Object.entries(sources)) {
      copyFileSync(join(await ensure(), name), join(programs, name));
    }
    // K8up's image is Alpine, so its other programs are those of BusyBox.
    const applets = join(programs, "busybox");
    mkdirSync(applets);
    const busybox = join(applets, "busybox");
    copyFileSync(join(await debianRoot(), "usr/bin/busybox"), busybox);
    const names = execFileSync(busybox, ["--list"], { encoding: "utf8" }).trim().split("\n");
    for (const name of names) if (name !== "busybox") symlinkSync("busybox", join(applets, name));
    return programs;
  }

  private spawn([program = "", ...args]: string[], env: NodeJS.ProcessEnv) {
    const log = openSync(join(this.directory, `${basename(program)}.log`), "w");
    const all = { ...env, ...THRIFTY_GO };
    this.children.push(spawn(program, args, { env: all, stdio: ["ignore", log, log] }));
  }

  private async addNodes() {
    await this.storage.addNode(TAINTED.node);
    const taints = [{ key: TAINTED.key, effect: "NoSchedule" }];
    await this.objects.patch(`/api/v1/nodes/${TAINTED.node}`, { spec: { taints } });
    const status = {
      allocatable: { cpu: "8", memory: "64Gi" },
      conditions: [{ type: "Ready", status: "True" }],
    };
    for (const node of [NODE, TAINTED.node]) {
      await this.objects.patch(`/api/v1/nodes/${node}/status`, { status });
    }
  }

  private async installK8up() {
    const k8up = await ensureK8up();
    await this.storage.sh(`kubectl create --validate=false -f '${k8up}/crds'`);
    await soon("the kinds of K8up", () => this.objects.get("/apis/k8up.io/v1/snapshots"));
    await this.storage.addNamespace("k8up");
    await this.objects.create("/apis/rbac.authorization.k8s.io/v1/clusterroles", {
      metadata: { name: "k8up-executor" },
      rules: EXECUTOR_RULES,
    });
    const labels = { "app.kubernetes.io/name": "k8up" };
    const env = Object.entries(OPERATOR_SETTINGS).map(([name, value]) => ({ name, value }));
    const containers = [{ name: "operator", image: OPERATOR_SETTINGS.BACKUP_IMAGE, env }];
    const template = { metadata: { labels }, spec: { containers } };
    await this.objects.create("/apis/apps/v1/namespaces/k8up/deployments", {
      metadata: { name: "k8up", labels },
      spec: { replicas: 0, selector: { matchLabels: labels }, template },
    });
    await this.apply(readBackupTemplate("upkeep.yaml"));
    const kubeconfig = join(this.directory, "kubeconfig");
    writeFileSync(kubeconfig, this.cluster.kubeconfig);
    // By default, K8up serves metrics on all addresses, and its pods send theirs to port 80.
    const command = [join(k8up, "k8up"), "operator", "--metrics-bindaddress=0", "--promurl="];
    this.spawn(command, { ...OPERATOR_SETTINGS, KUBECONFIG: kubeconfig });
  }

  /** Applies YAML documents. `namespace` is Flux's `targetNamespace`. */
  async apply(text: string, namespace?: string) {
    for (const document of parseAllDocuments(text)) {
      const object = manifest.parse(document.toJS());
      const metadata = { ...object.metadata, ...(namespace && { namespace }) };
      await this.storage.apply({ ...object, metadata });
    }
  }

  /** Adds a namespace to the objects beside the operator. */
  register(namespace: string) {
    this.namespaces.push(namespace);
    return (this.rights = this.rights.then(() =>
      this.apply(generateOperatorObjects(this.namespaces)),
    ));
  }

  /** Runs the Job of the upkeep's CronJob once. It acts on the namespaces of all tests. */
  async runUpkeep() {
    const name = `upkeep-${Date.now()}`;
    await this.storage.sh(`kubectl -n k8up create job ${name} --from=cronjob/claim-backups-upkeep`);
    const path = "/api/v1/namespaces/k8up/pods";
    const pod = await soon("the upkeep", async () => {
      const fieldSelector = "status.phase!=Pending,status.phase!=Running";
      return (
        await this.objects.list(path, { labelSelector: `job-name=${name}`, fieldSelector })
      )[0];
    });
    if (z.object({ phase: z.literal("Succeeded") }).safeParse(pod.status).success) return;
    throw new Error(`the upkeep failed: ${this.pods.log(`${path}/${pod.metadata.name}`)}`);
  }

  /** For a test that calls the provider itself. */
  work(status: (text: string) => void = () => undefined, api = this.api): ClaimWork {
    const call = { deadline: Date.now() + 600_000, signal: new AbortController().signal, status };
    return { api, objects: new KubeRestClient(api, call), call, podStartMs: 150_000 };
  }

  /** What a command would get from the state of a stack. */
  context(terminal: Terminal) {
    const cluster = { ...this.api, config: { name: "prod" } };
    return {
      ...this.work((text) => terminal.note(text)).call,
      urn: "urn:pulumi:prod::site::microvm:index:K0sCluster::cluster",
      pool: { config: {}, cluster: () => cluster },
    };
  }
}

export const backups = new BackupCluster();

/** Runs `pulumi-microvm claims WORDS`. `text` has both outputs. */
export async function claims(words: string): Promise<{ code: number; text: string }> {
  const result = { code: 0, text: "" };
  const write = (text: string) => void (result.text += `${withoutCommandMarks(text)}\n`);
  const terminal: Terminal = {
    print: write,
    note: write,
    paint: (_, text) => text,
    during: (_, work) => work(),
  };
  const program = makeProgram(terminal, "0", (code) => (result.code = code));
  await program
    .parseAsync(["claims", ...words.split(" ")], { from: "user" })
    .catch((error: unknown) => {
      write(messageWithRemedy(error));
      result.code = exitCodeForError(error);
    });
  return result;
}

/** The same for a command that must end with this exit code. Returns its text. */
export async function expectClaims(words: string, expected = 0): Promise<string> {
  const { code, text } = await claims(words);
  if (code !== expected) throw new Error(`claims ${words} has exited with ${code}:\n${text}`);
  return text;
}
