/**
 * A machine of the suite: namespaces for network, mounts, host name and processes. It has its own
 * /run and /var/lib. Everything in it ends with its first process, as in a power failure. For a
 * real k0s it also has its own root and cgroup, like a guest of the lab.
 */
import { spawn } from "node:child_process";
import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { delimiter, join } from "node:path";
import { attempt, type CommandResult } from "../../../support/command";
import { KUBERNETES_IN_GUESTS, kubernetesDirectory } from "../../kubernetes/ensure";
import { labSource } from "../../paths";
import { waitFor } from "../../../support/progress";
import { isRunning, type ProcessId } from "../../machines/state";
import type { RunRecord } from "../record";

/** The program under test. */
export interface Subject {
  binary: string;
  /** With etcd and the kube-* programs. Empty where the binary contains them. */
  binDirectory: string | undefined;
  environment: Readonly<Record<string, string>>;
  /** The root file system for a real k0s, whose worker changes its machine. */
  root?: string;
}

export interface MachineOptions {
  record: RunRecord;
  subject: Subject;
  name: string;
  address: string;
  namespace: string;
}

const BOOT_SECONDS = 20;
/** `status` of k0s can block for minutes. */
const COMMAND_SECONDS = 60;

/**
 * The first process. It marks the end of the boot, and then reaps orphaned processes. `$1`: the
 * host name, `$2`: the directory of /var/lib.
 */
const FIRST_PROCESS = `
set -eu
hostname "$1"
mount -t tmpfs tmpfs /run
mount --bind "$2" /var/lib
: >/run/booted
while :; do
  sleep 3600 &
  wait $!
done`;

/** `$0`: the file that gets the process id. */
const IN_FOREGROUND = `echo $$ >"$0"; exec "$@"`;
const OWN_ROOT = join(labSource, "contract", "k0s", "own-root.sh");
const MAIN_PID = "/run/k0s-main.pid";

export class Machine {
  readonly name: string;
  readonly address: string;
  readonly directory: string;
  private first: ProcessId | undefined;
  private exit: Promise<number> | undefined;
  private exitCode: number | undefined;

  constructor(private readonly options: MachineOptions) {
    this.name = options.name;
    this.address = options.address;
    this.directory = join(options.record.directory, options.name);
    mkdirSync(join(this.directory, "lib"), { recursive: true });
  }

  get binary(): string {
    return this.options.subject.binary;
  }

  get isReal(): boolean {
    return this.options.subject.root !== undefined;
  }

  /** k0s's data directory, seen from outside. */
  get data(): string {
    return join(this.directory, "lib", "k0s");
  }

  get config(): string {
    return join(this.directory, "abc-k0s.yaml");
  }

  get log(): string {
    const file = join(this.directory, "k0s.log");
    return existsSync(file) ? readFileSync(file, "utf8") : "";
  }

  async boot(): Promise<void> {
    const { namespace, record } = this.options;
    const [program, ...words] = [
      ...this.inGroup("."),
      "ip",
      "netns",
      "exec",
      namespace,
      "unshare",
      "--mount",
      "--uts",
      "--pid",
      "--fork",
      "--kill-child",
      "--mount-proc",
      ...this.inOwnRoot(),
      "sh",
      "-c",
      FIRST_PROCESS,
      "sh",
      this.name,
      join(this.directory, "lib"),
    ];
    const log = openSync(join(this.directory, "boot.log"), "a");
    const child = spawn(program, words, { detached: true, stdio: ["ignore", log, log] });
    closeSync(log);
    child.unref();
    if (child.pid === undefined) throw new Error(`${this.name} did not start`);
    this.first = record.addProcess(child.pid);
    await waitFor(`${this.name} to boot`, BOOT_SECONDS, async () => {
      const answer = await this.run(["test", "-e", "/run/booted"]);
      return answer.code === 0 ? undefined : answer.stderr;
    });
  }

  /** Kills everything at once, as in a power failure. */
  async cutPower(): Promise<void> {
    const { first } = this;
    if (first === undefined) return;
    process.kill(first.pid, "SIGKILL");
    await waitFor(`${this.name} to be off`, BOOT_SECONDS, () =>
      Promise.resolve(isRunning(first) ? "its first process is running" : undefined),
    );
    await this.exit;
    this.first = undefined;
  }

  /** Runs a command in the machine. */
  run(command: readonly string[], input = ""): Promise<CommandResult> {
    return attempt([...this.inside(), ...command], {
      env: this.environment(),
      timeoutSeconds: COMMAND_SECONDS,
      input,
    });
  }

