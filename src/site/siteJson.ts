/** The part of the site that Nix gets: the files of the input `site` of the user's flake. Pure. */
import { ipFamily, isUsableIp } from "../contract/ip";
import { sortJsonKeys } from "../contract/json";
import { isController, isWorker } from "../contract/names";
import { vrrpRouterId, vrrpPassword } from "./cluster/virtualIp";
import { clusterBackupRecipients } from "../backups/site";
import type { ClusterModel, HypervisorModel, SiteModel, VmModel, VolumeModel } from "./model";
import { siteTraits } from "./traits";

/** The files of the flake's input `site`: name -> text. */
export function siteFilesForNix(site: SiteModel): Record<string, string> {
  return { "site.json": renderSiteJson(site), "hosts.json": hostsJson(site) };
}

/**
 * What the modules of each hypervisor can read besides its part of site.json. It is a separate
 * file, because flakes without mkSite may build a system from that whole part.
 */
function hostsJson(site: SiteModel): string {
  const { operatorKeys, network } = site;
  const hosts = site.hypervisors.map((host): [string, object] => [
    host.name,
    { operatorKeys, gateway: gatewayOf(site, host), nameservers: network?.nameservers ?? [] },
  ]);
  return textOf(Object.fromEntries(hosts));
}

/**
 * The gateway of the site, if the host reaches it on its bridge and is not that gateway itself.
 * `uplink` has the gateways that the host states, and those of a host without a bridge.
 */
function gatewayOf({ network }: SiteModel, host: HypervisorModel): string | null {
  const { hostIp, lacksLan, hasOwnGateway } = host;
  const gateway = network?.gateway ?? "";
  const isUsable = lacksLan !== true && hasOwnGateway !== true && isUsableIp(hostIp, gateway);
  return isUsable && !hostIp.startsWith(`${gateway}/`) ? gateway : null;
}

const textOf = (json: object): string => `${JSON.stringify(sortJsonKeys(json), undefined, 2)}\n`;

/**
 * The site as JSON with sorted keys. Each machine has its own slice with only what its closure
 * depends on: no `running`, `restart`, `memoryTarget`, `onDelete` or time limits, no labels and
 * taints, and nothing about how hosts are reached. So an edit for one VM does not change the slices
 * of the others. `profile` is only a name, by which Nix selects the user's modules; no closure
 * contains it.
 */
export function renderSiteJson(site: SiteModel): string {
  const machines = site.vms.map((vm): [string, object] => [vm.name, machineSlice(site, vm)]);
  const hypervisors = site.hypervisors.map((host): [string, object] => [
    host.name,
    hostSlice(site, host),
  ]);
  const json = {
    version: versionOf(site),
    machines: Object.fromEntries(machines),
    hypervisors: Object.fromEntries(hypervisors),
  };
  return textOf(json);
}

/**
 * The flake pins our modules on its own. Those that know only version 1 would ignore these keys,
 * and put a VM of a named network into the LAN. They refuse another version. Those that know only
 * version 2 would build a renamed VM without its entry of `modules.machines`. Before version
 * 7, a worker would keep hostPaths in memory, and look for the agent of the backups in the cluster.
 */
function versionOf(site: SiteModel): number {
  const { vms, hypervisors, cluster } = site;
  if (cluster !== undefined) return 7;
  if (siteTraits(site).renamesVms) return 3;
  const newer = [
    ...vms.flatMap((vm) => [vm.card, vm.writableStore, vm.pciDevices, vm.vhost]),
    ...vms.flatMap(({ volumes }) => volumes.find(({ mountPoint }) => mountPoint === "/")),
    ...hypervisors.flatMap((host) => [host.lacksLan, host.uplink, host.bonds, host.networks]),
  ];
  return newer.some((one) => one !== undefined) ? 2 : 1;
}

/** `nic`, `bridge` and `hostIp` are for `microvm-bridge`, the others for `microvm-networks`. */
function hostSlice(site: SiteModel, host: HypervisorModel): object {
  const { name, nic, bridge, hostIp, lacksLan, uplink, bonds } = host;
  const hasIPv6 = (network: string): boolean =>
    site.vms.some(
      ({ hypervisor, card }) =>
        hypervisor === name &&
        card?.network?.name === network &&
        card.addresses.some((one) => ipFamily(one) === 6),
    );
  // IPv6 forwarding would remove the routes that the host has from router advertisements.
  const networks = host.networks?.map((one) =>
    one.kind === "routed" && !hasIPv6(one.name) ? { ...one, ipv6: false } : one,
  );
  const lan = lacksLan === true ? {} : { nic, bridge, hostIp: hostIp === "" ? undefined : hostIp };
  return { name, ...lan, uplink, bonds, networks };
}

