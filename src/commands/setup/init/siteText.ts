/** A proposal as the text of a site file, new or extended. Pure. */
import { Document, isMap, isScalar, parse, parseDocument } from "yaml";
import { z } from "zod";
import { normalizeLineBreaks } from "../../../base/utfText";
import { isUsableIp, isIPv4Network, ipNetwork, overlap } from "../../../contract/ip";
import { rangeText } from "../../../contract/loadBalancer";
import { DOCS } from "../../../contract/manual";
import { formatSize } from "../../../contract/sizes";
import { vrrpRouterId } from "../../../site/cluster/virtualIp";
import type { SiteModel } from "../../../site/model";
import { failUsage } from "../../terminal/errors";
import type { Survey } from "./facts";
import { toValidName } from "./hosts";
import type { NewHost } from "./hosts";
import { nextFreeName, formatCidr } from "./lan";
import { isOnWifi, staticIPv6 } from "./nat";
import { isUsedByOtherStacks } from "./otherStacks";
import { roomOf } from "./proposal";
import type { Proposal, VmSize } from "./proposal";
import { RECIPE_KEY_COMMENTS, recipeOn } from "./recipe";
import type { Hop } from "./ssh";
import type { HostUplink } from "./uplink";

export interface Choices {
  managesSystem: boolean;
  /** Of this machine, as Nix names it. */
  platform: string;
}

export interface NewSiteOptions extends Choices {
  project: string;
  stack: string;
  operatorKeys: readonly string[];
  /** The site file of the template. It has the versions of k0s and Cilium. */
  template: string;
}

export interface ImportSiteInput extends Choices {
  operatorKeys: readonly string[];
  hosts: readonly NewHost[];
  /** Further keys of each hypervisor, by its name. */
  ofHosts: ReadonlyMap<string, object>;
  network: object | undefined;
  networks: object | undefined;
  cluster?: object;
  vms: object;
}

const HEAD =
  "# yaml-language-server: $schema=../node_modules/pulumi-microvm/site.schema.json\n" +
  "# The hypervisors and VMs of this stack. Edit it, then run `npx pulumi-microvm up`.\n";

const IMPORT_COMMENTS = {
  networks: `The other networks of the VMs, as the hosts have them. See ${DOCS}/hosts.md#networks.`,
  gitops: "The cluster has a pod network, and your Flux continues to manage the add-ons.",
  vms:
    "As they run. Without import: true, a VM restarts once, with the system of this site.\n" +
    " Disks are attached in the order of their names.",
};

export const COMMENTS: Readonly<Record<string, string>> = {
  ...RECIPE_KEY_COMMENTS,
  operatorKeys: "These keys may log in as root: to the VMs, and to hypervisors with `system`.",
  network: "The LAN of the VMs.",
  networks: "For hosts without a LAN. A forwarded port is open to everyone who reaches the host.",
  cluster: "The k0s cluster of the VMs that have a role.",
  virtualIp: "One controller at a time has this address.",
  loadBalancer: "For Services. Keep this range out of the range of your DHCP server.",
  gitops:
    "The pod network, without which no worker becomes Ready. For more add-ons, and for Flux,\n" +
    " see gitops/README.md.",
  profiles: "Defaults for VMs. A volume can grow later, but never shrink.",
  vms: "Nobody answered for these addresses. Keep them out of the range of your DHCP server.",
};

/** For the keys of a hypervisor. */
const HOST_COMMENTS: Readonly<Record<string, string>> = {
  nic: "The card of the host, and its address. In a LAN, the bridge of the VMs takes both.",
  shared: "Other stacks may use this host too.",
  memory: "What its VMs may use together. The rest is reserved for the host.",
  build: "The machine that ran init cannot build for this platform.",
  checks: "The host had no KVM. Remove this key when it has.",
  system: "`up` deploys its system from hypervisors/, and rolls back if no login succeeds.",
};

