/**
 * Compares the named networks of a site with those of a host. The host's own system declares them,
 * so the provider can restore a network, but cannot create or change one. Pure.
 */
import { ipFamily, isLinkLocal, ipNetwork, overlap } from "../../../contract/ip";
import type { VmNic, HostNetwork } from "../../../contract/resources/network";
import { networkNix, bridgePortName } from "../../../contract/resources/network";
import { printable } from "../../../base/printable";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import type { HostFinding } from "./finding";

const declaredAs = ({ networks }: HostFacts, name: string): HostNetwork | undefined =>
  networks?.declared.find((one) => one.name === name);

/** `isShared`: other stacks may forward further ports. */
export function findUndeclaredNetwork(
  facts: HostFacts,
  wanted: HostNetwork,
  isShared: boolean,
): HostFinding[] {
  const declared = declaredAs(facts, wanted.name);
  if (declared === undefined && isOwnBridge(facts, wanted)) return [];
  const keys = declared === undefined ? [] : differences(declared, wanted, isShared);
  if (declared !== undefined && keys.length === 0) return [];
  const what =
    declared === undefined
      ? `the host has no network ${wanted.name}`
      : `the network ${wanted.name} of the host has another ${keys.join(", ")}`;
  const keep = isShared ? ", and keep what other stacks need" : "";
  const remedy = `Write this in the host's configuration${keep}, and switch: ${networkNix(wanted)}`;
  return [{ what, remedy }];
}

/** Routed VMs with IPv6 on a host whose system has `ipv6 = false`. `up` restores a lost setting. */
export function findDisabledIPv6Routing(facts: HostFacts, cards: readonly VmNic[]): HostFinding[] {
  const { networks } = facts;
  if (networks?.isIPv6ForwardingOff !== true || networks.lost.includes("settings")) return [];
  const names = cards.flatMap(({ network, addresses }) =>
    network?.kind === "routed" && addresses.some((one) => ipFamily(one) === 6) ? network.name : [],
  );
  return [...new Set(names)]
    .filter((name) => declaredAs(facts, name) !== undefined)
    .map((name) => ({
      what: `the host does not forward IPv6 to the VMs of the network ${name}`,
      remedy:
        "Write this in the host's configuration, and switch: " +
        `microvm-networks.networks."${name}".ipv6 = lib.mkForce true;`,
    }));
}

/** A bridge that the host's own configuration makes is as good as one of our module. */
function isOwnBridge(facts: HostFacts, wanted: HostNetwork): boolean {
  const hasAddress = facts.networks?.addresses.some(({ device }) => device === wanted.bridge);
  return wanted.kind === "bridge" && hasAddress === true && linkFaults(facts, wanted).length === 0;
}

function differences(declared: HostNetwork, wanted: HostNetwork, isShared: boolean): string[] {
  const texts = (all: readonly unknown[]): string[] => all.map((one) => JSON.stringify(one));
  const covers = (all: readonly unknown[], some: readonly unknown[]): boolean =>
    texts(some).every((one) => texts(all).includes(one));
  const fits = (key: "forward" | "allowFrom"): boolean =>
    covers(declared[key], wanted[key]) && (isShared || covers(wanted[key], declared[key]));
  // The link-local address derives from the name of the host. Any other address is as good.
  const stated = wanted.addresses.filter((one) => !isLinkLocal(one));
  const hasAddresses = declared.addresses.length >= wanted.addresses.length;
  return [
    ...(["kind", "bridge", "nic", "id"] as const).filter((key) => declared[key] !== wanted[key]),
    ...(hasAddresses && covers(declared.addresses, stated) ? [] : ["addresses"]),
    ...(["forward", "allowFrom"] as const).filter((key) => !fits(key)),
    ...(wanted.advertise && !declared.advertise ? ["advertise"] : []),
    ...(wanted.proxyArp !== undefined && declared.proxyArp === undefined ? ["proxyArp"] : []),
  ];
}

/**
 * A nat network would take the addresses of another interface from the host. The switch removes a
 * bridge of ours that has no VMs.
 */
export function overlapping({ networks, bridges }: HostFacts, wanted: HostNetwork): HostFinding[] {
  if (wanted.kind !== "nat" || networks === undefined) return [];
  const isOurs = (device: string): boolean =>
    networks.declared.some((one) => one.bridge === device);
  const isIdle = (device: string): boolean => bridges?.get(device)?.ports.length === 0;
  const other = networks.addresses.find(
    ({ device, cidr }) =>
      device !== wanted.bridge &&
      !(isOurs(device) && isIdle(device)) &&
      wanted.addresses.some((one) => overlap(one, cidr)),
  );
  if (other === undefined) return [];
  const device = printable(other.device);
  if (networks.declared.some((one) => one.name === wanted.name && one.bridge === other.device)) {
    const what = `the network ${wanted.name} cannot get another bridge while VMs use ${device}`;
    return [{ what, remedy: "Set running: false for its VMs, and run up. Then change bridge." }];
  }
  const what = `the network ${wanted.name} overlaps ${ipNetwork(other.cidr)} on ${device}`;
  const renamed = isOurs(other.device)
    ? ` If it only has a new name, set its bridge to ${device} in networks of the hypervisor.`
    : "";
  return [{ what, remedy: `Give the network another cidr in the site.${renamed}` }];
}

/** What a restart of systemd-networkd restores. */
export function linkFaults({ bridges, networks }: HostFacts, network: HostNetwork): string[] {
  const { bridge: name, addresses } = network;
  if (name === undefined || bridges === undefined || networks === undefined) return [];
  const bridge = bridges.get(name);
  if (bridge === undefined) return [`there is no bridge ${name}`];
  const port = bridgePortName(network);
  const has = (address: string): boolean =>
    networks.addresses.some(({ device, cidr }) => device === name && cidr === address);
  const isRequired = (address: string): boolean =>
    !isLinkLocal(address) ||
    !networks.addresses.some(({ device, cidr }) => device === name && !cidr.includes(":"));
  return [
    ...(bridge.up ? [] : [`${name} is down`]),
    ...(port === undefined || bridge.ports.includes(port)
      ? []
      : [`${port} is not a port of ${name}`]),
    ...addresses
      .filter((one) => !has(one) && isRequired(one))
      .map((one) => `${name} lacks the address ${one}`),
  ];
}

const LOST: Readonly<Record<string, string>> = {
  rules: "the rules of the table microvm-networks are missing or were changed",
  locks: "an IPsec policy that isolates a network is missing",
  settings: "forwarding or a setting of ARP was switched off",
};

export interface NetworkFaults {
  ofLinks: string[];
  all: string[];
}

/** How the networks of the site differ from what the host declares for them. */
export function findNetworkFaults(facts: HostFacts, wanted: readonly HostNetwork[]): NetworkFaults {
  const declared = wanted.flatMap(({ name }) => declaredAs(facts, name) ?? []);
  const ofLinks = declared.flatMap((one) => linkFaults(facts, one));
  const lost = declared.length === 0 ? [] : (facts.networks?.lost ?? []);
  return { ofLinks, all: [...ofLinks, ...lost.flatMap((one) => LOST[one] ?? [])] };
}
