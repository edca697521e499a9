/**
 * The stacks of the copies in Pulumi's backend. They are created and removed from a private project
 * directory: in the checkout, `stack init` would write a file, and `stack rm` would unselect the
 * user's stack.
 */
import { randomInt } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { extname, join, resolve } from "node:path";
import { parse, stringify } from "yaml";
import { z } from "zod";
import { readIfPossible } from "../../base/files";
import type { Finished, ProgramOptions, Started } from "../../base/process";
import { projectFile, shownPath } from "../../base/project";
import { NotYet, poll } from "../../base/wait";
import { CliError, EXIT, refuse } from "../errors";
import type { Screen } from "../progress/display";
import { runEngine } from "../progress/engine";
import { pulumiText, selectedStack, startPulumi } from "../state/pulumi";
import type { StackFlags } from "../state/state";
import type { Watchdog } from "./watchdog";

const PLAIN = ["--non-interactive", "--color=never"];
/** Pulumi has met the lock of another run, or one that was just written or removed. */
const CONTENDED = /\.pulumi\/locks\/|(error|create stack): unexpected end of JSON input/;
/** The same in an object store. Pulumi 3.259's `up` prints its error without the lock's name. */
const CONTENDED_OBJECT = /^error: 2 errors occurred:\n.*(StatusCode: 409,|\n +2\) NotFound$)/m;
const MISSING = /no stack named/;
/** If runs lock a stack at the same moment, all of them may fail. */
const PACE = { attempts: 6, pauseMs: () => randomInt(50, 800) };

const project = z.object({ name: z.string(), stackConfigDir: z.string().default(".") });
const encryption = z.union([
  z.object({ secretsprovider: z.string() }).transform((one) => one.secretsprovider),
  z.object({ encryptionsalt: z.string() }).transform(() => "passphrase"),
]);
const listed = z.array(z.object({ name: z.string(), updateInProgress: z.boolean().optional() }));

/** The process that has written a lock of Pulumi. */
export interface LockOwner {
  hostName: string;
  pid: number;
}

/** Another run has locked the stack, or a killed run has left its lock. */
export class Locked extends CliError {
  constructor(
    what: string,
    remedy?: string,
    readonly owners: readonly LockOwner[] = [],
  ) {
    super(what, EXIT.failed, remedy);
  }
}

export class Backend {
  /** Those of the locks that this command has. They learn of each `pulumi` that it starts. */
  readonly watchdogs = new Set<Watchdog>();

  private constructor(
    readonly directory: string,
    /** The stack whose site has `copies`, without its organization. */
    readonly base: string,
    /** `ORGANIZATION/`, `ORGANIZATION/PROJECT/`, or empty. */
    private readonly prefix: string,
    /** Pulumi.dev.yaml. */
    private readonly settings: string,
    private readonly scratch: { cwd: string; env: NodeJS.ProcessEnv },
  ) {}

  /** `scratch`: an empty directory that lasts as long as the result is used. */
  static async open({ directory, stack }: StackFlags, scratch: string): Promise<Backend> {
    const file =
      projectFile(directory) ??
      refuse(`${directory} has no Pulumi.yaml`, "Run it in your repository, or pass -C DIRECTORY.");
    const { name, stackConfigDir } = project.parse(parse(readFileSync(file, "utf8")));
    writeFileSync(join(scratch, "Pulumi.yaml"), stringify({ name, runtime: "nodejs" }));
    const [base, env] = await Promise.all([selectedStack(directory, stack), loginOf(directory)]);
    const settings = join(directory, stackConfigDir, `Pulumi.${base}${extname(file)}`);
    const prefix = stack?.slice(0, -base.length) ?? "";
    return new Backend(directory, base, prefix, settings, { cwd: scratch, env });
  }

  /** The name as `--stack` takes it. */
  qualified(stack: string): string {
    return this.prefix + stack;
  }

  /** All stacks of the project. */
  async stacks(): Promise<string[]> {
    const names = (await this.list()).map(({ name }) => name);
    if (names.includes(this.base)) return names;
    // Callers with different backends would take the same number.
    return refuse(
      `Pulumi's backend has no stack ${this.base}`,
      `Log in to the backend of this site. If the site is new, run: pulumi stack init ${this.base}`,
    );
  }

