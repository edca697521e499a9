/**
 * The one lock of a cluster. Two processes do not see each other's steps: each could stop a
 * controller, or one could uncordon the node that the other drains. See
 * docs/design.md#the-lock-of-a-cluster.
 *
 * The lock is a lease on each hypervisor that answers. For example, `restart` takes it on hv1 and
 * hv2, and renews it every 10 s. An `up` that only reaches hv2 still finds it. If the laptop of
 * `restart` sleeps for a minute, `up` gets the lock, and `restart` stops at its next renewal.
 */
import { setMaxListeners } from "node:events";
import { PartialFailure, ProviderError, asError, isLoginRejected } from "../../base/errors";
import { sha256 } from "../../base/hash";
import { SharedTask } from "../../base/shared";
import { parseUrn, urnStackPrefix } from "../../base/urn";
import { PollAgain, Wait, pause, poll } from "../../base/wait";
import type { Limits } from "../../base/wait";
import type { HostClient } from "../../clients/host/host";
import type { Call } from "../../clients/host/operation";
import { forecastClusterLock } from "./lockForecast";
import type { LockForecast } from "./lockForecast";
import { describeLockHolder, isLockHolderAlive, newLockHolder } from "./lockHolder";

const LEASE_SECONDS = 60;
const RENEWAL_MS = 10_000;
/** How long the other hosts may take after the first answer. One that is off takes 30 s. */
const OTHERS_MS = 2_000;
const REQUEST_MS = 120_000;
const RELEASE_MS = 3_000;

export interface LockHosts {
  names(): string[];
  get(host: string): Pick<HostClient, "ask">;
  /** Another connection, if a renewal hangs: a host may allow only one session on each. */
  forRenewal(host: string): Pick<HostClient, "ask">;
}

/** Another holder, as one host reports it. */
interface Rival {
  host: string;
  holder: string;
  expiry: string;
}

/** The reason of a signal that has ended work under the lock. */
class LostLockError extends ProviderError {}

/** Whether another process may change the members by now, so that nothing may be tidied up. */
export const hasLostClusterLock = ({ signal }: Limits): boolean =>
  signal.reason instanceof LostLockError;

/** A process takes the lock for its first change of a member, and keeps it until `release`. */
export class ClusterLock {
  /** The command whose lock this work shares, and so does not release. Otherwise empty. */
  sharedHolder = "";
  private lease: Lease | undefined;
  private users = 0;
  private isEnding = false;
  private hasForecast = false;

  constructor(private readonly hosts: LockHosts) {}

  /** For a process that works under the same lock. Empty while it is not held. */
  get holder(): string {
    return this.lease?.holder ?? "";
  }

  /** Runs the work under the lock, with a signal that ends it if the lock is lost. */
  async hold<C extends Call, T>(
    call: C,
    work: (call: C) => Promise<T>,
    command = "up or destroy",
  ): Promise<T> {
    const lease = (this.lease ??= new Lease(
      this.hosts,
      call,
      this.sharedHolder || newLockHolder(command),
      this.sharedHolder !== "",
    ));
    const signal = AbortSignal.any([lease.lost.signal, call.signal]);
    setMaxListeners(0, signal);
    this.users += 1;
    try {
      await lease.taken.join(new Wait("the lock of the cluster", call));
      lease.lost.signal.throwIfAborted();
      return await work({ ...call, signal });
    } catch (error) {
      if (!lease.lost.signal.aborted) throw error;
      const loss = asError(lease.lost.signal.reason);
      throw error instanceof PartialFailure ? new PartialFailure(error.live, loss) : loss;
    } finally {
      this.users -= 1;
      if (this.isEnding) await this.release();
    }
  }

  /**
   * Throws if another process holds the lock. Call it before a question, which blocks nobody. It
   * only reads a free lock: a slow host could keep a lease, and refuse the caller after the answer.
   */
  async requireFree(call: Call, command: string): Promise<void> {
    const ended = new AbortController();
    const signal = AbortSignal.any([call.signal, ended.signal]);
    setMaxListeners(0, signal);
    const reading = { ...call, signal, deadline: Math.min(call.deadline, Date.now() + REQUEST_MS) };
    const holders = await collectAnswers(
      this.hosts
        .names()
        .map(async (host) => forecastClusterLock(reading, this.hosts.get(host), this.sharedHolder)),
    ).finally(() => ended.abort());
    if (holders.length > 0) await this.hold(call, () => this.release(), command);
  }

  /** For a preview: who holds the lock. Only the first call of a process asks its host. */
  async forecast(call: Call, host: string): Promise<LockForecast | undefined> {
    if (this.hasForecast || this.lease !== undefined) return undefined;
    this.hasForecast = true;
    return forecastClusterLock(call, this.hosts.get(host), this.sharedHolder);
  }

  /** Throws unless this process still has the lock. Call it right before a member goes down. */
  async confirm(): Promise<void> {
    await this.lease?.confirm();
  }

  /** Frees the lock, as soon as no work runs under it. Never throws: a lease also expires. */
  async release(): Promise<void> {
    this.isEnding = this.users > 0;
    if (this.isEnding) return;
    const { lease } = this;
    this.lease = undefined;
    await lease?.giveBack();
  }

  /** Ends the renewals, for a process that closes its connections. */
  close(): void {
    this.lease?.stop();
  }
}

