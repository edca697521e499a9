/** The operator's keys and certificates, in the order in which a login offers them. */
import { ProviderError, messageOf } from "../../base/errors";
import type { ProviderConfig } from "../../base/configSchema";
import { agentKeys, agentSignature } from "./agent";
import type { SignRequest } from "./agent";
import { MISSING, parseKeyFile, readKeyFile, readPublicKey, signature } from "./keyFiles";
import type { KeyFile } from "./keyFiles";
import { isSecurityKey, lineOf } from "./keyFormat";
import type { PublicKey } from "./keyFormat";
import type { KeySettings } from "./userConfig";

/** The name of the stack's secret key. */
export const SECRET = "privateKey";

export interface Identity {
  /** The key or the certificate that the host is offered. */
  key: PublicKey;
  /** Who has the private key: a file, SECRET, or the agent at a socket. */
  holder: { file: string } | { agent: string };
  sign: (request: SignRequest) => Promise<Buffer>;
}

/** The sockets of the agents. A site that works with SSH_AUTH_SOCK must not lose it. */
export function agentsOf(config: ProviderConfig, { agent, isExclusive }: KeySettings): string[] {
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
 * A certificate follows its key. The agent is asked only if no file was accepted.
 */
export class Keyring {
  /** How many keys were offered. */
  count = 0;
  /** The key that was offered last. */
  current: Identity | undefined;
  /** Whether the login waits for the agent, or has offered one of its keys last. */
  usesAgent = false;
  /** Why an agent did not list its keys. */
  agentError: string | undefined;

  private readonly named: KeyFile[];
  private readonly defaults: KeyFile[];
  private readonly agents: string[];
  private readonly certificates: PublicKey[] = [];
  private readonly notes = new Set<string>();
  private readonly offered = new Set<string>();
  private readonly queue: Identity[];
  private hasAskedAgents = false;

  constructor(
    config: ProviderConfig,
    private readonly settings: KeySettings,
    accepted?: Identity,
  ) {
    const site = siteKeys(config);
    const isSilent = site.every(({ problem }) => problem === MISSING);
    const own = isSilent ? settings.identityFiles.map(readKeyFile) : [];
    this.named = [...site, ...(settings.areDefaults ? [] : own)];
    this.defaults = settings.areDefaults ? own.filter(({ problem }) => problem !== MISSING) : [];
    this.agents = agentsOf(config, settings);
    this.readCertificates();
    this.queue = [...(accepted === undefined ? [] : [accepted]), ...this.signersOf(this.named)];
    if (this.queue.length + this.agents.length + this.signersOf(this.defaults).length > 0) return;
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
      const wasOffered = publicKey !== undefined && this.offered.has(lineOf(publicKey));
      if (problem === undefined || (wasOffered && problem !== MISSING)) return [];
      return [`${name} ${problem}`];
    });
    return [...files, ...this.notes];
  }

  note(text: string): void {
    this.notes.add(text);
  }

  async hasNext(signal: AbortSignal): Promise<boolean> {
    const isNew = ({ key }: Identity): boolean => !this.offered.has(lineOf(key));
    if (!this.queue.some(isNew) && !this.hasAskedAgents) {
      this.usesAgent = this.agents.length > 0;
      this.queue.push(...(await this.others(signal)));
      this.hasAskedAgents = true;
    }
    while (this.queue[0] !== undefined && !isNew(this.queue[0])) this.queue.shift();
    return this.queue.length > 0;
  }

  async next(signal: AbortSignal): Promise<Identity | undefined> {
    const identity = (await this.hasNext(signal)) ? this.queue.shift() : undefined;
    if (identity === undefined) return undefined;
    this.offered.add(lineOf(identity.key));
    this.count += 1;
    this.usesAgent = "agent" in identity.holder;
    return (this.current = identity);
  }

  private async others(signal: AbortSignal): Promise<Identity[]> {
    const held: Identity[] = [];
    for (const agent of this.agents) {
      const keys = await agentKeys(agent, signal).catch((error: unknown) => {
        this.agentError = messageOf(error);
        return [];
      });
      for (const key of keys) {
        this.noteExpiry("a certificate in the agent", key);
        const sign = (request: SignRequest): Promise<Buffer> => agentSignature(agent, key, request);
        held.push(...this.withCertificates({ key, holder: { agent }, sign }));
      }
    }
    const of = (files: KeyFile[]): Identity[] =>
      files.flatMap(({ publicKey }) => held.filter(({ key }) => isSameKey(key, publicKey)));
    const isLimited = this.settings.identitiesOnly && this.settings.isExclusive;
    if (isLimited && of([...this.named, ...this.defaults]).length < held.length) {
      this.note("IdentitiesOnly in your SSH configuration excludes other keys of the agent");
    }
    const rest = isLimited ? of(this.defaults) : held;
    const all = [...of(this.named), ...rest, ...this.signersOf(this.defaults)];
    const rank = ({ key }: Identity): number => Number(isSecurityKey(key.type));
    return all.sort((a, b) => rank(a) - rank(b));
  }

  private signersOf(files: KeyFile[]): Identity[] {
    return files.flatMap(({ name, publicKey: key, privateKey }) => {
      if (key === undefined || privateKey === undefined) return [];
      const sign = (request: SignRequest): Promise<Buffer> =>
        Promise.resolve(signature(privateKey, request));
      return this.withCertificates({ key, holder: { file: name }, sign });
    });
  }

  private withCertificates(identity: Identity): Identity[] {
    const own = this.certificates.filter((one) => isSameKey(one, identity.key));
    return [identity, ...own.map((key) => ({ ...identity, key }))];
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
        this.note(`CertificateFile ${file} is missing, or is not a certificate`);
      }
    }
  }

  private noteExpiry(name: string, { certifies }: PublicKey): void {
    if (certifies === undefined || certifies.until > Date.now()) return;
    this.note(`${name} expired at ${new Date(certifies.until).toISOString()}: renew it`);
  }
}

/** A missing file is no error: it may exist for another operator. */
function siteKeys({ privateKey, identityFiles }: ProviderConfig): KeyFile[] {
  const secret = privateKey === undefined ? [] : [parseKeyFile(SECRET, privateKey)];
  if (secret.some((key) => key.privateKey === undefined)) {
    throw new ProviderError(
      "authentication",
      `${SECRET} is not a usable private key`,
      "Set sshPrivateKey to a private key without a passphrase. It cannot be a FIDO key.",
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

/** A certificate counts as its key. */
function isSameKey(a: PublicKey, b: PublicKey | undefined): boolean {
  return b !== undefined && (a.certifies?.key ?? a).blob.equals((b.certifies?.key ?? b).blob);
}
