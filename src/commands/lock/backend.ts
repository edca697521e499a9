/**
 * Runs `pulumi` on the stacks of temporary clusters. A temporary cluster is a short-lived instance
 * of a site, such as the stack `dev-2` of the base stack `dev`. Tags of stacks store the leases and
 * locks.
 *
 * Stacks are created and removed from a private project directory: in the checkout, `stack init`
 * would write a file, and `stack rm` would unselect the user's stack.
 */
import type { ChildProcess } from "node:child_process";
import { randomInt } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { hostname } from "node:os";
import { join, resolve } from "node:path";
import { parse, stringify } from "yaml";
import { z } from "zod";
import { tryReadFile } from "../../base/files";
import { sweepPrivateDirectories } from "../../base/privateDirectory";
import type { Finished } from "../../base/process";
import { findProjectFile, shownPath } from "../../base/project";
import { readStackSettings } from "../../base/stackSettings";
import { PollAgain, poll, retry } from "../../base/wait";
import { pulumiCommand, pulumiProjectCommand } from "../../contract/commands";
import type { EngineRun } from "../pulumi/engine";
import { startPulumi } from "../pulumi/runner";
import { readBackendUrl, exportCommand } from "../pulumi/stacks";
import { CliError, EXIT, failUsage } from "../terminal/errors";
import { bareStackName } from "../terminal/target";
import type { StackFlags } from "../terminal/target";
import type { LockWatchdog } from "./watchdog";

/** Pulumi has met the lock of another run, or one that was just written or removed. */
const CONTENDED =
  /\.pulumi\/locks\/|is currently locked|(error|create stack): unexpected end of JSON input/;
/** The same in an object store. Pulumi 3.259's `up` prints its error without the lock's name. */
const CONTENDED_OBJECT = /^error: 2 errors occurred:\n.*(StatusCode: 409,|\n +2\) NotFound$)/m;
const MISSING = /no stack named/;
/** If runs lock a stack at the same moment, all of them may fail. */
const PACE = { attempts: 6, pauseMs: () => randomInt(50, 800) };

const project = z.object({
  name: z.string(),
  backend: z.object({ url: z.string() }).optional().catch(undefined),
});
const encryption = z.union([
  z.object({ secretsprovider: z.string() }).transform((one) => one.secretsprovider),
  z.object({ encryptionsalt: z.string() }).transform(() => "passphrase"),
]);
const listed = z.array(z.object({ name: z.string(), updateInProgress: z.boolean().optional() }));

/** A process of Pulumi, and when it has started or written its lock, by its machine's clock. */
export const lockOwnerSchema = z.object({ hostName: z.string(), pid: z.int(), timeMs: z.number() });
export type StackLockOwner = z.infer<typeof lockOwnerSchema>;

/** On a holder's lock: the last `pulumi up` or `destroy` that its command has started. */
export const PULUMI_PROCESS_TAG = "pulumi-microvm:engine";
/** Pulumi locks the stack within this time after its start. */
const LOCKING_MS = 60_000;

/** Another run has locked the stack, or a killed run has left its lock. */
export class Locked extends CliError {
  constructor(
    what: string,
    remedy?: string,
    readonly owners: readonly StackLockOwner[] = [],
  ) {
    super(what, EXIT.failed, remedy);
  }

  /**
   * Whether each lock is known to be of this process. Containers can share a host name and repeat
   * a PID, so the time must fit too. False if Pulumi names no owner, as Pulumi Cloud does.
   */
  isOnlyOf(engine: StackLockOwner): boolean {
    const isOfEngine = ({ hostName, pid, timeMs }: StackLockOwner): boolean =>
      hostName === engine.hostName &&
      pid === engine.pid &&
      Math.abs(timeMs - engine.timeMs) <= LOCKING_MS;
    return this.owners.length > 0 && this.owners.every(isOfEngine);
  }
}

export class TaggedStackBackend {
  /** One for each lock that this command has. They learn of each `pulumi` that it starts. */
  readonly watchdogs = new Set<LockWatchdog>();
  /** The holders' locks that this command has. `withEngine` records its process on them. */
  readonly heldLocks = new Set<string>();

  private constructor(
    readonly directory: string,
    /** The stack whose site has `copies`, without its organization. */
    readonly base: string,
    /** `ORGANIZATION/`, `ORGANIZATION/PROJECT/`, or empty. */
    private readonly prefix: string,
    /** Pulumi.dev.yaml. */
    private readonly settings: string,
    private readonly scratch: { directory: string; env: NodeJS.ProcessEnv },
    /** Pulumi Cloud has no lock files. Its list of stacks tells whether an update runs. */
    readonly isCloud: boolean,
  ) {}

