/** The namespace of one test, and a repository that only this test uses. */
import { mkdirSync, readFileSync, readdirSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { readBackupSettings } from "../../../src/backups/clients/installation";
import { judgePvcBackups } from "../../../src/backups/rules/judge";
import type { BucketAccess } from "../../../src/backups/clients/restic";
import { parsePod } from "../../../src/clients/kube/objects";
import { podsApiPath } from "../../../src/clients/kube/podPaths";
import {
  PV_API,
  getPersistentVolume,
  getPvc,
  listPersistentVolumes,
  listPvcs,
  pvcApiPath,
} from "../../../src/clients/kube/volumes";
import { listOwedData } from "../../../src/pvcs/clients/owed/records";
import { withoutCommandMarks } from "../../../src/contract/commands";
import { helmMerge } from "../../../src/contract/json";
import type { JsonMap } from "../../../src/contract/json";
import { listBucketSnapshots } from "../../../src/backups/observation/agent";
import type { BackupAgents } from "../../../src/backups/observation/agent";
import { explainCheckFaults } from "../../../src/backups/commands/findings/backupFaults";
import { judgeOwedData } from "../../../src/pvcs/commands/status/findings";
import { run } from "../../../dev/support/command";
import { createEmptyRepository } from "../emptyRepository";
import { claimOf, claimSpec, podSpec, soon } from "../storage";
import { cluster } from "./harness";

export type Files = Record<string, string>;

export function readFiles(directory: string): Files {
  const paths = readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((one) => one.isFile())
    .map((one) => join(one.parentPath, one.name));
  return Object.fromEntries(
    paths.map((path) => [relative(directory, path), readFileSync(path, "utf8")]),
  );
}

export class BackupNamespace {
  readonly agents: BackupAgents;

  constructor(
    readonly name: string,
    readonly access: BucketAccess = createEmptyRepository(join(cluster.directory, "bucket", name)),
  ) {
    this.agents = cluster.agentsFor(access);
  }

  static async create(name: string, access?: BucketAccess): Promise<BackupNamespace> {
    await cluster.installBackups();
    await cluster.storage.addNamespace(name);
    return new BackupNamespace(name, access);
  }

  add(apiVersion: string, kind: string, name: string, rest: JsonMap) {
    const metadata = { namespace: this.name, name };
    return cluster.storage.apply(helmMerge({ apiVersion, kind, metadata }, rest));
  }

  claim(name: string) {
    return { namespace: this.name, name };
  }

  /** Makes a bound claim with these files, and returns its directory. */
  async addClaim(name: string, files: Files = {}, more: JsonMap = {}) {
    await cluster.storage.apply(
      helmMerge(claimOf(this.claim(name), claimSpec("1Mi", "late")), more),
    );
    return this.write(name, files);
  }

  /** Makes a claim that waits for its first pod. */
  addUnboundClaim(name: string) {
    return this.add("v1", "PersistentVolumeClaim", name, { spec: claimSpec("1Mi", "late") });
  }

  /** Makes a pod that uses these claims, and waits until it has a node. */
  async addApp(name: string, claims: string[], more: JsonMap = {}) {
    const volumes = claims.map((one) => ({ name: one, persistentVolumeClaim: { claimName: one } }));
    const spec = { ...podSpec(...volumes), ...more };
    await this.add("v1", "Pod", name, { metadata: { labels: { app: name } }, spec });
    await soon(`${name} has a node`, async () => {
      const pod = await cluster.objects.get(`${podsApiPath(this.name)}/${name}`);
      return JSON.stringify(pod?.spec).includes("nodeName");
    });
  }

  /** Makes the pod app-0, with a controller that makes it again at once. */
  addRestartingApp(claims: string[], more: JsonMap = {}) {
    const volumes = claims.map((name) => ({ name, persistentVolumeClaim: { claimName: name } }));
    const labels = { app: "app" };
    const template = { metadata: { labels }, spec: { ...podSpec(...volumes), ...more } };
    const spec = { podManagementPolicy: "Parallel", selector: { matchLabels: labels }, template };
    return this.add("apps/v1", "StatefulSet", "app", { spec });
  }

  async listPods() {
    return (await cluster.objects.list(podsApiPath(this.name))).map(parsePod);
  }

  awaitAppOn(node: string) {
    return soon(`only the app runs, on ${node}`, async () => {
      const pods = await this.listPods();
      return pods.map((pod) => `${pod.name} ${pod.node}`).join() === `app-0 ${node}` && pods[0];
    });
  }

  volumeOf(claim: string): Promise<string> {
    return cluster.storage.volumeOf(this.claim(claim));
  }

  async directoryOf(claim: string): Promise<string> {
    return cluster.storage.directoryOf(await this.volumeOf(claim));
  }

  async write(claim: string, files: Files): Promise<string> {
    const directory = await this.directoryOf(claim);
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(dirname(join(directory, name)), { recursive: true });
      writeFileSync(join(directory, name), text);
    }
    return directory;
  }

  async read(claim: string): Promise<Files> {
    return readFiles(await this.directoryOf(claim));
  }

  /** From now on, the worker reports that the data of the claim is gone. */
  async lose(claim: string) {
    cluster.goneVolumes.add(await this.volumeOf(claim));
  }

  async deleteClaim(name: string) {
    await cluster.storage.delete(pvcApiPath(this.claim(name)));
    await soon(`${name} is gone`, async () => !(await getPvc(cluster.objects, this.claim(name))));
  }

  async deleteClaimAndVolume(name: string) {
    const volume = await this.volumeOf(name);
    await this.deleteClaim(name);
    await cluster.storage.delete(`${PV_API}/${volume}`);
    await soon(
      `${volume} is gone`,
      async () => !(await getPersistentVolume(cluster.objects, volume)),
    );
  }

  /** Makes the claim again with a new volume, as a new cluster would. The former one is gone. */
  async replaceClaim(name: string, files: Files = {}) {
    await this.deleteClaimAndVolume(name);
    return this.addClaim(name, files);
  }

  /** Runs a command that must end with this exit code. Returns its text. */
  async run(line: string | string[], expected = 0): Promise<string> {
    const words = Array.isArray(line) ? line : line.split(" ");
    const { code, text } = await cluster.run(words, this.agents);
    if (code !== expected) throw new Error(`${words.join(" ")} has exited with ${code}:\n${text}`);
    return text;
  }

  /** Runs the first command in the text that begins with these words. */
  follow(text: string, words: string, more = ""): Promise<string> {
    const [, line] = new RegExp(`pulumi-microvm (${words}.*)`).exec(text) ?? [];
    if (line === undefined) throw new Error(`this has no command ${words}:\n${text}`);
    return this.run(line + more);
  }

  backUp(exitCode = 0): Promise<string> {
    return this.run(`pvc backup ${this.name}`, exitCode);
  }

  /** `words`: the name of the claim, and options. */
  restore(words: string, exitCode = 0): Promise<string> {
    return this.run(`pvc restore --yes ${this.name}/${words}`, exitCode);
  }

  /** Runs a script in which plain `restic` opens the repository. */
  sh(script: string): Promise<string> {
    const env = {
      ...this.access.credentials,
      PATH: process.env["PATH"],
      RESTIC_REPOSITORY: this.access.repository,
      RESTIC_CACHE_DIR: join(cluster.directory, "caches", this.name),
    };
    return run(["bash", "-euo", "pipefail", "-c", script], { env });
  }

  /** What `status` finds about the backups of this namespace, with the remedies. */
  async findings(): Promise<string> {
    const [settings, all, volumes, snapshots] = await Promise.all([
      readBackupSettings(cluster.objects),
      listPvcs(cluster.objects),
      listPersistentVolumes(cluster.objects),
      listBucketSnapshots(this.agents),
    ]);
    if (settings === undefined) throw new Error("the cluster has no bucket");
    const pvcs = all.filter(({ metadata }) => metadata.namespace === this.name);
    const { faults = [] } = judgePvcBackups({ settings, pvcs, volumes, snapshots }, Date.now());
    const owed = judgeOwedData(await listOwedData(cluster.objects, this.name));
    const texts = [...owed, ...explainCheckFaults(faults)].map(
      ({ what, remedy }) => `${what}\n${remedy}`,
    );
    return withoutCommandMarks(texts.join("\n"));
  }
}

export const annotated = (annotations: Record<string, string>) => ({ metadata: { annotations } });

/** The IDs in a list of snapshots, oldest first. */
export const snapshotIds = (text: string): string[] =>
  text.match(/(?<=^[ >] )[0-9a-f]{8}(?= )/gm) ?? [];
