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
import { asError } from "../../base/errors";
import { Wait, within } from "../../base/wait";
import type { Limits } from "../../base/wait";
import { API_PORT } from "../../contract/names";
import { nodeErrorCode } from "../../contract/errors";

/**
 * The time limit for one controller. A controller that is down drops packets, and must leave time
 * for the others.
 */
export const API_CONNECT_SECONDS = 15;
/** Longer than the minute after which the API server itself ends a request. */
const REQUEST_SECONDS = 75;
/** Requests for many nodes share these connections. */
const SOCKETS = 8;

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
  /** The parsed certificates and key, which all connections share. */
  private secureContext: SecureContext | undefined;
  /** When the certificate of the API expires. Undefined before the first connection. */
  expires: Date | undefined;
  /** How many requests the API has served. */
  successes = 0;

  constructor(
    readonly endpoint: KubeApiEndpoint,
    identity: Pick<KubeCert, "ca" | "cert" | "key">,
    private readonly connectSeconds = API_CONNECT_SECONDS,
  ) {
    this.agent = new Agent({ keepAlive: true, maxSockets: SOCKETS });
    setAgentConnector(this.agent, () => this.secure(identity));
  }

  /**
   * Sends a request over an open connection, or over a new one. If the connection breaks, it sends
   * the request once more, because all requests can be repeated.
   */
  async request(limits: Limits, request: KubeApiRequest): Promise<HttpAnswer> {
    try {
      return await this.send(limits, request);
    } catch (error) {
      if (limits.signal.aborted || !isBroken(error)) throw error;
      return this.send(limits, request);
    }
  }

  private async send(
    limits: Limits,
    { method, path, headers, body }: KubeApiRequest,
  ): Promise<HttpAnswer> {
    const { name, address: host } = this.endpoint;
    const deadline = Math.min(limits.deadline, Date.now() + REQUEST_SECONDS * 1000);
    const wait = new Wait(name, { deadline, signal: limits.signal });
    wait.doing = () => `waiting for the API of ${name} (${host}:${API_PORT})`;
    const { agent } = this;
    const { signal } = wait;
    const options = { agent, host, port: API_PORT, method, path, headers, signal };
    const answer = await wait.until(sendHttpRequest((done) => httpsRequest(options, done), body));
    if (answer.status < 500) this.successes += 1;
    return answer;
  }

  close(): void {
    this.agent.destroy();
  }

  /**
   * Opens a TLS connection. It has its own time limit, because several requests may wait for it.
   */
  private async secure(identity: Pick<KubeCert, "ca" | "cert" | "key">): Promise<TLSSocket> {
    const { name, address, open } = this.endpoint;
    const never = { deadline: 0, signal: new AbortController().signal };
    const limits = within(never, this.connectSeconds);
    const wait = new Wait(name, limits);
    wait.doing = () => `connecting to the API at ${address}:${API_PORT}`;
    const stream = await wait.until(open(limits, API_PORT));
    const { ca, cert, key } = identity;
    this.secureContext ??= createSecureContext({ ca, cert, key });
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
): Promise<HttpAnswer> {
  return new Promise((resolve, reject) => {
    const request = create((response) => {
      readHttpAnswer(response).then(resolve, reject);
    });
    request.on("error", reject);
    request.end(body);
  });
}

export async function readHttpAnswer(response: IncomingMessage): Promise<HttpAnswer> {
  let body = "";
  response.setEncoding("utf8");
  for await (const chunk of response) body += String(chunk);
  return { status: response.statusCode ?? 0, body };
}