  /** Throws Locked if Pulumi works on this existing stack, for example in a plain `pulumi up`. */
  async requireIdle(stack: string): Promise<void> {
    // Only a change tests the lock of a file backend. Pulumi Cloud tells it in the list instead.
    await this.create(stack);
    const entry = (await this.list()).find(({ name }) => name === stack);
    if (entry?.updateInProgress) throw new Locked(`${stack} is locked: an update is in progress`);
  }

  /** Undefined if the stack is gone. */
  async tags(stack: string): Promise<Record<string, string> | undefined> {
    const { code, stdout } = await this.pulumi(stack, ["stack", "tag", "ls", "--json"], MISSING);
    if (code !== 0) return undefined;
    return z.record(z.string(), z.string()).nullable().parse(JSON.parse(stdout)) ?? {};
  }

  async setTag(stack: string, name: string, value: string): Promise<void> {
    await this.pulumi(stack, ["stack", "tag", "set", name, value]);
  }

  /** False if the stack exists. Throws Locked if it is locked, whether or not it exists. */
  async create(stack: string): Promise<boolean> {
    const { provider } = this.configure(stack);
    const args = ["stack", "init", "--no-select", `--secrets-provider=${provider}`];
    return (await this.pulumi(stack, args, /stack '.*' already exists/)).code === 0;
  }

  /** With its state, and the backups of the state. */
  async remove(stack: string): Promise<void> {
    await this.pulumi(stack, ["stack", "rm", "--yes", "--force", "--remove-backups"], MISSING);
  }

  /** Pulumi keeps a stack that has resources. */
  async removeIfEmpty(stack: string): Promise<void> {
    const args = ["stack", "rm", "--yes", "--remove-backups"];
    await this.pulumi(stack, args, /no stack named|still has resources/);
  }

  /** Removes Pulumi's lock. Pulumi Cloud fails if there is none. */
  async cancel(stack: string): Promise<void> {
    await this.pulumi(stack, ["cancel", "--yes"], /no stack named|never been updated|\[409\]/);
  }

  /** The state, with secrets in plain text. */
  async export(stack: string): Promise<string> {
    return (await this.pulumi(stack, ["stack", "export", "--show-secrets"])).stdout;
  }

  /** `state` has no secrets. */
  async import(stack: string, state: string): Promise<void> {
    writeFileSync(join(this.scratch.cwd, "state.json"), state);
    await this.pulumi(stack, ["stack", "import", "--file=state.json"]);
  }

  /** `up` or `destroy` in the checkout. The progress goes to stderr. False if it fails. */
  deploy(
    stack: string,
    words: string[],
    signal: AbortSignal,
    variables = {},
    screen?: Screen,
  ): Promise<boolean> {
    const args = [
      ...[...words, "--yes", "--skip-preview", "--suppress-outputs", ...PLAIN],
      ...[`--stack=${this.qualified(stack)}`, `--config-file=${this.configure(stack).file}`],
    ];
    const start = (more: string[], env: NodeJS.ProcessEnv): Started =>
      this.start([...args, ...more], {
        cwd: this.directory,
        env: { ...process.env, ...variables, ...env },
      });
    return poll(PACE, async () => {
      if (signal.aborted) return false;
      const {
        code,
        signal: endedBy,
        stderr,
      } = await runEngine(screen, { command: words[0] }, start);
      // If only Pulumi is killed, for example for lack of memory, its lock would outlast ours.
      if (endedBy === "SIGKILL") await this.cancel(stack);
      if (code !== 0 && isContended(stderr)) return contended(stack, stderr);
      process.stderr.write(stderr);
      return code === 0;
    });
  }

  private start(args: string[], options: ProgramOptions): Started {
    const started = startPulumi(args, options);
    const { pid } = started.child;
    if (pid !== undefined) for (const watchdog of this.watchdogs) watchdog.watch(pid);
    return started;
  }

