/** The networks of imported VMs, as keys of a site and as notes. Pure. */
import { isDeepStrictEqual } from "node:util";
import {
  ipOfCidr,
  isUsableIp,
  isIPv4,
  ipNetwork,
  familyIp,
  overlap,
} from "../../../../contract/ip";
import { DOCS } from "../../../../contract/manual";
import { toValidName } from "../hosts";
import type { NewHost } from "../hosts";
import { nextFreeName } from "../lan";
import { staticIPv6 } from "../nat";
import { oneOrList } from "../siteText";
import type { HostUplink } from "../uplink";
import { ipv6Networks, nicIpSettings, stableCidrs } from "./card";
import type { ImportedNic } from "./card";
import type { Imported } from "./vm";

type Named = ReturnType<typeof namedOf>[number];

/** The addresses of a host in a network: at most one of each family. */
const hostIps = ({ link }: ImportedNic, cidrs: readonly string[]): string[] =>
  cidrs.flatMap((cidr) => stableCidrs(link).find((one) => ipNetwork(one) === cidr) ?? []);

/** VMs with the same text are in one network, also on different hosts. */
function identityOf({ card }: Imported): string {
  const { kind, id, cidr } = card;
  if (kind === "routed") return kind;
  return JSON.stringify([kind, id, cidr, kind === "nat" && hostIps(card, [cidr])]);
}

/** Why the network of a VM cannot be in one site with those of the others. */
export function vmNetworkConflict(vm: Imported, others: readonly Imported[]): string | undefined {
  const isBridged = ({ card }: Imported): boolean => !["lan", "routed"].includes(card.kind);
  const reasons = (isBridged(vm) ? others.filter(isBridged) : []).flatMap((other) => {
    const isSame = identityOf(other) === identityOf(vm);
    const isNat = [vm, other].some(({ card }) => card.kind === "nat");
    return [
      other.host === vm.host &&
        isSame !== (other.card.link === vm.card.link) &&
        `it shares only its bridge or only its IPv4 network with ${other.name}`,
      isNat &&
        !isSame &&
        overlap(vm.card.cidr, other.card.cidr) &&
        `its network overlaps that of ${other.name}, and one of them is behind NAT`,
    ];
  });
  return reasons.find((reason) => reason !== false);
}

/** `first`: the VM whose settings become those of the network. */
function namedOf(vms: readonly Imported[]) {
  const others = vms.filter(({ card }) => card.kind !== "lan");
  const isFirst = (vm: Imported): boolean =>
    others.find((one) => identityOf(one) === identityOf(vm)) === vm;
  const names: string[] = [];
  return others.filter(isFirst).map((first) => {
    const { kind, id, link, cidr } = first.card;
    const users = others.filter((vm) => identityOf(vm) === identityOf(first));
    const ofBridge = toValidName(link?.name.replace(/^br-/, "") ?? "") || kind;
    const stem = kind === "routed" ? kind : id === undefined ? ofBridge : `vlan${id}`;
    const name = nextFreeName(names, (number) => (number === 1 ? stem : `${stem}-${number}`));
    names.push(name);
    const cidrs = [cidr, ...users.flatMap((vm) => ipv6Networks(vm, vm.card)).slice(0, 1)];
    const all = users.map((vm) => nicIpSettings(vm, vm.card, cidrs));
    const stated =
      kind === "nat"
        ? users.flatMap(({ card }) => hostIps(card, cidrs)).map(ipOfCidr)
        : all.flatMap(({ gateways }) => gateways);
    const gateways = [familyIp(stated, 4), familyIp(stated, 6)].filter((one) => one !== undefined);
    return { name, first, users, cidrs, gateways, nameservers: all[0]?.nameservers ?? [] };
  });
}

