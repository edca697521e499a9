/** What each command sends and receives on the site of `npm run lab`: small, large and far away. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { inOperator } from "../../lab/machines/network";
import { checkout } from "../../lab/paths";
import { labEnvironment } from "../../lab/stack/environment";
import { addOnsBegun } from "../../lab/stack/up";
import { attempt, run } from "../../support/command";
import { say, step } from "../../support/progress";
import { commitBrokenApp, commitNewValue, revertLastCommit } from "../commands";
import { aligned, rounded } from "../figures";
import type { Options } from "../options";
import { seconds } from "../stack";
import { largeClusterObjects, largeNamespace } from "./large";
import { ROUND_TRIP_MS, withSlowLink } from "./slowLink";

interface Command {
  name: string;
  words: string[];
  prepare?: () => Promise<unknown>;
  exitCode?: number;
}

const STATUS: Command = { name: "status", words: ["status"] };
const RESTART: Command = { name: "restart kw2", words: ["restart", "kw2", "--yes"] };
const PUSH: Command = { name: "up, one manifest", words: ["up", "--yes"], prepare: commitNewValue };
const COMMANDS: Command[] = [
  { name: "ssh kw1 true", words: ["ssh", "kw1", "true"] },
  STATUS,
  { name: "up, no change", words: ["up", "--yes"] },
  PUSH,
  RESTART,
];
/** It comes last, because the app stays broken in the cluster. */
const BROKEN_APP: Command = {
  name: "up, broken app",
  words: ["up", "--yes"],
  prepare: commitBrokenApp,
  exitCode: 5,
};
const LOSS_PERCENT = 2;
/** How many processes of kubectl fill the cluster. */
const WRITERS = 4;

interface Traffic {
  lab: string;
  command: string;
  seconds: number;
  requests: number;
  receivedMB: number;
  logins: number;
  /** The extra time on the slow link, in round trips. */
  roundTrips?: number;
}

/** Measures the commands, and names the kind of lab in the result. */
type Measure = (lab: string, commands: readonly Command[]) => Promise<Traffic[]>;

export async function measureTraffic({ sizes: [namespaces = 1] }: Options): Promise<Traffic[]> {
  await requireSmallLab();
  return withRecorder(async (measure, directory) => {
    const small = await measureNearAndFar(measure, "small", COMMANDS);
    await step("filling the cluster", () => fillCluster(directory, namespaces));
    const large = await measure("large", COMMANDS);
    const lossy = await withSlowLink(LOSS_PERCENT, () =>
      measure(`large, ${ROUND_TRIP_MS} ms, ${LOSS_PERCENT} % loss`, [STATUS, RESTART]),
    );
    const broken = await measure("large", [BROKEN_APP]).finally(revertLastCommit);
    return [...small, ...large, ...broken, ...lossy];
  });
}

/** For each command, the round with the median of its round trips. The lab can have any size. */
export function measureTrips({ rounds }: Options): Promise<Traffic[]> {
  const commands = [PUSH, RESTART];
  return withRecorder(async (measure) => {
    const all: Traffic[] = [];
    for (let round = 1; round <= rounds; round++) {
      all.push(...(await measureNearAndFar(measure, `round ${round}`, commands)));
    }
    return commands.flatMap(({ name }) => {
      const far = all.filter((one) => one.command === name && one.roundTrips !== undefined);
      far.sort((a, b) => (a.roundTrips ?? 0) - (b.roundTrips ?? 0));
      return far[Math.floor(far.length / 2)] ?? [];
    });
  });
}

async function measureNearAndFar(
  measure: Measure,
  lab: string,
  commands: readonly Command[],
): Promise<Traffic[]> {
  const near = await measure(lab, commands);
  const far = await withSlowLink(0, () => measure(`${lab}, ${ROUND_TRIP_MS} ms`, commands));
  const withRoundTrips = far.map((one, index) => {
    const extraMs = (one.seconds - (near[index]?.seconds ?? 0)) * 1000;
    return { ...one, roundTrips: Math.round(extraMs / ROUND_TRIP_MS) };
  });
  return [...near, ...withRoundTrips];
}

