/** No private directory outlives its process, and none goes while it is in use. */
import { existsSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import {
  makePrivateDirectory,
  removePrivateDirectory,
  sweepPrivateDirectories,
} from "../../../src/base/privateDirectory";
import { runProgram } from "../../../src/base/process";
import { handleClosedTerminal, runInterruptibly } from "../../../src/commands/terminal/interrupt";
import { runEngine } from "../../../src/commands/pulumi/engine";
import { checkout } from "../../../dev/lab/paths";

const afterSignal = (signal: string, first = "") =>
  runProgram(process.execPath, [
    "--eval",
    `${first};
    require(process.argv[1]).withPrivateDirectory((path) => {
      process.stdout.write(path);
      process.kill(process.pid, "${signal}");
      return new Promise((done) => setTimeout(done, 60_000));
    });`,
    join(checkout, "bin", "src", "base", "privateDirectory.js"),
  ]);

test.each(["SIGINT", "SIGTERM", "SIGHUP"])("%s removes it, and ends the process", async (name) => {
  const { signal, stdout } = await afterSignal(name);
  expect(stdout).toContain("pulumi-microvm-");
  expect([signal, existsSync(stdout)]).toEqual([name, false]);
});

test("a process that handles the signal ends in its own way", async () => {
  const handler = 'process.once("SIGINT", () => setImmediate(() => process.exit(7)))';
  const { code, stdout } = await afterSignal("SIGINT", handler);
  expect([code, existsSync(stdout)]).toEqual([7, false]);
});

test("the TMPDIR of a killed command stays while a provider works in it", () => {
  const outer = makePrivateDirectory(tmpdir());
  const inner = makePrivateDirectory(outer);
  // No process can have this number.
  const left = outer.replace(`-${process.pid}-`, `-${2 ** 22 + 2}-`);
  renameSync(outer, left);
  [inner, outer].forEach(removePrivateDirectory);
  sweepPrivateDirectories();
  expect(existsSync(left)).toBe(true);
  rmSync(join(left, basename(inner)), { recursive: true });
  sweepPrivateDirectories();
  expect(existsSync(left)).toBe(false);
});

test("what Pulumi leaves in TMPDIR goes with it, also if it is killed", async () => {
  const PATH = mkdtempSync(join(tmpdir(), "programs-"));
  const script = '#!/bin/sh\necho key >"$TMPDIR/file" && printf %s "$TMPDIR/file"\nkill -9 $$\n';
  writeFileSync(join(PATH, "pulumi"), script, { mode: 0o755 });
  const environment = jest.replaceProperty(process, "env", { PATH });
  const run = { directory: PATH, stack: "prod", args: [] };
  const { stdout } = (await runEngine("up", run, () => Promise.resolve())).ended;
  environment.restore();
  rmSync(PATH, { recursive: true });
  expect(stdout).toMatch(/\/file$/);
  expect(existsSync(stdout)).toBe(false);
});

test("a closed output cancels the work, which keeps its directory for the cleanup", async () => {
  const path = makePrivateDirectory(tmpdir());
  const isCancelled = await runInterruptibly((signal) => {
    handleClosedTerminal();
    return Promise.resolve(signal.aborted);
  });
  expect([isCancelled, existsSync(path)]).toEqual([true, true]);
  removePrivateDirectory(path);
});