export function renderNewSite(proposal: Proposal, site: NewSiteOptions): string {
  const { hosts, vms } = proposal;
  const jumps = new JumpHosts([]);
  const hypervisors = hypervisorsOf(hosts, site, jumps);
  const smallest = (kind: string): VmSize => {
    const least = (key: keyof VmSize): number =>
      Math.min(...vms.filter((vm) => vm.kind === kind).map((vm) => vm[key]));
    return { vcpu: least("vcpu"), memoryMiB: least("memoryMiB"), diskMiB: least("diskMiB") };
  };
  const inLan = hosts.filter(({ uplink }) => uplink.nat === undefined);
  const network =
    inLan.map(networkKeysOf).find(({ gateway }) => gateway !== undefined) ??
    isolated(inLan) ??
    guessed(hosts);
  const hasCluster = vms.some(({ kind }) => kind === "controller");
  const body = render({
    flake: "..",
    ...recipeOn(proposal.hosts[0]).siteKeys(proposal.spread),
    ssh: { operatorKeys: site.operatorKeys, jumpHosts: jumps.added() },
    network,
    networks: natNetworksOf(proposal),
    ...(hasCluster && clusterOf(proposal, site)),
    profiles: Object.fromEntries(vms.map(({ kind }) => [kind, sizeKeys(kind, smallest(kind))])),
    hypervisors,
    vms: Object.fromEntries(
      vms.map((vm) => [
        vm.name,
        { ...vmKeys(vm), profile: vm.kind, ...beyond(smallest(vm.kind), vm) },
      ]),
    ),
  });
  return HEAD + body;
}

export function renderImportSite(site: ImportSiteInput): string {
  const { hosts, operatorKeys, ofHosts, network, networks, cluster, vms } = site;
  const jumps = new JumpHosts([]);
  // The memory that a host has free says nothing about the VMs that it already runs.
  const hypervisors = hypervisorsOf(hosts, site, jumps, { limitsMemory: false, ofHosts });
  const entries = {
    flake: "..",
    ssh: { operatorKeys, jumpHosts: jumps.added() },
    network,
    networks,
    ...(cluster && { cluster, gitops: { seeds: { cilium: { skip: true } } } }),
    hypervisors,
    vms,
  };
  return HEAD + render(entries, [], { ...COMMENTS, ...IMPORT_COMMENTS });
}

/** Inserts the new entries into the text. Every line that it had stays as it is. */
export function extendSiteText(
  { text, model }: { text: string; model: SiteModel },
  proposal: Proposal,
  choices: Choices,
): string {
  return editSiteText(text, (plain) => withEntries(plain, model, proposal, choices));
}

/** Applies an edit, and keeps the byte order mark and the line breaks of the text. */
export function editSiteText(text: string, edit: (plain: string) => string): string {
  const mark = /^\uFEFF*/.exec(text)?.[0] ?? "";
  // The parser knows only LF and CR LF as line breaks.
  const other = /\r\r\n|\r(?!\n)/.exec(text)?.[0];
  const plain = other === undefined ? text.slice(mark.length) : normalizeLineBreaks(text);
  return mark + edit(plain).replaceAll("\n", other ?? "\n");
}

function withEntries(text: string, model: SiteModel, proposal: Proposal, choices: Choices): string {
  const { hosts, vms } = proposal;
  const stated = z
    .object({
      ssh: z.object({ jumpHosts: z.record(z.string(), z.looseObject({})).nullish() }).nullish(),
      network: z.looseObject({}).nullish(),
    })
    .parse(parse(text, { merge: true, maxAliasCount: -1 }));
  const jumps = new JumpHosts(Object.entries(stated.ssh?.jumpHosts ?? {}));
  const hypervisors = hypervisorsOf(hosts, choices, jumps);
  const ownNetwork = (host: NewHost): object | string | undefined => {
    if (host.uplink.nat !== undefined) return host.uplink.nat.name;
    const cidr = host.uplink.network;
    const isThere = model.hypervisors.every(
      ({ hostIp }) => isIPv4Network(hostIp) && ipNetwork(hostIp) === cidr,
    );
    const { gateway = null, nameservers } = networkKeysOf(host);
    const inherits = isThere && (stated.network != null || gateway === null);
    return inherits ? undefined : { cidr, gateway, nameservers };
  };
  const added = vms.map(
    (vm) =>
      [vm.name, { ...vmKeys(vm), ...sizeKeys(vm.kind, vm), network: ownNetwork(vm.host) }] as const,
  );
  const withJumps = insertYamlEntries(text, ["ssh", "jumpHosts"], jumps.added() ?? {});
  return insertYamlEntries(
    insertYamlEntries(
      insertYamlEntries(withJumps, ["networks"], natNetworksOf(proposal) ?? {}),
      ["hypervisors"],
      hypervisors,
    ),
    ["vms"],
    Object.fromEntries(added),
  );
}