async function withRecorder<T>(
  work: (measure: Measure, directory: string) => Promise<T>,
): Promise<T> {
  if (!existsSync(addOnsBegun)) throw new Error("the lab's site is not up: run npm run lab");
  const up = inOperator(["pulumi-microvm", "up", "--yes"]);
  await step("up, unmeasured", () => run(up, inLab()));
  const directory = mkdtempSync(join(tmpdir(), "microvm-bench-"));
  try {
    return await work((lab, commands) => measureEach(directory, lab, commands), directory);
  } finally {
    rmSync(directory, { recursive: true });
  }
}

const inLab = (env: NodeJS.ProcessEnv = {}) => ({
  cwd: checkout,
  env: { ...labEnvironment(), ...env },
  timeoutSeconds: 900,
});

async function requireSmallLab(): Promise<void> {
  if (!existsSync(addOnsBegun)) return;
  const look = inOperator(["kubectl", "get", "namespace", largeNamespace(0)]);
  if ((await attempt(look, inLab())).code !== 0) return;
  throw new Error("the lab's cluster is large already: run npm run lab -- down, and npm run lab");
}

async function measureEach(
  directory: string,
  lab: string,
  commands: readonly Command[],
): Promise<Traffic[]> {
  const record = join(directory, "record");
  const recorder = JSON.stringify(join(__dirname, "recorder.js"));
  const options = inLab({ NODE_OPTIONS: `--require ${recorder}`, BENCH_RECORD: record });
  const all: Traffic[] = [];
  for (const { name, words, prepare, exitCode } of commands) {
    await prepare?.();
    writeFileSync(record, "");
    const before = await receivedBytes();
    const command = inOperator(["pulumi-microvm", ...words]);
    const time = await step(`${lab}: ${name}`, () => seconds(command, options, exitCode));
    const lines = readFileSync(record, "utf8").split("\n");
    const traffic = {
      lab,
      command: name,
      seconds: rounded(time),
      requests: lines.filter((line) => line.startsWith("request ")).length,
      receivedMB: rounded(((await receivedBytes()) - before) / 1e6),
      logins: lines.filter((line) => line === "login").length,
    };
    say(`    ${JSON.stringify(traffic)}`);
    all.push(traffic);
  }
  return all;
}

async function receivedBytes(): Promise<number> {
  const { stdout } = await attempt(inOperator(["cat", "/proc/net/dev"]));
  return Number(/fabric: *(\d+)/.exec(stdout)?.[1]);
}

/** The namespaces come first, and then the other objects in parallel. */
async function fillCluster(directory: string, namespaces: number): Promise<void> {
  const create = (name: string, items: object[]): Promise<unknown> => {
    const file = join(directory, `${name}.json`);
    writeFileSync(file, JSON.stringify({ apiVersion: "v1", kind: "List", items }));
    return run(inOperator(["kubectl", "create", "--validate=false", "-f", file]), inLab());
  };
  const objects = largeClusterObjects(namespaces);
  await create("namespaces", objects.slice(0, namespaces));
  const shares = Array.from({ length: WRITERS }, (_, writer) =>
    objects.slice(namespaces).filter((_one, index) => index % WRITERS === writer),
  );
  await Promise.all(shares.map((share, writer) => create(`share-${writer}`, share)));
}

export function trafficTable(all: readonly Traffic[]): string {
  const row = (lab: string, command: string, figures: (string | number)[]): string[] => [
    lab.padEnd(25),
    command.padEnd(16),
    ...figures.map(String),
  ];
  return aligned([
    row("lab", "command", ["s", "requests", "MB", "logins", "trips"]),
    ...all.map(({ lab, command, ...figures }) => row(lab, command, Object.values(figures))),
  ]);
}
