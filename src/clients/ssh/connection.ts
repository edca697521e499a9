/** One verified SSH connection to a host, through its jump hosts. */
import { once } from "node:events";
import type { Duplex } from "node:stream";
import { isDeepStrictEqual } from "node:util";
import { ProviderError, hasReason, isUnanswered, errorText } from "../../base/errors";
import { printable } from "../../base/printable";
import { Keyring } from "./authentication";
import type { LoginKey } from "./authentication";
import type { ProviderConfig } from "../../base/configSchema";
import type { SshHop } from "../../contract/resources/config";
import { ChannelOpenError } from "./client";
import type { Client } from "./client";
import { LOGIN_TIMEOUT_MS, sshHandshake } from "./handshake";
import { TCP_FORWARDING_REMEDY, HOST_ADVICE, networkErrorRemedy, routesError } from "./loginErrors";
import { hypervisorLoginRemedies } from "./loginErrors";
import type { LoginRemedies } from "./loginErrors";
import { isSameNetworkPath, lastSshLogins, refusedSshRoutes, findSshRoutes } from "./routes";
import type { SshLogin, Route } from "./routes";
import { NO_KEYS, readUserSshSettings } from "./userConfig";
import type { SshKeySettings } from "./userConfig";
import { PollAgain, Wait, poll } from "../../base/wait";
import type { RetryAttempt } from "../../base/wait";

/** Until the host has greeted. */
const CONNECT_TIMEOUT_MS = 10_000;
const CONNECT_ATTEMPTS = 3;
/**
 * For an sshd that closes connections before its greeting, because it has too many (MaxStartups)
 * or has refused logins from this address (PerSourcePenalties).
 */
const BUSY_ATTEMPTS = 10;
const MAX_PAUSE_MS = 2_000;
/** A site that works without the user's configuration gets another attempt without its options. */
const BY_OPTIONS = /no matching|connect: failure|Address family|Invalid argument|Cannot assign/;
/** RFC 4254, section 5.1. A closed port has another reason. */
const ADMINISTRATIVELY_PROHIBITED = 1;

/**
 * Connects to `hop`. Retries transient errors, never a rejected key or a wrong host key.
 * `onSilence` is called at once if the first attempt does not reach it.
 */
export async function connectSsh(
  name: string,
  hop: SshHop,
  config: ProviderConfig,
  wait: Wait,
  onSilence?: (error: ProviderError) => void,
): Promise<Client> {
  return poll({ signal: wait.signal, pauseMs: jitter, endsInPause: true }, ({ count }) =>
    connectOnce({ name, hop, runsScripts: true }, config, wait).catch((error: unknown) => {
      if (count === 1 && hasReason(error, "unreachable")) onSilence?.(error);
      if (!(error instanceof ProviderError) || count >= attemptsFor(error)) throw error;
      wait.failed("waiting to connect again", error);
      return new PollAgain(error);
    }),
  );
}

function attemptsFor(error: ProviderError): number {
  if (error.reason === "busy") return BUSY_ATTEMPTS;
  return error.reason === "unreachable" ? CONNECT_ATTEMPTS : 1;
}

/** 0.5 s to 1 s, doubled each time up to a limit. Random, so that hosts do not retry together. */
function jitter({ count }: RetryAttempt): number {
  return Math.min(MAX_PAUSE_MS, (250 + Math.random() * 250) * 2 ** count);
}

interface Machine {
  name: string;
  hop: SshHop;
  /** False for a jump host, where no command runs. */
  runsScripts: boolean;
}

const adviceFor = ({ name, runsScripts }: Omit<Machine, "hop">): LoginRemedies =>
  runsScripts ? hypervisorLoginRemedies(name) : HOST_ADVICE;

