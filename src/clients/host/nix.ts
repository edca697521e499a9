/** Builds closures on this machine and copies them to hosts, with Nix and OpenSSH. */
import { randomUUID } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { isAbortError, runProgram } from "../../base/process";
import type { ProgramOptions } from "../../base/process";
import { ProviderError, errorText } from "../../base/errors";
import type { Call } from "./operation";
import { printable } from "../../base/printable";
import { withPrivateDirectory } from "../../base/privateDirectory";
import { lastSshLogins } from "../ssh/routes";
import { sshHostAlias, sshConfigFiles, writeSshFiles } from "../ssh/sshConfig";
import type { SshTarget } from "../ssh/sshConfig";
import { Wait } from "../../base/wait";

const NIX = ["--extra-experimental-features", "nix-command flakes"];

/**
 * Builds the derivations of `name` on this machine. Skips what is already built. The error contains
 * the last lines of Nix, with the end of the build log. `roots`: a directory for GC roots, which
 * keep the outputs until it is removed.
 */
export async function buildDerivations(
  call: Call,
  name: string,
  derivations: string[],
  roots?: string,
): Promise<void> {
  call.status("building on this machine");
  const doing = `${name}: building on this machine`;
  const root = roots === undefined ? [] : ["--add-root", join(roots, "root")];
  const failure = await run(call, doing, "nix-store", ["--realise", ...derivations, ...root]);
  if (failure === undefined) return;
  throw new ProviderError("nix", failure, NO_DERIVATION.test(failure) ? EVALUATE_AGAIN : undefined);
}

const NO_DERIVATION = /\.drv' (is not valid|does not exist)|don't know how to build these paths/;
const EVALUATE_AGAIN =
  "Nix's garbage collector has deleted a derivation on this machine. Run up again: it evaluates " +
  "the site again.";
/** A dependency that the host had at the start of the copy is gone. */
const COLLECTED = /path '[^']*' is not valid|references invalid path/;
/** The login shell prints text, has no Nix in its PATH, or selects a daemon that distrusts root. */
const SHELL_FAULT = /protocol mismatch|nix-daemon: (command )?not found|lacks a (valid )?signature/;

type Destination = SshTarget & { name: string };

export async function copyClosureToHost(
  call: Call,
  name: string,
  host: Destination,
  paths: string[],
  what: "outputs" | "derivations",
): Promise<void> {
  call.status(`copying to ${host.name}`);
  const kind = what === "derivations" ? ["--derivation"] : [];
  const { user } = lastSshLogins.get(host.hop)?.route ?? host.hop;
  const failure = await withPrivateDirectory(async (directory) => {
    writeSshFiles(directory, sshConfigFiles(directory, host));
    const copyTo = (store: string, cwd?: string): Promise<string | undefined> =>
      run(
        call,
        `${host.name}: copying ${name} to it`,
        "nix",
        [...NIX, "copy", "--no-check-sigs", ...kind, "--to", store, ...paths],
        { cwd, env: { ...process.env, NIX_SSHOPTS: `-F ${join(directory, "config")}` } },
      );
    const plain = await copyTo(storeOf(user));
    if (plain === undefined || !SHELL_FAULT.test(plain)) return plain;
    writeFileSync(join(directory, "connect"), connector(user), { mode: 0o600 });
    return (await copyTo(THROUGH_CONNECTOR, directory))?.replaceAll(
      "ssh-ng://localhost",
      host.name,
    );
  });
  if (failure === undefined) return;
  if (COLLECTED.test(failure)) throw new ProviderError("collected", failure);
  const remedy =
    `Check the start-up files of ${user}'s login shell on ${host.name}, such as .bashrc: for a ` +
    "command they must not read input, or start programs that print later.";
  throw new ProviderError("nix", failure, SHELL_FAULT.test(failure) ? remedy : undefined);
}

/** For the host `localhost`, Nix runs the program itself, without SSH. */
const THROUGH_CONNECTOR = "ssh-ng://localhost?remote-program=/bin/sh%20connect";

/**
 * A script that connects to the host's Nix store independently of the login shell. It drops all
 * output before a marker. Root opens the store directly, so it need not be a trusted user.
 */
function connector(user: string): string {
  const marker = randomUUID();
  const path = "$PATH:/run/current-system/sw/bin:/nix/var/nix/profiles/default/bin";
  const serve = `echo; echo ${marker}; unset NIX_REMOTE; PATH=${path}; exec nix-daemon --stdio`;
  return `mkfifo answers
{ while read -r line && [ "$line" != ${marker} ]; do :; done; exec cat; } <answers &
exec ssh -F config -x ${sshHostAlias(0)} >answers \\
  'exec ${user === "root" ? "" : "sudo -n "}/bin/sh -c '\\''${serve}'\\'
`;
}

/** The host's Nix store. A user other than root reaches it with sudo. */
function storeOf(user: string): string {
  const store = `ssh-ng://${user}@${sshHostAlias(0)}`;
  return user === "root" ? store : `${store}?remote-program=sudo%20-n%20nix-daemon`;
}

/** Runs a program of Nix. If it fails, returns a message with the end of its standard error. */
async function run(
  call: Call,
  doing: string,
  program: string,
  args: string[],
  options: Pick<ProgramOptions, "cwd" | "env"> = {},
): Promise<string | undefined> {
  const wait = new Wait(doing, call);
  wait.doing = () => `running ${program}`;
  wait.remedy = "Increase buildTimeout of the hypervisor.";
  const { code, stderr } = await runProgram(program, args, {
    ...options,
    output: "discard",
    signal: wait.signal,
  }).catch((error: unknown) => {
    if (isAbortError(error)) throw wait.over();
    throw new ProviderError(
      "nix",
      `${doing}: cannot run ${program}: ${errorText(error)}`,
      "Install Nix on this machine. It evaluates and builds the systems of hosts and VMs.",
    );
  });
  if (code === 0) return undefined;
  const ending = `${doing}: ${program} ended with code ${code < 0 ? "none" : code}`;
  return `${ending}:\n${lastLines(stderr)}`;
}

const LAST_LINES = 60;
const LAST_CHARACTERS = 16_000;

/** Lines that would bury the cause of a failure. A system has hundreds of derivations. */
const NOISE = [
  /^(these \d+|this) (derivation|path)s? will be (built|fetched)/,
  /^ {2}\/nix\/store\/\S+$/,
  /^(building|copying path) '.*\.\.\.$/,
];

/** An error that only follows from another, with its indented lines. Nix has two forms of it. */
const CONSEQUENCE =
  /^error: (\d+ dependencies of derivation |.*\n +Reason: \d+ dependenc\w+ failed).*\n( +.*\n)*/gm;

/** The last lines, without Nix's plan and progress. They are safe for a terminal. */
function lastLines(text: string): string {
  const lines = text.replace(CONSEQUENCE, "").trimEnd().split("\n");
  const telling = lines.filter((line) => !NOISE.some((noise) => noise.test(line)));
  return telling.slice(-LAST_LINES).map(printable).join("\n").slice(-LAST_CHARACTERS);
}
