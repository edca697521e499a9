/** TCP ports of the loopback address, for programs that take a number and bind it themselves. */
import { randomInt } from "node:crypto";
import { createServer } from "node:net";
import type { ListenOptions, Server } from "node:net";

/** Below the ports that Linux gives to connections and to servers on port 0: 32768 and up. */
const FIRST = 20_000;
const END = 32_768;

/**
 * Returns ports that are free, and reserves them until this process ends. A reservation is an
 * abstract socket with the port in its name, so no other caller gets the port before it is bound.
 */
export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  while (ports.length < count) {
    const port = randomInt(FIRST, END);
    const reservation = await listening({ path: `\0pulumi-microvm-port-${port}` });
    reservation?.unref();
    if (reservation !== undefined && (await isFree(port))) ports.push(port);
  }
  return ports;
}

export async function isFree(port: number): Promise<boolean> {
  const server = await listening({ port, host: "127.0.0.1" });
  if (server === undefined) return false;
  await new Promise((closed) => server.close(closed));
  return true;
}

/** Undefined if the address is in use. */
function listening(address: ListenOptions): Promise<Server | undefined> {
  return new Promise((resolve, reject) => {
    const server = createServer();
    server.once("error", (error: NodeJS.ErrnoException) =>
      error.code === "EADDRINUSE" ? resolve(undefined) : reject(error),
    );
    server.listen(address, () => resolve(server));
  });
}