async function connectOnce(to: Machine, config: ProviderConfig, wait: Wait): Promise<Client> {
  const { name, hop } = to;
  if (hop.jump === undefined) return byAnyRoute(to, config, wait, undefined);
  const via = `${name} (jump host)`;
  const jump = await toJumpHost({ name: via, hop: hop.jump, runsScripts: false }, config, wait);
  try {
    const through = (route: Route): Promise<Duplex> => tunnel(to, route, via, jump, wait);
    const client = await byAnyRoute(to, config, wait, through);
    void client.closed.then(() => jump.end());
    return client;
  } catch (error) {
    jump.end();
    throw error;
  }
}

/** The first login to each jump host of a site, by its settings. */
const firstLogins = new WeakMap<ProviderConfig, Record<string, Promise<SshLogin | undefined>>>();

/** One login finds the user and the key for all hosts behind it: sshd punishes many refusals. */
async function toJumpHost(to: Machine, config: ProviderConfig, wait: Wait): Promise<Client> {
  const id = JSON.stringify(to.hop);
  const first = firstLogins.get(config)?.[id];
  if (first !== undefined) {
    wait.doing = () => `logging in to the jump host ${to.hop.address}`;
    const found = await wait.until(first);
    if (found !== undefined) lastSshLogins.set(to.hop, found);
    return connectOnce(to, config, wait);
  }
  const opened = connectOnce(to, config, wait);
  const found = Promise.allSettled([opened]).then(() => lastSshLogins.get(to.hop));
  firstLogins.set(config, { ...firstLogins.get(config), [id]: found });
  return opened;
}

/** Each route must lead to the pinned key. The first that works is kept for this process. */
async function byAnyRoute(
  { name, hop, runsScripts }: Machine,
  config: ProviderConfig,
  wait: Wait,
  through: ((route: Route) => Promise<Duplex>) | undefined,
): Promise<Client> {
  const last = lastSshLogins.get(hop);
  wait.doing = () => `reading your SSH configuration with ssh -G ${hop.address}`;
  const routes = last === undefined ? await wait.until(findSshRoutes(hop, config)) : [last.route];
  const failures: { route: Route; error: ProviderError }[] = [];
  for (const route of routes) {
    // Another user helps only where the login was refused.
    const closed = failures.filter(({ error }) => error.reason !== "authentication");
    if (closed.some((failure) => isSameNetworkPath(failure.route, route))) continue;
    const open = through && (() => through(route));
    // A proxy has a login of its own.
    const timeoutMs = route.proxy ? LOGIN_TIMEOUT_MS : CONNECT_TIMEOUT_MS;
    const advice = adviceFor({ name, runsScripts });
    const peer = { name, hostKey: hop.hostKey, route, advice, timeoutMs, open };
    try {
      const keys = new Keyring(config, route.keys, last?.identities);
      const client = await sshHandshake(peer, keys, wait);
      const rootFollows = route.user !== hop.user && route !== routes.at(-1);
      if (runsScripts && rootFollows) await requireSudo(name, route, client, wait);
      lastSshLogins.set(hop, { route, identities: keys.accepted });
      return client;
    } catch (error) {
      if (!(error instanceof ProviderError) || wait.signal.aborted) throw error;
      const { options, ...plain } = route;
      if (options !== undefined && BY_OPTIONS.test(error.what)) routes.push(plain);
      else failures.push({ route, error });
    }
  }
  const refused = failures.find(({ error }) => error.reason === "authentication");
  if (refused !== undefined) refusedSshRoutes.set(hop, refused.route);
  const errors = failures.map(({ error }) => error);
  throw routesError(errors, routes[0]?.notes ?? []);
}

/** The user of `Host *` can be an ordinary account. Ends the connection if it has no sudo. */
async function requireSudo(name: string, route: Route, client: Client, wait: Wait): Promise<void> {
  wait.doing = () => `trying sudo as ${route.user}`;
  const exited = client.exec("sudo -n true").then(
    (channel) => once(channel.resume(), "close").then(() => channel.exitCode),
    () => null,
  );
  try {
    if ((await wait.until(exited)) === 0) return;
    throw new ProviderError(
      "authentication",
      `${name}: User ${route.user} of your SSH configuration has no sudo without a password`,
      "Allow that on the host, or set ssh.user in the site to another user.",
    );
  } catch (error) {
    client.end();
    throw error;
  }
}