  /** Runs a program that the machine's root may not have, with the machine's address. */
  runInNetwork(command: readonly string[]): Promise<CommandResult> {
    const inNetwork = ["ip", "netns", "exec", this.options.namespace, ...command];
    return attempt(inNetwork, { timeoutSeconds: COMMAND_SECONDS });
  }

  k0s(...words: string[]): Promise<CommandResult> {
    return this.run([this.binary, ...words]);
  }

  /** Starts a controller or worker. It runs until `stop`, or until it ends by itself. */
  start(...words: string[]): void {
    const log = openSync(join(this.directory, "k0s.log"), "a");
    const command = [this.binary, ...words];
    const [program, ...inside] = this.inside();
    const child = spawn(
      program ?? "",
      [...inside, "sh", "-c", IN_FOREGROUND, MAIN_PID, ...command],
      // Its own session, like a service. Linux then shares the processors between the machines.
      { env: this.environment(), detached: true, stdio: ["ignore", log, log] },
    );
    closeSync(log);
    this.exitCode = undefined;
    this.exit = new Promise((resolve) => {
      child.on("close", (code) => {
        this.exitCode = code ?? 255;
        resolve(this.exitCode);
      });
    });
  }

  get isRunning(): boolean {
    return this.exit !== undefined && this.exitCode === undefined;
  }

  /** Waits until k0s ends by itself, and returns its exit code. */
  async ended(seconds: number): Promise<number> {
    await waitFor(`k0s of ${this.name} to end`, seconds, () =>
      Promise.resolve(this.isRunning ? "it is running" : undefined),
    );
    return this.exitCode ?? 255;
  }

  /** Sends SIGTERM to the main process, as systemd does. Returns the exit code. */
  async stop(seconds: number): Promise<number> {
    await this.run(["sh", "-c", `kill -TERM "$(cat ${MAIN_PID})"`]);
    return this.ended(seconds);
  }

  /** SIGKILL to the main process alone. */
  async kill(): Promise<void> {
    await this.run(["sh", "-c", `kill -KILL "$(cat ${MAIN_PID})"`]);
    await this.exit;
  }

  /** Names of the running programs. */
  async programs(): Promise<string[]> {
    const answer = await this.run(["ps", "-eo", "comm="]);
    return answer.stdout.split("\n").map((line) => line.trim());
  }

  wipe(): void {
    rmSync(this.data, { recursive: true, force: true });
  }

  /** Writes a file that k0s reads, and returns its path. */
  write(name: string, text: string): string {
    const path = join(this.directory, name);
    writeFileSync(path, text, { mode: 0o600 });
    return path;
  }

  private inside(): string[] {
    // The parent of the PID namespace's first process is outside of it.
    const pid = this.first === undefined ? 0 : innerProcess(this.first.pid);
    const namespaces = ["--net", "--mount", "--uts", "--pid"];
    if (this.options.subject.root !== undefined) namespaces.push("--cgroup", "--ipc");
    return [...this.inGroup("init"), "nsenter", "-t", String(pid), ...namespaces, "--"];
  }

  /** The start of a command that runs in a cgroup of this machine. */
  private inGroup(name: string): string[] {
    const { subject, namespace } = this.options;
    if (subject.root === undefined) return [];
    const hybrid = "/sys/fs/cgroup/unified";
    const group = join(existsSync(hybrid) ? hybrid : "/sys/fs/cgroup", namespace, name);
    mkdirSync(group, { recursive: true });
    return ["sh", "-c", IN_FOREGROUND, join(group, "cgroup.procs")];
  }

  private inOwnRoot(): string[] {
    const { subject, record } = this.options;
    if (subject.root === undefined) return [];
    const { root, binDirectory } = subject;
    const readOnly = [kubernetesDirectory, KUBERNETES_IN_GUESTS];
    if (binDirectory !== undefined) readOnly.push(binDirectory, binDirectory);
    return ["--cgroup", "--ipc", OWN_ROOT, root, record.directory, ...readOnly, "--"];
  }

  private environment(): NodeJS.ProcessEnv {
    const { binDirectory, environment, root } = this.options.subject;
    const path = root === undefined ? (process.env["PATH"] ?? "") : "/usr/sbin:/usr/bin:/bin";
    return {
      PATH: binDirectory === undefined ? path : `${binDirectory}${delimiter}${path}`,
      HOME: "/root",
      ...environment,
    };
  }
}

/** `unshare --fork` waits for the process that is the first one inside. */
function innerProcess(pid: number): number {
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").trim().split(" ");
  return Number(children[0] ?? "0");
}
