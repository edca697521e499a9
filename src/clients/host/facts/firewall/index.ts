/** The facts that scripts/hosts/probe-firewall.sh prints. Pure. */
import type { IpFamily } from "../../../../contract/ip";
import { ANY_TEXT } from "../vmFacts";
import type { ProbeRows } from "../vmFacts";
import type { Chain } from "./chains";
import { parseIptables } from "./iptables";
import { parseNftables } from "./nftables";

export interface ListeningSocket {
  protocol: string;
  port: number;
  families: IpFamily[];
  program: string | undefined;
}

export interface FirewallFacts {
  /** br_netfilter passes bridged packets to the firewall. */
  filtersBridges: boolean;
  /** The interfaces of the IPv4 default routes, in all routing tables. */
  waysOut: string[];
  chains: Chain[];
  /** Without those on a loopback address. */
  listeners: ListeningSocket[];
}

export const FIREWALL_ROW_PATTERNS: readonly [string, readonly RegExp[]][] = [
  ["bridge-filter", [ANY_TEXT]],
  ["way-out", [ANY_TEXT]],
  ["iptables", [ANY_TEXT]],
  ["nftables", [ANY_TEXT]],
  ["listener", [/^[46]$/, ANY_TEXT]],
];

export const parseFirewall = (of: ProbeRows): FirewallFacts => ({
  filtersBridges: of("bridge-filter")[0]?.[0] === "1",
  waysOut: of("way-out").map(([words = ""]) => words.replace(" dev ", "")),
  chains: [...parseIptables(of("iptables").flat()), ...parseNftables(of("nftables").join(""))],
  listeners: of("listener").flatMap(listenerOf),
});

/** A line of ss: `tcp LISTEN 0 511 0.0.0.0:80 0.0.0.0:* users:(("nginx",pid=7,fd=6))`. */
function listenerOf([family, line = ""]: string[]): ListeningSocket[] {
  const [protocol = "", , , , local = ""] = line.split(/ +/);
  if (/^(127\.|\[::1\]|\[::ffff:127\.)/.test(local)) return [];
  const ofSocket: IpFamily = family === "4" || local.startsWith("[::ffff:") ? 4 : 6;
  return [
    {
      protocol,
      port: Number(local.split(":").at(-1)),
      families: ofSocket === 6 && local.startsWith("*") ? [4, 6] : [ofSocket],
      program: /users:\(\("([^"]*)"/.exec(line)?.[1],
    },
  ];
}
