/**
 * A stand-in for the API of one controller: a real HTTPS server that requires the client's
 * certificate. It answers what a test gives it, by method and path.
 */
import { readFileSync } from "node:fs";
import { createServer } from "node:https";
import type { Server } from "node:https";
import { connect } from "node:net";
import { resolve } from "node:path";
import { Readable } from "node:stream";
import type { Duplex } from "node:stream";
import { TLSSocket } from "node:tls";
import { gzipSync } from "node:zlib";
import type { KubeApiEndpoint } from "../../../../src/clients/kube/connection";

const fixture = (file: string): string =>
  readFileSync(resolve(__dirname, "..", "..", "..", "fixtures", "api", file), "utf8");

/** The provider's identity in the cluster of the stand-in. */
export const identity = {
  ca: fixture("ca.crt"),
  cert: fixture("client.crt"),
  key: fixture("client.key"),
  expires: new Date("2100-01-01"),
};

export interface Request {
  method: string;
  path: string;
  type: string | undefined;
  body: string;
  /** The common name in the client's certificate. */
  user: string;
}

/** Kubernetes compresses only answers above this size. */
const GZIP_BYTES = 128 * 1024;

/** A `Readable` is sent part by part. */
export type Answer = [status: number, body: object | string];

export interface ApiServer {
  address: string;
  /** On the loopback address. */
  port: number;
  requests: Request[];
  /** TCP connections. */
  connections: number;
  /** So many requests get no answer: their connection is closed. */
  broken: number;
  answer: (request: Request) => Answer | Promise<Answer>;
  endpoint: KubeApiEndpoint;
  stop: () => Promise<void>;
}

/** `certificate`: a file of tests/fixtures/api. `token` also logs in, as the user `token`. */
export async function startApiServer(
  name: string,
  address: string,
  certificate = "server",
  token?: string,
): Promise<ApiServer> {
  const server = createServer({
    cert: fixture(`${certificate}.crt`),
    key: fixture(`${certificate}.key`),
    ca: identity.ca,
    requestCert: true,
    rejectUnauthorized: token === undefined,
  });
  const sockets = new Set<Duplex>();
  const api: ApiServer = {
    address,
    port: 0,
    requests: [],
    connections: 0,
    broken: 0,
    answer: () => [404, { message: "not found", reason: "NotFound" }],
    endpoint: { name, address, open: () => Promise.resolve(openStream(server)) },
    stop: () =>
      new Promise((done) => {
        server.close(() => done());
        for (const socket of sockets) socket.destroy();
      }),
  };
  server.on("connection", (socket: Duplex) => {
    api.connections += 1;
    sockets.add(socket);
  });
  server.on("request", (incoming, response) => {
    if (api.broken > 0) {
      api.broken -= 1;
      incoming.socket.destroy();
      return;
    }
    const { socket } = incoming;
    const hasCertificate = socket instanceof TLSSocket && socket.authorized;
    if (!hasCertificate && incoming.headers.authorization !== `Bearer ${token}`) {
      response.writeHead(401).end(JSON.stringify({ reason: "Unauthorized" }));
      return;
    }
    const user = hasCertificate ? String(socket.getPeerCertificate().subject.CN) : "token";
    const chunks: Buffer[] = [];
    incoming.on("data", (chunk: Buffer) => chunks.push(chunk));
    incoming.on("end", () => {
      const request = {
        method: incoming.method ?? "",
        path: incoming.url ?? "",
        type: incoming.headers["content-type"],
        body: Buffer.concat(chunks).toString(),
        user,
      };
      api.requests.push(request);
      void Promise.resolve(api.answer(request)).then(([status, body]) => {
        response.statusCode = status;
        response.setHeader("content-type", "application/json");
        if (body instanceof Readable) return void body.pipe(response);
        const text = typeof body === "string" ? body : JSON.stringify(body);
        const packs = text.length > GZIP_BYTES && incoming.headers["accept-encoding"] === "gzip";
        if (packs) response.setHeader("content-encoding", "gzip");
        response.end(packs ? gzipSync(text) : text);
      });
    });
  });
  await new Promise<void>((done) => server.listen(0, "127.0.0.1", done));
  api.port = portOf(server);
  return api;
}

/** Like a tunnel, it does not throw if it is reset while nobody listens. */
const openStream = (server: Server): Duplex =>
  connect(portOf(server), "127.0.0.1").on("error", () => undefined);

function portOf(server: Server): number {
  const address = server.address();
  return typeof address === "object" && address !== null ? address.port : 0;
}
