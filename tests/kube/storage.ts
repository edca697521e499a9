/**
 * Gives a real API server claims with files. The controller manager and the scheduler are real, and
 * the lab's provisioner erases the directories. The one node has no kubelet, so pods must have no
 * grace period.
 */
import { spawn } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PollAgain, poll } from "../../src/base/wait";
import { Applier, applyObjectSchema } from "../../src/clients/kube/apply";
import { ifNotFound } from "../../src/clients/kube/failure";
import { KubeRestClient } from "../../src/clients/kube/objectClient";
import type { KubeRequestSender } from "../../src/clients/kube/objectClient";
import {
  pvcApiPath,
  getPvc,
  getPersistentVolume,
  isVolumeReleased,
} from "../../src/clients/kube/volumes";
import type { PvcName } from "../../src/clients/kube/volumes";
import type { JsonMap } from "../../src/gitops/tree/json";
import { run } from "../../dev/support/command";
import { THRIFTY_GO } from "../../dev/lab/kubernetes/apiServer";
import { ensureK0s } from "../../dev/lab/kubernetes/ensure";
import { limits } from "./cluster";

const CONTROLLERS = [
  "persistentvolume-binder-controller",
  "persistentvolume-protection-controller",
  "persistentvolumeclaim-protection-controller",
  "ephemeral-volume-controller",
  "garbage-collector-controller",
  "namespace-controller",
  "statefulset-controller",
];

/** `local` binds a claim at once, on the node of its annotation. `late` waits for a pod. */
const CLASSES = { local: "Immediate", late: "WaitForFirstConsumer" };
export const NODE = "w1";

export const claimSpec = (storage = "1Mi", storageClassName = "local"): JsonMap => ({
  storageClassName,
  accessModes: ["ReadWriteOnce"],
  resources: { requests: { storage } },
});

/** A claim that gets its volume without a pod. */
export function claimOf({ namespace, name }: PvcName, spec = claimSpec()): JsonMap {
  const annotations = { "volume.kubernetes.io/selected-node": NODE };
  const metadata = { namespace, name, annotations };
  return { apiVersion: "v1", kind: "PersistentVolumeClaim", metadata, spec };
}

export const podSpec = (...volumes: JsonMap[]): JsonMap => ({
  terminationGracePeriodSeconds: 0,
  containers: [{ name: "app", image: "lab.invalid/app:1" }],
  volumes,
});

/** Its claims are `data-NAME-0` and so on, and a scale-down deletes them. */
export function statefulSetOf({ namespace, name }: PvcName, replicas: number): JsonMap {
  const labels = { app: name };
  const spec = {
    replicas,
    podManagementPolicy: "Parallel",
    persistentVolumeClaimRetentionPolicy: { whenScaled: "Delete", whenDeleted: "Delete" },
    selector: { matchLabels: labels },
    template: { metadata: { labels }, spec: podSpec() },
    volumeClaimTemplates: [{ metadata: { name: "data" }, spec: claimSpec("1Mi", "late") }],
  };
  return { apiVersion: "apps/v1", kind: "StatefulSet", metadata: { namespace, name }, spec };
}

/** Waits until `look` returns a true value. */
export function soon<T>(what: string, look: () => Promise<T | undefined | false>): Promise<T> {
  const pace = { deadline: Date.now() + 150_000, pauseMs: 100 };
  return poll(pace, async () => (await look()) || new PollAgain(new Error(`timed out: ${what}`)));
}

export class Storage {
  private readonly children: ChildProcess[] = [];
  private readonly directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-volumes-"));
  readonly env: NodeJS.ProcessEnv;

  private constructor(
    private readonly api: KubeRequestSender,
    programs: string,
  ) {
    this.env = {
      ...THRIFTY_GO,
      PATH: `${programs}:${process.env["PATH"] ?? ""}`,
      HOME: this.directory,
      KUBECONFIG: join(this.directory, "kubeconfig"),
      OPENEBS_IO_BASE_PATH: this.directory,
    };
  }

