/**
 * HTTPS to the API of one controller. Its hypervisor opens the TCP streams, so it works behind jump
 * hosts. The certificate must be of the cluster's CA and valid for the controller's address.
 */
import { Agent, request as httpsRequest } from "node:https";
import type { Agent as HttpAgent, ClientRequest, IncomingMessage } from "node:http";
import { PassThrough } from "node:stream";
import type { Duplex } from "node:stream";
import { connect, createSecureContext } from "node:tls";
import type { SecureContext, TLSSocket } from "node:tls";
import { promisify } from "node:util";
import { gunzip } from "node:zlib";
import { asError, hasReason } from "../../base/errors";
import { Wait, within } from "../../base/wait";
import type { Limits } from "../../base/wait";
import { API_PORT } from "../../contract/names";
import { nodeErrorCode } from "../../contract/errors";
import { SlowApiError } from "./noAnswer";

/**
 * The time limit for one controller. A controller that is down drops packets, and must leave time
 * for the others.
 */
export const API_CONNECT_SECONDS = 15;
/** Longer than the minute after which the API server itself ends a request. */
const REQUEST_SECONDS = 75;
/** Enough for the reads that one look at the cluster sends at once. Others wait for one. */
const SOCKETS = 32;
/**
 * How many connections are opened before a request needs them. A new one costs two round trips, and
 * most steps send a few requests at once.
 */
const SPARE_SOCKETS = 8;
/** A read that has begun to deliver goes on past its deadline, until it is silent for this long. */
const SILENCE_SECONDS = 30;

/** The deadline of a read whose latest data has just arrived. */
export const deadlineAfterData = (deadline: number): number =>
  Math.max(deadline, Date.now() + SILENCE_SECONDS * 1000);

export interface KubeApiRequest {
  method: string;
  /** With the query. */
  path: string;
  headers: Readonly<Record<string, string>>;
  body?: string | undefined;
}

export interface HttpAnswer {
  status: number;
  body: string;
}

/** A client certificate with all rights, in PEM. Secret: it is kept only in memory. */
export interface KubeCert {
  ca: string;
  cert: string;
  key: string;
  begins?: Date | undefined;
  expires: Date;
}

/** The login of the stack's kubeconfig. Secret. */
export interface KubeToken {
  ca: string;
  token: string;
}

export type KubeLogin = Pick<KubeCert, "ca" | "cert" | "key"> | KubeToken;

/** A controller, and how to reach its API. */
export interface KubeApiEndpoint {
  name: string;
  address: string;
  /** Opens a TCP stream to the address. */
  open: (limits: Limits, port: number) => Promise<Duplex>;
}

export class ApiConnection {
  /** WebSockets use it too, and so share its connections. */
  readonly agent: Agent;
  /** Each request must have them. */
  readonly headers: Readonly<Record<string, string>>;
  /** The parsed certificates and key, which all connections share. */
  private secureContext: SecureContext | undefined;
  /** When the certificate of the API expires. Undefined before the first connection. */
  expires: Date | undefined;
  /** Grows whenever the API delivers an answer, or a part of one. */
  successes = 0;
  /** Whether the API's port has accepted the latest attempt to connect. */
  private isListening = false;
  /** Open connections that no request has used yet. The API closes them after half a minute. */
  private readonly spares = new Set<TLSSocket>();
  private openingSpares = 0;
  private isClosed = false;

  constructor(
    readonly endpoint: KubeApiEndpoint,
    private readonly login: KubeLogin,
    private readonly connectSeconds = API_CONNECT_SECONDS,
  ) {
    this.agent = new Agent({ keepAlive: true, maxSockets: SOCKETS });
    setAgentConnector(this.agent, () => this.takeSocket());
    this.headers = "token" in login ? { authorization: `Bearer ${login.token}` } : {};
  }

  /**
   * Sends a request over an open connection, or over a new one. If the connection breaks, it sends
   * the request once more, because all requests can be repeated.
   */
  async request(limits: Limits, request: KubeApiRequest): Promise<HttpAnswer> {
    try {
      return await this.send(limits, request);
    } catch (error) {
      if (this.isListening && hasReason(error, "deadline")) {
        throw new SlowApiError("deadline", error.what, this.endpoint.name);
      }
      if (limits.signal.aborted || !isBroken(error)) throw error;
      // After a restart of the controller, they are broken too.
      this.dropIdleSockets();
      return this.send(limits, request);
    }
  }