/** Derives the network keys of the site, of each hypervisor and of each VM. */
export function importedNetworkKeys(hosts: readonly NewHost[], vms: readonly Imported[]) {
  const named = namedOf(vms);
  const cards = vms.map((vm) => {
    const network = named.find(({ users }) => users.includes(vm));
    const isOwn = network === undefined || vm.card.kind === "routed";
    const cidrs = isOwn ? [vm.card.cidr, ...ipv6Networks(vm, vm.card).slice(0, 1)] : network.cidrs;
    return { vm, network, cidrs, ...nicIpSettings(vm, vm.card, cidrs) };
  });
  type Settings = (typeof cards)[number];
  const inLan = cards.filter(({ network }) => network === undefined);
  const [first] = inLan;
  const lan = first && {
    gateway: oneOrList(...first.gateways) ?? null,
    nameservers: first.nameservers,
  };

  /** The host's IPv6 address is in the site only if VMs are in its network. */
  const ipv6Of = (host: NewHost): string | undefined =>
    stableCidrs(host.uplink.link).find((one) =>
      inLan.some(({ vm, cidrs }) => vm.host === host && cidrs[1] === ipNetwork(one)),
    );
  const choiceOf = (settings: Settings): object | string | undefined => {
    const { vm, network, cidrs, ips, gateways, nameservers } = settings;
    const gateway = oneOrList(...gateways) ?? null;
    if (network === undefined) {
      const ipv6 = ipv6Of(vm.host);
      const implied = [vm.host.uplink.network, ipv6 && ipNetwork(ipv6)];
      const isImplied = cidrs.every((one) => implied.includes(one));
      const keys = { ...(!isImplied && { cidr: oneOrList(...cidrs) }), gateway, nameservers };
      return isDeepStrictEqual(keys, lan) ? undefined : keys;
    }
    const inherited = network.gateways.filter((one) => ips.length > 1 || isIPv4(one));
    const keys = {
      ...(vm.card.kind !== "routed" && !isDeepStrictEqual(gateways, inherited) && { gateway }),
      ...(!isDeepStrictEqual(nameservers, network.nameservers) && { nameservers }),
    };
    return Object.keys(keys).length === 0 ? network.name : { name: network.name, ...keys };
  };
  const hostKeysOf = (host: NewHost): object => {
    const { link, address, gateway } = host.uplink;
    const own = named.flatMap((one) => partOf(host, one));
    const ipv6 = ipv6Of(host);
    const gateway6 = staticIPv6(link, host.facts).gateway;
    const isInherited = gateway6 === familyIp(first?.gateways ?? [], 6);
    return {
      ...(ipv6 !== undefined && {
        hostIp: [`${address.ip}/${address.prefixLength}`, ipv6],
        ...(!isInherited && { gateway: oneOrList(gateway, gateway6) ?? null }),
      }),
      ...(own.length > 0 && { networks: Object.fromEntries(own) }),
    };
  };
  const entries = named.map((one) => [one.name, keysOf(one)] as const);
  return {
    network: lan,
    networks: entries.length === 0 ? undefined : Object.fromEntries(entries),
    ofHosts: new Map(hosts.map((host) => [host.name, hostKeysOf(host)])),
    ofVms: new Map(
      cards.map((one) => [one.vm.name, { ip: oneOrList(...one.ips), network: choiceOf(one) }]),
    ),
    lacking: new Map(cards.map(({ vm, lacking }) => [vm.name, lacking])),
    notes: [
      ...hosts.flatMap((host) => named.flatMap((one) => notesOn(host, one))),
      ...hosts.flatMap(lanNotes),
      ...cards.flatMap(({ vm, nameservers }) => cardNotes(vm, nameservers)),
    ],
  };
}

function keysOf({ first: { card }, cidrs, gateways, nameservers }: Named): object {
  const { kind, id } = card;
  if (kind === "routed") return { kind, nameservers };
  return { kind, id, cidr: oneOrList(...cidrs), gateway: oneOrList(...gateways), nameservers };
}

const cardOn = (host: NewHost, { users }: Named): ImportedNic | undefined =>
  users.find((vm) => vm.host === host)?.card;

/** The entry in `networks` of a hypervisor. Its bridge keeps its name, and so its VMs. */
function partOf(host: NewHost, named: Named): [string, object][] {
  const card = cardOn(host, named);
  if (card === undefined || card.kind === "routed") return [];
  const bridge = card.link?.name;
  if (card.kind === "nat") return [[named.name, { bridge }]];
  const ips = hostIps(card, named.cidrs);
  const gateway = host.facts.routes.find(
    ({ dst, gateway: via = "" }) => dst === "default" && ips.some((one) => isUsableIp(one, via)),
  )?.gateway;
  return [[named.name, { nic: card.nic, bridge, hostIp: oneOrList(...ips), gateway }]];
}

