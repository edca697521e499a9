/** Sends requests to any controller whose API answers. */
import { setMaxListeners } from "node:events";
import type { Duplex } from "node:stream";
import { ProviderError, errorWithoutRemedy } from "../../base/errors";
import { PollAgain, poll, within } from "../../base/wait";
import type { Limits } from "../../base/wait";
import { printable } from "../../base/printable";
import { SLOW_ANSWER_MS, NoAnswerCache } from "../../base/silences";
import { ownCommand } from "../../contract/commands";
import { API_CONNECT_SECONDS } from "./connection";
import type { HttpAnswer, ApiConnection, KubeApiRequest } from "./connection";
import { API_PORT } from "../../contract/names";
import { ApiFailure, parseKubeApiError, noControllerError, isFailureStatus } from "./failure";
import { openPortForward } from "./portForward";
import type { PodPort } from "./portForward";
import { waitThroughApiPause, watchApiUntilBroken } from "./readyz";

/** client-go uses the same number. */
const BUSY_ATTEMPTS = 10;
const BUSY_MS = 1_000;
/** While a run changes controllers, etcd can pause for some seconds. */
const PAUSE_OF_ETCD_MS = 30_000;

export class KubeApiFailover {
  /** The controller that answered last comes first. */
  private order: ApiConnection[];

  constructor(
    /** The name of the cluster, for messages. */
    private readonly cluster: string,
    connections: readonly ApiConnection[],
    private readonly silences = new NoAnswerCache(),
  ) {
    this.order = [...connections];
  }

  /**
   * Sends the request to another controller if one is unreachable or has no etcd. All requests of
   * the provider can be repeated: reads, merge patches, deletions and evictions.
   */
  async request(limits: Limits, request: KubeApiRequest): Promise<HttpAnswer> {
    if (request.method !== "GET") {
      return granted(await this.first(limits, (one) => this.attempt(limits, one, request)));
    }
    return granted(await this.read(limits, request));
  }

  /** While a read is slow, this checks all controllers at once, and skips the broken ones. */
  private async read(limits: Limits, request: KubeApiRequest): Promise<HttpAnswer> {
    const ended = new AbortController();
    const own = { ...limits, signal: AbortSignal.any([limits.signal, ended.signal]) };
    setMaxListeners(0, own.signal, ended.signal);
    const pauseMs = this.silences.onlyReads() ? SLOW_ANSWER_MS : PAUSE_OF_ETCD_MS;
    // Another controller is quicker than a wait, and a run that changes something has its own.
    const isPatient = (): boolean => this.order.length === 1 && this.silences.onlyReads();
    const patiently = <T>(work: () => Promise<T>): Promise<T> =>
      waitThroughApiPause(limits, isPatient, work);
    const watch = (one: ApiConnection): Promise<never> =>
      this.silences.run(`API ${one.endpoint.name}`, () =>
        patiently(() => watchApiUntilBroken(one, limits, pauseMs, ended.signal)),
      );
    const broken = new Map(this.order.map((one) => [one, [watch(one)]]));
    void Promise.allSettled([...broken.values()].flat());
    try {
      return await this.first(limits, (one) =>
        Promise.race([
          patiently(() => this.attempt(own, one, request)),
          ...(broken.get(one) ?? []),
        ]),
      );
    } finally {
      ended.abort();
    }
  }

  /** A stream to a port of a pod. */
  forward(limits: Limits, target: PodPort): Promise<Duplex> {
    // The API waits for a node that hangs.
    const { deadline } = this.silences.onlyReads() ? within(limits, API_CONNECT_SECONDS) : limits;
    const own = { ...limits, deadline: Math.min(limits.deadline, deadline) };
    return this.silences.run(`pod ${JSON.stringify(target)}`, () =>
      this.first(own, (one) => openPortForward(own, one, target), target),
    );
  }

  /** A TCP stream to the API. */
  open(limits: Limits): Promise<Duplex> {
    return this.first(limits, ({ endpoint }) =>
      endpoint.open(within(limits, API_CONNECT_SECONDS), API_PORT),
    );
  }

  /** Tries one controller after the other, until the work succeeds. `pod`: what it must reach. */
  private async first<T>(
    limits: Limits,
    work: (connection: ApiConnection) => Promise<T>,
    pod?: PodPort,
  ): Promise<T> {
    const causes: string[] = [];
    const errors: unknown[] = [];
    for (const connection of [...this.order]) {
      try {
        const result = await work(connection);
        this.prefer(connection);
        return result;
      } catch (error) {
        if (limits.signal.aborted || Date.now() >= limits.deadline) throw error;
        causes.push(`${connection.endpoint.name}: ${printable(errorWithoutRemedy(error))}`);
        errors.push(error);
      }
    }
    const hasAnswered = errors.some((error) => error instanceof ApiFailure);
    if (pod === undefined || !hasAnswered) throw noControllerError(this.cluster, causes, errors);
    throw new ProviderError(
      "unreachable",
      `the API does not reach the pod ${pod.namespace}/${pod.pod}: ${causes.join("; ")}`,
      `Check the node of that pod, and its hypervisor: ${ownCommand("status")}`,
      `cluster ${this.cluster}`,
    );
  }

  close(): void {
    for (const connection of this.order) connection.close();
  }

  private async attempt(
    limits: Limits,
    connection: ApiConnection,
    request: KubeApiRequest,
  ): Promise<HttpAnswer> {
    return poll({ signal: limits.signal, pauseMs: BUSY_MS }, async ({ count }) => {
      const answer = await connection.request(limits, request);
      const failure = (): Error => parseKubeApiError(answer.status, answer.body);
      if (isBusy(answer, request) && count <= BUSY_ATTEMPTS) return new PollAgain(failure);
      if (isUnavailable(answer, request)) throw failure();
      return answer;
    });
  }

  private prefer(connection: ApiConnection): void {
    this.order = [connection, ...this.order.filter((one) => one !== connection)];
  }
}

/**
 * The server is overloaded, or does not serve a new kind yet. For an eviction, 429 means a refusal.
 */
function isBusy({ status }: HttpAnswer, { method }: KubeApiRequest): boolean {
  return status === 429 && method === "GET";
}

/**
 * Without etcd, Kubernetes answers 500 to a read. It also answers 500 to a change that a webhook
 * prevents, so that code counts only for reads.
 */
function isUnavailable({ status }: HttpAnswer, { method }: KubeApiRequest): boolean {
  return status > 500 || (status === 500 && method === "GET");
}

/** Kubernetes can answer 201 to an eviction that it refuses. Only the body shows the refusal. */
function granted(answer: HttpAnswer): HttpAnswer {
  const isRefused = answer.status === 201 && isFailureStatus(answer.body);
  if (answer.status >= 200 && answer.status < 300 && !isRefused) return answer;
  throw parseKubeApiError(answer.status, answer.body);
}
