/** The named networks of the site file. Pure. */
import { sha256 } from "../../base/hash";
import { familyOf, firstHostOf, isHostOf, isLinkLocal, ofFamily } from "../../contract/ip";
import { ROUTED_GATEWAYS } from "../../contract/networks";
import { read } from "../parse/keys";
import type { Place } from "../parse/place";
import { NAMED } from "./schema";

export type NamedDraft = ReturnType<typeof resolveNamed>;

/** Reads an entry of `networks`, and fills in the gateways of a nat or a routed network. */
export function resolveNamed(place: Place, name: string) {
  const keys = read(NAMED, place);
  const { kind, cidr, gateway } = keys;
  const stated = gateway.value ?? [];
  const defaults = {
    nat: (cidr.value ?? []).map((one) => ofFamily(stated, familyOf(one)) ?? firstHostOf(one)),
    routed: ROUTED_GATEWAYS,
  };
  const gateways = kind.value === "nat" || kind.value === "routed" ? defaults[kind.value] : stated;
  return { name, place, ...keys, gateways };
}

const MAX_INTERFACE_NAME = 15;

/** The bridge of the network on a hypervisor. Undefined for a routed network. */
export function bridgeOf({ name, kind }: NamedDraft, host: Place): string | undefined {
  if (kind.value === "routed") return undefined;
  const { value } = host.at("networks").at(name).at("bridge");
  if (typeof value === "string") return value;
  const plain = `br-${name}`;
  if (plain.length <= MAX_INTERFACE_NAME) return plain;
  return `${plain.slice(0, 10)}-${sha256(name).slice(0, 4)}`;
}

/** Whether machines in these networks reach the gateway. */
export function reachesGateway(cidrs: readonly string[], gateway: string): boolean {
  const cidr = ofFamily(cidrs, familyOf(gateway));
  if (cidr === undefined) return false;
  return isHostOf(cidr, gateway) || (familyOf(gateway) === 6 && isLinkLocal(gateway));
}
