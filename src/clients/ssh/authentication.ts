/** The operator's keys and certificates, in the order in which a login offers them. */
import { ProviderError, errorText } from "../../base/errors";
import type { ProviderConfig } from "../../base/configSchema";
import { runProgram } from "../../base/process";
import { withoutPulumiConfig } from "../../base/programs";
import { sshFingerprint } from "./hostKey";
import { KEY_ABSENT, parseKeyFile, readKeyFile, readPublicKey } from "./keyFiles";
import type { SshKeyFile } from "./keyFiles";
import { isFidoKeyType, pubKeyLine, parsePublicKeyLine } from "./keyFormat";
import type { SshPubKey } from "./keyFormat";
import type { SshLoginProgress } from "./loginLog";
import type { SshKeySettings } from "./userConfig";

/** The name of the stack's secret key. */
const SECRET = "privateKey";
const AGENT_TIMEOUT_MS = 30_000;
/** OpenSSH reads at most 100 files of keys, and sshd allows far fewer attempts. */
const MAX_OFFERED_KEYS = 20;

/** A key, or a certificate in an agent. The agent signs, or else `text`, or else `file`. */
export interface LoginKey {
  key: SshPubKey;
  certificates: SshPubKey[];
  agent?: { socket: string; position: number };
  text?: string | undefined;
  file?: string;
}

/** The sockets of the agents. A site that works with SSH_AUTH_SOCK must not lose it. */
function agentsOf(config: ProviderConfig, { agent, isExclusive }: SshKeySettings): string[] {
  if (!config.agent) return [];
  const usual = process.env["SSH_AUTH_SOCK"] ?? "";
  const sockets = isExclusive ? [agent ?? usual] : [agent ?? usual, usual];
  return [...new Set(sockets)].filter((socket) => socket !== "");
}

/**
 * The keys of one login. Each is offered once, also over several connections:
 * 1. the key that was accepted before;
 * 2. the secret key and the site's files, or else the files of the user's configuration;
 * 3. the agent's keys of those files that cannot sign, and then its other keys;
 * 4. OpenSSH's default files;
 * 5. FIDO keys, because each login needs a touch.
 * A certificate goes with its key. The agent is asked only if no file was accepted.
 */
export class Keyring {
  /** How many keys were offered. */
  count = 0;
  /** After a login: the keys with which it can be repeated. */
  accepted: LoginKey[] = [];
  /** Whether the last offer had a key of an agent. */
  usesAgent = false;
  /** Why an agent did not list its keys. */
  agentError: string | undefined;

  private readonly named: SshKeyFile[];
  private readonly defaults: SshKeyFile[];
  private readonly agents: string[];
  private readonly certificates: SshPubKey[] = [];
  private readonly notes = new Set<string>();
  private readonly offered = new Set<string>();
  private readonly queue: LoginKey[];
  private hasAskedAgents = false;

  constructor(
    config: ProviderConfig,
    private readonly settings: SshKeySettings,
    accepted: LoginKey[] = [],
  ) {
    const site = siteKeys(config);
    const isSilent = site.every(({ problem }) => problem === KEY_ABSENT);
    const own = isSilent ? settings.identityFiles.map(readKeyFile) : [];
    this.named = [...site, ...(settings.areDefaults ? [] : own)];
    this.defaults = settings.areDefaults ? own.filter(({ problem }) => problem !== KEY_ABSENT) : [];
    this.agents = agentsOf(config, settings);
    this.readCertificates();
    const signers = this.signersOf(this.named);
    this.queue = [...accepted, ...signers.filter(({ key }) => !isFidoKeyType(key.type))];
    if ([accepted, signers, this.agents, this.signersOf(this.defaults)].flat().length > 0) return;
    throw new ProviderError(
      "authentication",
      ["there is no key to log in with", ...this.skipped].join("; "),
      config.agent
        ? "Start an SSH agent with your key, or add a key file to ssh.identityFiles in the site."
        : "Add a private key file to ssh.identityFiles in the site, or remove ssh.agent: false.",
    );
  }

