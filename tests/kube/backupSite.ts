/**
 * A site with backups: a real API server, restic and S3 server, and hosts in sandboxes. Importing
 * this file starts them before the tests.
 */
import { execFile, execFileSync, spawn } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import * as fs from "node:fs";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { promisify } from "node:util";
import { z } from "zod";
import { errorText } from "../../src/base/errors";
import { BACKUP_MAPS_API } from "../../src/backups/clients/installation";
import { assembleScript } from "../../src/clients/ssh/script";
import { ensureRestic } from "../../dev/lab/kubernetes/backupPrograms";
import { OBJECT_STORE_KEY, objectStoreCommand } from "../../dev/lab/standIns/objectStore";
import { HostPool } from "../../src/provider/lifecycle/pool";
import { waitFor } from "../../dev/support/progress";
import { BackupMembers } from "../scripts/backupMembers";
import { Stack } from "../scripts/stack";
import type { Program } from "../scripts/stack";
import { identity } from "../unit/clients/kube/apiServer";
import { startCluster } from "./cluster";
import type { Cluster } from "./cluster";

export const scratch = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), "backups-")));
export const hosts = new BackupMembers("prod");
export const stack = new Stack("prod", () => hosts.config(), 120);
const environment = { ...process.env };
export let cluster: Cluster;
let store: ChildProcess;
let bucket: string;
/** Nothing listens there. */
export let deadBucket: string;

async function freePort(): Promise<number> {
  const server = createServer();
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = z.object({ port: z.number() }).parse(server.address());
  await once(server.close(), "close");
  return port;
}

beforeAll(async () => {
  cluster = await startCluster();
  jest.spyOn(HostPool.prototype, "cluster").mockReturnValue(cluster.access);
  const programs = [await ensureRestic(), dirname(cluster.helm)];
  process.env["PATH"] = [...programs, process.env["PATH"]].join(delimiter);
  const port = await freePort();
  const { command, env } = await objectStoreCommand(scratch, `127.0.0.1:${port}`, "backups");
  store = spawn(command[0] ?? "", command.slice(1), { env, stdio: "ignore" });
  await waitFor("the S3 server", 60, async () => {
    const socket = connect(port, "127.0.0.1");
    const fault = await once(socket, "connect").then(() => undefined, errorText);
    socket.destroy();
    return fault;
  });
  bucket = `s3:http://127.0.0.1:${port}/backups`;
  deadBucket = `s3:http://127.0.0.1:${await freePort()}/backups`;
}, 3_600_000);
afterAll(async () => {
  store.kill();
  await cluster.stop();
  process.env = environment;
  hosts.each((box) => box.remove());
  fs.rmSync(scratch, { recursive: true });
});
beforeEach(() => void stack.warnings.splice(0));

export const KEYS = { accessKey: OBJECT_STORE_KEY.id, secretKey: OBJECT_STORE_KEY.secret };
export const PASSWORD = "password-of-the-backups";
export const access = (end = "") => ({
  repository: `${bucket}/site.prod${end}`,
  password: PASSWORD,
  ...KEYS,
});

export const site = (more: object = {}): Program => ({
  "Backups backups": {
    ...access(),
    cluster: "production",
    caFingerprint: new X509Certificate(identity.ca).fingerprint256,
    isTemporary: false,
    pvcSchedule: "0 2 * * *",
    checkSchedule: "17 5 * * *",
    checkDays: 28,
    clusterSchedule: "daily",
    excludedNamespaces: [],
    stoppedMembers: [],
    ...more,
  },
});

export const inBucket = (...path: string[]): string => join(scratch, "objects", "backups", ...path);
export const dataOf = async (name: string) =>
  (await cluster.objects.get(`${BACKUP_MAPS_API}/${name}`))?.["data"];

export function restic(end: string, password: string, ...words: string[]): string {
  const login = { AWS_ACCESS_KEY_ID: KEYS.accessKey, AWS_SECRET_ACCESS_KEY: KEYS.secretKey };
  const env = { ...process.env, ...login, RESTIC_PASSWORD: password };
  const args = ["--no-cache", "-r", access(end).repository, ...words];
  return execFileSync("restic", args, { env, encoding: "utf8", stdio: "pipe" });
}

/** Runs the upload of a backup on a controller, and returns the recorded result. */
export async function upload(vm = "kc1"): Promise<unknown> {
  fs.writeFileSync(join(scratch, "a.tar.gz.age"), "archive");
  const KUBECONFIG = join(scratch, "kubeconfig");
  fs.writeFileSync(KUBECONFIG, cluster.kubeconfig);
  const script = `${assembleScript("k0s-upload")}
    RUN=${scratch} K0S_BACKUPS=${scratch} archive_name=a.tar.gz.age
    BACKUP_AGENT=${hosts.agentPath(vm)}
    run_k0s() { shift; "$@"; }
    upload_backup 60 2>&1 || true`;
  await promisify(execFile)("sh", ["-c", script], { env: { ...process.env, KUBECONFIG } });
  return dataOf("cluster-backup-result");
}