function hypervisorsOf(
  hosts: readonly NewHost[],
  choices: Choices,
  jumps: JumpHosts,
  {
    limitsMemory = true,
    ofHosts,
  }: { limitsMemory?: boolean; ofHosts?: ImportSiteInput["ofHosts"] } = {},
): object {
  const entries = hosts.map(({ name, hop, facts, uplink }) => {
    const { address, ...ssh } = jumps.keysOf(hop);
    const keys = {
      address,
      ssh,
      ...(uplink.nat === undefined
        ? { nic: uplink.nic.name, bridge: uplink.bridge, hostIp: formatCidr(uplink.address) }
        : !isOnWifi({ uplink }) && { nic: uplink.nic.name, ...ownAddresses(uplink, facts) }),
      ...ofHosts?.get(name),
      shared: true,
      ...(limitsMemory && { memory: formatSize(Math.max(1, roomOf(facts).memoryMiB)) }),
      ...(facts.platform !== choices.platform && { build: "host" }),
      ...(!facts.hasKvm && { checks: { kvm: "warn" } }),
      ...(choices.managesSystem && !isUsedByOtherStacks({ facts }) && { system: {} }),
    };
    return [name, keys] as const;
  });
  return Object.fromEntries(entries);
}

/** The value of a key that takes both families. */
export function oneOrList(...all: (string | undefined)[]): string | string[] | undefined {
  const known = all.filter((one) => one !== undefined);
  return known.length > 1 ? known : known[0];
}

/** The card of a host without a LAN keeps what it has. */
function ownAddresses({ link, address, gateway }: HostUplink, facts: Survey): object {
  const { address: ipv6, gateway: gateway6 } = staticIPv6(link, facts);
  return {
    hostIp: oneOrList(address.isDynamic ? "dhcp" : formatCidr(address), ipv6 && formatCidr(ipv6)),
    gateway: oneOrList(address.isDynamic ? undefined : gateway, ipv6 && gateway6),
  };
}

/**
 * Whether the host forwards the API's port to a controller behind NAT. On a shared host, the port
 * is taken, or needs a switch that this stack does not make. A workstation
 * reaches its VMs, and must not offer them to each Wi-Fi.
 */
export const forwardsApiPort = (host: NewHost): boolean =>
  !isUsedByOtherStacks(host) && recipeOn(host).canForwardPorts && !isOnWifi(host);

function natNetworksOf({ hosts, vms }: Proposal): object | undefined {
  const entries = hosts.flatMap((host) => {
    const { nat } = host.uplink;
    if (nat === undefined) return [];
    const controller = vms.find((vm) => vm.host === host && vm.kind === "controller");
    const forward =
      controller && forwardsApiPort(host) ? [{ port: 6443, to: controller.name }] : undefined;
    // Without the key, network.nameservers applies, which the warning about this host names.
    const nameservers = host.facts.nameservers.length > 0 ? host.facts.nameservers : undefined;
    return [[nat.name, { kind: "nat", cidr: nat.cidr, nameservers, forward }] as const];
  });
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}

/** Gives each jump host one name. */
class JumpHosts {
  private readonly entries: [string, Record<string, unknown>][];

