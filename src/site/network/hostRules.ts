/** Rules about the networks of one hypervisor. Pure. */
import { ipOfCidr, ipFamily, isUsableIp, isLinkLocal, familyIp } from "../../contract/ip";
import { overlap, cidrBits } from "../../contract/ip";
import type { HypervisorDraft } from "../hypervisor/resolve";
import { mustBeUnique, duplicateIssues } from "../parse/issues";
import type { UniqueValue, Issue, Path } from "../parse/issues";
import { checkNameExists, missingIssue } from "../parse/value";
import type { SiteDraft } from "../resolve";
import { forwardsOf } from "./host";
import { reachesGateway } from "./named";
import { onlyForNetworkKinds, networkRemedy, networkIssue } from "./rules";
import type { PortForward } from "../../contract/resources/network";
import type { HypervisorOutline } from "../outline";

type OnHost = HypervisorDraft["origin"]["networks"]["own"][number];

/** Checks a hypervisor's uplink, bonds, interface names, addresses and forwarded ports. */
export function checkHostNetworks(site: SiteDraft, host: HypervisorDraft): Issue[] {
  const { own } = host.origin.networks;
  const stated = site.origin.file.at("hypervisors").at(host.name).at("networks");
  return [
    ...checkUplink(site, host),
    ...checkLanFamily(host),
    ...stated.names.flatMap((name) => {
      const reference = { ...host.nic, path: stated.at(name).path, value: name };
      return checkNameExists(reference, "network", site.origin.file.at("networks"));
    }),
    ...own.flatMap((one) => [...checkKeys(host, one), ...checkAddresses(host, one)]),
    ...checkBonds(host),
    ...checkHostInterfaces(host),
    ...checkOverlaps(host),
    ...checkPorts(host),
  ];
}

function checkUplink(site: SiteDraft, { name, lacksLan, origin }: HypervisorDraft): Issue[] {
  const { stated, addresses, vms } = origin.networks;
  const { nic, bridge, hostIp, gateway } = stated;
  const needed = lacksLan === undefined ? [nic, hostIp] : hostIp.isStated ? [nic] : [];
  const ofLan = vms.filter((vm) => vm.origin.card.isInLan);
  const inLan = ofLan.map((vm) => vm.name);
  const lacking = needed.filter(({ isStated }) => !isStated);
  const others =
    lacking.length === 0 ? [] : ofLan.flatMap((vm) => networkRemedy(site, vm) ?? []).slice(0, 1);
  const unset = ["set it (text)", ...others].join(", or ");
  const faultsOf = (cidr: string): Issue[] => {
    if (!isUsableIp(cidr, ipOfCidr(cidr))) {
      const example = ipFamily(cidr) === 4 ? "192.0.2.11/24" : "2001:db8::11/64";
      const remedy = `write the host's own address: ${example}`;
      return [networkIssue(hostIp.path, "is the network or broadcast address", remedy)];
    }
    if (lacksLan === true || ipFamily(cidr) === 6 || cidrBits(cidr) <= 30) return [];
    const remedy =
      inLan.length > 0
        ? `write the prefix length of the LAN, such as ${ipOfCidr(cidr)}/24, or set a nat or ` +
          `routed network for ${inLan.join(", ")}`
        : `remove ${bridge.path.join(".")}`;
    return [
      networkIssue(hostIp.path, `${cidr} leaves no address for VMs in the LAN of ${name}`, remedy),
    ];
  };
  const unreached = (hostIp.isFaulty ? [] : (gateway.value ?? [])).filter(
    (one) =>
      familyIp(addresses, ipFamily(one)) === undefined || addresses.map(ipOfCidr).includes(one),
  );
  return [
    ...lacking.map(({ path }) => missingIssue(path, unset)),
    ...addresses.flatMap(faultsOf),
    ...unreached.map((one) => {
      const what = `${one} requires another static IPv${ipFamily(one)} address in hostIp`;
      return networkIssue(gateway.path, what, "correct hostIp, or remove this gateway");
    }),
  ];
}

