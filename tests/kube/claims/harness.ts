/**
 * A cluster for the tests of backups. The API server, the controllers, the scheduler and restic are
 * real. The agent's tasks run in this process, with the rights that the provider gives the agent.
 * No pod runs, so no backup pauses anything. namespace.ts gives each test its own repository.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { finished } from "node:stream/promises";
import { makeProgram } from "../../../src/cli/program";
import { readBackupSettings } from "../../../src/backups/clients/installation";
import { Restic } from "../../../src/backups/clients/restic";
import type { BucketAccess } from "../../../src/backups/clients/restic";
import { KubeRestClient } from "../../../src/clients/kube/objectClient";
import type { KubeRequestSender } from "../../../src/clients/kube/objectClient";
import { BACKUP_USER } from "../../../src/backups/contract/backups";
import { withoutCommandMarks } from "../../../src/contract/commands";
import { ensureRestic } from "../../../dev/lab/kubernetes/backupPrograms";
import type { BackupAgents } from "../../../src/backups/observation/agent";
import { exitCodeForError, messageWithRemedy } from "../../../src/commands/terminal/errors";
import type { Terminal } from "../../../src/commands/terminal/terminal";
import { performTask } from "../../../src/backups/agent/tasks";
import { backupObjects } from "../../../src/backups/provider/resources/objects";
import { limits, startCluster } from "../cluster";
import type { Cluster } from "../cluster";
import { NODE, Storage } from "../storage";
import { localGuest } from "./localGuest";

/** The second node. Its taint keeps the pods of other tests away. */
export const TAINTED = { node: "w2", key: "example.org/databases" };
export const EXCLUDED_NAMESPACE = "scratch";

const SITE = {
  repository: "s3:https://s3.example.org/backups/site.prod",
  password: "tests",
  cluster: "prod",
  caFingerprint: "AB",
  isTemporary: false,
  pvcSchedule: "0 2 * * *",
  checkSchedule: "17 5 * * *",
  checkDays: 28,
  clusterSchedule: "daily",
  excludedNamespaces: [EXCLUDED_NAMESPACE],
  stoppedMembers: [],
};

/** What a command would get from the state of a stack. */
export interface TestContext {
  agents: BackupAgents;
}

class BackupCluster {
  storage!: Storage;
  api!: KubeRequestSender;
  directory = "";
  /** What each worker can spare of its disk. */
  spareBytes = 20 * 2 ** 20;
  /** The volumes that their worker would report as lost. */
  readonly goneVolumes = new Set<string>();
  /** That of the running command. */
  readonly context = new AsyncLocalStorage<TestContext>();
  /** Stands for the backup of the cluster's own objects. */
  readonly backUpItself = jest.fn((terminal: Terminal) => {
    terminal.print("The cluster is backed up.");
    return Promise.resolve(true);
  });
  private server!: Cluster;
  private readonly path = process.env["PATH"];
  private readonly cache = process.env["XDG_CACHE_HOME"] ?? "";

  get objects(): KubeRestClient {
    return this.storage.objects;
  }

  async start() {
    this.directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-claims-"));
    // The real one would wait for all that this machine has written.
    writeFileSync(join(this.directory, "sync"), "#!/bin/sh\n", { mode: 0o755 });
    writeFileSync(join(this.directory, "logger"), "#!/bin/sh\n", { mode: 0o755 });
    // For a move, each worker can spare 5000 KiB.
    const disk = "#!/bin/sh\necho ext4 100000 20000\n";
    writeFileSync(join(this.directory, "df"), disk, { mode: 0o755 });
    process.env["PATH"] = [this.directory, await ensureRestic(), this.path].join(delimiter);
    process.env["XDG_CACHE_HOME"] = join(this.directory, "cache");
    this.server = await startCluster();
    this.api = this.server.access;
    const controllers = ["resourcequota-controller"];
    this.storage = await Storage.start(this.api, this.server.kubeconfig, controllers);
    await this.storage.addNode(TAINTED.node);
    const taints = [{ key: TAINTED.key, effect: "NoSchedule" }];
    await this.objects.patch(`/api/v1/nodes/${TAINTED.node}`, { spec: { taints } });
    for (const node of [NODE, TAINTED.node]) await this.setReady(node, "True");
  }

