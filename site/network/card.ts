/** The card of a VM: its network, and its addresses there. Pure. */
import { addressOf, bitsOf, familyOf, ofFamily, prefixOf } from "../../contract/ip";
import type { Card } from "../../contract/resources/network";
import { read } from "../parse/keys";
import { NOWHERE, UNKNOWN } from "../parse/place";
import type { Place } from "../parse/place";
import { mapValue } from "../parse/value";
import type { Value } from "../parse/value";
import { bridgeOf } from "./named";
import type { NamedDraft } from "./named";
import { DHCP } from "./scalars";
import { NETWORK, UPLINK } from "./schema";

export const staticAddresses = (host: Place): string[] =>
  (read({ hostIp: UPLINK.hostIp }, host).hostIp.value ?? []).filter((one) => one !== DHCP);

/** Where the settings of a VM's card come from. */
interface Sources {
  site: Place;
  vm: Place;
  profile: Place;
  host: Place;
  networks: readonly NamedDraft[];
}

/**
 * Resolves a VM's addresses. `ip`, `prefixLength` and `gateway` prefer IPv4. `card` exists only
 * with IPv6 or a named network, so that the systems and inputs of other VMs stay as they are.
 */
export function resolveCard(stated: Value<string[], true>, sources: Sources) {
  const { name, named, cidrs, gateways, nameservers } = settingsOf(sources);
  const ips = (stated.value ?? []).map(addressOf);
  const isRouted = named?.kind.value === "routed";
  const addresses = ips.map((ip) => {
    const cidr = isRouted ? undefined : ofFamily(cidrs, familyOf(ip));
    return `${ip}/${cidr === undefined ? bitsOf(ip) : prefixOf(cidr)}`;
  });
  const own = mapValue(gateways, (all) => ips.flatMap((ip) => ofFamily(all, familyOf(ip)) ?? []));
  const [first = ""] = ips;
  const kind = named?.kind.value;
  const bridge = named && bridgeOf(named, sources.host);
  const card: Card = {
    addresses,
    gateways: own.value ?? [],
    ...(named && kind && { network: { name: named.name, kind, ...(bridge && { bridge }) } }),
  };
  return {
    ip: mapValue(stated, () => first),
    prefixLength: prefixOf(addresses[0] ?? "/0"),
    gateway: mapValue(own, (all) => ofFamily(all, familyOf(first))),
    nameservers,
    card: named !== undefined || ofFamily(ips, 6) !== undefined ? card : undefined,
    origin: { stated, ips, cidrs, gateways: own, name, named, isInLan: isInLan(name) },
  };
}

const isInLan = ({ value, isFaulty }: Value<string>): boolean => value === undefined && !isFaulty;

function settingsOf({ site, vm, profile, host, networks }: Sources) {
  const maps = [vm.at("network"), profile.at("network"), site.at("network")] as const;
  const [own, ofProfile, ofSite] = maps;
  const lan = read(NETWORK, ...maps);
  const { name } = lan;
  if (isInLan(name)) {
    const stated = lan.cidr.value ?? [];
    const ofHost = staticAddresses(host).filter(
      (one) => ofFamily(stated, familyOf(one)) === undefined,
    );
    const cidrs = lan.cidr.isFaulty ? [] : [...stated, ...ofHost];
    return { name, named: undefined, cidrs, gateways: lan.gateway, nameservers: lan.nameservers };
  }
  const named = networks.find((one) => one.name === name.value);
  const { gateway } = read(NETWORK, own, name.statedAt[0] === "profiles" ? ofProfile : NOWHERE);
  const gateways = gateway.isStated ? gateway : { ...gateway, value: named?.gateways };
  const inherited = [ofProfile, named?.place ?? UNKNOWN, ofSite];
  const { nameservers } = read({ nameservers: NETWORK.nameservers }, own, ...inherited);
  return { name, named, cidrs: named?.cidr.value ?? [], gateways, nameservers };
}
