/** A hypervisor of the site file, with the hops through which SSH reaches it. Pure. */
import type { HostNetworksDraft } from "../network/host";
import { read } from "../parse/keys";
import type { KeysDraft } from "../parse/keys";
import { LIMITS } from "../parse/limits";
import type { Cursor } from "../parse/place";
import type { DraftValue } from "../parse/value";
import { ADDRESS, HOST_CHECK_KEYS, HOP, HYPERVISOR, SSH_LOGIN_KEYS, SYSTEM } from "./schema";

export type HypervisorDraft = ReturnType<typeof resolveHypervisor>;

export function resolveHypervisor(site: Cursor, name: string, networks: HostNetworksDraft) {
  const place = site.at("hypervisors").at(name);
  return {
    name,
    endpoint: resolveHop(site, place, place.at("ssh"), []),
    ...networks,
    ...read(HYPERVISOR, place),
    checks: read(HOST_CHECK_KEYS, place.at("checks")),
    system: place.at("system").ifPresent((system) => read(SYSTEM, system)),
    origin: { path: place.path, networks: networks.origin },
  };
}

export interface HopDraft extends KeysDraft<
  typeof ADDRESS & typeof SSH_LOGIN_KEYS & Omit<typeof HOP, "jumpHost">
> {
  isUserStated: DraftValue<true, false>;
  isPortStated: DraftValue<true, false>;
  jump: HopDraft | undefined;
  origin: { jumpHost: DraftValue<string>; isInLoop: boolean; isTooFar: boolean };
}

/** Reads a jump host and those before it. `passed`: those that are reached through this one. */
export function resolveJumpHost(site: Cursor, name: string, passed: readonly string[] = []) {
  const place = site.at("ssh").at("jumpHosts").at(name);
  if (place.value === undefined || passed.includes(name)) return undefined;
  return resolveHop(site, place, place, [...passed, name]);
}

function resolveHop(site: Cursor, host: Cursor, ssh: Cursor, passed: readonly string[]): HopDraft {
  const { jumpHost, ...keys } = read(HOP, ssh);
  const next = jumpHost.value;
  const isCut = next !== undefined && passed.length >= LIMITS.hops;
  const jump = next === undefined || isCut ? undefined : resolveJumpHost(site, next, passed);
  const isInLoop = jump?.origin.isInLoop ?? (next !== undefined && next === passed[0]);
  const login = read(SSH_LOGIN_KEYS, ssh, site.at("ssh"));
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
function statesDefault<T>(key: DraftValue<T>, otherwise: T): DraftValue<true, false> {
  const value = key.isStated && key.value === otherwise ? true : undefined;
  return { ...key, value, isAlways: false };
}
