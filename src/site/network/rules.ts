/** Rules about the named networks, and about the cards of VMs. Pure. */
import { ipOfCidr, ipBits, cidrHas, ipFamily, isCidr, isUsableIp, isIp } from "../../contract/ip";
import { isLinkLocal, ipNetwork, familyIp, cidrBits, specialIpRange } from "../../contract/ip";
import type { NetworkKind } from "../../contract/networks";
import { didYouMean } from "../parse/issues";
import type { Issue, Path } from "../parse/issues";
import { checkNameExists, missingIssue } from "../parse/value";
import type { DraftValue } from "../parse/value";
import type { SiteDraft } from "../resolve";
import type { VmDraft } from "../vm/resolve";
import type { NetDraft } from "./named";
import { reachesGateway } from "./named";
import { createCidrOverlapSearch } from "./overlaps";

export const networkIssue = (path: Path, what: string, remedy: string): Issue => ({
  path,
  code: "network",
  what,
  remedy,
});

type Search = (cidr: string) => NetDraft | undefined;

const isNat = ({ kind }: NetDraft): boolean => kind.value === "nat";

/** Checks each named network, and that each VM has addresses of its network. */
export function checkNetworkRules(site: SiteDraft): Issue[] {
  const { networks } = site.origin;
  const cidrsOf = ({ cidr }: NetDraft): string[] => cidr.value ?? [];
  const findAny = createCidrOverlapSearch(networks, cidrsOf);
  const findNat = createCidrOverlapSearch(networks.filter(isNat), cidrsOf);
  const byName = new Map(networks.map((named) => [named.name, named]));
  const places = new Map(networks.map((named, index) => [named, index]));
  /** Of two networks that overlap, only the later one gets the issue. */
  const before =
    (named: NetDraft, index: number): Search =>
    (cidr) => {
      const first = (isNat(named) ? findAny : findNat)(cidr);
      return first !== undefined && (places.get(first) ?? index) < index ? first : undefined;
    };
  return [
    ...networks.flatMap((named, index) => [
      ...checkKeys(named),
      ...checkCidr(named, before(named, index)),
      ...checkGateways(named),
      ...checkForwards(site, named),
      ...checkAllowed(byName, named),
    ]),
    ...site.vms.flatMap((vm) => [
      ...checkChoice(site, vm),
      ...checkAddresses(site, vm),
      ...checkRouted(findNat, vm),
    ]),
  ];
}

/** An issue if a network of this kind cannot have the key. */
export function onlyForNetworkKinds(
  kinds: NetworkKind[],
  { kind }: NetDraft,
  key: DraftValue<unknown>,
): Issue[] {
  if (kind.value === undefined || kinds.includes(kind.value) || !key.isStated) return [];
  const what = `a network of the kind ${kind.value} cannot have this key`;
  return [{ path: key.path, code: "inconsistent", what, remedy: "remove it" }];
}

function checkKeys(named: NetDraft): Issue[] {
  const { kind, id, cidr, gateway, forward, allowFrom, advertise } = named;
  const needsCidr = kind.value !== undefined && kind.value !== "routed" && !cidr.isStated;
  const cannotAdvertise =
    cidr.value !== undefined && cidrBits(familyIp(cidr.value, 6) ?? "") !== 64;
  return [
    ...(kind.value === "vlan" && !id.isStated ? [missingIssue(id.path, "set it: 1 to 4094")] : []),
    ...(needsCidr ? [missingIssue(cidr.path, "set the network: 10.0.0.0/24")] : []),
    ...onlyForNetworkKinds(["vlan"], named, id),
    ...onlyForNetworkKinds(["bridge", "vlan", "nat"], named, gateway),
    ...[forward, allowFrom, advertise].flatMap((key) => onlyForNetworkKinds(["nat"], named, key)),
    ...(kind.value === "nat" && advertise.value === true && cannotAdvertise
      ? [
          networkIssue(
            advertise.path,
            "requires an IPv6 network of the size /64",
            "add one to cidr",
          ),
        ]
      : []),
  ];
}

