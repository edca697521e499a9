/** `npm run bench`: measures one subject and prints the figures. Most need the lab's hosts. */
import { errorText } from "../../src/contract/errors";
import { attempt, failure } from "../support/command";
import { labEnvironment } from "../lab/stack/environment";
import { isUp } from "../lab/machines/hosts";
import { HOSTS } from "../lab/machines/network";
import { checkout } from "../lab/paths";
import { say, step } from "../support/progress";
import { backupsTable, measureBackups } from "./backups/measure";
import { measurePause, pauseTable } from "./backups/pause";
import { measureBootstrap } from "./bootstrap/measure";
import { clusterFiguresOf, clusterTable } from "./cluster/figures";
import { measureCluster } from "./cluster/measure";
import { commandsTable, measureCommands } from "./commands";
import { copiesTable, measureCopies } from "./copies";
import { evaluationFiguresOf, evaluationTable } from "./evaluation/figures";
import { measureEvaluation } from "./evaluation/measure";
import { figuresOf, startFiguresOf, startTable, table } from "./figures";
import { forecastTable, measureForecast } from "./forecast";
import { helpTable, measureHelp } from "./help";
import { imagesTable, measureImages } from "./images";
import { measureMove, moveTable } from "./move/measure";
import { measureNoop } from "./noop";
import { parseOptions, type Options } from "./options";
import { Ours } from "./ours";
import { measureRestore, restoreTable } from "./restore";
import { Stack } from "./stack";
import { measureStarts } from "./starts";
import { measureTraffic, measureTrips, trafficTable } from "./traffic/measure";
import { measureTree, treeTable } from "./tree";

async function main(): Promise<void> {
  const options = parseOptions(process.argv.slice(2));
  process.stdout.write(await figures(options));
}

/** The printed figures. */
async function figures(options: Options): Promise<string> {
  const print = <T>(measured: T, tableOf: (measured: T) => string): string =>
    options.json ? `${JSON.stringify(measured, null, 2)}\n` : tableOf(measured);
  const measured = <T>(measure: (options: Options, ours: Ours) => Promise<T>, ...needs: string[]) =>
    inLab(async (ours) => {
      for (const programs of needs) await lab(programs);
      return measure(options, ours);
    });
  switch (options.only) {
    case "noop":
      return print(figuresOf(await measured(measureNoop)), table);
    case "commands":
      return print(await measureCommands(options), commandsTable);
    case "traffic":
      return print(await measureTraffic(options), trafficTable);
    case "trips":
      return print(await measureTrips(options), trafficTable);
    case "backups":
      return print(await measureBackups(options), backupsTable);
    case "pause":
      return print(await measurePause(options), pauseTable);
    case "restore":
      return print(await measureRestore(options), restoreTable);
    case "starts":
      return print(startFiguresOf(await measured(measureStarts)), startTable);
    case "evaluation":
      return print(evaluationFiguresOf(await measureEvaluation(options)), evaluationTable);
    case "forecast":
      return print(await measureForecast(options), forecastTable);
    case "tree":
      return print(await measureTree(options), treeTable);
    case "help":
      return print(await measureHelp(options), helpTable);
    case "cluster":
      return print(clusterFiguresOf(await measured(measureCluster, "k0s")), clusterTable);
    case "copies":
      return print(await measured(measureCopies, "k0s"), copiesTable);
    case "move":
      return print(await measured(measureMove), moveTable);
    case "images":
      return print(await measured(measureImages, "k0s"), imagesTable);
    case "bootstrap": {
      const times = await measured(measureBootstrap, "k0s", "flux", "gitea");
      return print(clusterFiguresOf(times), clusterTable);
    }
  }
}

/** Starts the hosts if necessary, and afterwards removes what was started. */
async function inLab<T>(use: (ours: Ours) => Promise<T>): Promise<T> {
  const wasUp = HOSTS.every((host) => isUp(host));
  await lab("hosts-up");
  const ours = new Ours();
  const giveBack = await freeHosts();
  try {
    return await use(ours);
  } finally {
    await step("clearing up", () => clearUp(ours, wasUp));
    if (wasUp) await giveBack();
  }
}

/** Destroys stack lab, because a host has one stack. Returns a function that restores the stack. */
async function freeHosts(): Promise<() => Promise<void>> {
  const stack = new Stack(checkout, labEnvironment(), "lab");
  const held = (await stack.exists()) && (await stack.resources()).length > 0;
  if (!held) return () => Promise.resolve();
  await step("destroying stack lab; its volumes stay", () => stack.destroy());
  return async () => {
    await step("restoring stack lab", () => stack.converge());
  };
}

async function clearUp(ours: Ours, keepLab: boolean): Promise<void> {
  if (keepLab) {
    await ours.remove();
  } else {
    await lab("down");
    ours.forgetFiles();
  }
}

/** Progress goes to standard error. Standard output contains only the figures. */
async function lab(word: string): Promise<void> {
  const command = ["dev/lab/run", "lab", word];
  const result = await attempt(command, { cwd: checkout, timeoutSeconds: 3600 });
  process.stderr.write(result.stderr);
  if (result.code !== 0) throw new Error(failure(command, result));
}

main().catch((error: unknown) => {
  say(`bench: ${errorText(error)}`);
  process.exitCode = 1;
});
