/** etcd and kube-apiserver on this machine, from the lab's programs. Nothing else runs there. */
import { spawn } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { mkdirSync, openSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { makeKubeconfig } from "../../../src/clients/k0s/kubeconfig";
import type { KubeCert } from "../../../src/clients/kube/connection";
import { attempt } from "../../support/command";
import { freePorts } from "../machines/freePorts";
import { checkout } from "../paths";
import { waitFor } from "../../support/progress";

/** On a busy machine. */
const READY_SECONDS = 120;
const STOP_SECONDS = 20;
const LAST_LINES = 5;

/** Certificates of tests. Their client has all rights. */
export const CERTIFICATES = join(checkout, "tests", "fixtures", "api");

/** Makes a Go server use less processor time: rare garbage collections, and no idle threads. */
export const THRIFTY_GO = { GOGC: "400", GOMAXPROCS: "1" } as const;

export interface Place {
  /** An empty directory. */
  directory: string;
  /** Told of each process that was started. */
  process: (pid: number) => unknown;
}

export class ApiServer {
  private readonly children: ChildProcess[] = [];
  readonly kubeconfig: string;

  private constructor(
    private readonly place: Place,
    private readonly programs: string,
    /** On the loopback address. */
    readonly port: number,
  ) {
    this.kubeconfig = kubeconfigOf(port);
  }

  /** `programs`: a directory with etcd, kube-apiserver and kubectl. */
  static async start(place: Place, programs: string): Promise<ApiServer> {
    const [port = 0, client = 0, peer = 0] = await freePorts(3);
    const made = new ApiServer(place, programs, port);
    mkdirSync(place.directory, { recursive: true });
    writeFileSync(made.file, made.kubeconfig, { mode: 0o600 });
    try {
      made.run("etcd", etcdArguments(join(place.directory, "etcd"), client, peer));
      made.run("kube-apiserver", made.apiArguments(client));
      await waitFor("the API server", READY_SECONDS, () => made.unready());
      return made;
    } catch (error) {
      await made.stop();
      throw error;
    }
  }

  /** By kubectl. Throws if it fails. */
  async kubectl(args: readonly string[], stdin?: string): Promise<string> {
    const command = [join(this.programs, "kubectl"), `--kubeconfig=${this.file}`, ...args];
    const answer = await attempt(command, stdin === undefined ? {} : { input: stdin });
    if (answer.code !== 0) throw new Error(`kubectl ${args.join(" ")}: ${answer.stderr}`);
    return answer.stdout;
  }

  /** Nobody needs the data afterwards. */
  async stop(): Promise<void> {
    for (const child of this.children) child.kill("SIGKILL");
    await waitFor("etcd and the API server to end", STOP_SECONDS, () =>
      Promise.resolve(this.children.every(hasEnded) ? undefined : "they run"),
    );
  }

  /** The path of the kubeconfig. */
  get file(): string {
    return join(this.place.directory, "kubeconfig");
  }

  private run(program: string, args: readonly string[]): void {
    const log = openSync(join(this.place.directory, `${program}.log`), "w");
    const path = join(this.programs, program);
    const env = { ...process.env, ...THRIFTY_GO };
    const child = spawn(path, args, { env, stdio: ["ignore", log, log] });
    // `unready` notices it.
    child.on("error", () => undefined);
    if (child.pid !== undefined) this.place.process(child.pid);
    this.children.push(child);
  }

  private lastLines({ spawnfile }: ChildProcess): string {
    const log = join(this.place.directory, `${basename(spawnfile)}.log`);
    return readFileSync(log, "utf8").trimEnd().split("\n").slice(-LAST_LINES).join("\n");
  }

  private apiArguments(etcdPort: number): string[] {
    const [certificate, key] = ["server.crt", "server.key"].map((name) => join(CERTIFICATES, name));
    return [
      `--etcd-servers=http://127.0.0.1:${etcdPort}`,
      `--secure-port=${this.port}`,
      "--bind-address=127.0.0.1",
      "--endpoint-reconciler-type=none",
      `--cert-dir=${join(this.place.directory, "pki")}`,
      `--tls-cert-file=${certificate}`,
      `--tls-private-key-file=${key}`,
      `--client-ca-file=${join(CERTIFICATES, "ca.crt")}`,
      // Any pair of keys will do.
      `--service-account-key-file=${certificate}`,
      `--service-account-signing-key-file=${key}`,
      "--service-account-issuer=https://kubernetes.default.svc",
      "--service-cluster-ip-range=10.96.0.0/16",
      "--disable-admission-plugins=ServiceAccount",
      "--authorization-mode=RBAC",
      // As in k0s.
      "--allow-privileged=true",
    ];
  }

  private async unready(): Promise<string | undefined> {
    const ended = this.children.find(hasEnded);
    if (ended !== undefined) throw new Error(`it ended: ${this.lastLines(ended)}`);
    const answer = await this.kubectl(["get", "--raw", "/readyz"]).catch(String);
    return answer === "ok" ? undefined : answer;
  }
}

/** Also if it could not be started. */
const hasEnded = ({ exitCode, signalCode, pid }: ChildProcess): boolean =>
  exitCode !== null || signalCode !== null || pid === undefined;

/** The client of CERTIFICATES. */
export function testIdentity(): KubeCert {
  const text = (file: string): string => readFileSync(join(CERTIFICATES, file), "utf8");
  const identity = { ca: text("ca.crt"), cert: text("client.crt"), key: text("client.key") };
  return { ...identity, expires: new Date(8.64e15) };
}

function kubeconfigOf(port: number): string {
  return makeKubeconfig("tests", `https://127.0.0.1:${port}`, testIdentity());
}

function etcdArguments(directory: string, client: number, peer: number): string[] {
  const clients = `http://127.0.0.1:${client}`;
  const peers = `http://127.0.0.1:${peer}`;
  return [
    `--data-dir=${directory}`,
    `--listen-client-urls=${clients}`,
    `--advertise-client-urls=${clients}`,
    `--listen-peer-urls=${peers}`,
    `--initial-advertise-peer-urls=${peers}`,
    `--initial-cluster=default=${peers}`,
    "--unsafe-no-fsync",
  ];
}
