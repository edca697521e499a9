/**
 * Gitea as a process on this machine. Settings and commands are the same as in the lab's pods:
 * lab/k0s/gitea.ini, lab/k0s/gitea.go.
 */
import { spawn } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, openSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { GitAccount } from "../../../src/clients/git/gitServer";
import { attempt } from "../../support/command";
import type { CommandResult } from "../../support/command";
import { freePorts } from "../machines/freePorts";
import type { Place } from "../kubernetes/apiServer";
import { labSource } from "../paths";
import { waitFor } from "../../support/progress";

/** On a busy machine. */
const READY_SECONDS = 120;
const ADDRESS = "127.0.0.1";

export class GiteaProgram {
  private server: ChildProcess | undefined;

  private constructor(
    private readonly path: string,
    private readonly place: Place,
    readonly port: number,
  ) {}

  /** Writes its settings. */
  static async prepare(path: string, place: Place): Promise<GiteaProgram> {
    const [port = 0] = await freePorts(1);
    const made = new GiteaProgram(path, place, port);
    mkdirSync(place.directory, { recursive: true });
    writeFileSync(made.config, giteaSettings(path, place.directory, port), { mode: 0o600 });
    return made;
  }

  get url(): string {
    return `http://${ADDRESS}:${this.port}`;
  }

  /** Runs a command such as `migrate`. A failed one is a result too. */
  attempt(...words: string[]): Promise<CommandResult> {
    return attempt(this.command(words));
  }

  createAdministrator({ user, password }: GitAccount): Promise<CommandResult> {
    const account = ["--username", user, "--password", password, "--email", "gitea@local.domain"];
    const words = ["admin", "user", "create", "--admin", ...account];
    return this.attempt(...words, "--must-change-password=false");
  }

  /** Returns when the server answers. */
  async start(): Promise<void> {
    const log = join(this.place.directory, "web.log");
    const output = openSync(log, "a");
    const [program = "", ...args] = this.command(["web"]);
    const child = spawn(program, args, { stdio: ["ignore", output, output] });
    this.server = child;
    if (child.pid !== undefined) this.place.process(child.pid);
    await waitFor("Gitea", READY_SECONDS, async () => {
      if (child.exitCode !== null) throw new Error(`Gitea ended:\n${readFileSync(log, "utf8")}`);
      const answer = fetch(`${this.url}/api/healthz`);
      return answer.then(({ ok, status }) => (ok ? undefined : `HTTP status ${status}`), String);
    });
  }

  /** As after a crash. */
  async stop(): Promise<void> {
    const { server } = this;
    if (server === undefined || server.exitCode !== null || server.signalCode !== null) return;
    const ended = once(server, "exit");
    server.kill("SIGKILL");
    await ended;
  }

  private get config(): string {
    return join(this.place.directory, "app.ini");
  }

  private command(words: readonly string[]): string[] {
    return [this.path, ...words, "--config", this.config];
  }
}

/** The text of app.ini, for the program at `path` with its data in `directory`. */
export function giteaSettings(path: string, directory: string, port: number): string {
  const values = new Map([
    ["DATA", directory],
    ["ADDRESS", ADDRESS],
    ["HOST", ADDRESS],
    ["PORT", String(port)],
    ["ASSETS", join(dirname(path), "assets")],
  ]);
  const text = readFileSync(join(labSource, "k0s", "gitea.ini"), "utf8");
  return text.replace(/\$\{(\w+)\}/g, (_, name: string) => values.get(name) ?? "");
}
