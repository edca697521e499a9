/** The start of the CLI: `pulumi-microvm --help`, compared with a Node that does nothing. */
import { join } from "node:path";
import { checkout } from "../lab/paths";
import { aligned, median, rounded } from "./figures";
import type { Options } from "./options";
import { seconds } from "./stack";

/** One start is too short for a stable figure. */
const STARTS_PER_ROUND = 10;
const HELP = [join(checkout, "bin", "cli", "main.js"), "--help"];

/** Medians, and their ratio. */
interface Figures {
  help: { oursMs: number; nodeMs: number; ratioToNode: number };
}

export async function measureHelp({ rounds }: Options): Promise<Figures> {
  // The first start fills Node's compile cache.
  await millisecondsOf(HELP);
  const ours: number[] = [];
  const node: number[] = [];
  for (let start = 0; start < rounds * STARTS_PER_ROUND; start++) {
    ours.push(await millisecondsOf(HELP));
    node.push(await millisecondsOf(["-e", "0"]));
  }
  const oursMs = rounded(median(ours));
  const nodeMs = rounded(median(node));
  return { help: { oursMs, nodeMs, ratioToNode: rounded(oursMs / nodeMs) } };
}

async function millisecondsOf(words: readonly string[]): Promise<number> {
  const options = { env: process.env, timeoutSeconds: 60 };
  return 1000 * (await seconds([process.execPath, ...words], options));
}

export const helpTable = ({ help }: Figures): string =>
  aligned([
    ["ours ms", "Node ms", "ratio"],
    [help.oursMs, help.nodeMs, help.ratioToNode].map((number) => number.toFixed(2)),
  ]);