function checkCidr(named: NetDraft, find: Search): Issue[] {
  const { path, value = [] } = named.cidr;
  return value.flatMap((cidr): Issue[] => {
    if (ipNetwork(cidr) !== cidr) {
      const what = `${cidr} is not the first address of its network`;
      return [networkIssue(path, what, `write ${ipNetwork(cidr)}`)];
    }
    // Hosts take addresses from there: linkLocalOf in host.ts.
    if (isLinkLocal(cidr)) {
      return [networkIssue(path, `${cidr} is link-local`, "use a private network: 10.0.0.0/24")];
    }
    if (named.kind.value !== "routed" && cidrBits(cidr) > ipBits(cidr) - 2) {
      return [
        networkIssue(path, `${cidr} has no room for VMs`, "use a shorter prefix, or kind: routed"),
      ];
    }
    const other = find(cidr);
    if (other === undefined) return [];
    const remedy = "give each nat network addresses that no other network has";
    return [networkIssue(path, `${cidr} overlaps the network ${other.name}`, remedy)];
  });
}

function checkGateways({ kind, cidr: { value: cidrs }, gateway }: NetDraft): Issue[] {
  if (cidrs === undefined || kind.value === "routed") return [];
  return (gateway.value ?? [])
    .filter((one) => !reachesGateway(cidrs, one) || (kind.value === "nat" && isLinkLocal(one)))
    .map((one) => {
      const what = `${one} is not a host address of ${cidrs.join(" or ")}`;
      return networkIssue(gateway.path, what, "correct gateway or cidr");
    });
}

function checkForwards({ vms, origin }: SiteDraft, named: NetDraft): Issue[] {
  const { name, cidr, forward } = named;
  return (forward.value ?? []).flatMap(({ to }, index): Issue[] => {
    const path = [...forward.path, index, "to"];
    if (isIp(to)) {
      if (cidr.value === undefined || cidr.value.some((one) => isUsableIp(one, to))) return [];
      return [
        networkIssue(path, `${to} is not in the network ${name}`, "write an address of cidr"),
      ];
    }
    const vm = vms.find((one) => one.name === to);
    if (vm === undefined) {
      if (!origin.knowsMembers) return [];
      const remedy = didYouMean(
        to,
        vms.map((one) => one.name),
      );
      return [{ path, code: "unknown-reference", what: `there is no VM ${to}`, remedy }];
    }
    const { named: its, isInLan } = vm.origin.card;
    if (its === named || (its === undefined && !isInLan)) return [];
    return [
      networkIssue(path, `${to} is not in the network ${name}`, `set network: ${name} for ${to}`),
    ];
  });
}

/** One issue for the list: each word of a pasted firewall rule looks like a name. */
function checkAllowed(all: ReadonlyMap<string, NetDraft>, { allowFrom }: NetDraft): Issue[] {
  const mayBeNat = (one?: NetDraft): boolean =>
    one !== undefined && (isNat(one) || one.kind.isFaulty);
  const sources = allowFrom.value ?? [];
  const unknown = sources.filter((from) => !isCidr(from) && !mayBeNat(all.get(from)));
  const [first] = unknown;
  if (first === undefined) return [];
  const known = [...all.values()].filter(mayBeNat).map(({ name }) => name);
  const remedy = all.has(first)
    ? "write its addresses instead"
    : /^(any|all|anywhere)$/.test(first)
      ? 'for everyone, write 0.0.0.0/0 and "::/0"'
      : didYouMean(first, known);
  const what = `there is no nat network ${unknown.join(", ")}`;
  const path = [...allowFrom.path, sources.indexOf(first)];
  return [{ path, code: "unknown-reference", what, remedy }];
}

/** Warns of loopback name servers: /etc/resolv.conf often names only systemd-resolved's stub. */
export function loopbackDnsWarnings({ network, vms, origin }: SiteDraft): Issue[] {
  const all = [network ?? [], origin.networks, vms].flat().map(({ nameservers }) => nameservers);
  const stated = new Map(all.map((one) => [JSON.stringify(one.statedAt), one]));
  return [...stated.values()].flatMap(({ statedAt, value = [] }) => {
    const own = value.find((one) => specialIpRange(one) === "loopback");
    if (own === undefined) return [];
    const what = `${own} is a loopback address, so a VM asks itself and not the host`;
    const remedy = "write the servers that `resolvectl dns` shows on the host";
    return [networkIssue(statedAt, what, remedy)];
  });
}

