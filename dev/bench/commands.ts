/** What users type, compared with Pulumi's own commands, on the site of `npm run lab`. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { inOperator } from "../lab/machines/network";
import { checkout } from "../lab/paths";
import { labEnvironment } from "../lab/stack/environment";
import { addOnsBegun, gitOpsTree } from "../lab/stack/up";
import { run } from "../support/command";
import { say, step } from "../support/progress";
import { aligned, median, rounded } from "./figures";
import type { Options } from "./options";
import { seconds } from "./stack";

const MANIFEST = join(gitOpsTree, "apps", "hello.yaml");
const OUR_UP = ["pulumi-microvm", "up", "--yes"];

/** Seconds. */
interface Pair {
  ours: number;
  plain: number;
}

/** `applied` adds to Pulumi's command the wait for Flux, which ours always includes. */
const ROWS = ["noop", "manifest", "applied"] as const;
type Row = (typeof ROWS)[number];

/** Medians, and their ratio. */
interface Figures extends Pair {
  row: Row;
  ratio: number;
}

export async function measureCommands({ rounds }: Options): Promise<Figures[]> {
  if (!existsSync(addOnsBegun)) throw new Error("the lab's site is not up: run npm run lab");
  await step("up, unmeasured", () => timed(...OUR_UP));
  const all: Record<Row, Pair>[] = [];
  for (let round = 1; round <= rounds; round++) {
    const pairs = await step(`round ${round} of ${rounds}`, measureRound);
    for (const row of ROWS) {
      say(`    ${row}: ${rounded(pairs[row].ours)} s against ${rounded(pairs[row].plain)} s`);
    }
    all.push(pairs);
  }
  return ROWS.map((row) => {
    const ours = median(all.map((pairs) => pairs[row].ours));
    const plain = median(all.map((pairs) => pairs[row].plain));
    return { row, ours: rounded(ours), plain: rounded(plain), ratio: rounded(ours / plain) };
  });
}

async function measureRound(): Promise<Record<Row, Pair>> {
  const preview = await timed("pulumi", "preview", "--expect-no-changes");
  const noop = { ours: await timed(...OUR_UP), plain: preview };
  const condition = `--for=jsonpath={.data.bench}=${await commitNewValue()}`;
  const plain = await timed("pulumi", "up", "--yes");
  const wait = await timed("kubectl", "wait", "-n", "hello", "cm/hello", condition, "--timeout=5m");
  await commitNewValue();
  const ours = await timed(...OUR_UP);
  return { noop, manifest: { ours, plain }, applied: { ours, plain: plain + wait } };
}

/** Changes one key of the app's ConfigMap, and returns its value. */
export async function commitNewValue(): Promise<string> {
  const value = `at-${Date.now()}`;
  const text = readFileSync(MANIFEST, "utf8");
  writeFileSync(
    MANIFEST,
    text.replace(/^data:\n( {2}bench: .*\n)?/m, `data:\n  bench: ${value}\n`),
  );
  await run(["git", "commit", "--message=Change a manifest", MANIFEST], { cwd: gitOpsTree });
  return value;
}

/** Gives the app a new pod that is never scheduled, so that the wait of an `up` times out. */
export async function commitBrokenApp(): Promise<void> {
  const text = readFileSync(MANIFEST, "utf8");
  const scheduler = "      schedulerName: absent\n";
  writeFileSync(MANIFEST, text.replace(/^ {6}containers:/m, `${scheduler}$&`));
  await run(["git", "commit", "--message=Break the app", MANIFEST], { cwd: gitOpsTree });
}

/** The tree outlives the lab, so the next lab would wait for a broken app too. */
export const revertLastCommit = (): Promise<unknown> =>
  run(["git", "revert", "--no-edit", "HEAD"], { cwd: gitOpsTree });

const timed = (...command: string[]): Promise<number> =>
  seconds(inOperator(command), { cwd: checkout, env: labEnvironment(), timeoutSeconds: 900 });

export const commandsTable = (all: readonly Figures[]): string =>
  aligned([
    ["up", "ours s", "plain s", "ratio"],
    ...all.map((one) => Object.values(one).map(String)),
  ]);