  /**
   * Finds the base stack and the login, and writes a minimal project into `scratch`, so that later
   * commands leave the checkout alone. `scratch`: an empty directory that lasts as long as the
   * result is used.
   */
  static async open(
    { directory, stack }: StackFlags,
    scratch: string,
  ): Promise<TaggedStackBackend> {
    // A killed command may have left the credentials of its plugins.
    sweepPrivateDirectories();
    const file =
      findProjectFile(directory) ??
      failUsage(
        `${directory} has no Pulumi.yaml`,
        "Run it in your repository, or pass -C DIRECTORY.",
      );
    const { name, backend } = project.parse(parse(readFileSync(file, "utf8")));
    writeFileSync(join(scratch, "Pulumi.yaml"), stringify({ name, runtime: "nodejs" }));
    const base = bareStackName(stack);
    const { url, env } = await loginOf(directory, backend?.url);
    const settings = readStackSettings({ directory, stack }).file;
    const prefix = stack.slice(0, -base.length);
    const isCloud = /^https?:/.test(url);
    return new TaggedStackBackend(
      directory,
      base,
      prefix,
      settings,
      { directory: scratch, env },
      isCloud,
    );
  }

  /** Adds the organization and project that the user gave for the base stack, for `--stack`. */
  qualified(stack: string): string {
    return this.prefix + stack;
  }

  /** The names of all stacks of the project. Refuses a backend that lacks the base stack. */
  async stacks(): Promise<string[]> {
    const names = (await this.list()).map(({ name }) => name);
    if (names.includes(this.base)) return names;
    // Callers with different backends would take the same number.
    return failUsage(
      `Pulumi's backend has no stack ${this.base}`,
      "Log in to the backend of this site. If the site is new, run: " +
        pulumiProjectCommand(`stack init ${this.base}`),
    );
  }

  /** Throws Locked if Pulumi works on this existing stack, for example in a plain `pulumi up`. */
  async requireIdle(stack: string): Promise<void> {
    if (this.isCloud) {
      const entry = (await this.list()).find(({ name }) => name === stack);
      if (entry?.updateInProgress) throw new Locked(`${stack} is locked: an update is in progress`);
      return;
    }
    // No command only reads the lock. This one takes it, and then fails before it writes, also if
    // the backend does not answer. `stack init` would then write an empty state.
    const args = ["stack", "rename", this.qualified(stack)];
    if ((await this.pulumi(stack, args, /a stack named .* already exists/)).code !== 0) return;
    const remedy = "Check its state. Pulumi keeps the previous one in the backend, as a .bak file.";
    throw new CliError(`Pulumi has renamed ${stack} to its own name`, EXIT.failed, remedy);
  }

  /**
   * Removes Pulumi's lock on a stack if this ended process has left it. Throws Locked if the lock
   * may be another's, such as that of a plain `pulumi up`.
   */
  async cancelLockOf(stack: string, engine: StackLockOwner | undefined): Promise<void> {
    try {
      await this.requireIdle(stack);
    } catch (error) {
      if (!(error instanceof Locked) || !engine || !error.isOnlyOf(engine)) throw error;
      await this.cancel(stack);
    }
  }

  /**
   * Reads the tags of a stack, such as its lease or heartbeat. Undefined if the stack is gone.
   * Throws if they cannot be read.
   */
  tags(stack: string): Promise<Record<string, string> | undefined> {
    const read = async (): Promise<Record<string, string> | undefined> => {
      const { code, stdout } = await this.pulumi(stack, ["stack", "tag", "ls", "--json"], MISSING);
      if (code !== 0) return undefined;
      // Pulumi prints `{}` for a stack without tags, and `null` if it has failed to read them.
      const tags = z.record(z.string(), z.string()).nullable().parse(JSON.parse(stdout));
      if (tags !== null || this.isCloud) return tags ?? {};
      const remedy = `Try again, or check the file ${stack}.pulumi-tags in the backend.`;
      throw new CliError(`Pulumi cannot read the tags of ${stack}`, EXIT.failed, remedy);
    };
    // In a file backend, a read fails while another command writes the same file.
    return retry(PACE, read, (error) => error instanceof CliError);
  }