/** A guest, and the hypervisor through which it is reached. */
export interface GuestPeer {
  name: string;
  hop: SshHop;
  via: SshHop | undefined;
  advice: LoginRemedies;
  open: () => Promise<Duplex>;
}

/** The key that a guest of the site has accepted last. All guests have the same operator keys. */
const guestKeys = new WeakMap<ProviderConfig, LoginKey[]>();

/**
 * Logs in to a guest with the keys for its hypervisor. Only if it refuses them, the user's
 * configuration is read for its own address: a site can have hundreds of guests.
 */
export async function login(guest: GuestPeer, config: ProviderConfig, wait: Wait): Promise<Client> {
  const { hop, via } = guest;
  const outer = (via && lastSshLogins.get(via))?.route;
  const options = outer?.options?.filter((line) => line.startsWith("securitykeyprovider ")) ?? [];
  const withKeys = async (settings: SshKeySettings): Promise<Client> => {
    const { address, port, user, hostKey } = hop;
    const route = { address, port, user, options, keys: settings, notes: [] };
    const keys = new Keyring(config, settings, guestKeys.get(config));
    const peer = { ...guest, hostKey, route, timeoutMs: LOGIN_TIMEOUT_MS };
    const client = await sshHandshake(peer, keys, wait);
    guestKeys.set(config, keys.accepted);
    lastSshLogins.set(hop, { route, identities: keys.accepted });
    return client;
  };
  const inherited = { ...(outer?.keys ?? NO_KEYS), isExclusive: false };
  try {
    return await withKeys(inherited);
  } catch (error) {
    if (!hasReason(error, "authentication")) throw error;
    const read = readUserSshSettings({ host: hop.address, user: hop.user }).catch(() => undefined);
    const own = (await wait.until(read))?.keys;
    if (own === undefined || isDeepStrictEqual(own, inherited)) throw error;
    return withKeys(own);
  }
}

/** A host that is down drops packets, so the jump host would wait for minutes. */
async function tunnel(
  { name, runsScripts }: Machine,
  { address, port }: Route,
  via: string,
  jump: Client,
  wait: Wait,
): Promise<Duplex> {
  const deadline = Date.now() + Math.min(CONNECT_TIMEOUT_MS, wait.millisecondsLeft());
  const limited = new Wait(via, { deadline, signal: wait.signal });
  wait.doing = () => limited.now();
  try {
    return await openSshTunnel(via, jump, address, port, limited);
  } catch (error) {
    if (wait.signal.aborted) throw wait.over();
    if (!isUnanswered(error)) throw error;
    throw new ProviderError(
      "unreachable",
      `${name} (${address}:${port}): cannot be reached: ${error.what}`,
      networkErrorRemedy(error.what, adviceFor({ name, runsScripts })),
    );
  }
}

/** A stream to `address:port`, opened by the remote end of `client`, the machine `via`. */
export function openSshTunnel(
  via: string,
  client: Client,
  address: string,
  port: number,
  wait: Wait,
): Promise<Duplex> {
  wait.doing = () => `opening a tunnel to ${address}:${port}`;
  const opened = client.tunnel(address, port).then(
    (stream) => (wait.signal.aborted ? stream.destroy() : stream),
    (error: unknown) => Promise.reject(notForwarded(via, `${address}:${port}`, error)),
  );
  return wait.until(opened);
}

function notForwarded(via: string, to: string, error: unknown): ProviderError {
  if (!(error instanceof ChannelOpenError) || error.reason !== ADMINISTRATIVELY_PROHIBITED) {
    return new ProviderError("unreachable", `${to}: ${printable(errorText(error))}`);
  }
  return new ProviderError(
    "checks",
    `${via}: its SSH server forbids TCP forwarding, which is required to reach ${to}`,
    TCP_FORWARDING_REMEDY,
  );
}