/** What the hosts report, without a long wait for one that is off. Throws if none answers. */
async function collectAnswers<T>(questions: readonly Promise<T | undefined>[]): Promise<T[]> {
  if (questions.length === 0) return [];
  const answers: T[] = [];
  const requests = questions.map(async (question) => {
    const answer = await question;
    if (answer !== undefined) answers.push(answer);
  });
  await Promise.any(requests).catch((error: unknown) => {
    throw asError(error instanceof AggregateError ? error.errors[0] : error);
  });
  const answered = new AbortController();
  void Promise.allSettled(requests).then(() => answered.abort());
  await pause(OTHERS_MS, answered.signal);
  return answers;
}

class Lease {
  readonly lost = new AbortController();
  readonly taken = new SharedTask("the lock", 2 * REQUEST_MS, (wait) => this.take(wait));
  /** Host -> its boot in which it has granted the lease. A reboot is no loss. */
  private readonly boots = new Map<string, string>();
  private requests = new AbortController();
  private renewals: NodeJS.Timeout | undefined;

  constructor(
    private readonly hosts: LockHosts,
    private readonly caller: Pick<Call, "urn" | "status">,
    readonly holder: string,
    private readonly isShared: boolean,
  ) {}

  /** A holder on another machine is alive if it renews its lease. Otherwise, that soon expires. */
  private async take({ signal }: Wait): Promise<void> {
    const expiries = new Map<string, string>();
    await poll({ signal, pauseMs: OTHERS_MS, endsInPause: true }, async () => {
      const [rival] = await this.askAll();
      if (rival === undefined) return;
      await this.giveBack();
      const { host, holder, expiry } = rival;
      const who = describeLockHolder(holder);
      const refusal = new ProviderError(
        "checks",
        `the cluster of ${parseUrn(this.caller.urn).stack} is locked by ${who}`,
        "Wait until that has ended. Then repeat this command.",
      );
      const isRenewed = (expiries.get(host) ?? expiry) !== expiry;
      if (isRenewed || isLockHolderAlive(holder) === true) throw refusal;
      expiries.set(host, expiry);
      return new PollAgain(refusal, () => this.caller.status(`checking whether ${who} still runs`));
    });
    this.startRenewals();
  }

  private startRenewals(): void {
    const pending = new Map<string, number>();
    const rejecting = new Set<string>();
    const renew = async (host: string): Promise<void> => {
      const earlier = pending.get(host) ?? 0;
      if (earlier > 1 || rejecting.has(host)) return;
      pending.set(host, earlier + 1);
      const client = earlier === 0 ? this.hosts.get(host) : this.hosts.forRenewal(host);
      await this.ask(host, client).catch((error: unknown) => {
        // Repeated logins could get this machine banned.
        if (earlier === 0 && isLoginRejected(error)) rejecting.add(host);
      });
      pending.set(host, (pending.get(host) ?? 1) - 1);
    };
    this.renewals = setInterval(() => void Promise.all(this.hosts.names().map(renew)), RENEWAL_MS);
    this.renewals.unref();
  }

  async confirm(): Promise<void> {
    if (!this.lost.signal.aborted) await this.askAll();
    this.lost.signal.throwIfAborted();
  }

  /** Takes or renews the lease on all hosts. Throws if none answers. */
  private askAll(): Promise<Rival[]> {
    const { hosts } = this;
    return collectAnswers(hosts.names().map(async (host) => this.ask(host, hosts.get(host))));
  }

  /** Once the lease counts as taken, any rival ends it, also one that a slow host reports late. */
  private async ask(
    host: string,
    client: Pick<HostClient, "ask">,
    dead = "",
  ): Promise<Rival | undefined> {
    const parameters = { seconds: String(LEASE_SECONDS), boot: this.boots.get(host) ?? "", dead };
    const [line = ""] = await this.send(client, parameters, REQUEST_MS);
    const [answer, value = "", holder = ""] = line.split("\t");
    if (answer === "taken") {
      this.boots.set(host, value);
      return undefined;
    }
    if (answer !== "held" && answer !== "lost") {
      throw new ProviderError("operation", `${host} has not said who has the lock of the cluster`);
    }
    if (dead === "" && isLockHolderAlive(holder) === false) return this.ask(host, client, holder);
    if (this.renewals !== undefined) this.loseTo(holder);
    return { host, holder, expiry: value };
  }

  private loseTo(holder: string): void {
    this.stop();
    this.lost.abort(
      new LostLockError(
        "operation",
        `this run has stopped: it lost the lock of the cluster to ${describeLockHolder(holder)}`,
        "Wait until that has ended. Then repeat this command.",
      ),
    );
  }

  stop(): void {
    clearInterval(this.renewals);
    this.renewals = undefined;
    this.requests.abort();
    this.requests = new AbortController();
  }

  async giveBack(): Promise<void> {
    this.stop();
    const granted = [...this.boots.keys()];
    this.boots.clear();
    if (this.isShared) return;
    await Promise.allSettled(
      granted.map((host) => this.send(this.hosts.get(host), { seconds: "0" }, RELEASE_MS)),
    );
  }

  private send(
    client: Pick<HostClient, "ask">,
    parameters: Record<string, string>,
    limitMs: number,
  ): Promise<string[]> {
    const { urn, status } = this.caller;
    const call = { urn, status, deadline: Date.now() + limitMs, signal: this.requests.signal };
    const stack = sha256(urnStackPrefix(urn));
    return client.ask(call, "cluster-lock", { ...parameters, stack, holder: this.holder });
  }
}
