/**
 * The part of a site that the rules for references and collisions read. The draft of a site file
 * has this shape. `outlineOfModel` gives it to a model, so that one rule checks both. Pure.
 */
import { canonicalIp, ipOfCidr, isLinkLocal } from "../contract/ip";
import type { K0sRole } from "../contract/names";
import type { NetworkKind } from "../contract/networks";
import type { HostNetwork, VmNic } from "../contract/resources/network";
import type { ClusterModel, HypervisorModel, SiteModel, SshEndpoint, VmModel } from "./model";
import type { Path } from "./parse/issues";
import type { DraftValue } from "./parse/value";

type Texts<Key extends string> = Record<Key, DraftValue<string>>;

interface Entry {
  name: string;
  origin: { path: Path };
}

export interface SiteOutline {
  hypervisors: HypervisorOutline[];
  vms: VmOutline[];
  cluster: ClusterOutline | undefined;
  network: Texts<"gateway"> | undefined;
  origin: {
    networks: { kind: DraftValue<NetworkKind>; place: { path: Path }; gateways: string[] }[];
    jumpHosts: Texts<"address">[];
    knowsMembers: boolean;
  };
}

export interface HypervisorOutline extends Texts<"renamedFrom" | "hostIp" | "nic" | "bridge"> {
  name: string;
  endpoint: Texts<"address"> & { port: DraftValue<number>; origin: Texts<"jumpHost"> };
  forget: DraftValue<boolean>;
  lacksLan: boolean | undefined;
  bonds: (Entry & { nics: DraftValue<string[]> })[] | undefined;
  networks: HostNetwork[] | undefined;
  origin: {
    path: Path;
    networks: {
      stated: Texts<"nic"> & { hostIp: { isStated: boolean } };
      addresses: string[];
      gateways: string[];
      own: NetworkOnHost[];
    };
  };
}

interface NetworkOnHost extends Texts<"nic" | "bridge"> {
  named: { name: string; id: DraftValue<number> };
  hostIp: DraftValue<string[]>;
}

export interface VmOutline extends Texts<
  "hypervisor" | "renamedFrom" | "movedFrom" | "hostName" | "ip" | "gateway" | "mac"
> {
  name: string;
  role: DraftValue<K0sRole>;
  import: DraftValue<boolean>;
  vsockCid: DraftValue<number>;
  pciDevices: DraftValue<string[]>;
  nameservers: DraftValue<string[]>;
  card: VmNic | undefined;
  volumes: (Entry & Texts<"image" | "label" | "fsType" | "mountPoint">)[];
  shares: Texts<"mountPoint">[];
  origin: {
    card: {
      ips: string[];
      cidrs: string[];
      gateways: DraftValue<string[]>;
      named: { kind: DraftValue<NetworkKind> } | undefined;
      isInLan: boolean;
    };
  };
}

export interface ClusterOutline extends Texts<"endpoint" | "podNetwork" | "serviceNetwork"> {
  virtualIp: DraftValue<{ address: string }>;
  loadBalancer: LoadBalancerOutline | undefined;
  origin: { path: Path };
}

export interface LoadBalancerOutline {
  range: DraftValue<string[]>;
  addresses: DraftValue<Record<string, string>>;
}

/** A value of a model, as the rules read it. */
export function modelValue<T>(value: T | undefined, ...path: Path): DraftValue<T> {
  const traits = { isFaulty: false, isRequired: false, isAlways: false };
  return { path, statedAt: path, value, isStated: value !== undefined, ...traits };
}

/** Gives each value of the model its path, which has names in place of indexes: `vms.kw1.ip`. */
export function outlineOfModel({ hypervisors, vms, cluster, network }: SiteModel): SiteOutline {
  const ofNat = hypervisors.flatMap(({ networks = [] }) => networks).filter(isNat);
  return {
    hypervisors: hypervisors.map(outlineHypervisor),
    vms: vms.map(outlineVm),
    cluster: cluster && outlineCluster(cluster),
    network: { gateway: modelValue(network?.gateway, "network", "gateway") },
    origin: {
      networks: ofNat.map((one) => ({
        kind: modelValue(one.kind),
        place: { path: ["networks", one.name] },
        gateways: statedAddresses(one),
      })),
      jumpHosts: hypervisors
        .flatMap(({ endpoint }) => jumpHostsTo(endpoint))
        .map(({ address }) => ({ address: modelValue(address) })),
      knowsMembers: true,
    },
  };
}

const isNat = ({ kind }: HostNetwork): boolean => kind === "nat";

/** A link-local address derives from the name of the host. */
const statedAddresses = ({ addresses }: HostNetwork): string[] =>
  addresses.filter((one) => !isLinkLocal(one));

const jumpHostsTo = ({ jump }: SshEndpoint): SshEndpoint[] =>
  jump === undefined ? [] : [jump, ...jumpHostsTo(jump)];

