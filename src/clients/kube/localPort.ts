/** Listens on a port of 127.0.0.1 while a program uses it. Each connection gets its own stream. */
import { once } from "node:events";
import { createServer } from "node:net";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { pipeline } from "node:stream";
import type { Limits } from "../../base/wait";

/** Opens TCP streams to what answers behind the port. */
export interface TcpStreamOpener {
  open(limits: Limits): Promise<Duplex>;
}

/** Runs the work with a local port that forwards to `streams`, and then closes all connections. */
export async function withLocalPort<T>(
  streams: TcpStreamOpener,
  limits: Limits,
  work: (port: number) => Promise<T>,
): Promise<T> {
  const open = new Set<Socket | Duplex>();
  const server = createServer((socket) => {
    open.add(socket);
    socket.on("error", () => undefined);
    streams.open(limits).then(
      (stream) => {
        open.add(stream);
        join(socket, stream);
      },
      () => socket.destroy(),
    );
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  try {
    const address = server.address();
    return await work(typeof address === "object" && address !== null ? address.port : 0);
  } finally {
    server.close();
    for (const one of open) one.destroy();
  }
}

/** The end of one side ends the other. */
function join(socket: Socket, stream: Duplex): void {
  const end = (): void => {
    socket.destroy();
    stream.destroy();
  };
  pipeline(socket, stream, () => undefined);
  pipeline(stream, socket, end);
}
