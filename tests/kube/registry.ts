/** The in-memory OCI registry of go-containerregistry. It has no TLS and requires a login. */
import { spawn } from "node:child_process";
import { createServer, request } from "node:http";
import { createInterface } from "node:readline";
import { builtProgram } from "../../dev/lab/install/goModule";
import type { ChartLogin } from "../../src/contract/resources/seed";

const PROGRAM = {
  module: "programs",
  package: "github.com/google/go-containerregistry/cmd/registry",
  binary: "registry",
  duration: "a minute",
} as const;

/** Returns its HOST:PORT, and what ends it. */
export async function privateRegistry({
  username,
  password,
}: ChartLogin): Promise<{ host: string; stop: () => void }> {
  const child = spawn(await builtProgram(PROGRAM), ["-port=0"], {
    stdio: ["ignore", "ignore", "pipe"],
  });
  const port = await new Promise<number>((resolve, reject) => {
    child.once("exit", (code) => reject(new Error(`the registry ended with exit code ${code}`)));
    createInterface(child.stderr).on("line", (line) => {
      const [, found] = /serving on port (\d+)/.exec(line) ?? [];
      if (found !== undefined) resolve(Number(found));
    });
  });
  const expected = `Basic ${Buffer.from(`${username}:${password}`).toString("base64")}`;
  const server = createServer((incoming, response) => {
    const { method, url: path, headers } = incoming;
    if (headers.authorization !== expected) {
      response.writeHead(401, { "WWW-Authenticate": 'Basic realm="registry"' }).end();
      return;
    }
    const forwarded = request({ port, method, path, headers }, (answer) => {
      response.writeHead(answer.statusCode ?? 502, answer.headers);
      answer.pipe(response);
    });
    incoming.pipe(forwarded);
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const address = server.address();
  if (address === null || typeof address === "string") throw new Error("no port");
  const stop = (): void => {
    server.close();
    child.kill();
  };
  return { host: `127.0.0.1:${address.port}`, stop };
}
