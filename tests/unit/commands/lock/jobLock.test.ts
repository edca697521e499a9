/** `--recover-lock`. `pulumi` is a script here. The scenario `cli/workflows` has the real one. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { hostname, tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { PULUMI_PROCESS_TAG } from "../../../../src/commands/lock/backend";
import { withJobLock } from "../../../../src/commands/lock/jobLock";
import type { OnPulumiStart } from "../../../../src/commands/pulumi/runner";
import {
  HEARTBEAT_TAG,
  holderLockName,
  newLockMarker,
} from "../../../../src/commands/lock/markers";
import { resolveStack } from "../../../../src/commands/pulumi/selection";
import type { Terminal } from "../../../../src/commands/terminal/terminal";

/** Each file in `stacks` is a stack, and has its tags. `locked`: Pulumi's lock on `prod`. */
const PULUMI = `#!/bin/sh
cd "$(dirname "$0")"
for word; do case $word in --stack=*) stack=\${word#*=} ;; esac; done
fail() { echo "error: $1" >&2; exit 1; }
case "$*" in
  "stack --show-name"*) fail "no stack selected" ;;
  "stack ls"*) ls stacks | sed 's/.*/{"name": "&"}/' | paste -sd, | sed 's/.*/[&]/' ;;
  "stack tag ls"*) cat "stacks/$stack" 2>/dev/null || fail "no stack named $stack" ;;
  "stack init"*) echo {} >"stacks/$stack" ;;
  "stack rm"*) rm "stacks/$stack" ;;
  "stack rename"*) fail "$(cat locked 2>/dev/null || echo a stack named prod already exists)" ;;
  cancel*) [ "$stack" != prod ] || rm -f locked ;;
esac
`;
const LOCK = holderLockName("prod", "");
const before = process.env;
let directory = "";
const notes: string[] = [];
const terminal: Terminal = {
  print: () => undefined,
  note: (text) => void notes.push(text),
  paint: (_, text) => text,
  during: (_, work) => work(),
};

const stacks = (): string[] => readdirSync(join(directory, "stacks"));
const isLocked = (): boolean => existsSync(join(directory, "locked"));
const job = <T>(work: (onStart?: OnPulumiStart) => Promise<T>): Promise<T> =>
  withJobLock(terminal, { directory, stack: "prod", recoverLock: true }, work);

function addStack(name: string, tags: Record<string, string> = {}): void {
  writeFileSync(join(directory, "stacks", name), JSON.stringify(tags));
}

function lockStack(host: string, pid = 0): void {
  const owner = `me@${host} (pid ${pid}) at ${new Date().toISOString()}`;
  writeFileSync(join(directory, "locked"), `file:///.pulumi/locks/1.json: created by ${owner}`);
}

/** What a job on the machine `runner` leaves if it is killed while its engine has the PID 7. */
function leaveJobLock(): void {
  const engine = { hostName: "runner", pid: 7, timeMs: Date.now() };
  addStack(LOCK, { [PULUMI_PROCESS_TAG]: JSON.stringify(engine) });
  const heartbeat = JSON.stringify({ count: 1, silenceSeconds: 0 });
  addStack(newLockMarker(LOCK), { [HEARTBEAT_TAG]: heartbeat });
}

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-job-"));
  mkdirSync(join(directory, "stacks"));
  writeFileSync(join(directory, "pulumi"), PULUMI, { mode: 0o755 });
  writeFileSync(join(directory, "Pulumi.yaml"), "name: site\n");
  writeFileSync(join(directory, "Pulumi.prod.yaml"), "encryptionsalt: salt\n");
  addStack("prod");
  notes.length = 0;
  const path = `${directory}${delimiter}${before["PATH"] ?? ""}`;
  process.env = { PATH: path, PULUMI_BACKEND_URL: "s3://state" };
});
afterEach(() => {
  process.env = before;
  rmSync(directory, { recursive: true });
});

test("the lock of a killed job is removed before the work", async () => {
  leaveJobLock();
  lockStack("runner", 7);
  expect(await job(() => Promise.resolve(isLocked()))).toBe(false);
  expect(stacks()).toEqual(["prod"]);
});

test("the lock of an operator stays, also after a killed job", async () => {
  leaveJobLock();
  lockStack("laptop", 7);
  const work = jest.fn(() => Promise.resolve());
  await expect(job(work)).rejects.toMatchObject({
    remedy: "Wait for that run. If it has ended, run: pulumi cancel --yes --stack prod",
  });
  expect(isLocked()).toBe(true);
  expect(work).not.toHaveBeenCalled();
  rmSync(join(directory, "locked"));
  await job(work);
  expect(work).toHaveBeenCalled();
  expect(stacks()).toEqual(["prod"]);
});

test("a job that outlives its engine removes the engine's lock", async () => {
  await job(async (onStart) => {
    const engine = spawn("cat");
    onStart?.(engine);
    lockStack(hostname(), engine.pid);
    engine.kill("SIGKILL");
    await once(engine, "close");
  });
  expect(isLocked()).toBe(false);
  expect(stacks()).toEqual(["prod"]);
});

test("on Pulumi Cloud, the work runs without the lock, and the user is told", async () => {
  process.env["PULUMI_BACKEND_URL"] = "https://cloud.example.org";
  expect(await job(() => Promise.resolve(stacks()))).toEqual(["prod"]);
  expect(notes).toEqual([expect.stringContaining("--recover-lock has no effect")]);
});

test("what a killed job has left does not count as a stack of the project", async () => {
  leaveJobLock();
  expect(await resolveStack({ directory, stack: undefined })).toMatchObject({ stack: "prod" });
});