  async stop() {
    process.env["PATH"] = this.path;
    process.env["XDG_CACHE_HOME"] = this.cache;
    this.storage.stop();
    await this.server.stop();
    rmSync(this.directory, { recursive: true, force: true, maxRetries: 3 });
  }

  setReady(node: string, status: string) {
    return this.objects.patch(`/api/v1/nodes/${node}/status`, {
      status: {
        allocatable: { cpu: "8", memory: "64Gi" },
        conditions: [{ type: "Ready", status }],
      },
    });
  }

  /** Does what `up` does for a site with a bucket. */
  async installBackups() {
    if (await readBackupSettings(this.objects)) return;
    for (const object of backupObjects(SITE)) await this.storage.apply(object);
  }

  /** The agents of a site whose bucket is this one. */
  agentsFor(access: BucketAccess): BackupAgents {
    const asAgent: KubeRequestSender = {
      request: (_, { headers, ...rest }) =>
        this.api.request(limits(), {
          ...rest,
          headers: { ...headers, "impersonate-user": BACKUP_USER },
        }),
    };
    const scratch = mkdtempSync(join(this.directory, "worker-"));
    const run: BackupAgents["run"] = async (request, output, node = NODE) => {
      const { signal } = limits();
      const objects = new KubeRestClient(asAgent, limits());
      const settings = await readBackupSettings(objects);
      if (settings === undefined) throw new Error("the cluster has no bucket");
      // The lab's provisioner makes no directories.
      if (request.task === "restore") {
        this.storage.directoryOf(await this.storage.volumeOf(request.into));
      }
      const restic = new Restic(access, { scratch, signal });
      const places = { diskDirectory: scratch, runDirectory: scratch };
      const worker = { node, objects, settings, restic, ...places, signal, pingUrl: undefined };
      output.on("error", () => undefined);
      await performTask({ ...worker, status: () => undefined }, request, output);
      await finished(output.end(), { readable: false });
    };
    return { run, readAccess: async () => (await readBackupSettings(this.objects)) && access };
  }

  makeContext(agents: BackupAgents, api = this.api) {
    const worker = { host: "hv1", role: "worker" };
    const config = { members: { [NODE]: worker, [TAINTED.node]: worker } };
    const ofPool = { request: api.request.bind(api), objects: () => this.objects, config };
    return {
      ...limits(),
      status: () => undefined,
      urn: "urn:pulumi:prod::site::microvm:index:K0sCluster::cluster",
      pool: {
        config: { cluster: { members: {}, backup: {} } },
        cluster: () => ofPool,
        closed: () => undefined,
        guest: (_: string, { name }: { name: string }) => localGuest(name),
      },
      // A command keeps its list of the bucket with its agents.
      agents: { ...agents },
    };
  }

  /** Runs `pulumi-microvm WORDS`. `text` has both outputs. */
  async run(words: readonly string[], agents: BackupAgents, api = this.api) {
    const result = { code: 0, text: "" };
    const write = (text: string) => void (result.text += `${withoutCommandMarks(text)}\n`);
    const terminal: Terminal = {
      print: write,
      note: write,
      paint: (_, text) => text,
      during: (_, work) => work(),
    };
    const context = this.makeContext(agents, api);
    const program = makeProgram(terminal, "0", (code) => (result.code = code));
    const parse = () => program.parseAsync(words, { from: "user" });
    await this.context.run(context, parse).catch((error: unknown) => {
      write(messageWithRemedy(error));
      result.code = exitCodeForError(error);
    });
    return result;
  }
}

export const cluster = new BackupCluster();
