/** Where the VMs of a site and the other jobs of a host are in each other's way. Pure. */
import { ipFamily, isLinkLocal } from "../../../contract/ip";
import type { HostLinks } from "../../../contract/resources/hypervisor";
import type { HostNetwork } from "../../../contract/resources/network";
import { printable } from "../../../base/printable";
import { chainDropsPacket } from "../../../clients/host/facts/firewall/chains";
import type { Chain, Packet } from "../../../clients/host/facts/firewall/chains";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import type { NetworkFacts } from "../../../clients/host/facts/networkFacts";
import type { HostFinding } from "./finding";

/** How the VMs on one interface get out. One packet that passes is enough. */
interface Path {
  device: string;
  isBridged: boolean;
  packets: Packet[];
}

const hasIPv4 = ({ addresses }: HostNetwork): boolean =>
  addresses.length === 0 || addresses.some((one) => ipFamily(one) === 4);

function pathsOf({ firewall, addresses }: NetworkFacts, links: HostLinks): Path[] {
  const bridged = (device: string): Path[] => {
    if (!firewall.filtersBridges || device === "") return [];
    const failsReversePath = addresses.every(
      (one) => one.device !== device || isLinkLocal(one.cidr),
    );
    return [{ device, isBridged: true, packets: [{ from: device, to: device, failsReversePath }] }];
  };
  const routed = (device: string): Path[] => {
    // A switch moves the routes of the card to its bridge.
    const ways = firewall.waysOut.map((one) => (one === links.nic && links.bridge) || one);
    const packets = ways.map((to) => ({ from: device, to, failsReversePath: false }));
    return packets.length === 0 ? [] : [{ device, isBridged: false, packets }];
  };
  const named = (links.networks ?? [])
    .filter(hasIPv4)
    .flatMap(({ kind, bridge = "vn-*" }) =>
      kind === "nat" || kind === "routed" ? routed(bridge) : bridged(bridge),
    );
  return [
    ...new Map([...bridged(links.bridge), ...named].map((one) => [one.device, one])).values(),
  ];
}

const isOfNixos = ({ table }: Chain): boolean => table === "inet nixos-fw";

/**
 * The VMs whose packets the firewall certainly drops. A switch brings the addresses of the bridges
 * and our rules for the firewall of NixOS, so before it only other forward chains count.
 */
export function findFirewallDrops(
  { networks, bridges }: HostFacts,
  links: HostLinks,
  time: "before the switch" | "now",
): HostFinding[] {
  if (networks === undefined) return [];
  const { chains } = networks.firewall;
  const starts = chains.filter((one) =>
    time === "now"
      ? one.hook === "forward" || one.hook === "prerouting"
      : one.hook === "forward" && !isOfNixos(one),
  );
  const later =
    time === "now" ? "" : " If the new system has this, set checks.bridge to warn until it runs.";
  const ours = [links, ...(links.networks ?? []), ...networks.declared].map(({ bridge }) => bridge);
  const inUse = [...ours, ...networks.firewall.waysOut];
  const elsewhere = networks.addresses
    .filter(({ device }) => bridges?.has(device) === true && !inUse.includes(device))
    .map(({ cidr }) => cidr);
  return pathsOf(networks, links).flatMap((path) => {
    const chain = starts.find((one) =>
      path.packets.every((packet) => chainDropsPacket(chains, one, { ...packet, elsewhere })),
    );
    if (chain === undefined) return [];
    const what =
      `the chain ${chain.name} of the ${chain.program} table ${chain.table} drops the packets of ` +
      `the VMs on ${path.device}${path.isBridged ? ", because br_netfilter is loaded" : ""}`;
    return [{ what: printable(what), remedy: printable(cureOf(chains, chain, path)) + later }];
  });
}

function cureOf(all: readonly Chain[], chain: Chain, { device, isBridged }: Path): string {
  const write = (line: string): string => `Write this in the host's configuration: ${line};`;
  if (chain.hook === "prerouting") {
    const loose = write('networking.firewall.checkReversePath = "loose"');
    return `${loose} If the filter is your own, exempt ${device} from it.`;
  }
  const matches = (from: string, to: string): string[] =>
    isBridged ? [`${from} ${to}`] : [from, to];
  if (chain.program === "iptables") {
    const name = device.replace("*", "+");
    const commands = matches(`-i ${name}`, `-o ${name}`).map(
      (one) => `iptables -t ${chain.table} -I FORWARD ${one} -j ACCEPT`,
    );
    // Only NixOS's firewall with iptables has this option.
    return all.some((one) => one.name === "nixos-fw")
      ? write(`networking.firewall.extraCommands = "${commands.join("; ")}"`)
      : `Run this on the host, now and at each boot: ${commands.join("; ")};`;
  }
  const rules = matches(`iifname "${device}"`, `oifname "${device}"`)
    .map((one) => `${one} accept`)
    .join("; ");
  return isOfNixos(chain)
    ? write(`networking.firewall.extraForwardRules = ''${rules}''`)
    : `Begin that chain with: ${rules};`;
}

/** Warns of forwarded ports on which the host listens. That service may be moving into the VM. */
export function portConflicts({ networks }: HostFacts, wanted: readonly HostNetwork[]): string[] {
  const texts = wanted.flatMap(({ name, forward }) =>
    forward.flatMap(({ protocol, port, to }) =>
      (networks?.firewall.listeners ?? [])
        .filter((one) => one.protocol === protocol && one.port === port)
        .filter(({ families }) => families.includes(ipFamily(to)))
        .map(
          ({ program = "a service" }) =>
            `${printable(program)} listens on the ${protocol} port ${port}, but the network ` +
            `${name} forwards that port to a VM. To keep the service reachable, forward another ` +
            "port, and set toPort",
        ),
    ),
  );
  return [...new Set(texts)];
}