  constructor(private readonly stated: readonly [string, Record<string, unknown>][]) {
    this.entries = [...stated];
  }

  keysOf({ address, user, port, hostKey, jump }: Hop) {
    return { address, user, port, hostKey, jumpHost: jump && this.nameOf(jump) };
  }

  added(): object | undefined {
    const added = this.entries.slice(this.stated.length);
    return added.length === 0 ? undefined : Object.fromEntries(added);
  }

  private nameOf(hop: Hop): string {
    const keys = this.keysOf(hop);
    const same = this.entries.find(([, entry]) =>
      Object.entries(keys).every(([key, value]) => entry[key] === value),
    );
    if (same !== undefined) return same[0];
    const taken = this.entries.map(([name]) => name);
    const name = nextFreeName(taken, (number) => `jump${number}`);
    this.entries.push([name, keys]);
    return name;
  }
}

function networkKeysOf({ facts, uplink: { gateway } }: NewHost) {
  const fallback = gateway === undefined ? [] : [gateway];
  return { gateway, nameservers: facts.nameservers.length > 0 ? facts.nameservers : fallback };
}

/** For nat networks whose host has no name server that VMs can reach. */
function guessed(hosts: readonly NewHost[]): object | undefined {
  const host = hosts.find(
    ({ facts, uplink }) => uplink.nat !== undefined && facts.nameservers.length === 0,
  );
  return host && { nameservers: networkKeysOf(host).nameservers };
}

/** Without a gateway, VMs reach only the name servers in the LAN. */
function isolated(hosts: readonly NewHost[]): object | undefined {
  const inLan = hosts.flatMap(({ facts, uplink }) =>
    facts.nameservers.filter((ip) => isUsableIp(uplink.network, ip)),
  );
  return inLan.length === 0 ? undefined : { nameservers: [...new Set(inLan)] };
}

function clusterOf(
  { hosts, vms, virtualIp, services = [] }: Proposal,
  { project, stack, template }: NewSiteOptions,
): object {
  const { cluster, gitops } = z
    .object({ cluster: z.object({ k0sVersion: z.string() }), gitops: z.unknown() })
    .parse(parse(template));
  const collides = ["10.244.0.0/16", "10.96.0.0/12"].some((inner) =>
    hosts.some(({ uplink }) => overlap(inner, uplink.network)),
  );
  const host = vms.find(({ kind }) => kind === "controller")?.host;
  const names = [project, `${project}-${stack}`].map((one) => toValidName(one) || "cluster");
  const clusters = hosts.flatMap(({ facts }) => facts.tenancies.clusters);
  const taken = recipeOn(hosts[0]).takenClusterNames(names.slice(0, 1), clusters);
  return {
    cluster: {
      name: nextFreeName(taken, (number) => names[number - 1] ?? `${names[1] ?? ""}-${number - 1}`),
      ...cluster,
      ...(virtualIp !== undefined && { api: virtualIpKeys(virtualIp, hosts) }),
      ...(host?.uplink.nat !== undefined &&
        forwardsApiPort(host) && { api: { endpoint: host.uplink.address.ip } }),
      ...(collides && { network: { pods: "172.28.0.0/16", services: "172.29.0.0/16" } }),
      ...(services.length > 0 && { loadBalancer: { range: rangeText(services) } }),
    },
    gitops,
  };
}

function virtualIpKeys(virtualIp: string, hosts: readonly NewHost[]): object {
  const taken = hosts.flatMap(({ facts }) => [...facts.routerIds, ...facts.tenancies.routerIds]);
  if (!taken.includes(vrrpRouterId(virtualIp))) return { virtualIp };
  return { virtualIp, virtualRouterId: Number(nextFreeName(taken.map(String), String)) };
}

const vmKeys = ({ host, kind, ip }: Proposal["vms"][number]) => ({
  hypervisor: host.name,
  ...(kind !== "vm" && { role: kind }),
  network: host.uplink.nat?.name,
  ip,
});

