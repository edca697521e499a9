/** The compiled program as a process: its terminal or its pipe closes, or a tool is too old. */
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { startProgram } from "../../../../src/base/process";
import { isProcessAlive } from "../../../../src/base/processStatus";
import { shellWord } from "../../../../src/base/shell";
import { checkout } from "../../../../dev/lab/paths";
import { place, pulumiPreviews, ups, useStandIns } from "../../cli/standIns";

useStandIns();
jest.setTimeout(120_000);

const MAIN = [process.execPath, join(checkout, "bin/cli/main.js")].map(shellWord).join(" ");

/** Like Pulumi, it handles SIGINT and SIGTERM, but dies of SIGHUP and SIGPIPE. */
const ENGINE = `
if [ $1 = up ]; then
  trap 'echo cancel >>signals' INT TERM
  echo $PPID >cli-pid
  : >lock
  while [ -e before ] && [ ! -e may-end ]; do echo working; sleep 0.05; done
  rm lock
fi`;

const read = (name: string): string => readFileSync(place(name), "utf8");

beforeEach(() => {
  for (const name of ["lock", "may-end"]) rmSync(place(name), { force: true });
  for (const name of ["signals", "screen"]) writeFileSync(place(name), "");
  writeFileSync(place("outputs"), '{"deployment":{}}');
  writeFileSync(place("before"), ENGINE);
});

async function until(isDone: () => boolean): Promise<void> {
  while (!isDone()) await setTimeout(20);
}

const inShell = (line: string) =>
  startProgram("sh", ["-c", line], { cwd: place("."), isDetached: true });

/** Types the line into bash, and closes that terminal as soon as `isReady`. */
async function closeTerminalOf(line: string, isReady: () => boolean): Promise<void> {
  const words = ["-qfc", "exec bash --norc +o history -i", "screen"];
  const { child, finished } = startProgram("script", words, { cwd: place("."), output: "duplex" });
  child.stdout?.resume();
  child.stdin?.write(`echo $$ >shell-pid; ${line}\n`);
  await until(isReady);
  child.kill("SIGKILL");
  await finished;
  await endOf("shell-pid");
}

const endOf = (file: string): Promise<void> => until(() => !isProcessAlive(Number(read(file))));
const isLocked = (): boolean => existsSync(place("lock"));

async function expectOrderlyEnd(signals: string): Promise<void> {
  await until(() => read("signals").length >= signals.length);
  writeFileSync(place("may-end"), "");
  await endOf("cli-pid");
  expect([read("signals"), isLocked()]).toEqual([signals, false]);
}

test("a closed terminal cancels Pulumi once, which releases its lock", async () => {
  await closeTerminalOf(`${MAIN} up --yes`, isLocked);
  process.kill(Number(read("cli-pid")), "SIGHUP");
  await expectOrderlyEnd("cancel\n");
});

test("so does a closed pipe, also with Pulumi's own output", async () => {
  inShell(`${MAIN} up --yes -- --diff | grep -q working`);
  await expectOrderlyEnd("cancel\n");
});

test("after Ctrl-C, a closed terminal is not the second one", async () => {
  const { child } = inShell(`exec ${MAIN} up --yes`);
  await until(isLocked);
  child.kill("SIGINT");
  await until(() => read("signals") !== "");
  child.kill("SIGHUP");
  await expectOrderlyEnd("cancel\n");
});

test("under nohup, the run goes on", async () => {
  await closeTerminalOf(`nohup ${MAIN} up --yes >log`, isLocked);
  await expectOrderlyEnd("");
  expect(read("log")).toContain("is deployed");
});

test("a terminal that closes at the question is no yes, and no success", async () => {
  const line = `(trap : HUP; ${MAIN} up; echo $? >signals)`;
  await closeTerminalOf(line, () => read("screen").includes("[y/N]"));
  await until(() => read("signals") !== "");
  expect([read("signals"), ups()]).toEqual(["1\n", []]);
});

test("a failed command names what doctor finds", async () => {
  writeFileSync(place("before"), "[ $1 != version ] || echo v3.100.0");
  writeFileSync(place("pulumi-resource-command"), "#!/bin/sh\n", { mode: 0o755 });
  pulumiPreviews([], 1, "error: unknown flag");
  const { stderr } = await inShell(`${MAIN} up`).finished;
  expect(stderr).toContain("A possible cause: Pulumi 3.100.0 is too old");
  expect(stderr).toContain("A possible cause: the Pulumi plugin command on PATH");
});