function notesOn(host: NewHost, named: Named): string[] {
  const card = cardOn(host, named);
  if (card?.link === undefined) return [];
  const { kind, link, nic } = card;
  const key = `networks.${named.name}`;
  const users = named.users.filter((vm) => vm.host === host).map(({ name }) => name);
  if (kind === "routed") {
    return [
      `${host.name} has routes to ${users.join(", ")}: ${key}. Their new systems get the gateway ` +
        "of that network. It translates no addresses, so keep your own rules for NAT.",
    ];
  }
  const kept = hostIps(card, named.cidrs);
  const port = host.facts.links.find(({ name }) => name === nic);
  const lacking = [
    ...stableCidrs(link)
      .filter((one) => !kept.includes(one))
      .map((one) => `the address ${one}`),
    ...host.facts.links
      .filter(({ master, kind: its }) => master === link.name && !["tun", "veth"].includes(its))
      .filter(({ name }) => name !== (kind === "vlan" ? `${nic ?? ""}.${card.id ?? ""}` : nic))
      .map(({ name }) => `the port ${name}`),
    port !== undefined && !["card", "veth"].includes(port.kind) && `the ${port.kind} ${port.name}`,
    link.addresses.some(({ ip, isDynamic }) => isIPv4(ip) && isDynamic) && "DHCP",
    link.mtu !== 1500 && `the MTU of ${link.mtu}`,
  ].filter((what) => what !== false);
  return [
    `${link.name} of ${host.name}, with ${users.join(", ")}, becomes the ${kind} network ${key}. ` +
      "Remove your own definition of this bridge when the host gets that of the site.",
    kind === "nat" &&
      `init does not copy the firewall of ${host.name}. If other machines connect to the VMs on ` +
        `${link.name}, set ${key}.forward or ${key}.allowFrom before you switch the host.`,
    lacking.length > 0 &&
      `The site lacks these parts of ${link.name} on ${host.name}: ${lacking.join(", ")}. Keep ` +
        "them in the configuration of the host.",
  ].filter((note) => note !== false);
}

function lanNotes(host: NewHost): string[] {
  const { link, nic, bridge, nat } = host.uplink;
  if (nat !== undefined) return [];
  return [
    nic.kind === "vlan" &&
      `The LAN of the site on ${host.name} is the VLAN ${nic.name}, with the bridge ${bridge}. ` +
        "Keep the VLAN in the configuration of the host.",
    link.kind !== "bridge" &&
      `${link.name} of ${host.name} is in no bridge, and the site moves it to the new bridge ` +
        `${bridge}. Running VMs can lose their network at that switch.`,
  ].filter((note) => note !== false);
}

function cardNotes(
  { name, host, guest, card }: Imported,
  nameservers: readonly string[],
): string[] {
  return [
    card.link === undefined &&
      `${host.name} does not show the bridge of ${name}, so the site puts it on ` +
        `${host.uplink.bridge}. If that is wrong, give it a network: ${DOCS}/hosts.md#networks.`,
    !guest.addresses.map(ipOfCidr).includes(card.ip) &&
      `The system of ${name} shows no static address, so the site gives it ${card.ip}. If that ` +
        "is from DHCP, exclude it from the range of the server.",
    nameservers.length === 0 && `${name} has no name server. Set vms.${name}.network.nameservers.`,
  ].filter((note) => note !== false);
}

/** The host's uplink. Its card joins a bridge only if it is in one, or VMs are in its LAN. */
export function uplinkForImport(host: NewHost, vms: readonly Imported[]): HostUplink {
  const { uplink } = host;
  const cards = vms.filter((vm) => vm.host === host).map(({ card }) => card);
  const named = namedOf(vms).find((one) => cardOn(host, one) !== undefined);
  const keepsLan =
    uplink.link.kind === "bridge" ||
    uplink.gateway === undefined ||
    cards.some(({ kind }) => kind === "lan");
  if (keepsLan || named === undefined) return uplink;
  const { cidr } = named.first.card;
  const bridge = cardOn(host, named)?.link?.name ?? uplink.bridge;
  return { ...uplink, network: cidr, bridge, nat: { name: named.name, cidr } };
}
