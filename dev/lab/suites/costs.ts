/** `node costs.js FILE`: prints where the tests of a run have spent their processor time. */
import { readFileSync } from "node:fs";
import { z } from "zod";

const DEAREST = 10;

/** A line of the file in TEST_COSTS, as tests/environment.mjs writes it. */
const fileCost = z.object({
  project: z.string(),
  path: z.string(),
  /** Of Jest's worker and its child processes. */
  seconds: z.number(),
  /** Of the lab's hosts and guests. */
  hostSeconds: z.number(),
});
type FileCost = z.infer<typeof fileCost>;

/** One row for each value of the key, the dearest first. A file can have run twice. */
function formatSums(costs: readonly FileCost[], key: "project" | "path"): string[] {
  const sums = new Map<string, number>();
  for (const one of costs) {
    sums.set(one[key], (sums.get(one[key]) ?? 0) + one.seconds + one.hostSeconds);
  }
  return [...sums]
    .sort(([, a], [, b]) => b - a)
    .map(([name, seconds]) => `${seconds.toFixed(0).padStart(6)}  ${name}`);
}

export function formatTestCosts(text: string): string {
  const lines = text.split("\n").filter((line) => line !== "");
  const costs = lines.map((line) => fileCost.parse(JSON.parse(line)));
  return [
    "Processor seconds of each project of tests, with its child processes and labs:",
    ...formatSums(costs, "project"),
    "Of the dearest files:",
    ...formatSums(costs, "path").slice(0, DEAREST),
  ].join("\n");
}

if (require.main === module) {
  process.stdout.write(`${formatTestCosts(readFileSync(process.argv[2] ?? "", "utf8"))}\n`);
}