  /** What could not be used, each with the reason. */
  get skipped(): string[] {
    const files = [...this.named, ...this.defaults].flatMap(({ name, publicKey, problem }) => {
      const wasOffered = publicKey !== undefined && this.offered.has(pubKeyLine(publicKey));
      if (problem === undefined || (wasOffered && problem !== KEY_ABSENT)) return [];
      return [`${name} ${problem}`];
    });
    return [...files, ...this.notes];
  }

  /** The keys that are left, also those of the agents. */
  async all(signal: AbortSignal): Promise<LoginKey[]> {
    if (!this.hasAskedAgents) this.queue.push(...(await this.others(signal)));
    this.hasAskedAgents = true;
    return this.left();
  }

  /**
   * The next keys, as far as one run of OpenSSH keeps their order. It takes the keys of one agent
   * as the agent lists them, and then files, also those of certificates.
   */
  async next(signal: AbortSignal): Promise<LoginKey[]> {
    const left = this.left().length > 0 ? this.left() : await this.all(signal);
    const end = left.findIndex(({ agent }, index) => {
      if (index === 0 || agent === undefined) return false;
      const before = left[index - 1];
      if (before?.agent?.socket !== agent.socket) return true;
      return before.agent.position > agent.position || before.certificates.length > 0;
    });
    return left.slice(0, Math.min(end < 0 ? Infinity : end, MAX_OFFERED_KEYS));
  }

  /** Notes what has become of an offer. Its first key always counts as tried. */
  record(offer: LoginKey[], { offered, known, methods, messages }: SshLoginProgress): void {
    // A host that ends the connection may not have looked at the last key.
    const answered = offered.slice(0, -1);
    for (const [index, identity] of offer.entries()) {
      const isAnswered = keyAndCerts(identity).every((key) => answered.includes(labelOf(key)));
      if (index > 0 && methods === undefined && !isAnswered) continue;
      for (const key of keyAndCerts(identity)) this.offered.add(pubKeyLine(key));
      this.count += 1;
    }
    this.usesAgent = offer[0]?.agent !== undefined;
    const matching = offer.filter((one) => keyAndCerts(one).some((key) => labelOf(key) === known));
    const [chosen] = matching;
    this.accepted = chosen === undefined ? offer : matching;
    const cause = messages.findLast((line) => /signing failed|^Load key/.test(line));
    if (cause === undefined) return;
    const signer = `the host accepts ${known ?? ""}, but ${chosen?.file ?? "the SSH agent"}`;
    this.notes.add(
      chosen === undefined ? cause : `${signer} did not sign: ${cause.replace(/.*: /, "")}`,
    );
  }

  private left(): LoginKey[] {
    const seen = new Set(this.offered);
    return this.queue.filter((identity) => {
      const { size } = seen;
      for (const key of keyAndCerts(identity)) seen.add(pubKeyLine(key));
      return seen.size > size;
    });
  }

  private async heldBy(socket: string, signal: AbortSignal): Promise<LoginKey[]> {
    const env = { ...withoutPulumiConfig(process.env), SSH_AUTH_SOCK: socket };
    const listed = runProgram("ssh-add", ["-L"], { env, signal, timeoutMs: AGENT_TIMEOUT_MS });
    const failed = (error: unknown) => ({ stdout: "", stderr: errorText(error), code: -1 });
    const { stdout, stderr, code } = await listed.catch(failed);
    // An agent without keys is reported on the standard output.
    if (code !== 0 && stdout === "") this.agentError = `${socket}: ${stderr.trim() || "no answer"}`;
    const keys = stdout.split("\n").flatMap((line) => parsePublicKeyLine(line) ?? []);
    for (const key of keys) this.noteExpiry("a certificate in the agent", key);
    const inFiles = this.certificates.filter(({ blob }) => !keys.some((k) => k.blob.equals(blob)));
    return keys.map((key, position) => ({
      key,
      certificates: key.certifies ? [] : inFiles.filter((one) => isSameKey(one, key)),
      agent: { socket, position },
    }));
  }

