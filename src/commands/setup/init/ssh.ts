/** Logs in with the user's own `ssh`, so that aliases, ports, users and jump hosts work. */
import { randomBytes } from "node:crypto";
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { runProgram } from "../../../base/process";
import type { Finished } from "../../../base/process";
import { shellWord } from "../../../base/shell";
import { sshFingerprint, sshKeyBlob } from "../../../clients/ssh/hostKey";
import { SCRIPT_LOADER, encodeScriptStdin, assembleScript } from "../../../clients/ssh/script";
import type { Parameters } from "../../../clients/ssh/script";
import { sshConfigArgs, effectiveSshSettings } from "../../../clients/ssh/userConfig";
import type { Settings } from "../../../clients/ssh/userConfig";
import { CliError, EXIT, errorText, failUsage } from "../../terminal/errors";
import { parseSurveyAnswer } from "./facts";
import type { SurveyAnswer } from "./facts";

/** A host or a jump host, with a key that the user trusts. */
export interface Hop {
  /** As the user wrote it. */
  destination: string;
  /** For the site. */
  address: string;
  port: number;
  user: string;
  hostKey: string;
  jump: Hop | undefined;
  /** With them, ssh reaches this hop and accepts only `hostKey`. */
  options: string[];
}

export interface HostKeyTrust {
  /** A private directory. */
  scratch: string;
  /** Throws unless the user trusts this key, which known_hosts lacks. */
  confirm: (destination: string, hostKey: string) => Promise<void>;
}

const TIMEOUT_MS = 120_000;
const MAX_HOPS = 8;

const settings = (...texts: string[]): string[] => texts.flatMap((text) => ["-o", text]);

/** A shared connection would skip the check of the key. */
const ALWAYS = settings(
  "BatchMode=yes",
  "ConnectTimeout=15",
  "ControlPath=none",
  "UpdateHostKeys=no",
  "NoHostAuthenticationForLocalhost=no",
  "CheckHostIP=no",
  "ForwardAgent=no",
  "PermitLocalCommand=no",
  "RemoteCommand=none",
  "RequestTTY=no",
  "FingerprintHash=sha256",
);

const ssh = (args: readonly string[], input?: string): Promise<Finished> =>
  runProgram("ssh", [...sshConfigArgs(), ...args], {
    timeoutMs: TIMEOUT_MS,
    ...(input !== undefined && { input }),
  });

/** Finds the way to a host, and the key of each hop. `before`: the jump hosts, as in ProxyJump. */
export async function resolveHop(
  destination: string,
  trust: HostKeyTrust,
  before: readonly string[] = [],
  depth = 0,
): Promise<Hop> {
  if (depth > MAX_HOPS) {
    const remedy = "Correct ProxyJump in your SSH configuration.";
    failUsage(`${destination}: the jump hosts form a loop`, remedy);
  }
  const configuration = await configurationOf(destination);
  const { hostName, port, user, proxyJump } = configuration;
  const jumps = before.length > 0 ? before : (proxyJump?.split(",") ?? []);
  const last = jumps.at(-1);
  const jump =
    last === undefined ? undefined : await resolveHop(last, trust, jumps.slice(0, -1), depth + 1);
  const way = [...ALWAYS, ...(jump === undefined ? [] : through(jump, `[${hostName}]:${port}`))];

  const file = join(mkdtempSync(join(trust.scratch, "hop-")), "known_hosts");
  const { hostKey, isKnown } = await keyOf(destination, way, file);
  if (!isKnown) await trust.confirm(destination, hostKey);
  writeFileSync(file, `pinned ${hostKey}\n`);

  // These settings of an alias have no key in the site, or would not apply to its real name.
  const ofTheAlias = ({ keys, ...all }: Settings): unknown[] => [
    keys.identityFiles,
    keys.agent,
    keys.certificateFiles,
    ...(jump === undefined ? [all.proxyJump, all.proxyCommand] : []),
  ];
  const plain = await configurationOf(`${user}@${hostName}`);
  const needsAlias = !isDeepStrictEqual(ofTheAlias(plain), ofTheAlias(configuration));
  return {
    destination,
    port,
    user,
    hostKey,
    jump,
    address: needsAlias ? destination.replace(/^(ssh:\/\/)?(.*@)?|:\d+$/g, "") : hostName,
    options: [...way, ...only(file), ...settings("StrictHostKeyChecking=yes")],
  };
}

/** A VM, by way of its hypervisor, which has told its host key. */
export function sshHopToGuest(
  jump: Hop,
  login: Pick<Hop, "address" | "port" | "user" | "hostKey">,
  scratch: string,
): Hop {
  const { address, port, user, hostKey } = login;
  const file = join(mkdtempSync(join(scratch, "hop-")), "known_hosts");
  writeFileSync(file, `pinned ${hostKey}\n`);
  const way = [...ALWAYS, ...through(jump, `[${address}]:${port}`)];
  const options = [...way, ...only(file), ...settings("StrictHostKeyChecking=yes")];
  return { ...login, destination: `${user}@${address}`, jump, options };
}

/** Runs a script as root, as the provider runs its scripts. */
export async function runSurvey(hop: Hop, parameters: Parameters, name = "survey") {
  const nonce = randomBytes(8).toString("hex");
  const run = hop.user === "root" ? SCRIPT_LOADER : SCRIPT_LOADER.replace("exec", "exec sudo -n");
  // The first echo ends a line that a start-up file has left open.
  const command = `echo; echo ${nonce} connection "$SSH_CONNECTION"; ${run}`;
  const input = encodeScriptStdin(assembleScript(name), { ...parameters, nonce, user: hop.user });
  const options = [...hop.options, ...settings("ClearAllForwardings=yes")];
  const { stdout, stderr } = await ssh([...options, ...target(hop.destination), command], input);
  const answer = parseSurveyAnswer(stdout, nonce);
  if (answer.has("done")) return answer;
  throw failureOf(hop, answer, stderr);
}

