/** Preloaded into each Node process of a command. Writes a line for each request and each login. */
import { ChildProcess } from "node:child_process";
import { subscribe } from "node:diagnostics_channel";
import { appendFileSync } from "node:fs";
import { z } from "zod";

const file = z.string().parse(process.env["BENCH_RECORD"]);
const sent = z.object({ request: z.object({ method: z.string(), path: z.string() }) });
const started = z.object({ process: z.instanceof(ChildProcess) });

subscribe("http.client.request.start", (message) => {
  const { method, path } = sent.parse(message).request;
  appendFileSync(file, `request ${process.pid} ${method} ${path}\n`);
});
subscribe("child_process", (message) => {
  const child = started.parse(message).process;
  child.once("spawn", () => {
    // These are the options of a control master: clients/ssh/master.ts.
    if (child.spawnargs.includes("-vMNS")) appendFileSync(file, "login\n");
  });
});