  private async list(): Promise<z.infer<typeof listed>> {
    const [owner = ""] = this.prefix.split("/");
    const args = ["stack", "ls", "--json", ...(owner === "" ? [] : [`--organization=${owner}`])];
    const all = listed.parse(JSON.parse((await this.pulumi(undefined, args)).stdout));
    if (owner === "") return all;
    return all.map((one) => ({ ...one, name: one.name.replace(/^.*\//, "") }));
  }

  /** Gives the stack the configuration and the secrets of the base stack. */
  private configure(stack: string): { file: string; provider: string } {
    const shown = shownPath(this.settings);
    const text =
      readIfPossible(this.settings) ??
      refuse(
        `${shown} does not exist, and the copies get their configuration from it`,
        `Commit it. If the site is new, run: pulumi stack init ${this.base}`,
      );
    const provider =
      encryption.safeParse(parse(text)).data ??
      refuse(
        `${shown} has no key for secrets that the copies can share`,
        `Run: pulumi stack change-secrets-provider passphrase --stack ${this.base}`,
      );
    const file = join(this.scratch.cwd, `Pulumi.${stack}.yaml`);
    writeFileSync(file, text);
    return { file, provider };
  }

  /** Throws unless it succeeds or fails as `expected`. Ctrl-C does not cut these short steps. */
  private pulumi(stack: string | undefined, words: string[], expected?: RegExp): Promise<Finished> {
    const args = [...words, ...PLAIN, ...(stack ? [`--stack=${this.qualified(stack)}`] : [])];
    return poll(PACE, async () => {
      const result = await this.start(args, { ...this.scratch, isDetached: true }).finished;
      const { code, stderr } = result;
      if (code === 0 || expected?.test(stderr) === true) return result;
      if (isContended(stderr)) return contended(stack ?? this.base, stderr);
      const cause = stderr.trim() || `exit code ${code}`;
      throw new CliError(`pulumi ${words.slice(0, 2).join(" ")}: ${cause}`, EXIT.failed);
    });
  }
}

const isContended = (stderr: string): boolean =>
  CONTENDED.test(stderr) || CONTENDED_OBJECT.test(stderr);

/** Keeps the lines that name the locks. The remedy depends on the caller. */
function contended(stack: string, stderr: string): NotYet {
  const locks = stderr.match(/\S+: created by .*/g)?.join("; ") ?? stderr.trim();
  const owners = [...stderr.matchAll(/: created by .*@(.*) \(pid (\d+)\)/g)].map(
    ([, hostName = "", pid]) => ({ hostName, pid: Number(pid) }),
  );
  return new NotYet(new Locked(`${stack} is locked: ${locks}`, undefined, owners));
}

/** The environment in which Pulumi has the project's backend and passphrase in any directory. */
async function loginOf(directory: string): Promise<NodeJS.ProcessEnv> {
  const { PULUMI_BACKEND_URL: stated, PULUMI_CONFIG_PASSPHRASE_FILE: file } = process.env;
  const own = stated || backendOf(directory);
  const url = own ?? (await loggedInAt(directory));
  // Only the login to a file backend can depend on the directory.
  const passed = own !== undefined || url.startsWith("file:") ? url : undefined;
  return {
    // With parallel reads, `stack ls` hangs on PostgreSQL from about two stacks for each core on.
    ...(url.startsWith("postgres") && { PULUMI_DIY_BACKEND_PARALLEL: "1" }),
    ...process.env,
    PULUMI_BACKEND_URL: passed?.replace(/^file:\/\/(?![/~])/, () => `file://${directory}/`),
    ...(file && { PULUMI_CONFIG_PASSPHRASE_FILE: resolve(directory, file) }),
  };
}

const withUrl = z.object({ url: z.string() });

/** The backend that the project file names. */
function backendOf(directory: string): string | undefined {
  const own: unknown = parse(readFileSync(projectFile(directory) ?? "", "utf8"));
  return z.object({ backend: withUrl }).safeParse(own).data?.backend.url;
}

async function loggedInAt(directory: string): Promise<string> {
  return withUrl.parse(JSON.parse(await pulumiText(directory, ["whoami", "--json"]))).url;
}
