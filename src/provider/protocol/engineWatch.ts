/** A killed engine leaves its plugins running: they must end by themselves. */
import { connect } from "node:net";

const INTERVAL_MS = 1_000;
const MISSES = 2;

/** Calls `stop` when nothing listens at the engine's address any more. */
export function watchEngineExit(address: string, stop: () => void): void {
  const [host = "127.0.0.1", port = ""] = address.split(":");
  let misses = 0;
  setInterval(() => {
    const socket = connect({ host, port: Number(port) });
    socket.on("connect", () => {
      misses = 0;
      socket.destroy();
    });
    socket.on("error", () => {
      misses += 1;
      if (misses >= MISSES) stop();
    });
  }, INTERVAL_MS);
}