  private async others(signal: AbortSignal): Promise<LoginKey[]> {
    const held = (await Promise.all(this.agents.map((one) => this.heldBy(one, signal)))).flat();
    const of = (files: SshKeyFile[]): LoginKey[] =>
      files.flatMap(({ publicKey }) => held.filter(({ key }) => isSameKey(key, publicKey)));
    const isLimited = this.settings.identitiesOnly && this.settings.isExclusive;
    if (isLimited && of([...this.named, ...this.defaults]).length < held.length) {
      this.notes.add("IdentitiesOnly in your SSH configuration excludes other keys of the agent");
    }
    const rest = isLimited ? of(this.defaults) : held;
    const all = [...of(this.named), ...rest, ...this.signersOf([...this.named, ...this.defaults])];
    const rank = ({ key }: LoginKey): number => Number(isFidoKeyType(key.type));
    return all.sort((a, b) => rank(a) - rank(b));
  }

  private signersOf(files: SshKeyFile[]): LoginKey[] {
    return files.flatMap(({ name: file, publicKey: key, text, problem }) => {
      if (key === undefined || problem !== undefined) return [];
      const certificates = this.certificates.filter((one) => isSameKey(one, key));
      return [{ key, certificates, file, text }];
    });
  }

  private readCertificates(): void {
    const { certificateFiles } = this.settings;
    const beside = [...this.named, ...this.defaults]
      .filter(({ name }) => name !== SECRET)
      .map(({ name }) => `${name.replace(/(-cert)?\.pub$/, "")}-cert.pub`);
    for (const file of new Set([...certificateFiles, ...beside])) {
      const key = readPublicKey(file);
      if (key?.certifies !== undefined) {
        this.certificates.push(key);
        this.noteExpiry(`the certificate ${file}`, key);
      } else if (certificateFiles.includes(file)) {
        this.notes.add(`CertificateFile ${file} is missing, or is not a certificate`);
      }
    }
  }

  private noteExpiry(name: string, { certifies }: SshPubKey): void {
    if (certifies === undefined || certifies.until > Date.now()) return;
    this.notes.add(`${name} expired at ${new Date(certifies.until).toISOString()}: renew it`);
  }
}

/** A missing file is no error: it may exist for another operator. */
function siteKeys({ privateKey, identityFiles }: ProviderConfig): SshKeyFile[] {
  const secret = privateKey === undefined ? [] : [parseKeyFile(SECRET, privateKey)];
  if (secret.some((key) => key.problem !== undefined)) {
    throw new ProviderError(
      "authentication",
      `${SECRET} is not a usable private key`,
      "Set sshPrivateKey to a private key without a passphrase.",
    );
  }
  const files = identityFiles.map(readKeyFile);
  const broken = files.find(({ isBroken }) => isBroken === true);
  if (broken === undefined) return [...secret, ...files];
  throw new ProviderError(
    "authentication",
    `identity file ${broken.name} ${broken.problem ?? ""}`,
    "Correct the file, or remove it from ssh.identityFiles in the site.",
  );
}

export const keyAndCerts = ({ key, certificates }: LoginKey): SshPubKey[] => [key, ...certificates];

/** As in `SshLoginProgress`. A certificate has the fingerprint of its key. */
const labelOf = ({ blob, certifies }: SshPubKey): string =>
  certifies ? `CERT ${sshFingerprint(certifies.key.blob)}` : sshFingerprint(blob);

/** A certificate counts as its key. */
function isSameKey(a: SshPubKey, b: SshPubKey | undefined): boolean {
  return b !== undefined && (a.certifies?.key ?? a).blob.equals((b.certifies?.key ?? b).blob);
}
