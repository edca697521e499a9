/** The card of a VM: its network, and its addresses there. Pure. */
import { ipOfCidr, ipBits, ipFamily, familyIp, cidrBits } from "../../contract/ip";
import type { VmNic } from "../../contract/resources/network";
import { read } from "../parse/keys";
import { NULL_CURSOR, FAULTY_CURSOR } from "../parse/place";
import type { Cursor } from "../parse/place";
import { mapValue } from "../parse/value";
import type { DraftValue } from "../parse/value";
import { networkBridgeName } from "./named";
import type { NetDraft } from "./named";
import { DHCP } from "./scalars";
import { NETWORK, UPLINK_KEYS } from "./schema";

export const staticHostAddresses = (host: Cursor): string[] =>
  (read({ hostIp: UPLINK_KEYS.hostIp }, host).hostIp.value ?? []).filter((one) => one !== DHCP);

/** Where the settings of a VM's card come from. */
interface Sources {
  site: Cursor;
  vm: Cursor;
  profile: Cursor;
  host: Cursor;
  networks: readonly NetDraft[];
}

/**
 * Resolves a VM's addresses. `ip`, `prefixLength` and `gateway` prefer IPv4. `card` exists only
 * with IPv6 or a named network, so that the systems and inputs of other VMs stay as they are.
 */
export function resolveVmNic(stated: DraftValue<string[], true>, sources: Sources) {
  const { name, named, cidrs, gateways, nameservers } = settingsOf(sources);
  const ips = (stated.value ?? []).map(ipOfCidr);
  const isRouted = named?.kind.value === "routed";
  const addresses = ips.map((ip) => {
    const cidr = isRouted ? undefined : familyIp(cidrs, ipFamily(ip));
    return `${ip}/${cidr === undefined ? ipBits(ip) : cidrBits(cidr)}`;
  });
  const own = mapValue(gateways, (all) => ips.flatMap((ip) => familyIp(all, ipFamily(ip)) ?? []));
  const [first = ""] = ips;
  const kind = named?.kind.value;
  const bridge = named && networkBridgeName(named, sources.host);
  const card: VmNic = {
    addresses,
    gateways: own.value ?? [],
    ...(named && kind && { network: { name: named.name, kind, ...(bridge && { bridge }) } }),
  };
  return {
    ip: mapValue(stated, () => first),
    prefixLength: cidrBits(addresses[0] ?? "/0"),
    gateway: mapValue(own, (all) => familyIp(all, ipFamily(first))),
    nameservers,
    card: named !== undefined || familyIp(ips, 6) !== undefined ? card : undefined,
    origin: { stated, ips, cidrs, gateways: own, name, named, isInLan: isInLan(name) },
  };
}

const isInLan = ({ value, isFaulty }: DraftValue<string>): boolean =>
  value === undefined && !isFaulty;

function settingsOf({ site, vm, profile, host, networks }: Sources) {
  const maps = [vm.at("network"), profile.at("network"), site.at("network")] as const;
  const [own, ofProfile, ofSite] = maps;
  const lan = read(NETWORK, ...maps);
  const { name } = lan;
  if (isInLan(name)) {
    const stated = lan.cidr.value ?? [];
    const ofHost = staticHostAddresses(host).filter(
      (one) => familyIp(stated, ipFamily(one)) === undefined,
    );
    const cidrs = lan.cidr.isFaulty ? [] : [...stated, ...ofHost];
    return { name, named: undefined, cidrs, gateways: lan.gateway, nameservers: lan.nameservers };
  }
  const named = networks.find((one) => one.name === name.value);
  const { gateway } = read(NETWORK, own, name.statedAt[0] === "profiles" ? ofProfile : NULL_CURSOR);
  const gateways = gateway.isStated ? gateway : { ...gateway, value: named?.gateways };
  const inherited = [ofProfile, named?.place ?? FAULTY_CURSOR, ofSite];
  const { nameservers } = read({ nameservers: NETWORK.nameservers }, own, ...inherited);
  return { name, named, cidrs: named?.cidr.value ?? [], gateways, nameservers };
}
