/** The facts that scripts/hosts/probe-networks.sh prints. Pure. */
import { z } from "zod";
import { hostNetworkSchema } from "../../../contract/resources/network";
import type { HostNetwork } from "../../../contract/resources/network";
import { parseJson } from "../../../contract/json";
import { FIREWALL_ROW_PATTERNS, parseFirewall } from "./firewall";
import type { FirewallFacts } from "./firewall";
import { ANY_TEXT } from "./vmFacts";
import type { ProbeRows } from "./vmFacts";

/** How a tap was connected when its VM started. */
export interface TapJoin {
  network: string;
  /** Undefined for a routed VM. */
  bridge: string | undefined;
  /** The addresses to which the host needs a route. */
  routed: string[];
}

export interface NetworkFacts {
  /** The addresses of all interfaces, with their prefix lengths. */
  addresses: { device: string; cidr: string }[];
  /** The networks of the host's own system. */
  declared: HostNetwork[];
  /** What microvm-networks.service has set, and is different now. */
  lost: string[];
  isIPv6ForwardingOff: boolean;
  /** By the name of the tap. */
  taps: ReadonlyMap<string, TapJoin>;
  /** `ADDRESS DEVICE` of each route to one address. */
  routes: ReadonlySet<string>;
  firewall: FirewallFacts;
}

export const NETWORK_ROW_PATTERNS: readonly [string, readonly RegExp[]][] = [
  ["address", [ANY_TEXT, ANY_TEXT]],
  ["networks", [ANY_TEXT]],
  ["network-lost", [/^(rules|settings|locks)$/]],
  ["ipv6-forwarding", [ANY_TEXT]],
  ["joined", [ANY_TEXT, ANY_TEXT]],
  ["route", [ANY_TEXT, ANY_TEXT]],
  ...FIREWALL_ROW_PATTERNS,
];

/** Parses addresses, networks, taps and firewall. Undefined if the host printed no address. */
export function parseNetworkFacts(of: ProbeRows): NetworkFacts | undefined {
  if (of("address").length === 0) return undefined;
  const taps = of("joined").map(([tap = "", words = ""]): [string, TapJoin] => {
    const [network = "", bridge, ...routed] = words.trim().split(" ");
    return [tap, { network, bridge: bridge === "-" ? undefined : bridge, routed }];
  });
  return {
    addresses: of("address").map(([device = "", cidr = ""]) => ({ device, cidr })),
    declared: declaredIn(of("networks")[0]?.[0] ?? "[]"),
    lost: [...new Set(of("network-lost").flat())],
    isIPv6ForwardingOff: of("ipv6-forwarding")[0]?.[0] === "0",
    taps: new Map(taps),
    routes: new Set(of("route").map((row) => row.join(" "))),
    firewall: parseFirewall(of),
  };
}

/** A network that this release cannot read counts as not declared. */
function declaredIn(text: string): HostNetwork[] {
  const all = z.array(z.unknown()).safeParse(parseJson(text)).data ?? [];
  return all.flatMap((one) => hostNetworkSchema.safeParse(one).data ?? []);
}