/** The provider logs in to a VM from its hypervisor. */
function checkLanFamily({ name, origin }: HypervisorDraft): Issue[] {
  const { stated, addresses, vms } = origin.networks;
  if (stated.hostIp.value === undefined || familyIp(addresses, 6) !== undefined) return [];
  const vm = vms.find(
    ({ ip, origin: { card } }) =>
      card.isInLan && ipFamily(ip.value ?? "") === 6 && familyIp(card.cidrs, 6) !== undefined,
  );
  if (vm === undefined) return [];
  const what = `has no IPv6 address, from which ${name} reaches ${vm.name}`;
  return [networkIssue(stated.hostIp.path, what, "write a list with both families")];
}

function checkKeys(
  host: HypervisorDraft,
  { named, nic, bridge, hostIp, gateway }: OnHost,
): Issue[] {
  const kind = named.kind.value;
  const lacksCard = kind === "bridge" || (kind === "vlan" && !host.nic.isStated);
  const remedy =
    `set the card of ${host.name} for the network ${named.name}` +
    (kind === "bridge" ? ". A bridge without a card is the kind nat" : "");
  return [
    ...(lacksCard && !nic.isStated ? [missingIssue(nic.path, remedy)] : []),
    ...[nic, hostIp, gateway].flatMap((key) => onlyForNetworkKinds(["bridge", "vlan"], named, key)),
    ...onlyForNetworkKinds(["bridge", "vlan", "nat"], named, bridge),
  ];
}

function checkAddresses({ name }: HypervisorDraft, own: OnHost): Issue[] {
  const { named, users, hostIp, gateway } = own;
  const cidrs = named.cidr.value;
  const isBridged = named.kind.value === "bridge" || named.kind.value === "vlan";
  if (cidrs === undefined || hostIp.isFaulty || !isBridged) return [];
  const addresses = hostIp.value ?? [];
  const fits = (one: string): boolean =>
    cidrs.some(
      (cidr) =>
        isUsableIp(cidr, ipOfCidr(one)) && (!one.includes("/") || cidrBits(one) === cidrBits(cidr)),
    );
  const isReached = (one: string): boolean =>
    familyIp(addresses, ipFamily(one)) !== undefined && reachesGateway(cidrs, one);
  const [withoutIPv4] = users.filter(({ ip }) => ipFamily(ip.value ?? "") === 6);
  return [
    ...addresses
      .filter((one) => !fits(one))
      .map((one) => {
        const what = `${one} is not a host address of ${cidrs.join(" or ")}`;
        return networkIssue(hostIp.path, what, "use an address of that network");
      }),
    ...(gateway.value ?? [])
      .filter((one) => !isReached(one))
      .map((one) => {
        const what = `${name} does not reach ${one} in the network ${named.name}`;
        return networkIssue(
          gateway.path,
          what,
          "use a gateway of that network, and set hostIp there",
        );
      }),
    ...(withoutIPv4 !== undefined && familyIp(addresses, 6) === undefined
      ? [
          missingIssue(
            hostIp.path,
            `set an IPv6 address, from which ${name} reaches ${withoutIPv4.name}`,
          ),
        ]
      : []),
  ];
}

function checkBonds({ bonds = [] }: HypervisorDraft): Issue[] {
  const remedy = "set the cards of the bond: [eno1, eno2]";
  return bonds.flatMap(({ nics: { path, isFaulty, value = [] } }) => {
    if (!isFaulty && value.length === 0) return [missingIssue(path, remedy)];
    const bond = bonds.find(({ name }) => value.includes(name));
    return bond === undefined ? [] : [networkIssue(path, `${bond.name} is a bond`, remedy)];
  });
}

