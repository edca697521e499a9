/** The named networks of the site file. Pure. */
import { sha256 } from "../../base/hash";
import { ipFamily, firstHostInCidr, isUsableIp, isLinkLocal, familyIp } from "../../contract/ip";
import { ROUTED_VM_GATEWAYS } from "../../contract/networks";
import { read } from "../parse/keys";
import type { Cursor } from "../parse/place";
import { NAMED_NETWORK_KEYS } from "./schema";

export type NetDraft = ReturnType<typeof resolveNamedNetwork>;

/** Reads an entry of `networks`, and fills in the gateways of a nat or a routed network. */
export function resolveNamedNetwork(place: Cursor, name: string) {
  const keys = read(NAMED_NETWORK_KEYS, place);
  const { kind, cidr, gateway } = keys;
  const stated = gateway.value ?? [];
  const defaults = {
    nat: (cidr.value ?? []).map((one) => familyIp(stated, ipFamily(one)) ?? firstHostInCidr(one)),
    routed: ROUTED_VM_GATEWAYS,
  };
  const gateways = kind.value === "nat" || kind.value === "routed" ? defaults[kind.value] : stated;
  return { name, place, ...keys, gateways };
}

const MAX_INTERFACE_NAME = 15;

/** The bridge of the network on a hypervisor. Undefined for a routed network. */
export function networkBridgeName({ name, kind }: NetDraft, host: Cursor): string | undefined {
  if (kind.value === "routed") return undefined;
  const { value } = host.at("networks").at(name).at("bridge");
  if (typeof value === "string") return value;
  const plain = `br-${name}`;
  if (plain.length <= MAX_INTERFACE_NAME) return plain;
  return `${plain.slice(0, 10)}-${sha256(name).slice(0, 4)}`;
}

export function reachesGateway(cidrs: readonly string[], gateway: string): boolean {
  const cidr = familyIp(cidrs, ipFamily(gateway));
  if (cidr === undefined) return false;
  return isUsableIp(cidr, gateway) || (ipFamily(gateway) === 6 && isLinkLocal(gateway));
}
