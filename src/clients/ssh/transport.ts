/** One SSH connection to a machine, opened on first use, and the scripts that run over it. */
import type { Duplex } from "node:stream";
import { TaskLimiter } from "../../base/limit";
import { SharedTask } from "../../base/shared";
import { cancelledError, retry } from "../../base/wait";
import type { Wait } from "../../base/wait";
import type { Client } from "./client";
import { openSshTunnel } from "./connection";
import { ScriptNotSentError, exec, openScriptChannel } from "./exec";
import type { ScriptRun } from "./exec";
import type { Parameters } from "./script";

/** sshd's default for MaxSessions is 10. Two stay free for people and for `nix copy`. */
const SESSIONS = 8;
const CONNECT_TIMEOUT_MS = 120_000;
const OPEN_ATTEMPTS = 10;

/** Opens a verified connection: directly, through jump hosts, or through another machine. */
export type SshConnector = (wait: Wait) => Promise<Client>;

export class SshTransport {
  private readonly connection: SharedTask<Client>;
  private readonly sessions: TaskLimiter;
  private readonly longSessions: TaskLimiter;
  private closed = false;
  /** The current connection. The end of an older connection is ignored. */
  private client: Client | undefined;

  /** `parameters`: parameters of every script, in addition to its own. */
  constructor(
    readonly name: string,
    private readonly open: SshConnector,
    private readonly parameters: Parameters = {},
  ) {
    this.connection = new SharedTask(name, CONNECT_TIMEOUT_MS, (wait) => this.connect(wait));
    const what = `an SSH session on ${name}`;
    this.sessions = new TaskLimiter(SESSIONS, what);
    this.longSessions = new TaskLimiter(SESSIONS - 1, what);
  }

  /** Runs a script. Retries with another channel or connection as long as nothing was sent. */
  async run(run: ScriptRun, doing: string): Promise<string[]> {
    const { wait } = run;
    return retry(
      { signal: wait.signal, attempts: OPEN_ATTEMPTS, pauseMs: ({ count }) => 100 * count },
      () => this.inSession(run, () => this.runOnce(run, doing)),
      (error) => error instanceof ScriptNotSentError,
      (error) => {
        if (error.refused) run.onStage?.("refused");
        wait.failed("waiting to retry", error);
      },
    );
  }

  private inSession<T>({ wait, isBrief, onStatus }: ScriptRun, task: () => Promise<T>): Promise<T> {
    const options = { onQueue: onStatus };
    const anySession = (): Promise<T> => this.sessions.run(wait, task, options);
    if (isBrief === true) return anySession();
    return this.longSessions.run(wait, anySession, options);
  }

  private async runOnce(run: ScriptRun, doing: string): Promise<string[]> {
    run.onStage?.("connecting");
    const client = await this.connection.join(run.wait);
    try {
      const channel = await openScriptChannel(this.name, client, run.wait);
      run.wait.doing = () => doing;
      run.onSent?.();
      const parameters = { ...run.parameters, ...this.parameters };
      return await exec(this.name, channel, { ...run, parameters });
    } catch (error) {
      // The host allows fewer sessions than SESSIONS. The next run waits until another one ends.
      if (error instanceof ScriptNotSentError && error.refused) {
        this.longSessions.limitTo(this.sessions.shrink() - 1);
      }
      throw error;
    }
  }

  /** A TCP stream to an address that the machine reaches. It does not count for MaxSessions. */
  async stream(wait: Wait, address: string, port: number): Promise<Duplex> {
    return openSshTunnel(this.name, await this.connection.join(wait), address, port, wait);
  }

  private async connect(wait: Wait): Promise<Client> {
    this.refuseIfClosed();
    const client = await this.open(wait);
    this.client = client;
    void client.closed.then(() => {
      if (this.client === client) this.connection.forget();
    });
    if (this.closed || wait.signal.aborted) client.end();
    return client;
  }

  /** Work that nobody awaits any more must not log in again. */
  private refuseIfClosed(): void {
    if (this.closed) throw cancelledError(this.name);
  }

  /** Closes the connection, which may be dead. The next use opens a new one. */
  renew(): void {
    this.disconnect();
    this.client = undefined;
    this.connection.forget();
  }

  /** Ends the connection. */
  close(): void {
    this.closed = true;
    this.disconnect();
  }

  private disconnect(): void {
    void this.connection.peek()?.then(
      (client) => client.end(),
      () => undefined,
    );
  }
}