function outlineHypervisor(host: HypervisorModel): HypervisorOutline {
  const { name, endpoint, hostIp, uplink, networks } = host;
  const path = ["hypervisors", name];
  const nic = modelValue(host.nic, ...path, "nic");
  const route = jumpHostsTo(endpoint).map((hop) => `via ${hop.user}@${hop.address}:${hop.port}`);
  return {
    name,
    renamedFrom: modelValue(host.renamedFrom, ...path, "renamedFrom"),
    endpoint: {
      address: modelValue(endpoint.address, ...path, "endpoint", "address"),
      port: modelValue(endpoint.port, ...path, "endpoint", "port"),
      origin: { jumpHost: modelValue(route.join(" "), ...path, "endpoint", "jump") },
    },
    forget: modelValue(host.forget, ...path, "forget"),
    hostIp: modelValue(hostIp, ...path, "hostIp"),
    nic,
    bridge: modelValue(host.bridge, ...path, "bridge"),
    lacksLan: host.lacksLan === true ? true : undefined,
    bonds: host.bonds?.map((bond) => ({
      name: bond.name,
      nics: modelValue(bond.nics, ...path, "bonds", bond.name, "nics"),
      origin: { path: [...path, "bonds", bond.name] },
    })),
    networks,
    origin: {
      path,
      networks: {
        stated: { nic, hostIp: { isStated: hostIp !== "" || uplink !== undefined } },
        addresses: [...new Set([hostIp, ...(uplink?.addresses ?? [])])].filter((one) => one !== ""),
        gateways: uplink?.gateways ?? [],
        own: (networks ?? []).map((one) => outlineNetwork(one, [...path, "networks", one.name])),
      },
    },
  };
}

function outlineNetwork(network: HostNetwork, path: Path): NetworkOnHost {
  return {
    named: { name: network.name, id: modelValue(network.id, ...path, "id") },
    nic: modelValue(network.nic, ...path, "nic"),
    bridge: modelValue(network.bridge, ...path, "bridge"),
    // All hosts of a nat network have the same address there: that of its gateway.
    hostIp: modelValue(isNat(network) ? [] : statedAddresses(network), ...path, "addresses"),
  };
}

function outlineVm(vm: VmModel): VmOutline {
  const at = <T>(value: T | undefined, ...keys: string[]): DraftValue<T> =>
    modelValue(value, "vms", vm.name, ...keys);
  const { name, card, gateway } = vm;
  const cidrs = card?.addresses ?? [`${vm.ip}/${vm.prefixLength}`];
  return {
    name,
    hypervisor: at(vm.hypervisor, "hypervisor"),
    renamedFrom: at(vm.renamedFrom, "renamedFrom"),
    movedFrom: at(vm.movedFrom, "movedFrom"),
    hostName: at(vm.hostName, "hostName"),
    role: at(vm.role, "role"),
    import: at(vm.import, "import"),
    ip: at(vm.ip, "ip"),
    gateway: at(gateway, "gateway"),
    nameservers: at(vm.nameservers, "nameservers"),
    mac: at(vm.mac.toLowerCase(), "mac"),
    vsockCid: at(vm.vsockCid, "vsockCid"),
    pciDevices: at(vm.pciDevices?.length ? vm.pciDevices.toSorted() : undefined, "pciDevices"),
    card,
    volumes: vm.volumes.map((volume) => ({
      name: volume.name,
      image: at(volume.image, "volumes", volume.name, "image"),
      label: at(volume.label, "volumes", volume.name, "label"),
      fsType: at(volume.fsType, "volumes", volume.name, "fsType"),
      mountPoint: at(volume.mountPoint, "volumes", volume.name, "mountPoint"),
      origin: { path: ["vms", name, "volumes", volume.name] },
    })),
    shares: vm.shares.map(({ tag, mountPoint }) => ({
      mountPoint: at(mountPoint, "shares", tag, "mountPoint"),
    })),
    origin: {
      card: {
        ips: [...new Set([vm.ip, ...cidrs].map((one) => canonicalIp(ipOfCidr(one))))],
        cidrs,
        gateways: at(card?.gateways ?? (gateway === undefined ? [] : [gateway]), "gateway"),
        named: card?.network && { kind: at(card.network.kind, "card", "network", "kind") },
        isInLan: card?.network === undefined,
      },
    },
  };
}

function outlineCluster(cluster: ClusterModel): ClusterOutline {
  const { loadBalancer } = cluster;
  return {
    endpoint: modelValue(cluster.endpoint, "cluster", "endpoint"),
    podNetwork: modelValue(cluster.podNetwork, "cluster", "podNetwork"),
    serviceNetwork: modelValue(cluster.serviceNetwork, "cluster", "serviceNetwork"),
    virtualIp: modelValue(cluster.virtualIp, "cluster", "virtualIp"),
    loadBalancer: loadBalancer && {
      range: modelValue(loadBalancer.range, "cluster", "loadBalancer", "range"),
      addresses: modelValue(loadBalancer.addresses, "cluster", "loadBalancer", "addresses"),
    },
    origin: { path: ["cluster"] },
  };
}