function failureOf({ destination, user }: Hop, answer: SurveyAnswer, stderr: string): CliError {
  const cause = answer.get("fail")?.[0]?.split("\t")[1] ?? lastLine(stderr);
  const fail = (what: string, remedy: string): CliError =>
    new CliError(`${destination}: ${what}: ${cause}`, EXIT.failed, remedy);
  if (!answer.has("connection")) {
    return fail(
      `the login as ${user} failed`,
      "Pulumi logs in with a key, and cannot ask for a password. Load your key with ssh-add, " +
        "install it with ssh-copy-id, or name another user: root@HOST.",
    );
  }
  if (answer.size === 1 && user !== "root" && /sudo/.test(stderr)) {
    return fail(
      `${user} cannot use sudo without a password`,
      "Log in as root, or set security.sudo.wheelNeedsPassword = false on the host, with " +
        `${user} in the group wheel.`,
    );
  }
  return fail("the host cannot be read", "Correct that on the host, and run init again.");
}

/** Turns USER@HOST:PORT of ProxyJump into a URL, because ssh accepts a port only there. */
export function toSshDestination(destination: string): string {
  const hasPort = /^([^@:]*@)?(\[.*\]|[^:]*):\d+$/.test(destination);
  return hasPort ? `ssh://${destination}` : destination;
}

const target = (destination: string): string[] => ["--", toSshDestination(destination)];

async function configurationOf(destination: string): Promise<Settings> {
  try {
    const found = await effectiveSshSettings({ host: toSshDestination(destination) });
    if (found === undefined) throw new Error("ssh is not on PATH");
    return found;
  } catch (error) {
    const remedy = "Write [USER@]HOST as for ssh, and check your SSH configuration.";
    failUsage(errorText(error), remedy);
  }
}

/** ProxyJump would not pass our options on to the connection to the jump host. */
function through(jump: Hop, to: string): string[] {
  const words = ["ssh", ...sshConfigArgs(), ...jump.options, "-W", to, ...target(jump.destination)];
  return settings(`ProxyCommand=${words.map(shellWord).join(" ").replaceAll("%", "%%")}`);
}

const only = (file: string): string[] =>
  settings(
    `UserKnownHostsFile="${file.replaceAll("%", "%%")}"`,
    "GlobalKnownHostsFile=/dev/null",
    "KnownHostsCommand=none",
    "HostKeyAlias=pinned",
  );

/**
 * ssh judges the key by the user's files, but tells only its fingerprint. A second connection
 * writes the key itself to `file`. Neither connection offers a key of the user.
 */
async function keyOf(destination: string, way: readonly string[], file: string) {
  const greet = async (...options: string[]): Promise<string> => {
    const anonymous = settings("PreferredAuthentications=none", "ClearAllForwardings=yes");
    return (await ssh([...options, ...way, ...anonymous, ...target(destination), "true"])).stderr;
  };
  // Only ssh itself writes to this log. The banner of a host goes to the standard error.
  const logFile = `${file}.log`;
  const stderr = await greet("-v", "-E", logFile, ...settings("StrictHostKeyChecking=yes"));
  const log = existsSync(logFile) ? readFileSync(logFile, "utf8") : "";
  const [, type, shown] =
    /^debug1: Server host (?:key|certificate): (\S+) (\S+?),?\s/m.exec(log) ?? [];
  if (type === undefined) {
    const remedy = `Check that this works: ssh ${shellWord(destination)} true`;
    const cause = lastLine(stderr.trim() || log);
    throw new CliError(`${destination}: ssh cannot connect: ${cause}`, EXIT.failed, remedy);
  }
  const changed = new CliError(
    `${destination}: its host key has changed or is revoked; it now shows ${shown ?? ""}`,
    EXIT.failed,
    `Another machine may answer at this address. If the host was reinstalled, remove the old key ` +
      `as \`ssh ${shellWord(destination)}\` describes, and run init again.`,
  );
  if (/IDENTIFICATION HAS CHANGED|REVOKED HOST KEY|revoked by file/.test(log)) throw changed;

  const plainType = type.replace("-cert-v01@openssh.com", "");
  const algorithms = plainType === "ssh-rsa" ? "rsa-sha2-512,rsa-sha2-256" : plainType;
  const accept = settings("StrictHostKeyChecking=accept-new", `HostKeyAlgorithms=${algorithms}`);
  const second = await greet(...only(file), ...accept);
  const hostKey = existsSync(file)
    ? /^\S+ (\S+ \S+)/.exec(readFileSync(file, "utf8"))?.[1]
    : undefined;
  if (hostKey === undefined) {
    throw new CliError(`${destination}: ssh cannot connect: ${lastLine(second)}`, EXIT.failed);
  }
  const isKnown = /^debug1: Host '.*' is known and matches/m.test(log);
  return { hostKey, isKnown: isKnown && sshFingerprint(sshKeyBlob(hostKey)) === shown };
}

function lastLine(text: string): string {
  const lines = text
    .split(/\r?\n/)
    .filter((line) => line !== "" && !/^(debug\d|OpenSSH_)/.test(line));
  // This line of a failed jump host has no cause.
  return lines.findLast((line) => !line.includes("UNKNOWN port")) ?? "no answer";
}