/** On XFS, a backup copies the changed files of a PVC in a moment, whatever their size. */
const sizeKeys = (kind: string, { vcpu, memoryMiB, diskMiB }: VmSize) => ({
  vcpu,
  memory: formatSize(memoryMiB),
  volumes: {
    var: {
      size: formatSize(diskMiB),
      mountPoint: "/var",
      ...(kind === "worker" && { fsType: "xfs" }),
    },
  },
});

/** The keys in which a VM differs from its profile. */
const beyond = (profile: VmSize, { vcpu, memoryMiB, diskMiB }: VmSize) => ({
  ...(vcpu !== profile.vcpu && { vcpu }),
  ...(memoryMiB !== profile.memoryMiB && { memory: formatSize(memoryMiB) }),
  ...(diskMiB !== profile.diskMiB && { volumes: { var: { size: formatSize(diskMiB) } } }),
});

/** YAML with comments. `path`: where the entries will be in the site. */
export function render(entries: object, path: readonly string[] = [], comments = COMMENTS): string {
  const document = new Document(entries, { aliasDuplicateObjects: false });
  const annotate = (node: unknown, above: readonly string[]): void => {
    if (!isMap(node)) return;
    node.flow =
      (above.length === 4 && above[2] === "volumes") ||
      above.at(-1) === "checks" ||
      node.items.length === 0;
    for (const [index, { key, value }] of node.items.entries()) {
      if (!isScalar(key)) continue;
      const section = above[0];
      const name = String(key.value);
      const isOfHost = section === "hypervisors" && above.length === 2;
      const isOfSite =
        section === undefined || ["operatorKeys", "virtualIp", "loadBalancer"].includes(name);
      const comment = isOfHost ? HOST_COMMENTS[name] : isOfSite ? comments[name] : undefined;
      if (comment !== undefined) key.commentBefore = ` ${comment}`;
      key.spaceBefore = section === undefined && index > 0;
      annotate(value, [...above, name]);
    }
  };
  annotate(document.contents, path);
  return document.toString({ lineWidth: 0 });
}

/** Appends entries to the map at `path`, and creates the maps that are missing. */
export function insertYamlEntries(text: string, path: readonly string[], entries: object): string {
  if (Object.keys(entries).length === 0) return text;
  const document = parseDocument(text);
  const map: unknown = path.length === 0 ? document.contents : document.getIn(path, true);
  const name = path.at(-1) ?? "";
  if (map === undefined) return insertYamlEntries(text, path.slice(0, -1), { [name]: entries });
  const newline = text.includes("\r\n") ? "\r\n" : "\n";
  const columnOf = (at: number): number => at - text.lastIndexOf("\n", at - 1) - 1;
  /** Puts the entries below the line in which the text before `end` ends. */
  const below = (whole: string, end: number, indent: number): string => {
    const ended = whole.endsWith("\n") ? whole : whole + newline;
    const at = ended.indexOf("\n", Math.max(0, end - 1)) + 1;
    const lines = render(entries, path).trimEnd().split("\n");
    const block = lines.map((line) => `${" ".repeat(indent)}${line}${newline}`).join("");
    return ended.slice(0, at) + block + ended.slice(at);
  };
  const [start, end] = (isMap(map) || isScalar(map) ? map.range : undefined) ?? [];
  if (start !== undefined && end !== undefined) {
    if (isMap(map) && map.flow !== true) return below(text, end, columnOf(start));
    if (isMap(map) && map.items.length > 0) {
      const inner = JSON.stringify(entries).slice(1, -1);
      return `${text.slice(0, start + 1)} ${inner},${text.slice(start + 1)}`;
    }
    // `vms:` or `vms: {}`.
    const line = text.slice(start - columnOf(start), start);
    return below(text.slice(0, start) + text.slice(end), start, line.search(/\S/) + 2);
  }
  const remedy = "Write its entries in place, without an alias.";
  failUsage(`init cannot extend ${path.join(".")} of the site`, remedy);
}