  static async start(
    api: KubeRequestSender,
    kubeconfig: string,
    moreControllers: readonly string[] = [],
  ): Promise<Storage> {
    const storage = new Storage(api, await ensureK0s());
    const file = join(storage.directory, "kubeconfig");
    writeFileSync(file, kubeconfig, { mode: 0o600 });
    await storage.addNode();
    for (const [name, volumeBindingMode] of Object.entries(CLASSES)) {
      const kind = { apiVersion: "storage.k8s.io/v1", kind: "StorageClass" };
      const provisioner = "openebs.io/local";
      await storage.apply({ ...kind, metadata: { name }, provisioner, volumeBindingMode });
    }
    const common = [`--kubeconfig=${file}`, "--leader-elect=false", "--secure-port=0"];
    const controllers = [...CONTROLLERS, ...moreControllers];
    const own = [`--controllers=${controllers.join()}`, "--pvclaimbinder-sync-period=2s"];
    storage.spawn("kube-controller-manager", ...common, ...own);
    storage.spawn("kube-scheduler", ...common);
    storage.spawn("k0s", "lab-provisioner");
    return storage;
  }

  private spawn(program: string, ...args: string[]): void {
    this.children.push(spawn(program, args, { env: this.env, stdio: "ignore" }));
  }

  /** Runs the work while the controller manager is frozen, as on a busy machine. */
  async withoutControllers(work: () => Promise<unknown>): Promise<void> {
    const [manager] = this.children;
    manager?.kill("SIGSTOP");
    await work().finally(() => manager?.kill("SIGCONT"));
  }

  stop(): void {
    for (const child of this.children) child.kill("SIGKILL");
    rmSync(this.directory, { recursive: true, force: true, maxRetries: 3 });
  }

  get objects(): KubeRestClient {
    return new KubeRestClient(this.api, limits());
  }

  async addNode(name = NODE): Promise<void> {
    const metadata = { name, labels: { "kubernetes.io/hostname": name } };
    await this.apply({ apiVersion: "v1", kind: "Node", metadata });
    await this.objects.patch(`/api/v1/nodes/${name}/status`, {
      status: { allocatable: { pods: "100" } },
    });
    await this.objects.patch(`/api/v1/nodes/${name}`, { spec: { taints: null } });
  }

  async apply(object: object): Promise<void> {
    await new Applier(this.api, limits(), "owner").apply(applyObjectSchema.parse(object));
  }

  addNamespace(name: string): Promise<void> {
    return this.apply({ apiVersion: "v1", kind: "Namespace", metadata: { name } });
  }

  async delete(path: string): Promise<void> {
    const request = { method: "DELETE", path, headers: {} };
    await this.api.request(limits(), request).catch(ifNotFound(undefined));
  }

  /** Runs commands with the real kubectl. */
  sh(script: string): Promise<string> {
    return run(["bash", "-euo", "pipefail", "-c", script], { env: this.env });
  }

  /** Waits until the claim is bound, and returns the name of its volume. */
  volumeOf(name: PvcName): Promise<string> {
    return soon(`${name.name} is bound`, async () => {
      const claim = await getPvc(this.objects, name);
      const isBound = claim?.status.phase === "Bound" && !claim.metadata.deletionTimestamp;
      return isBound && claim.spec.volumeName;
    });
  }

  /** The directory of a volume. A new one is writable for all, as with OpenEBS. */
  directoryOf(volume: string): string {
    const directory = join(this.directory, volume);
    if (mkdirSync(directory, { recursive: true })) chmodSync(directory, 0o777);
    return directory;
  }

  /** Writes the file of a claim, and returns the name of its volume. */
  async write(claim: PvcName, text: string): Promise<string> {
    const volume = await this.volumeOf(claim);
    writeFileSync(join(this.directoryOf(volume), "file"), text);
    return volume;
  }

  /** Undefined if the volume has no file. */
  fileIn(volume: string): string | undefined {
    const path = join(this.directory, volume, "file");
    return existsSync(path) ? readFileSync(path, "utf8") : undefined;
  }

  async read(claim: PvcName): Promise<string | undefined> {
    return this.fileIn(await this.volumeOf(claim));
  }

  /** Waits until the volume has lost its claim, and the provisioner has nothing left to do. */
  async awaitRelease(name: string): Promise<void> {
    await soon(`${name} is released or gone`, async () => {
      const volume = await getPersistentVolume(this.objects, name);
      return (
        !volume ||
        (isVolumeReleased(volume) && volume.spec.persistentVolumeReclaimPolicy === "Retain")
      );
    });
  }

  async deleteClaim(claim: PvcName): Promise<void> {
    const volume = await this.volumeOf(claim);
    await this.delete(pvcApiPath(claim));
    await this.awaitRelease(volume);
  }
}
