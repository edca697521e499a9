/** What the user's OpenSSH configuration says about a host. `ssh -G` evaluates it. */
import { createHash } from "node:crypto";
import { writeFileSync } from "node:fs";
import { homedir, hostname, userInfo } from "node:os";
import { join, resolve } from "node:path";
import { isProgramMissing, outputOf } from "../../base/process";
import { errorText } from "../../base/errors";
import { printable } from "../../base/printable";
import { withPrivateDirectory } from "../../base/privateDirectory";
import { unlessThrown } from "../../contract/errors";

/** Names a file to read instead of ~/.ssh/config and /etc/ssh/ssh_config, or is `none`. */
export const SSH_CONFIG_VARIABLE = "PULUMI_MICROVM_SSH_CONFIG";
/** `Match exec` runs the user's commands. */
const TIMEOUT_MS = 30_000;
const DEFAULT_FILE = /^~\/\.ssh\/id_(rsa|dsa|xmss|(ecdsa|ed25519)(_sk)?|mldsa\w*)$/;
const MIN_DEFAULT_FILES = 5;
/** These settings can be required to reach a host, and cannot weaken the check of its key. */
const PASSED_ON = [
  "ciphers",
  "compression",
  "gssapiauthentication",
  "kexalgorithms",
  "macs",
  "pubkeyacceptedalgorithms",
  "rekeylimit",
  "securitykeyprovider",
];
const OF_SOCKET = ["addressfamily", "bindaddress", "bindinterface", "ipqos"];
const NO_USER = "pulumi-microvm-no-user";

/** The arguments of `ssh`. The configuration supplies what is undefined. */
export interface SshAddress {
  host: string;
  user?: string | undefined;
  port?: number | undefined;
}

export interface SshKeySettings {
  identityFiles: string[];
  /** The configuration names no file, so these are OpenSSH's defaults. */
  areDefaults: boolean;
  certificateFiles: string[];
  identitiesOnly: boolean;
  /** The socket of IdentityAgent. Empty for `none`, undefined for SSH_AUTH_SOCK. */
  agent: string | undefined;
  /** IdentitiesOnly and IdentityAgent exclude other keys. Otherwise those are offered later. */
  isExclusive: boolean;
}

export const NO_KEYS: SshKeySettings = {
  identityFiles: [],
  areDefaults: true,
  certificateFiles: [],
  identitiesOnly: false,
  agent: undefined,
  isExclusive: false,
};

export interface Settings {
  hostName: string;
  port: number;
  user: string;
  proxyJump: string | undefined;
  proxyCommand: string | undefined;
  passesDescriptor: boolean;
  /** Lines for OpenSSH's configuration: for any connection, and for one from this machine. */
  options: string[];
  socketOptions: string[];
  keys: SshKeySettings;
  /** Settings that we cannot follow. The error of a refused login names them. */
  unsupported: string[];
}

/** The options that make `ssh` read the same configuration. */
export function sshConfigArgs(): string[] {
  const file = process.env[SSH_CONFIG_VARIABLE] ?? "";
  return file === "" ? [] : ["-F", file === "none" ? file : resolve(file)];
}

export function sshDestinationArgs({ host, user, port }: SshAddress): string[] {
  const login = user === undefined ? [] : ["-l", user];
  return [...login, ...(port === undefined ? [] : ["-p", String(port)]), "--", host];
}

/** Runs `ssh -G`, and rejects if it fails. Undefined without OpenSSH, or if it is turned off. */
export async function readUserSshSettings(to: SshAddress): Promise<Settings | undefined> {
  return process.env[SSH_CONFIG_VARIABLE] === "none" ? undefined : effectiveSshSettings(to);
}

/** The user's settings, or OpenSSH's defaults if the user has turned the configuration off. */
export async function effectiveSshSettings(to: SshAddress): Promise<Settings | undefined> {
  const text = await evaluate(sshConfigArgs(), to);
  return text === undefined ? undefined : parseSettings(to.host, text);
}

/** Whether a `User` line applies. Without one, `ssh -G` prints the name of the local user. */
export async function hasSshUserLine(to: SshAddress, { user }: Settings): Promise<boolean> {
  if (user !== account().username) return true;
  const [, own] = sshConfigArgs();
  const usual = [pathOf("~/.ssh/config"), "/etc/ssh/ssh_config"];
  const files = own === undefined ? usual : [own];
  const lines = [...files.map((file) => `Include "${file}"`), "Match final all", `User ${NO_USER}`];
  return withPrivateDirectory(async (directory) => {
    const file = join(directory, "probe");
    writeFileSync(file, `${lines.join("\n")}\n`, { mode: 0o600 });
    const text = await evaluate(["-F", file], to).catch(() => undefined);
    return text !== undefined && parseSettings(to.host, text).user === user;
  });
}

