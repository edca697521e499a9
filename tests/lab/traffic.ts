/** Counts the logins and the API requests of a command, with the recorder of the benchmark. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { checkout } from "../../dev/lab/paths";
import { MAIN, STACK, execute } from "./lab";

const RECORDER = join(checkout, "bin", "dev", "bench", "traffic", "recorder.js");

export async function countTraffic(...words: string[]) {
  const directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-traffic-"));
  const record = join(directory, "record");
  writeFileSync(record, "");
  try {
    const variables = [`NODE_OPTIONS=--require "${RECORDER}"`, `BENCH_RECORD=${record}`];
    await execute("env", ...variables, process.execPath, MAIN, STACK, ...words);
    const lines = readFileSync(record, "utf8").split("\n");
    const requests = lines.filter((line) => line.startsWith("request "));
    return {
      logins: lines.filter((line) => line === "login").length,
      requests: requests.length,
      /** A request that one process repeats counts once. */
      distinctRequests: new Set(requests).size,
    };
  } finally {
    rmSync(directory, { recursive: true });
  }
}
