/** Compares the memory and disk space that all stacks require on a host with what it has. Pure. */
import { describeStack } from "../../../base/urn";
import type { FileSystemFact, HostFacts } from "../../../clients/host/facts/hostFacts";
import { isVmDown } from "../../../clients/host/facts/vmFacts";
import { sum } from "../../../contract/collections";
import type { Inputs } from "../../../contract/resources/hypervisor";
import { BYTES_PER_MIB } from "../../../contract/sizes";
import { fileSystemOfPath } from "../shared/fileSystems";
import { tenantText } from "./reservations";
import type { HostMemoryReserve, StackReservations } from "./reservations";
import type { VmWants } from "../../../contract/resources/vm";

export interface Demand {
  /** `own` counts more memory than the site states. */
  shrinksLater?: boolean;
  /** VMs of this stack. */
  own: readonly VmWants[];
  /** VMs of the other stacks of a shared host. */
  others: readonly StackReservations[];
  reserve?: HostMemoryReserve | undefined;
}

/** The demand of one stack for one resource: MiB per VM. */
interface Share {
  /** Undefined for this stack. */
  holder?: string;
  perVm: readonly (readonly [vm: string, mib: number])[];
}

/** A message if the memory is too small. Undefined if it suffices, or if this stack uses none. */
export function findMemoryShortage(facts: HostFacts, demand: Demand): string | undefined {
  const shares = sharesOf(demand, ({ memoryMiB }) => memoryMiB);
  const has = Math.floor(facts.memoryKiB / 1024);
  const { mib = 0, urn } = demand.reserve ?? {};
  if (!isShort(shares, has - mib)) return undefined;
  const by = urn === undefined ? "this site" : describeStack(urn);
  const reserved = mib === 0 ? "" : `, of which ${by} reserves ${mib} MiB for the host itself`;
  const need = `${total(shares)} MiB of memory${breakdown(shares)}`;
  const early =
    demand.shrinksLater === true
      ? ". A stopped cluster starts with its previous memory: lower that in an up before the start"
      : "";
  return `the VMs need ${need}, the host has ${has} MiB${reserved}${early}`;
}

/** What the site wants of one host. */
type MemoryPlan = Pick<Inputs, "wants" | "renamedVms" | "stoppedVms" | "memoryLimitMiB" | "checks">;

/**
 * A warning if the VMs fit after a run, but not at each moment of it. No order can prevent that:
 * Pulumi removes VMs last, and new members of a cluster start before the others restart.
 */
export function memoryPeakWarning(
  facts: HostFacts,
  plan: MemoryPlan,
  before: readonly VmWants[],
  others: readonly StackReservations[],
): string | undefined {
  const vms = memoryChanges(facts, plan, before);
  const taking = vms
    .filter(({ now, later }) => later > now)
    .map(({ name }) => name)
    .join(", ");
  const freeing = vms
    .filter(({ now, later }) => later < now)
    .map(({ name }) => name)
    .join(", ");
  const peak = sum(vms.map(({ now, later }) => Math.max(now, later)));
  const claimed = sum(others.flatMap((other) => other.vms).map(({ memoryMiB }) => memoryMiB));
  const has =
    plan.checks.memory === "off" ? Infinity : Math.floor(facts.memoryKiB / 1024) - claimed;
  const limit = Math.min(has, plan.memoryLimitMiB ?? Infinity);
  // The check `memory` reports a shortage that remains.
  if (taking === "" || peak <= limit || sum(vms.map(({ later }) => later)) > limit)
    return undefined;
  const source = limit < has ? "its limit in the site is" : "the host has room for";
  return (
    `during this run, its VMs can need ${peak} MiB of memory, but ${source} ${limit} MiB: ` +
    `${taking} can start or grow before the memory of ${freeing} is free. To stay within the ` +
    `limit, run up with only the change of ${freeing} first`
  );
}

/** The MiB that each VM uses before and after the run, in the order of their names. */
function memoryChanges(
  facts: HostFacts,
  { wants, renamedVms, stoppedVms = [] }: MemoryPlan,
  before: readonly VmWants[],
): { name: string; now: number; later: number }[] {
  const newNames = new Map(Object.entries(renamedVms).map(([name, former]) => [former, name]));
  const running = before.filter(({ name }) => !isVmDown(facts.vms.get(name)));
  const now = new Map(running.map((vm) => [newNames.get(vm.name) ?? vm.name, vm.memoryMiB]));
  const started = wants.filter(({ name }) => !stoppedVms.includes(name));
  const later = new Map(started.map((vm) => [vm.name, vm.memoryMiB]));
  return [...new Set([...now.keys(), ...later.keys()])]
    .sort()
    .map((name) => ({ name, now: now.get(name) ?? 0, later: later.get(name) ?? 0 }));
}