/** An interface has one name, and is in at most one bridge or bond. */
export function checkHostInterfaces({
  nic,
  bridge,
  lacksLan,
  bonds = [],
  networks = [],
  origin,
}: HypervisorOutline): Issue[] {
  const { own, stated } = origin.networks;
  const each = own.flatMap((keys) => {
    const network = networks.find(({ name }) => name === keys.named.name);
    return network === undefined ? [] : [{ keys, network }];
  });
  const members = bonds.flatMap(({ nics }) =>
    (nics.value ?? []).flatMap((value) => mustBeUnique({ path: nics.path, value }, "the card")),
  );
  const created = [
    ...(lacksLan === undefined ? mustBeUnique(bridge, "the interface") : []),
    ...bonds.flatMap(({ name, origin }) =>
      mustBeUnique({ ...origin, value: name }, "the interface"),
    ),
    ...each.flatMap(({ keys, network }) =>
      mustBeUnique({ ...keys.bridge, value: network.bridge }, "the interface"),
    ),
  ];
  const ports = [
    ...(stated.hostIp.isStated ? mustBeUnique(stated.nic, "the card") : []),
    ...members,
    ...each.flatMap(({ keys, network }): UniqueValue[] => {
      const path = network.kind === "vlan" ? keys.named.id.path : keys.nic.path;
      const isComplete =
        network.nic !== undefined && (network.kind !== "vlan" || network.id !== undefined);
      const value = network.kind === "vlan" ? `${network.nic}.${network.id}` : network.nic;
      return isComplete ? mustBeUnique({ path, value }, "the card") : [];
    }),
  ];
  const bonded = each.filter(
    ({ network }) => network.kind === "vlan" && members.some(({ value }) => value === network.nic),
  );
  // A site with only a LAN has always had a free choice of names.
  if (each.length + bonds.length === 0) return [];
  const cards = [...ports, ...mustBeUnique(nic, "the card")].map(({ value }) => value);
  const isTaken = ({ value }: UniqueValue): boolean =>
    /^v[mn]-/.test(value) || (cards.includes(value) && !bonds.some(({ name }) => name === value));
  return [
    ...duplicateIssues(created, "give each bridge and bond its own name"),
    ...duplicateIssues(ports, "give each bridge and bond its own card, and each VLAN its own id"),
    ...bonded.map(({ keys, network }) =>
      networkIssue(keys.nic.path, `${network.nic} is a card of a bond`, "set the bond as nic"),
    ),
    ...created
      .filter(isTaken)
      .map(({ path, value }) =>
        networkIssue(path, `${value} is the name of a card or a tap`, "use another name"),
      ),
  ];
}

/** A host cannot have one network on two interfaces. */
function checkOverlaps({ name, networks = [], origin }: HypervisorDraft): Issue[] {
  const { addresses, own, vms } = origin.networks;
  const inLan = vms.flatMap((vm) => (vm.origin.card.isInLan ? vm.origin.card.cidrs : []));
  const seen = [...addresses, ...inLan].map((cidr) => ({ cidr, owner: "its own network" }));
  return own.flatMap(({ named, hostIp }) => {
    const there = networks.find((one) => one.name === named.name)?.addresses ?? [];
    const cidrs = there.filter((one) => !isLinkLocal(one));
    const other = seen.find((one) => cidrs.some((cidr) => overlap(cidr, one.cidr)));
    // Two nat networks have their own issue.
    if (named.kind.value !== "nat")
      seen.push(...cidrs.map((cidr) => ({ cidr, owner: `the network ${named.name}` })));
    if (other === undefined) return [];
    const what = `on ${name}, the network ${named.name} overlaps ${other.cidr} of ${other.owner}`;
    return hostIp.isStated
      ? [
          networkIssue(
            hostIp.path,
            what,
            "remove it: the host reaches its VMs without an address there",
          ),
        ]
      : [networkIssue(named.cidr.path, what, "use addresses that no other network has")];
  });
}

function checkPorts(host: HypervisorDraft): Issue[] {
  const all = host.origin.networks.own.flatMap(({ named: { forward }, users }) =>
    (forward.value ?? []).flatMap((stated, index) =>
      forwardsOf(stated, users).map((one) => ({ ...one, path: [...forward.path, index, "port"] })),
    ),
  );
  return checkForwardedPorts(host, all);
}

/** Checks that the host forwards each port once, and not that of SSH. */
export function checkForwardedPorts(
  { name, endpoint }: HypervisorOutline,
  all: readonly (PortForward & { path: Path })[],
): Issue[] {
  const claims = all.map(({ path, protocol, port, to }) => ({
    path,
    value: `${protocol} ${port} ${ipFamily(to)}`,
    what: `the ${protocol} port ${port} of ${name}`,
  }));
  return [
    ...duplicateIssues(claims, "forward another port, and set toPort"),
    ...all
      .filter(({ protocol, port }) => protocol === "tcp" && port === endpoint.port.value)
      .map(({ path, port }) => {
        const what = `the provider logs in to ${name} at the port ${port}`;
        return networkIssue(path, what, `forward another port, and set toPort: ${port}`);
      }),
  ];
}
