/**
 * The ways to a host: the site's settings, completed by the user's OpenSSH configuration. Only this
 * process knows them. They never reach the state.
 */
import { lookup } from "node:dns/promises";
import type { SshHop } from "../../contract/resources/config";
import type { ProviderConfig } from "../../base/configSchema";
import { errorText } from "../../base/errors";
import type { LoginKey } from "./authentication";
import { proxyOf } from "./proxy";
import type { SshProxy } from "./proxy";
import { NO_KEYS, hasSshUserLine, readUserSshSettings } from "./userConfig";
import type { SshKeySettings, Settings } from "./userConfig";

export interface Route {
  address: string;
  port: number;
  user: string;
  proxy?: SshProxy | undefined;
  /** Lines of the user's configuration that OpenSSH gets unchanged. */
  options?: string[];
  keys: SshKeySettings;
  /** What could not be used of the user's configuration. */
  notes: string[];
}

export interface SshLogin {
  route: Route;
  identities: LoginKey[];
}

/** The last login to each hop. Later connections, also those of `nix copy`, repeat it. */
export const lastSshLogins = new WeakMap<SshHop, SshLogin>();

/** The first route on which a hop has refused our keys. `pulumi-microvm ssh` repeats it. */
export const refusedSshRoutes = new WeakMap<SshHop, Route>();

/** The values of a site that is silent. */
const DEFAULT = { user: "root", port: 22 };

/**
 * The routes to try, in order. A site that works without the user's configuration must work with
 * any: root comes before the configured user, and the site's own route is the last.
 */
export async function findSshRoutes(hop: SshHop, config: ProviderConfig): Promise<Route[]> {
  const { address, port, user } = hop;
  const stated: Route = { address, port, user, keys: NO_KEYS, notes: [] };
  try {
    return await withUserConfig(hop, stated, config);
  } catch (error) {
    return [{ ...stated, notes: [`your SSH configuration is not used: ${errorText(error)}`] }];
  }
}

async function withUserConfig(hop: SshHop, stated: Route, site: ProviderConfig): Promise<Route[]> {
  const to = {
    host: hop.address,
    user: hop.user === DEFAULT.user && hop.isUserStated !== true ? undefined : hop.user,
    port: hop.port === DEFAULT.port && hop.isPortStated !== true ? undefined : hop.port,
  };
  const settings = await readUserSshSettings(to);
  if (settings === undefined) return [stated];
  const routeOf = async (one: Settings): Promise<Route> => ({
    address: one.hostName === hop.address.toLowerCase() ? hop.address : one.hostName,
    port: one.port,
    user: one.user,
    proxy: hop.jump === undefined ? await proxyOf(one, hopsOf(site)) : undefined,
    options: [...one.options, ...(hop.jump === undefined ? one.socketOptions : [])],
    keys: one.keys,
    notes: one.unsupported,
  });
  const isOther = settings.user !== hop.user;
  // `Match user` can give the site's user other settings.
  const forSite = isOther ? await readUserSshSettings({ ...to, user: hop.user }) : settings;
  const asSite = await routeOf(forSite ?? settings);
  const asUser = isOther && (await hasSshUserLine(to, settings)) ? [await routeOf(settings)] : [];
  const direct = { ...stated, keys: asSite.keys };
  const routes = [asSite, ...asUser];
  if (routes.every((route) => isSameNetworkPath(route, direct))) return routes;
  if (hop.jump !== undefined || (await resolves(hop.address))) {
    return isSameNetworkPath(asSite, direct) ? routes : [...routes, direct];
  }
  // Only the user's configuration knows this name, so it applies as it does for ssh.
  return routes.reverse().map((one) => ({ ...one, keys: { ...one.keys, isExclusive: true } }));
}

export function isSameNetworkPath(a: Route, b: Route): boolean {
  return a.address === b.address && a.port === b.port && a.proxy?.command === b.proxy?.command;
}

const resolves = (name: string): Promise<boolean> =>
  lookup(name).then(
    () => true,
    () => false,
  );

/** The hop and its jump hosts, the outermost last. */
export function sshHopChain(hop: SshHop | undefined): SshHop[] {
  return hop === undefined ? [] : [hop, ...sshHopChain(hop.jump)];
}

const hopsOf = ({ hosts }: ProviderConfig): SshHop[] =>
  Object.values(hosts).flatMap((host) => (host.retired ? [] : sshHopChain(host)));
