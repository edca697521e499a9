/** `pulumi-microvm ssh`: runs OpenSSH for a VM or a hypervisor, with the pinned host keys. */
import { constants } from "node:os";
import { join } from "node:path";
import { requireHostConfig } from "../../base/configSchema";
import { hasReason } from "../../base/errors";
import { sweepPrivateDirectories, withPrivateDirectory } from "../../base/privateDirectory";
import { startProgram } from "../../base/process";
import { findProgram } from "../../base/programs";
import { Wait } from "../../base/wait";
import { isVmDown } from "../../clients/host/facts/vmFacts";
import { GuestLogin } from "../../clients/host/guestLogin";
import type { Call } from "../../clients/host/operation";
import { connectSsh } from "../../clients/ssh/connection";
import { sshHostAlias, sshConfigFiles, writeSshFiles } from "../../clients/ssh/sshConfig";
import type { SshTarget } from "../../clients/ssh/sshConfig";
import { ownCommand } from "../../contract/commands";
import type { SshHop } from "../../contract/resources/config";
import { findMachineByName } from "../stack/machines";
import type { VmLocation, MachineAccess } from "../stack/machines";
import { withHostPool } from "../stack/stackHosts";
import { CliError, EXIT } from "../terminal/errors";
import { runInterruptibly } from "../terminal/interrupt";
import { installRemedy } from "../terminal/programs";
import type { StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";

const LOGIN_SECONDS = 60;

export interface SshFlags extends StackFlags {
  tty: boolean;
}

/** Logs in to the machine. Returns the exit code of OpenSSH, which is that of the command. */
export async function sshLoginCommand(
  terminal: Terminal,
  name: string,
  command: readonly string[],
  flags: SshFlags,
): Promise<number> {
  if (findProgram("ssh") === undefined) {
    throw new CliError("ssh is not on PATH", EXIT.failed, installRemedy("openssh"));
  }
  const machine = await findMachineByName(terminal, flags, name);
  const { config, vm } = machine;
  return runInterruptibly(async (signal) => {
    const deadline = Date.now() + LOGIN_SECONDS * 1000;
    const call = { urn: name, deadline, signal, status: () => undefined };
    const hop = await (vm === undefined ? hostHop(machine, call) : guestHop(machine, vm, call));
    const words = [...(flags.tty ? ["-t"] : []), "--", sshHostAlias(0), ...command];
    return runOpenSsh({ hop, config }, words, signal);
  });
}

/**
 * Logs in once before OpenSSH does. Our errors have remedies, and the login finds the route and the
 * key for OpenSSH.
 */
async function hostHop({ config, host }: MachineAccess, call: Call): Promise<SshHop> {
  const hop = requireHostConfig(config, host);
  try {
    (await connectSsh(host, hop, config, new Wait(host, call))).end();
  } catch (error) {
    // OpenSSH reports the refusal itself, with its exit code 255.
    if (!hasReason(error, "authentication")) throw error;
  }
  return hop;
}

/** The hypervisor has the key of a VM before its first start, and knows its present address. */
function guestHop({ config, host }: MachineAccess, vm: VmLocation, call: Call): Promise<SshHop> {
  const { name } = vm;
  return withHostPool(config, async (pool) => {
    const via = pool.get(host);
    const facts = (await via.read(call)).vms.get(name);
    if (isVmDown(facts)) {
      const remedy =
        `Start it with ${ownCommand("up")}. If that fails: ` + ownCommand(`logs ${name}`);
      throw new CliError(`${name} does not run on ${host}`, EXIT.failed, remedy);
    }
    const guest = { name, address: facts?.guestAddress ?? vm.address };
    const login = new GuestLogin(via, guest, config, () => false);
    const { client, hop } = await login.attempt(new Wait(name, call));
    client.end();
    // Not a copy: `sshConfigFiles` finds the login by this object.
    return Object.assign(hop, { jump: pool.configOf(host) });
  });
}

/**
 * OpenSSH runs this after the login. A session can last for days, and then be killed: the file
 * with the secret key must not wait for its end.
 */
const REMOVE_KEY = [
  "PermitLocalCommand=yes",
  `LocalCommand=sh -c 'rm -f "$PULUMI_MICROVM_IDENTITY"*'`,
];

/** Runs `ssh` with a private configuration for the target, and returns its exit code. */
export function runOpenSsh(
  target: SshTarget,
  words: readonly string[],
  signal: AbortSignal,
): Promise<number> {
  sweepPrivateDirectories();
  return withPrivateDirectory(async (directory) => {
    writeSshFiles(directory, sshConfigFiles(directory, target));
    const options = ["-F", join(directory, "config"), ...REMOVE_KEY.flatMap((one) => ["-o", one])];
    const env = { ...process.env, PULUMI_MICROVM_IDENTITY: join(directory, "identity") };
    const openSsh = startProgram("ssh", [...options, ...words], { env, output: "inherit" });
    // Waits for its end also after a signal, because it restores the terminal.
    const stop = (): void => void openSsh.child.kill();
    if (signal.aborted) stop();
    else signal.addEventListener("abort", stop, { once: true });
    const { code, signal: by } = await openSsh.finished;
    return by === null ? code : 128 + constants.signals[by];
  });
}