  /** Stores a value on a stack, where commands on other machines can read it. */
  async setTag(stack: string, name: string, value: string): Promise<void> {
    await this.pulumi(stack, ["stack", "tag", "set", name, value]);
  }

  /**
   * Creates a stack with the secrets provider of the base stack. Only one caller can succeed, so
   * this also takes a number or a lock. False if the stack exists. Throws Locked if another
   * caller creates it at this moment, or was killed during that.
   */
  async create(stack: string): Promise<boolean> {
    const { provider } = this.configure(stack);
    // `stack init` overwrites a stack that it cannot read. `tags` fails instead.
    if ((await this.tags(stack)) !== undefined) return false;
    const args = ["stack", "init", "--no-select", `--secrets-provider=${provider}`];
    return (await this.pulumi(stack, args, /stack '.*' already exists/)).code === 0;
  }

  /**
   * Removes a stack with its state and backups, even if it lists resources. A missing one is no
   * error.
   */
  async remove(stack: string): Promise<void> {
    await this.pulumi(stack, ["stack", "rm", "--yes", "--force", "--remove-backups"], MISSING);
  }

  /** Removes a stack only if it has no resources, so that a cleanup loses no state. */
  async removeIfEmpty(stack: string): Promise<void> {
    const args = ["stack", "rm", "--yes", "--remove-backups"];
    await this.pulumi(stack, args, /no stack named|still has resources/);
  }

  /** Removes Pulumi's locks on a stack, also those of other users. Succeeds if it has no lock. */
  async cancel(stack: string): Promise<void> {
    await this.pulumi(stack, ["cancel", "--yes"], /no stack named|never been updated|\[409\]/);
  }

  /**
   * Reads the state with its secrets in plain text, because a removal needs the hosts' credentials.
   */
  async export(stack: string): Promise<string> {
    return (await this.pulumi(stack, exportCommand({ showsSecrets: true }))).stdout;
  }

  /** Replaces the state of a stack. `state` goes through a file, so it must have no secrets. */
  async import(stack: string, state: string): Promise<void> {
    writeFileSync(join(this.scratch.directory, "state.json"), state);
    await this.pulumi(stack, ["stack", "import", "--file=state.json"]);
  }

  /**
   * Lets `work` run the engine for a temporary cluster in the checkout, with the configuration of
   * the base stack. It retries while the stack is locked, and then throws Locked. `work` returns
   * its result, and the engine's stderr after a failure.
   */
  withEngine<T>(
    stack: string,
    signal: AbortSignal,
    work: (run: EngineRun) => Promise<{ result: T; failure?: string | undefined }>,
  ): Promise<T> {
    let cleanUp = (): Promise<void> => Promise.resolve();
    const run: EngineRun = {
      directory: this.directory,
      stack: this.qualified(stack),
      args: [`--config-file=${this.configure(stack).file}`],
      onStart: (child) => {
        this.watch(child);
        const { engine, recorded } = this.record(child);
        cleanUp = async () => {
          await recorded;
          // If only Pulumi is killed, for example for lack of memory, its lock would outlast ours.
          if (child.signalCode === "SIGKILL") await this.cancelLockOf(stack, engine);
        };
      },
    };
    return poll(PACE, async () => {
      signal.throwIfAborted();
      try {
        const { result, failure = "" } = await work(run).finally(() => cleanUp());
        return isContended(failure) ? contended(stack, failure) : result;
      } catch (error) {
        const isRetried = error instanceof CliError && !(error instanceof Locked);
        if (isRetried && isContended(error.message)) return contended(stack, error.message);
        throw error;
      }
    });
  }

  /**
   * Lets a later command recognize Pulumi's lock of this process, if this command is killed.
   * `recorded` never rejects: without the record, that lock only stays until the user removes it.
   */
  record({ pid = 0 }: ChildProcess): { engine: StackLockOwner; recorded: Promise<unknown> } {
    const engine = { hostName: hostname(), pid, timeMs: Date.now() };
    const locks = this.isCloud ? [] : [...this.heldLocks];
    const writes = locks.map((lock) =>
      this.setTag(lock, PULUMI_PROCESS_TAG, JSON.stringify(engine)),
    );
    return { engine, recorded: Promise.allSettled(writes) };
  }

  /** Puts a process under the watchdogs, so that it cannot outlive this command's locks. */
  watch({ pid }: ChildProcess): void {
    if (pid !== undefined) for (const watchdog of this.watchdogs) watchdog.watch(pid);
  }