async function evaluate(options: string[], to: SshAddress): Promise<string | undefined> {
  const args = ["-G", "-T", ...options, ...sshDestinationArgs(to)];
  try {
    return await outputOf("ssh", args, { signal: AbortSignal.timeout(TIMEOUT_MS) });
  } catch (error) {
    if (isProgramMissing(error)) return undefined;
    const cause = printable(errorText(error).replace(/\s*\n/g, "; "));
    throw new Error(`ssh -G ${to.host} failed: ${cause}`, { cause: error });
  }
}

function parseSettings(destination: string, text: string): Settings {
  // The token %n has neither the user nor the port.
  const host = destination.replace(/^ssh:\/\/(.*):\d+$/, "$1").replace(/^.*@/, "");
  // `sshd -T` prints its names in mixed case since OpenSSH 10.4, and `ssh -G` prints some so.
  const lines = text.split("\n").map((line) => line.replace(/^\S+/, (key) => key.toLowerCase()));
  const all = (key: string): string[] =>
    lines.filter((line) => line.startsWith(`${key} `)).map((line) => line.slice(key.length + 1));
  const one = (key: string): string | undefined => all(key).find((value) => value !== "none");
  const hostName = one("hostname") ?? host;
  const port = one("port") ?? "22";
  const user = one("user") ?? "";
  const proxyJump = one("proxyjump");
  const remote = { h: hostName, p: port, r: user, n: host, k: one("hostkeyalias") ?? host };
  const tokens = { ...remote, ...localTokens(`${hostName}${port}${user}`), j: proxyJump ?? "" };
  const expand = (value: string): string => withTokens(value, tokens);
  const paths = (key: string): string[] =>
    all(key).flatMap((file) => (file === "none" ? [] : [pathOf(expand(file))]));
  const linesOf = (keys: string[]): string[] =>
    keys.flatMap((key) => all(key).flatMap((value) => asConfiguration(key, value)));
  const files = all("identityfile");
  const proxyCommand = one("proxycommand");
  const provider = one("pkcs11provider");
  return {
    hostName,
    port: Number(port),
    user,
    proxyJump: proxyJump && expand(proxyJump),
    proxyCommand: proxyCommand && expand(proxyCommand),
    passesDescriptor: one("proxyusefdpass") === "yes",
    options: linesOf(PASSED_ON),
    socketOptions: linesOf(OF_SOCKET),
    keys: {
      identityFiles: paths("identityfile"),
      areDefaults:
        files.length >= MIN_DEFAULT_FILES && files.every((file) => DEFAULT_FILE.test(file)),
      certificateFiles: paths("certificatefile"),
      identitiesOnly: one("identitiesonly") === "yes",
      agent: socketOf(all("identityagent")[0]),
      isExclusive: false,
    },
    unsupported:
      provider === undefined
        ? []
        : [`PKCS11Provider works only through the agent: run ssh-add -s ${provider}`],
  };
}

/**
 * Turns a setting that `ssh -G` prints into a line that `ssh` reads. It prints paths without
 * quotes, and UNKNOWN for a value whose name it lacks: OpenSSH 9.9 does so for `Compression yes`.
 * Another unknown value gives no line, so the default applies.
 */
function asConfiguration(key: string, value: string): string[] {
  if (value === "UNKNOWN") return key === "compression" ? ["compression yes"] : [];
  const needsQuotes = key === "securitykeyprovider" && /[\s"'#]/.test(value);
  return [`${key} ${needsQuotes ? `"${value.replace(/["\\]/g, "\\$&")}"` : value}`];
}

/** TOKENS in ssh_config(5). */
function localTokens(connection: string): Record<string, string> {
  const { homedir: d, username: u, uid } = account();
  const l = hostname();
  const C = createHash("sha1").update(`${l}${connection}`).digest("hex");
  return { d, u, i: String(uid), l, L: l.split(".")[0] ?? l, C, "%": "%" };
}

function withTokens(text: string, tokens: Record<string, string>): string {
  return text.replace(/%(.)/g, (whole, letter: string) => tokens[letter] ?? whole);
}

function pathOf(file: string): string {
  return file
    .replace(/^~(?=\/)/, () => account().homedir)
    .replace(/\$\{(\w+)\}/g, (whole, name: string) => process.env[name] ?? whole);
}

function socketOf(value: string | undefined): string | undefined {
  if (value === undefined || value === "SSH_AUTH_SOCK") return undefined;
  if (value === "none") return "";
  return /^\$\w+$/.test(value) ? (process.env[value.slice(1)] ?? "") : pathOf(value);
}

/** OpenSSH takes the home directory from passwd, not from HOME. A container may have no entry. */
function account(): { homedir: string; username: string; uid: number } {
  return unlessThrown(() => userInfo()) ?? { homedir: homedir(), username: "", uid: -1 };
}