  private async send(limits: Limits, request: KubeApiRequest): Promise<HttpAnswer> {
    const { method, path, body } = request;
    const headers = { ...request.headers, ...this.headers, "accept-encoding": "gzip" };
    const { name, address: host } = this.endpoint;
    const deadline = Math.min(limits.deadline, Date.now() + REQUEST_SECONDS * 1000);
    const wait = new Wait(name, { deadline, signal: limits.signal });
    wait.doing = () => `waiting for the API of ${name} (${host}:${API_PORT})`;
    const { agent } = this;
    const { signal } = wait;
    const options = { agent, host, port: API_PORT, method, path, headers, signal };
    const onData = (status: number): void => {
      if (status >= 500) return;
      this.successes += 1;
      if (method === "GET") wait.extend(deadlineAfterData(deadline));
    };
    const sent = sendHttpRequest((done) => httpsRequest(options, done), body, onData);
    const answer = await wait.until(sent);
    if (answer.status < 500) this.successes += 1;
    return answer;
  }

  close(): void {
    this.isClosed = true;
    this.dropIdleSockets();
    this.agent.destroy();
  }

  private dropIdleSockets(): void {
    const used = Object.values(this.agent.freeSockets).flat();
    for (const socket of [...used, ...this.spares]) socket?.destroy();
    this.spares.clear();
  }

  /** A spare connection, or else a new one. Only an API that has accepted one gets spares. */
  private async takeSocket(): Promise<TLSSocket> {
    const [spare] = this.spares;
    const socket = spare ?? (await this.secure());
    this.spares.delete(socket);
    while (!this.isClosed && this.spares.size + this.openingSpares < SPARE_SOCKETS) {
      void this.addSpare();
    }
    return socket;
  }

  private async addSpare(): Promise<void> {
    this.openingSpares += 1;
    const socket = await this.secure().catch(() => undefined);
    this.openingSpares -= 1;
    if (socket === undefined) return;
    const drop = (): void => void this.spares.delete(socket);
    this.spares.add(socket.on("error", drop).once("end", drop).once("close", drop));
    if (this.isClosed) this.dropIdleSockets();
  }

  /**
   * Opens a TLS connection. It has its own time limit, because several requests may wait for it.
   */
  private async secure(): Promise<TLSSocket> {
    const { name, address, open } = this.endpoint;
    const never = { deadline: 0, signal: new AbortController().signal };
    const limits = within(never, this.connectSeconds);
    const wait = new Wait(name, limits);
    wait.doing = () => `connecting to the API at ${address}:${API_PORT}`;
    const stream = await wait.until(open(limits, API_PORT)).catch((error: unknown) => {
      this.isListening = false;
      throw error;
    });
    this.isListening = true;
    this.secureContext ??= createSecureContext(this.login);
    const socket = connect({ socket: stream, host: address, secureContext: this.secureContext });
    const secured = new Promise<void>((resolve, reject) => {
      socket.once("secureConnect", () => resolve());
      socket.once("error", reject);
      socket.once("close", () => reject(new Error("the connection was closed")));
    });
    try {
      await wait.until(secured);
      this.expires = new Date(socket.getPeerCertificate().valid_to);
      return socket;
    } catch (error) {
      socket.destroy();
      stream.destroy();
      throw error;
    }
  }
}

/** Whether the connection was closed by the other end, or on the way. */
function isBroken(error: unknown): boolean {
  const code = nodeErrorCode(error);
  return code === "ECONNRESET" || code === "EPIPE";
}

/** Makes the agent get its connections from `open` instead of opening sockets itself. */
export function setAgentConnector(agent: HttpAgent, open: () => Promise<Duplex>): void {
  agent.createConnection = (_options, done) => {
    open().then(
      (stream) => done?.(null, stream),
      // The types require a stream even if there is an error. Node ignores it.
      (error: unknown) => done?.(asError(error), new PassThrough()),
    );
    return undefined;
  };
}

/** Sends the request that `create` returns, and reads the whole answer. */
export function sendHttpRequest(
  create: (onResponse: (response: IncomingMessage) => void) => ClientRequest,
  body?: string,
  onData?: (status: number) => void,
): Promise<HttpAnswer> {
  return new Promise((resolve, reject) => {
    const request = create((response) => {
      readHttpAnswer(response, onData).then(resolve, reject);
    });
    request.on("error", reject);
    request.end(body);
  });
}

/** Reads and unpacks the body. `onData` is called for each part that arrives. */
export async function readHttpAnswer(
  response: IncomingMessage,
  onData?: (status: number) => void,
): Promise<HttpAnswer> {
  const status = response.statusCode ?? 0;
  const chunks: AsyncIterable<Buffer> = response;
  const parts: Buffer[] = [];
  for await (const chunk of chunks) {
    parts.push(chunk);
    onData?.(status);
  }
  const sent = Buffer.concat(parts);
  const isPacked = response.headers["content-encoding"] === "gzip";
  const body = isPacked ? await promisify(gunzip)(sent) : sent;
  return { status, body: body.toString("utf8") };
}