  /** Lists the stacks in the organization of the base stack, without that prefix in their names. */
  private async list(): Promise<z.infer<typeof listed>> {
    const [owner = ""] = this.prefix.split("/");
    const args = ["stack", "ls", "--json", ...(owner === "" ? [] : [`--organization=${owner}`])];
    const all = listed.parse(JSON.parse((await this.pulumi(undefined, args)).stdout));
    if (owner === "") return all;
    return all.map((one) => ({ ...one, name: one.name.replace(/^.*\//, "") }));
  }

  /**
   * Writes the base stack's settings as those of `stack` into the private directory, so that a
   * temporary cluster shares its configuration and secrets. Returns that file and the secrets
   * provider.
   */
  private configure(stack: string): { file: string; provider: string } {
    const shown = shownPath(this.settings);
    const text =
      tryReadFile(this.settings) ??
      failUsage(
        `${shown} does not exist, and temporary clusters and locks get their configuration from it`,
        `Commit it. If the site is new, run: ${pulumiProjectCommand(`stack init ${this.base}`)}`,
      );
    const provider =
      encryption.safeParse(parse(text)).data ??
      failUsage(
        `${shown} has no key for secrets that temporary clusters and locks can share`,
        `Run: ${pulumiCommand("stack change-secrets-provider", "passphrase", this.base)}`,
      );
    const file = join(this.scratch.directory, `Pulumi.${stack}.yaml`);
    writeFileSync(file, text);
    return { file, provider };
  }

  /**
   * Runs a short command in the private directory, and retries while the stack is locked. Throws
   * unless it succeeds or fails as `expected`. Ctrl-C does not interrupt it.
   */
  private pulumi(stack: string | undefined, words: string[], expected?: RegExp): Promise<Finished> {
    const { directory, env } = this.scratch;
    const target = { directory, stack: stack && this.qualified(stack) };
    const options = { env, isDetached: true, onStart: (child: ChildProcess) => this.watch(child) };
    return poll(PACE, async () => {
      const result = await startPulumi(target, words, options).finished;
      const { code, stderr } = result;
      if (code === 0 || expected?.test(stderr) === true) return result;
      if (isContended(stderr)) return contended(stack ?? this.base, stderr);
      const cause = stderr.trim() || `exit code ${code}`;
      throw new CliError(`pulumi ${words.slice(0, 2).join(" ")}: ${cause}`, EXIT.failed);
    });
  }
}

/** Whether Pulumi failed because of another run's lock, so that a retry can succeed. */
const isContended = (stderr: string): boolean =>
  CONTENDED.test(stderr) || CONTENDED_OBJECT.test(stderr);

/**
 * Makes `poll` retry, and throw Locked in the end. The error has the machine and the process of
 * each lock in Pulumi's message, so that the caller can tell whether a killed run has left it.
 */
function contended(stack: string, stderr: string): PollAgain {
  const locks = stderr.match(/\S+: created by .*/g)?.join("; ") ?? stderr.trim();
  const owners = [...stderr.matchAll(/: created by .*@(.*) \(pid (\d+)\) at (\S+)/g)].map(
    ([, hostName = "", pid, at = ""]) => ({ hostName, pid: Number(pid), timeMs: Date.parse(at) }),
  );
  return new PollAgain(new Locked(`${stack} is locked: ${locks}`, undefined, owners));
}

/** The project's backend, and an environment that has it and the passphrase in any directory. */
async function loginOf(directory: string, ofProject: string | undefined) {
  const { PULUMI_BACKEND_URL: stated, PULUMI_CONFIG_PASSPHRASE_FILE: file } = process.env;
  const own = stated || ofProject;
  const url = own ?? (await readBackendUrl(directory));
  // Only the login to a file backend can depend on the directory.
  const passed = own !== undefined || url.startsWith("file:") ? url : undefined;
  const env: NodeJS.ProcessEnv = {
    // With parallel reads, `stack ls` hangs on PostgreSQL from about two stacks for each core on.
    ...(url.startsWith("postgres") && { PULUMI_DIY_BACKEND_PARALLEL: "1" }),
    ...process.env,
    PULUMI_BACKEND_URL: passed?.replace(/^file:\/\/(?![/~])/, () => `file://${directory}/`),
    ...(file && { PULUMI_CONFIG_PASSPHRASE_FILE: resolve(directory, file) }),
  };
  return { url, env };
}
