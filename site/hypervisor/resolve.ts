/** A hypervisor of the site file, with the hops through which SSH reaches it. Pure. */
import type { HostNetworksDraft } from "../network/host";
import { read } from "../parse/keys";
import type { Draft } from "../parse/keys";
import { LIMITS } from "../parse/limits";
import type { Place } from "../parse/place";
import type { Value } from "../parse/value";
import { ADDRESS, CHECKS, HOP, HYPERVISOR, LOGIN, SYSTEM } from "./schema";

export type HypervisorDraft = ReturnType<typeof resolveHypervisor>;

export function resolveHypervisor(site: Place, name: string, networks: HostNetworksDraft) {
  const place = site.at("hypervisors").at(name);
  return {
    name,
    endpoint: resolveHop(site, place, place.at("ssh"), []),
    ...networks,
    ...read(HYPERVISOR, place),
    checks: read(CHECKS, place.at("checks")),
    system: place.at("system").ifPresent((system) => read(SYSTEM, system)),
    origin: { path: place.path, networks: networks.origin },
  };
}

export interface HopDraft extends Draft<
  typeof ADDRESS & typeof LOGIN & Omit<typeof HOP, "jumpHost">
> {
  isUserStated: Value<true, false>;
  isPortStated: Value<true, false>;
  jump: HopDraft | undefined;
  origin: { jumpHost: Value<string>; isInLoop: boolean; isTooFar: boolean };
}

/** Reads a jump host and those before it. `passed`: those that are reached through this one. */
export function resolveJumpHost(site: Place, name: string, passed: readonly string[] = []) {
  const place = site.at("ssh").at("jumpHosts").at(name);
  if (place.value === undefined || passed.includes(name)) return undefined;
  return resolveHop(site, place, place, [...passed, name]);
}

function resolveHop(site: Place, host: Place, ssh: Place, passed: readonly string[]): HopDraft {
  const { jumpHost, ...keys } = read(HOP, ssh);
  const next = jumpHost.value;
  const isCut = next !== undefined && passed.length >= LIMITS.hops;
  const jump = next === undefined || isCut ? undefined : resolveJumpHost(site, next, passed);
  const isInLoop = jump?.origin.isInLoop ?? (next !== undefined && next === passed[0]);
  const login = read(LOGIN, ssh, site.at("ssh"));
  return {
    ...read(ADDRESS, host),
    ...login,
    isUserStated: statesDefault(login.user, "root"),
    isPortStated: statesDefault(login.port, 22),
    ...keys,
    jump,
    origin: { jumpHost, isInLoop, isTooFar: jump?.origin.isTooFar ?? isCut },
  };
}

/** A stated default differs from silence: the operator's SSH configuration does not replace it. */
function statesDefault<T>(key: Value<T>, otherwise: T): Value<true, false> {
  const value = key.isStated && key.value === otherwise ? true : undefined;
  return { ...key, value, isAlways: false };
}
