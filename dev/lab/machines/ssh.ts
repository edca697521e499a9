/** OpenSSH for the lab: pinned host keys, the lab's own agent, no settings or keys of the user. */
import { spawn } from "node:child_process";
import {
  existsSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import { attempt, failure, run, type CommandResult } from "../../support/command";
import { labKey } from "./keys";
import { HOSTS, inOperator, type LabHost } from "./network";
import { directoryOf, labSource, stateDirectory } from "../paths";
import { waitFor } from "../../support/progress";
import { recordProcess, runningProcess, stopProcess } from "./state";

export const agentSocket = join(stateDirectory, "agent.sock");
export const sshConfigFile = join(stateDirectory, "ssh_config");
const knownHosts = join(stateDirectory, "known_hosts");
/** One file per guest: commands that run at once write and read them. */
const guestKnownHosts = (name: string): string => join(stateDirectory, `known_hosts.${name}`);

export const hostProcessName = (host: LabHost): string => `host ${host.name}`;

export const operatorKey = labKey("operator");
export const hostKey = (host: LabHost): string => labKey(host.name).publicKey;

/** Starts the agent with the operator's key, unless it is running. */
export async function ensureAgent(): Promise<void> {
  if (runningProcess("ssh-agent") !== undefined && existsSync(agentSocket)) return;
  await stopProcess("ssh-agent", 5);
  rmSync(agentSocket, { force: true });
  mkdirSync(stateDirectory, { recursive: true, mode: 0o700 });
  const agent = spawn("ssh-agent", ["-D", "-a", agentSocket], { detached: true, stdio: "ignore" });
  agent.unref();
  recordProcess("ssh-agent", agent.pid);
  const add = ["ssh-add", "-q", "-"];
  await waitFor("the lab's ssh-agent", 60, async () => {
    const added = await attempt(add, {
      env: { ...process.env, SSH_AUTH_SOCK: agentSocket },
      input: operatorKey.privateKey,
    });
    return added.code === 0 ? undefined : failure(add, added);
  });
}

/** Written each time: everything in it is derived. */
export function writeSshConfig(): void {
  const pins = HOSTS.map((host) => `${host.name} ${hostKey(host)}\n`).join("");
  writeFileSync(knownHosts, pins);
  const names = HOSTS.map(
    (host) => `Host ${host.name}\n  HostName ${host.address}\n  HostKeyAlias ${host.name}\n`,
  );
  const everywhere = [
    "Host *",
    "  User root",
    `  IdentityAgent ${agentSocket}`,
    "  IdentityFile none",
    `  UserKnownHostsFile ${knownHosts}`,
    "  GlobalKnownHostsFile /dev/null",
    "  StrictHostKeyChecking yes",
    "  HostKeyAlgorithms ssh-ed25519",
    "  BatchMode yes",
    "  ConnectTimeout 5",
    "  LogLevel ERROR",
    "",
  ];
  writeFileSync(sshConfigFile, names.join("") + everywhere.join("\n"));
}

/** An ssh command from the operator's namespace to a host, or with more options to a guest. */
export const sshCommand = (...words: string[]): string[] =>
  inOperator(["ssh", "-F", sshConfigFile, ...words]);

export function onHost(host: LabHost, script: string, timeoutSeconds = 60): Promise<CommandResult> {
  return attempt(sshCommand(host.name, "sh", "-s"), { input: script, timeoutSeconds });
}

export interface Guest {
  name: string;
  host: LabHost;
  /** Of its unit in systemd: active, inactive, activating, failed. */
  unit: string;
  address: string;
  hostKey: string;
}

const machine = z.object({ network: z.object({ ip: z.string() }) });

/** The VMs of a host, read from the host's files, no matter which stack made them. */
export async function guestsOf(host: LabHost): Promise<Guest[]> {
  const script = readFileSync(join(labSource, "host", "guests.sh"), "utf8");
  const list = await run(sshCommand(host.name, "sh", "-s"), { input: script, timeoutSeconds: 30 });
  return list
    .split("\n")
    .filter((line) => line !== "")
    .map((line) => {
      const [name = "", unit = "", key = "", json = ""] = line.split("\t");
      const parsed = json === "" ? undefined : machine.safeParse(JSON.parse(json));
      const address = parsed?.data?.network.ip ?? "unknown";
      return { name, host, unit, address, hostKey: key };
    });
}

/** The arguments of ssh that reach a host or a guest by its name. */
export function sshTarget(name: string, hosts: readonly LabHost[] = HOSTS): string[] {
  if (HOSTS.some((host) => host.name === name)) return [name];
  // A host that is off, or that was given up, can have an old VM of the same name.
  const all = hosts
    .flatMap((host) => endpointOn(host, name) ?? [])
    .sort((a, b) => b.installedMs - a.installedMs);
  const found =
    all.find(({ host }) => runningProcess(hostProcessName(host)) !== undefined) ?? all[0];
  if (found === undefined) throw new Error(`no host or guest ${name}; see npm run lab -- status`);
  const jump = found.address.startsWith(LAN) ? [] : ["-J", found.host.name];
  return [...pinHostKey(name, found.hostKey), ...jump, found.address];
}

/** Only its host reaches a guest in another network. */
const LAN = "198.18.0.";

type Endpoint = Pick<Guest, "host" | "address" | "hostKey"> & { installedMs: number };

/** As `guestsOf`, but from the root of the host as this machine has it: without a connection. */
function endpointOn(host: LabHost, name: string): Endpoint | undefined {
  const root = join(directoryOf(host), "root");
  const directory = join(root, "var/lib/microvms", name);
  try {
    const runner = readlinkSync(join(directory, "current"));
    const installedMs = lstatSync(join(directory, "current")).mtimeMs;
    const system = readlinkSync(join(root, runner, "share/microvm/system"));
    const json = readFileSync(join(root, system, "machine.json"), "utf8");
    const hostKey = readFileSync(join(directory, "etc/ssh/ssh_host_ed25519_key.pub"), "utf8");
    return {
      host,
      address: machine.parse(JSON.parse(json)).network.ip,
      hostKey: hostKey.trim(),
      installedMs,
    };
  } catch {
    return undefined;
  }
}

function pinHostKey(name: string, hostKey: string): string[] {
  const file = guestKnownHosts(name);
  const unfinished = `${file}.${process.pid}`;
  writeFileSync(unfinished, `${name} ${hostKey}\n`);
  renameSync(unfinished, file);
  return ["-o", `HostKeyAlias=${name}`, "-o", `UserKnownHostsFile=${file}`];
}
