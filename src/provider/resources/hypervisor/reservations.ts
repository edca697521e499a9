/** The wants of stacks on a host, and the conflicts between them. Pure. */
import { addressConflicts, wantedVmAddresses } from "../../../base/addresses";
import { describeStack } from "../../../base/urn";
import { leaseNote } from "../../../contract/lifetime";
import { rangeText } from "../../../contract/loadBalancer";
import type { VmWants } from "../../../contract/resources/vm";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import { isVmDown } from "../../../clients/host/facts/vmFacts";
import { pathAfterRename } from "../shared/renamed";

export interface ClusterAddresses {
  serviceAddresses?: string[] | undefined;
  virtualIp?: string | undefined;
}

/** The wants of one stack on a host. */
export interface StackReservations extends ClusterAddresses {
  urn: string;
  vms: readonly VmWants[];
  /** The name of its cluster, or empty. Records of older versions lack it. */
  cluster?: string | undefined;
  reserveMiB?: number | undefined;
  /** Only with a lease: its holder and expiry, or empty. */
  lease?: string | undefined;
}

export interface HostMemoryReserve {
  mib: number;
  /** The stack that asks for it. Absent: this one. */
  urn?: string;
}

/** Sorted by name, so that equal wants give equal records. */
export function sortVmWants(vms: readonly VmWants[]): VmWants[] {
  const by = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0);
  return vms
    .map((vm) => ({ ...vm, volumes: [...vm.volumes].sort((a, b) => by(a.image, b.image)) }))
    .sort((a, b) => by(a.name, b.name));
}

/** The wants with the paths that the images have now: the images of a renamed VM move later. */
export function withCurrentImagePaths(
  vms: readonly VmWants[],
  renamedVms: Readonly<Record<string, string>>,
  { images }: Pick<HostFacts, "images">,
): VmWants[] {
  return vms.map((vm) => {
    const former = renamedVms[vm.name] ?? vm.name;
    const volumes = vm.volumes.map((volume) => {
      const image = pathAfterRename(volume.image, vm.name, former);
      return images.has(image) ? { ...volume, image } : volume;
    });
    return { ...vm, volumes };
  });
}

/**
 * The wants without the memory of a stopped cluster. A stack records its tenancy before it stops
 * its VMs. So with `facts`, a VM counts until it is off, and does not start with the host.
 */
export function withoutStoppedVmMemory(vms: readonly VmWants[], facts?: HostFacts): VmWants[] {
  return vms.map((vm) => {
    const found = facts?.vms.get(vm.name);
    const isFree = vm.freesMemory === true && isVmDown(found) && found?.autostart !== true;
    return isFree ? { ...vm, memoryMiB: 0 } : vm;
  });
}

/** The stack of a tenancy for messages, with the holder and the expiry of its lease. */
export function tenantText({ urn, lease }: Pick<StackReservations, "urn" | "lease">): string {
  return describeStack(urn) + leaseNote(lease);
}

/**
 * Everything that this stack and another stack both use, one line each. Names of VMs are unique on
 * a host, and so are names of clusters, because hosts keep backups by them. Addresses and MACs are
 * unique on its bridge.
 */
export function findTenancyConflicts(
  own: readonly VmWants[],
  others: readonly StackReservations[],
  cluster?: string,
): string[] {
  const ofClusters = others.flatMap((other) =>
    cluster !== undefined && cluster === other.cluster
      ? [`cluster ${cluster}: its name is used by ${tenantText(other)}`]
      : [],
  );
  const ofVms = others.flatMap((other) =>
    other.vms.flatMap((theirs) =>
      own.flatMap((vm) =>
        shared(vm, theirs).map(
          (what) => `VM ${vm.name}: ${what} is used by VM ${theirs.name} of ${tenantText(other)}`,
        ),
      ),
    ),
  );
  return [...ofClusters, ...ofVms];
}

type AddressUsers = ClusterAddresses & Pick<StackReservations, "vms">;

const RANGE = "cluster.loadBalancer.range";

/** What has addresses in a stack, by its name in messages. */
function usersOf({ vms, virtualIp, serviceAddresses = [] }: AddressUsers) {
  return [
    { user: RANGE, addresses: serviceAddresses },
    { user: "cluster.api.virtualIp", addresses: virtualIp === undefined ? [] : [virtualIp] },
    ...vms.map(({ name, ip }) => ({ user: `VM ${name}`, addresses: [ip] })),
  ];
}

/** The addresses that one stack has in its range for Services, and that the other one uses. */
export function ipRangeClashes(own: AddressUsers, others: readonly StackReservations[]): string[] {
  const ours = usersOf(own);
  return others.flatMap((other) =>
    usersOf(other).flatMap((theirs) =>
      ours
        .filter(({ user }) => user === RANGE || theirs.user === RANGE)
        .flatMap(({ user, addresses }) => {
          const common = addresses.filter((address) => theirs.addresses.includes(address));
          if (common.length === 0) return [];
          const holder = `${theirs.user} of ${tenantText(other)}`;
          return `${user}: ${rangeText(common)} is used by ${holder}`;
        }),
    ),
  );
}

function shared(vm: VmWants, theirs: VmWants): string[] {
  const addresses = addressConflicts(wantedVmAddresses(vm), wantedVmAddresses(theirs), true);
  const images = new Set(theirs.volumes.map(({ image }) => image));
  return [
    ...(vm.name === theirs.name ? [`its name`] : []),
    ...addresses.map((address) => `its ${address}`),
    ...vm.volumes.filter(({ image }) => images.has(image)).map(({ image }) => `image ${image}`),
    ...(vm.pciDevices ?? [])
      .filter((address) => theirs.pciDevices?.includes(address))
      .map((address) => `PCI device ${address}`),
  ];
}