/** The named network of a VM, and the keys that it leaves to the VM. */
function checkChoice({ origin: { file } }: SiteDraft, { origin }: VmDraft): Issue[] {
  const { name, named, gateways } = origin.card;
  const { statedAt } = name;
  if (named === undefined) {
    return checkNameExists({ ...name, path: statedAt }, "network", file.at("networks"));
  }
  const maps = [origin.place, ...(statedAt[0] === "profiles" ? [origin.profile] : [])];
  const cidrs = maps.map((map) => map.at("network").at("cidr")).filter(({ isStated }) => isStated);
  const isFixed = named.kind.value === "routed" && gateways.isStated;
  return [...cidrs.map(({ path }) => path), ...(isFixed ? [gateways.statedAt] : [])].map(
    (path) => ({
      path,
      code: "inconsistent",
      what: `the network ${named.name} decides this for its VMs`,
      remedy: "remove it",
    }),
  );
}

/** The remedy for a VM whose address is in a named network that it has not chosen. */
export function networkRemedy({ origin }: SiteDraft, vm: VmDraft): string | undefined {
  const { named, ips } = vm.origin.card;
  const fitting = origin.networks.find(
    (one) => one !== named && one.cidr.value?.some((cidr) => isUsableIp(cidr, ips[0] ?? "")),
  );
  return fitting && `set network: ${fitting.name} for ${vm.name}`;
}

function checkAddresses(site: SiteDraft, vm: VmDraft): Issue[] {
  const { stated, cidrs, gateways, named } = vm.origin.card;
  const { path, value: ips = [] } = stated;
  const isRouted = named?.kind.value === "routed";
  return ips.flatMap((written): Issue[] => {
    const ip = ipOfCidr(written);
    const cidr = familyIp(cidrs, ipFamily(ip));
    if (cidr === undefined) return checkUnknown(site, vm, ip);
    // A host with such an address has its own issue.
    if (!isRouted && cidrBits(cidr) > ipBits(cidr) - 2) return [];
    const issues: Issue[] = [];
    if (isRouted ? !cidrHas(cidr, ip) : !isUsableIp(cidr, ip)) {
      const what = `${ip} is not a host address of the network ${cidr}`;
      const remedy =
        networkRemedy(site, vm) ?? "use an address of that network, neither its first nor its last";
      issues.push(networkIssue(path, what, remedy));
    }
    const gateway = familyIp(gateways.value ?? [], ipFamily(ip));
    const isOwn = named === undefined || gateways.isStated;
    if (gateway !== undefined && isOwn && !isRouted && !reachesGateway(cidrs, gateway)) {
      const what = `the gateway ${gateway} is not in the VM's network ${cidr}`;
      issues.push(networkIssue(path, what, "correct gateway or cidr"));
    }
    // `ip` may repeat the prefix length of the VM's network. It cannot set it.
    if (written !== ip && !isRouted && cidrBits(written) !== cidrBits(cidr)) {
      const what = `has the prefix length ${cidrBits(written)}, but the VM's network is ${cidr}`;
      const other = named === undefined ? ", or set network.cidr" : "";
      issues.push(networkIssue(path, what, `write ${ip}${other}`));
    }
    return issues;
  });
}

/** The host would translate its packets, and the VMs of that network would not find it. */
function checkRouted(findNat: Search, { name, origin }: VmDraft): Issue[] {
  const { named, ips, stated } = origin.card;
  if (named?.kind.value !== "routed") return [];
  const [nat] = ips.flatMap((ip) => findNat(ip) ?? []);
  if (nat === undefined) return [];
  const remedy = `use another address, or set network: ${nat.name} for ${name}`;
  return [networkIssue(stated.path, `is in the nat network ${nat.name}`, remedy)];
}

/** The VM's network has no addresses of this family. Other faults may be the cause. */
function checkUnknown(site: SiteDraft, vm: VmDraft, ip: string): Issue[] {
  const { hypervisors, origin } = site;
  const { stated, named, isInLan } = vm.origin.card;
  const host = hypervisors.find(({ name }) => name === vm.hypervisor.value);
  const maps = [vm.origin.place, vm.origin.profile, origin.file];
  const isKnown = isInLan
    ? host?.origin.networks.stated.hostIp.value !== undefined &&
      !maps.some((map) => map.at("network").at("cidr").isFaulty)
    : named?.cidr.value !== undefined;
  if (!isKnown) return [];
  const what = `the VM's network has no IPv${ipFamily(ip)} addresses, such as ${ip}`;
  const key = named === undefined ? "network.cidr" : `networks.${named.name}.cidr`;
  const other = ip === vm.ip.value ? networkRemedy(site, vm) : undefined;
  return [networkIssue(stated.path, what, other ?? `add their network to ${key}`)];
}