/**
 * One line for each local file system that is too small for its images, if a volume of this stack
 * there is new or grows. Other changes need no space, and a removal may free some.
 */
export function findDiskShortages(facts: HostFacts, demand: Demand): string[] {
  const places = new Map(
    demand.own
      .flatMap(({ volumes }) => volumes)
      .map(({ image }) => fileSystemOfPath(facts.fileSystems, image))
      .flatMap((place) => (place === undefined ? [] : [[keyOf(place), place] as const])),
  );
  return [...places.values()].flatMap((place) => diskShortage(facts, demand, place) ?? []);
}

function diskShortage(facts: HostFacts, demand: Demand, place: FileSystemFact): string | undefined {
  if (place.freeKiB === undefined) return undefined;
  const here = ({ volumes }: VmWants): VmWants["volumes"] =>
    volumes.filter(({ image }) => isOn(place, facts, image));
  const needsSpace = ({ image, sizeMiB }: { image: string; sizeMiB: number }): boolean =>
    (facts.images.get(image)?.sizeBytes ?? 0) < sizeMiB * BYTES_PER_MIB;
  if (!demand.own.flatMap(here).some(needsSpace)) return undefined;
  const shares = sharesOf(demand, (vm) => sum(here(vm).map(({ sizeMiB }) => sizeMiB)));
  const vms = [...demand.own, ...demand.others.flatMap((other) => other.vms)];
  // Images are sparse: their allocated space is part of their size, and is not free any more.
  const allocated = new Set(vms.flatMap(here).flatMap(({ image }) => [image, staged(image)]));
  const bytes = sum([...allocated].map((image) => facts.images.get(image)?.allocatedBytes ?? 0));
  const has = Math.floor(place.freeKiB / 1024 + bytes / BYTES_PER_MIB);
  if (!isShort(shares, has)) return undefined;
  return (
    `the volumes need ${total(shares)} MiB on the file system at ${place.mountPoint}` +
    `${breakdown(shares)}, which has room for ${has} MiB`
  );
}

/** Where a move has the unfinished copy of an image. */
const staged = (image: string): string =>
  `${image}.pulumi-microvm-new${image.slice(image.lastIndexOf("/"))}`;

/** A file system can be mounted at several places. Its device identifies it if that is a path. */
function keyOf({ device, mountPoint }: FileSystemFact): string {
  return device.startsWith("/") ? device : mountPoint;
}

function sharesOf({ own, others }: Demand, of: (vm: VmWants) => number): Share[] {
  const perVm = (vms: readonly VmWants[]): Share["perVm"] =>
    vms.map((vm) => [vm.name, of(vm)] as const).filter(([, mib]) => mib > 0);
  return [
    { perVm: perVm(own) },
    ...others.map((one) => ({ holder: tenantText(one), perVm: perVm(one.vms) })),
  ];
}

/** Only a demand of this stack is an error of this stack. */
function isShort(shares: readonly Share[], has: number): boolean {
  return totalOf(shares[0]) > 0 && total(shares) > has;
}

function breakdown(shares: readonly Share[]): string {
  const others = shares.filter((share) => share.holder !== undefined && totalOf(share) > 0);
  if (others.length === 0) return "";
  const parts = others.map((share) => {
    const vms = share.perVm.map(([vm, mib]) => `${vm} ${mib}`).join(", ");
    return `${totalOf(share)} for ${share.holder ?? ""}: ${vms}`;
  });
  return ` (${[`${totalOf(shares[0])} for this stack`, ...parts].join("; ")})`;
}

function totalOf(share: Share | undefined): number {
  return sum((share?.perVm ?? []).map(([, mib]) => mib));
}

const total = (shares: readonly Share[]): number => sum(shares.map(totalOf));

/** The MiB that are left at `path` when all images there are full. Undefined if it is unknown. */
export function unreservedDiskMiB(
  facts: HostFacts,
  vms: readonly VmWants[],
  path: string,
): number | undefined {
  const place = fileSystemOfPath(facts.fileSystems, path);
  if (place?.freeKiB === undefined) return undefined;
  const unwritten = vms
    .flatMap(({ volumes }) => volumes)
    .filter(({ image }) => isOn(place, facts, image))
    .map(
      ({ image, sizeMiB }) =>
        sizeMiB - (facts.images.get(image)?.allocatedBytes ?? 0) / BYTES_PER_MIB,
    );
  return Math.max(0, Math.floor(place.freeKiB / 1024 - sum(unwritten)));
}

function isOn(place: FileSystemFact, { fileSystems }: HostFacts, image: string): boolean {
  const found = fileSystemOfPath(fileSystems, image);
  return found !== undefined && keyOf(found) === keyOf(place);
}