/** A key of a VM is either in its slice or listed here. Otherwise, the slice does not compile. */
type NotForNix =
  | "renamedFrom"
  | "movedFrom"
  | "isMacDerived"
  | "labels"
  | "taints"
  | "memoryTargetMiB"
  | "updatePolicy"
  | "running"
  | "stopsWithCluster"
  | "restart"
  | "import"
  | "protect"
  | `${string}TimeoutSeconds`;

/** `Slice<VmModel, "a">` has each key of the model except `a`, and can have further keys. */
type Slice<Of, Without> = Record<Exclude<keyof Of, Without>, unknown> & Record<string, unknown>;

function machineSlice(site: SiteModel, vm: VmModel): object {
  const { ip, prefixLength, gateway, nameservers, mac, card } = vm;
  const network = { ip, prefixLength, gateway, nameservers, mac, card };
  return {
    name: vm.name,
    nameInSite: vm.nameInSite,
    hostName: vm.hostName,
    hypervisor: vm.hypervisor,
    role: vm.role,
    cluster: clusterSlice(site, vm),
    profile: vm.profile,
    vcpu: vm.vcpu,
    memoryMiB: vm.memoryMiB,
    network,
    vsockCid: vm.vsockCid,
    volumes: vm.volumes.map(volumeSlice),
    shares: vm.shares,
    writableStore: vm.writableStore,
    pciDevices: vm.pciDevices,
    vhost: vm.vhost,
    operatorKeys: site.operatorKeys,
  } satisfies Slice<VmModel, NotForNix | keyof typeof network>;
}

function volumeSlice(
  volume: VolumeModel,
): Slice<VolumeModel, "onDelete" | "protect" | "wipe" | "isLabelDerived"> {
  const { name, image, sizeMiB, fsType, label, mountPoint } = volume;
  return { name, image, sizeMiB, fsType, label, mountPoint };
}

/**
 * What k0s is configured with. A worker gets its configuration from the controllers, so it depends
 * only on the version, the address families, the mirrors, and whether there is a bucket. No slice
 * names other members: who joins or leaves restarts nobody.
 */
function clusterSlice(site: SiteModel, vm: VmModel): object | undefined {
  const { cluster } = site;
  const { role } = vm;
  if (cluster === undefined || role === undefined) return undefined;
  const { name, k0sVersion, dualStack } = cluster;
  const mirrors = isWorker(role) ? cluster.mirrors : undefined;
  const pvcBackups = isWorker(role) && cluster.backup?.bucket ? true : undefined;
  const ofWorker = { name, k0sVersion, dualStack, mirrors, pvcBackups };
  if (!isController(role)) return ofWorker;
  const { endpoint, sans, nodeLocalLoadBalancing, podNetwork, serviceNetwork } = cluster;
  const network = { nodeLocalLoadBalancing, podNetwork, serviceNetwork };
  const api = { endpoint, sans, virtualIp: virtualIpSlice(cluster, vm) };
  const retainVolumes = cluster.retainVolumes === true ? true : undefined;
  return { ...ofWorker, ...api, ...network, backup: backupSlice(site), retainVolumes };
}

/** Backups without a schedule are made from outside, and need nothing in the system. */
function backupSlice(site: SiteModel): object | undefined {
  const { keep, schedule = "none" } = site.cluster?.backup ?? {};
  const recipients = clusterBackupRecipients(site);
  return schedule === "none" || recipients.length === 0
    ? undefined
    : { recipients, keep, schedule };
}

function virtualIpSlice(cluster: ClusterModel, vm: VmModel): object | undefined {
  if (cluster.virtualIp === undefined) return undefined;
  const { address, prefixLength = vm.prefixLength } = cluster.virtualIp;
  return {
    address,
    prefixLength,
    routerId: cluster.virtualRouterId ?? vrrpRouterId(address),
    password: vrrpPassword(cluster.name),
    // By default, k0s uses the card of the default route, and fails without one.
    interface: vm.gateway === undefined ? vm.mac : undefined,
  };
}
