/**
 * The lab for the scenarios: the real engine in the operator's namespace, and the hosts and guests
 * over SSH.
 */
import { spawn } from "node:child_process";
import { existsSync, readdirSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { z } from "zod";
import { CONSENT_ENV } from "../../src/contract/consent";
import { backend, labEnvironment } from "../../dev/lab/stack/environment";
import { inOperator } from "../../dev/lab/machines/network";
import { checkout } from "../../dev/lab/paths";
import { WITHOUT_PASSPHRASE } from "../../dev/lab/standIns/keyService";
import { SOAK } from "../selection";
import { growingPause } from "../../dev/support/progress";
import { sshCommand, sshTarget } from "../../dev/lab/machines/ssh";
import { shortName } from "../../dev/lab/walkthrough/stage";

const CLI = join(checkout, "bin", "dev", "lab", "cli.js");
/** The program `pulumi-microvm`. */
export const MAIN = join(checkout, "bin", "cli", "main.js");
/** Less than the time limit of a test: setup.ts. */
const COMMAND_TIMEOUT_MS = 900_000;
const BUILD_TIMEOUT_MS = 3_600_000;
const A_DAY_MS = 86_400_000;

/** The lab's stack. tests/lab/setup.ts chooses the lab. */
export const STACK_NAME = process.env["PULUMI_MICROVM_LAB_STACK"] ?? "lab";
export const STACK = `--stack=${STACK_NAME}`;
/** Where Pulumi's backend has the state of this stack, and the locks of its runs. */
const STATE_FILE = join(backend, ".pulumi/stacks/pulumi-microvm", `${STACK_NAME}.json`);
const LOCKS = join(backend, ".pulumi/locks/organization/pulumi-microvm", STACK_NAME);

export interface Ended {
  code: number;
  stdout: string;
  /** stdout and stderr. */
  text: string;
}

/**
 * Runs a lab command to its end. A command that hangs fails the test. `exec` and `ssh` run without
 * the lab's own program, whose start costs more than most of their commands.
 */
export async function lab(args: string[], input = ""): Promise<Ended> {
  const [verb, first = "", ...rest] = args;
  if (verb === "ssh") {
    return startProgram(sshCommand(...sshTarget(first), ...rest), process.env, input).ended;
  }
  // For kubectl, the lab's program writes the kubeconfig first.
  if (verb === "exec" && first !== "kubectl") {
    return startProgram(inOperator([first, ...rest]), labEnvironment(), input).ended;
  }
  return start(args, input).ended;
}

export interface Started {
  ended: Promise<Ended>;
  pid: number;
  /** Resolves when the command has printed this. Rejects if the command ends first. */
  printed: (what: RegExp) => Promise<void>;
  /** What the command has printed until now. */
  text: () => string;
}

/** Starts a lab command. `limitMs`: 0 for one that runs until the test ends it. */
export function start(args: string[], input = "", limitMs = COMMAND_TIMEOUT_MS): Started {
  // A test may change Jest's copy of the environment. The default is the process's environment.
  return startProgram([process.execPath, CLI, ...args], process.env, input, limitMs);
}

function startProgram(
  [program = "", ...args]: readonly string[],
  env: NodeJS.ProcessEnv,
  input = "",
  limitMs = COMMAND_TIMEOUT_MS,
): Started {
  const stdio: "pipe"[] = ["pipe", "pipe", "pipe"];
  const child = spawn(program, args, { cwd: checkout, env, detached: true, stdio });
  child.stdin.on("error", () => undefined);
  child.stdin.end(input);
  let text = "";
  const ended = new Promise<Ended>((done, fail) => {
    let stdout = "";
    child.stdout.on("data", (chunk: Buffer) => {
      stdout += chunk.toString();
      text += chunk.toString();
    });
    child.stderr.on("data", (chunk: Buffer) => (text += chunk.toString()));
    const timer = setTimeout(
      () => {
        child.kill("SIGKILL");
        fail(new Error(`${args.join(" ")} did not end:\n${text.slice(-4000)}`));
      },
      limitMs === 0 ? A_DAY_MS : limitMs,
    );
    child.on("error", fail);
    child.on("close", (code) => {
      clearTimeout(timer);
      done({ code: code ?? -1, stdout, text });
    });
  });
  const printed = (what: RegExp): Promise<void> =>
    new Promise((seen, fail) => {
      const look = (): void => {
        if (what.test(text)) seen();
      };
      child.stdout.on("data", look);
      child.stderr.on("data", look);
      child.on("close", () => fail(new Error(`ended without printing ${String(what)}:\n${text}`)));
      look();
    });
  return { ended, pid: child.pid ?? 0, printed, text: () => text };
}

/** The output of a command that must succeed. */
export async function ok(command: Promise<Ended>): Promise<string> {
  const { code, text } = await command;
  if (code !== 0) throw new Error(`exit ${code}:\n${text}`);
  return text;
}

/** Only the stdout of a command that must succeed. */
export async function outputOf(command: Promise<Ended>): Promise<string> {
  await ok(command);
  return (await command).stdout;
}

/** The output of a command that must fail. */
export async function failing(command: Promise<Ended>): Promise<string> {
  const { code, text } = await command;
  if (code === 0) throw new Error(`it succeeded:\n${text}`);
  return text;
}

/** Before the tests: waits until the lab has built this. The first build takes long. */
export function awaitBuilt(what: "k0s" | "flux" | "gitea"): void {
  beforeAll(() => ok(start([what], "", BUILD_TIMEOUT_MS).ended), BUILD_TIMEOUT_MS);
}

/** Runs a command in the lab's environment. Returns what it prints. */
export async function execute(...words: string[]): Promise<string> {
  const { code, stdout, text } = await lab(["exec", ...words]);
  if (code !== 0) throw new Error(`${words.join(" ")}: exit ${code}:\n${text}`);
  return stdout;
}

/** `pulumi-microvm` for the lab's stack. */
export const program = (...words: string[]): Promise<Ended> => startCli(...words).ended;

/** The stdout of `pulumi-microvm`, which has no progress. The command must succeed. */
export const resultOf = (...words: string[]): Promise<string> => outputOf(program(...words));

export const startCli = (...words: string[]): Started =>
  startProgram(inOperator([process.execPath, MAIN, STACK, ...words]), labEnvironment());

/** Runs a shell command on a host or guest. Any exit code except 0 fails the test. */
export async function on(machine: string, command: string): Promise<string> {
  const { code, stdout, text } = await lab(["ssh", machine, command]);
  if (code !== 0) throw new Error(`${machine}: ${command}: exit ${code}:\n${text}`);
  return stdout.trimEnd();
}

/** Waits for a condition. */
export async function until<T>(
  what: string,
  seconds: number,
  probe: () => Promise<T | undefined>,
): Promise<T> {
  const deadline = Date.now() + seconds * 1000;
  let last: unknown;
  const rest = growingPause();
  while (Date.now() < deadline) {
    try {
      const found = await probe();
      if (found !== undefined) return found;
    } catch (error) {
      last = error;
    }
    await rest();
  }
  throw new Error(`timed out after ${seconds} s waiting for ${what}; last: ${String(last)}`);
}

/** Waits until SSH of a host or guest answers. */
export const answers = (machine: string): Promise<boolean> =>
  until(`${machine} answers`, 120, () => on(machine, "true").then(() => true));

/** Reboots a hypervisor. `--hard`: as in a power failure. Its VMs start later. */
export const reboot = (host: string, ...options: "--hard"[]): Promise<string> =>
  ok(lab(["reboot", ...options, host]));

/** The network link of hv2. */
export const link = (direction: "up" | "down"): Promise<string> =>
  ok(lab(["exec", "ip", "link", "set", "hv2", direction]));

/** A route that refuses connections to hv2 at once. Without a link, they take a minute to fail. */
export const unreachableRoute = (verb: "add" | "del"): Promise<string> =>
  ok(lab(["exec", "ip", "route", verb, "unreachable", "198.18.0.12/32"]));

/** Without the lab's own program in between, since tests do this some thousand times. */
export function startPulumi(...args: string[]): Started {
  const command = ["pulumi", ...args, "--non-interactive", "--color=never"];
  return startProgram(inOperator(command), labEnvironment());
}

export const pulumi = (...args: string[]): Promise<Ended> => startPulumi(...args).ended;

const UP = ["up", "--yes", "--skip-preview", STACK];

/** `pulumi up` that must succeed. */
export const up = (...args: string[]): Promise<string> => ok(pulumi(...UP, ...args));

/** The consent that a refusal asks for, as `VARIABLE=WORDS`. Throws if it names none. */
export function consentIn(refusal: string): string {
  const named = refusal.match(new RegExp(`(?<=${CONSENT_ENV}=)\\S+`, "g"));
  if (named === null) throw new Error(`it asks for no consent:\n${refusal}`);
  return `${CONSENT_ENV}=${named.join()}`;
}

/** Gives all later runs of the file each consent that a preview asks for. */
export async function giveConsent(): Promise<void> {
  const { text } = await pulumi("preview", STACK);
  if (!text.includes(`${CONSENT_ENV}=`)) return;
  process.env[CONSENT_ENV] = consentIn(text).slice(`${CONSENT_ENV}=`.length);
  await giveConsent();
}

/** `pulumi up` that must fail. Returns its output. */
export const failingUp = (...args: string[]): Promise<string> => failing(pulumi(...UP, ...args));

/** The text of a preview that must succeed. */
export const previewText = (): Promise<string> => ok(pulumi("preview", STACK));

/** The text of a preview that must fail. */
export const failingPreview = (): Promise<string> => failing(pulumi("preview", STACK));

export const destroy = (): Promise<string> =>
  ok(pulumi("destroy", "--yes", "--skip-preview", STACK));

/** A new cluster beside the backups of an earlier one would need consent. */
export async function removeClusterBackups(): Promise<void> {
  const places = "pulumi-microvm/backups microvms/*/etc/pulumi-microvm/backups";
  for (const host of ["hv1", "hv2"]) await on(host, `cd /var/lib && rm -rf ${places}`);
}

/** Removes the lock of the stack that an interrupted run has left. */
export async function cancel(): Promise<void> {
  if (existsSync(LOCKS) && readdirSync(LOCKS).length > 0) {
    await ok(pulumi("cancel", "--yes", STACK));
  }
}

/** Creates the lab's stack if it is missing. Removes its lock. */
export async function prepareStack(secretsProvider = WITHOUT_PASSPHRASE): Promise<void> {
  if (!existsSync(STATE_FILE)) await ok(pulumi("stack", "init", secretsProvider, STACK));
  await cancel();
}

/** Records of VMs and running units that a destroy has left on a host. It should be empty. */
export function leftOn(host: string): Promise<string> {
  const units = "systemctl list-units -q 'microvm@*'";
  return on(host, `ls /var/lib/pulumi-microvm/vms 2>/dev/null; ${units}`);
}

const previewSchema = z.object({
  steps: z
    .array(
      z.looseObject({
        op: z.string(),
        urn: z.string(),
        detailedDiff: z.record(z.string(), z.unknown()).nullish(),
      }),
    )
    .default([]),
});

/** The planned changes of a preview: `MicroVm kw1` -> op and changed properties. */
export async function preview(
  ...args: string[]
): Promise<Record<string, { op: string; diff: string[] }>> {
  const { code, stdout, text } = await pulumi("preview", "--json", STACK, ...args);
  if (code !== 0) throw new Error(`pulumi preview failed:\n${text}`);
  const { steps } = previewSchema.parse(JSON.parse(stdout.slice(stdout.indexOf("{"))));
  const changes = steps
    .filter(({ op }) => op !== "same" && op !== "refresh" && op !== "read")
    .map(({ op, urn, detailedDiff }): [string, { op: string; diff: string[] }] => [
      shortName(urn),
      { op, diff: Object.keys(detailedDiff ?? {}).sort() },
    ]);
  return Object.fromEntries(changes);
}

/** Expects that a preview has no changes. */
export async function expectNoChanges(): Promise<void> {
  await ok(pulumi("preview", "--expect-no-changes", "--diff", STACK));
}

/** For a kind of change after which another test of `test:lab` already expects an empty preview. */
export async function expectNoChangesInSoak(): Promise<void> {
  if (SOAK) await expectNoChanges();
}

const resourceSchema = z.looseObject({
  urn: z.string(),
  id: z.string().optional(),
  outputs: z.record(z.string(), z.unknown()).optional(),
});
export type StateResource = z.infer<typeof resourceSchema>;
const stateSchema = z.object({
  checkpoint: z.object({ latest: z.object({ resources: z.array(resourceSchema).default([]) }) }),
});

/** The state: `MicroVm kw1` -> resource. */
export async function state(): Promise<Map<string, StateResource>> {
  const { checkpoint } = stateSchema.parse(JSON.parse(await readFile(STATE_FILE, "utf8")));
  const { resources } = checkpoint.latest;
  return new Map(resources.map((resource) => [shortName(resource.urn), resource]));
}

/** The kernel's id of the guest's current boot. */
export function bootId(guest: string): Promise<string> {
  return on(guest, "cat /proc/sys/kernel/random/boot_id");
}
