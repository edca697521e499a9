/**
 * Opens a stream to a port of a pod through the API, like `kubectl port-forward`. The stream is a
 * WebSocket to the API server, and the kubelet on the pod's node connects it to the port (kubelet
 * pkg/cri/streaming/portforward).
 */
import { Duplex } from "node:stream";
import type WebSocket from "ws";
import type { Limits } from "../../base/wait";
import { Wait } from "../../base/wait";
import { API_PORT } from "../../contract/names";
import { readHttpAnswer } from "./connection";
import type { ApiConnection } from "./connection";
import { parseKubeApiError } from "./failure";
import { podsApiPath } from "./podPaths";

export interface PodPort {
  namespace: string;
  pod: string;
  port: number;
}

/** Each message begins with the number of its channel. */
const PROTOCOL = "v4.channel.k8s.io";
const DATA = 0;
const ERROR = 1;
/** The first message of each channel contains the number of the port. */
const PORT_BYTES = 2;

/** Opens a stream to a pod. Throws if its node is unreachable. Later failures end the stream. */
export async function openPortForward(
  limits: Limits,
  connection: ApiConnection,
  { namespace, pod, port }: PodPort,
): Promise<Duplex> {
  const target = `${namespace}/${pod}:${port}`;
  const wait = new Wait(connection.endpoint.name, limits);
  wait.doing = () => `opening a port-forward to ${target}`;
  const path = `${podsApiPath(namespace)}/${pod}/portforward?ports=${port}`;
  return wait.until(opened(connection, path, target, wait.signal));
}

async function opened(
  { endpoint, agent, headers }: ApiConnection,
  path: string,
  target: string,
  signal: AbortSignal,
): Promise<Duplex> {
  // Loaded only here, because most passes open no stream.
  const { default: Client } = await import("ws");
  const url = `wss://${endpoint.address}:${API_PORT}${path}`;
  const socket = new Client(url, PROTOCOL, { agent, headers, perMessageDeflate: false });
  // Messages may arrive together with the answer, so the stream must listen from the beginning.
  const stream = new ForwardedStream(target, socket);
  signal.addEventListener("abort", () => {
    if (socket.readyState === socket.CONNECTING) socket.terminate();
  });
  return new Promise((resolve, reject) => {
    // Before the stream is open, nobody listens to its errors.
    let isOpen = false;
    socket.on("error", (error) => {
      if (isOpen) stream.destroy(error);
      else reject(error);
    });
    socket.once("open", () => {
      isOpen = true;
      resolve(stream);
    });
    socket.once("unexpected-response", (_request, response) => {
      readHttpAnswer(response)
        .then(({ status, body }) => reject(parseKubeApiError(status, body)))
        .catch(reject);
    });
  });
}

/**
 * The protocol cannot close only one direction, so the end of the writer closes the whole stream.
 */
class ForwardedStream extends Duplex {
  private readonly skipped = new Map<number, number>();
  /** The message of the kubelet if it cannot connect to the port. */
  private refusal = "";

  constructor(
    private readonly target: string,
    private readonly socket: WebSocket,
  ) {
    super({ allowHalfOpen: false });
    socket.on("message", (data: Buffer) => this.receive(data));
    socket.on("close", () => this.finish());
  }

  override _read(): void {
    if (this.socket.isPaused) this.socket.resume();
  }

  override _write(chunk: Buffer, _encoding: string, done: (error?: Error | null) => void): void {
    this.socket.send(Buffer.concat([Buffer.from([DATA]), chunk]), done);
  }

  override _final(done: () => void): void {
    this.socket.close();
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.socket.terminate();
    done(error);
  }

  private receive(message: Buffer): void {
    const channel = message[0] ?? DATA;
    const payload = this.behindPort(channel, message.subarray(1));
    if (payload.length === 0) return;
    if (channel === ERROR) this.refusal += payload.toString();
    else if (channel === DATA && !this.push(payload)) this.socket.pause();
  }

  private behindPort(channel: number, payload: Buffer): Buffer {
    const before = this.skipped.get(channel) ?? 0;
    const skip = Math.min(PORT_BYTES - before, payload.length);
    this.skipped.set(channel, before + skip);
    return payload.subarray(skip);
  }

  private finish(): void {
    if (this.destroyed || this.readableEnded) return;
    if (this.refusal === "") this.push(null);
    else this.destroy(new Error(`${this.target}: ${this.refusal.trim()}`));
  }
}
