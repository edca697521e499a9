/** Proposes VMs that fit the hosts. Pure. */
import { sum } from "../../../contract/collections";
import { MIB_PER_GIB, formatSize } from "../../../contract/sizes";
import type { AddressSpread } from "../../../site/traits";
import { CliError, EXIT } from "../../terminal/errors";
import { recipeOn } from "./recipe";
import { addressInEachStack } from "./spread";
import type { Survey } from "./facts";
import type { NewHost } from "./hosts";
import { nextFreeName } from "./lan";
import { freeBehind } from "./nat";
import { isUsedByOtherStacks, notShared } from "./otherStacks";
import type { StorageKind } from "./request";

export type ProposedRole = "controller" | "worker" | "vm";

export interface VmSize {
  vcpu: number;
  memoryMiB: number;
  diskMiB: number;
}

export interface Vm extends VmSize {
  kind: ProposedRole;
  host: NewHost;
}

export interface Proposal {
  hosts: readonly NewHost[];
  vms: (Vm & { name: string; ip: string })[];
  virtualIp: string | undefined;
  spread?: AddressSpread | undefined;
  /** The range of `cluster.loadBalancer`. Empty: the LAN has no room. Absent: none is wanted. */
  services?: readonly string[];
}

const PREFIX = { controller: "kc", worker: "kw", vm: "vm" };

/**
 * What a worker needs for the add-ons of `--gitops`, an app and an upgrade:
 * docs/getting-started.md#sizes. Room for a second stack is not taken from it.
 */
export const ADD_ON_WORKER_MIB = 3 * MIB_PER_GIB;
/** What a worker needs for Ceph. Room for a second stack is not taken from it. */
export const CEPH_WORKER_MIB = 6 * MIB_PER_GIB;
/** What a controller needs with the add-ons. Each one gets this much if its host has it. */
const ADD_ON_CONTROLLER_MIB = 1.5 * MIB_PER_GIB;
/** What a controller needs with Ceph, because the API server grows with the CRDs of Rook. */
export const CEPH_CONTROLLER_MIB = 1920;
/** On fewer hosts, the loss of one can take the quorum of the monitors. */
export const CEPH_SAFE_HOSTS = 3;
/** The least that a first stack leaves for the controller and the worker of a second one. */
const SECOND_STACK_MIB = 3 * MIB_PER_GIB;

/**
 * The least memory is for a cluster without add-ons, where a worker with one pod uses 346 MiB.
 * Volumes start small, because they can grow and never shrink.
 */
const SIZES: Record<ProposedRole, { least: VmSize; most: VmSize }> = {
  controller: { least: size(2, 1, 4), most: size(2, 4, 8) },
  worker: { least: size(1, 1.5, 8), most: size(4, 16, 20) },
  vm: { least: size(1, 0.5, 1), most: size(2, 4, 10) },
};

function size(vcpu: number, memoryGiB: number, diskGiB: number): VmSize {
  return { vcpu, memoryMiB: memoryGiB * MIB_PER_GIB, diskMiB: diskGiB * MIB_PER_GIB };
}

/**
 * What the VMs may use. The host keeps the memory that it uses now and some more, and at least a
 * quarter. It keeps a fifth of the free disk, and at least 5 GiB for the systems of the VMs.
 * The tenancies of other stacks count in full. `ownImages`: their present space counts as room.
 */
export function roomOf(facts: Survey, ownImages: readonly string[] = []): VmSize {
  const { processors, memoryMiB, availableMiB, volumes, tenancies, residentMiB, allocatedMiB } =
    facts;
  const resident = [...tenancies.memoryMiB].map(([vm, mib]) =>
    Math.min(mib, residentMiB.get(vm) ?? 0),
  );
  const memory = Math.min(memoryMiB * 0.75, availableMiB + sum(resident) - MIB_PER_GIB / 2);
  const images = [...tenancies.diskMiB.keys(), ...ownImages];
  const free = (volumes?.freeMiB ?? 0) + sum(images.map((image) => allocatedMiB.get(image) ?? 0));
  const disk = Math.min(free * 0.8, free - 5 * MIB_PER_GIB);
  return {
    vcpu: processors,
    memoryMiB: roundDown(memory - sum(tenancies.memoryMiB.values()), MIB_PER_GIB / 2),
    diskMiB: roundDown(disk - sum(tenancies.diskMiB.values()), MIB_PER_GIB),
  };
}

/** The room of one stack of the site. */
function shareOf(host: NewHost): VmSize {
  const { vcpu, memoryMiB, diskMiB } = roomOf(host.facts);
  const { stackCount } = recipeOn(host);
  return {
    vcpu,
    memoryMiB: roundDown(memoryMiB / stackCount, MIB_PER_GIB / 2),
    diskMiB: roundDown(diskMiB / stackCount, MIB_PER_GIB),
  };
}

/** The memory that a first stack leaves for a second one, and a later one for all to grow. */
function spareMiB(host: NewHost): number {
  const { memoryMiB } = roomOf(host.facts);
  if (isUsedByOtherStacks(host)) return memoryMiB / 2 / recipeOn(host).stackCount;
  if (memoryMiB < 2 * SECOND_STACK_MIB) return 0;
  return Math.max(SECOND_STACK_MIB, memoryMiB / 3) / recipeOn(host).stackCount;
}

/** To whole GiB. Small amounts of memory have halves. */
function roundDown(mib: number, smallStep: number): number {
  const step = mib < 4 * MIB_PER_GIB ? smallStep : MIB_PER_GIB;
  return Math.max(0, Math.floor(mib / step) * step);
}

const fits = (kind: ProposedRole, room: VmSize): boolean =>
  SIZES[kind].least.memoryMiB <= room.memoryMiB && SIZES[kind].least.diskMiB <= room.diskMiB;

/**
 * A VM that takes this share of the room, within the limits of its kind. `allowsCeph`: a worker
 * gets enough for Ceph if the room has it.
 */
function vmIn(host: NewHost, kind: ProposedRole, room: VmSize, allowsCeph: boolean, share = 1): Vm {
  const { least, most } = SIZES[kind];
  const within = (key: "memoryMiB" | "diskMiB", mib: number, step: number): number =>
    Math.max(least[key], Math.min(most[key], roundDown(mib, step)));
  const isForCeph = allowsCeph && kind === "worker" && room.memoryMiB >= CEPH_WORKER_MIB;
  const forAddOns = kind === "worker" ? Math.min(ADD_ON_WORKER_MIB, room.memoryMiB) : 0;
  const needed = isForCeph ? CEPH_WORKER_MIB : forAddOns;
  const wanted = Math.max(needed, (room.memoryMiB - spareMiB(host)) * share);
  return {
    kind,
    host,
    vcpu: Math.min(most.vcpu, room.vcpu),
    memoryMiB: within("memoryMiB", wanted, MIB_PER_GIB / 2),
    // Only a worker needs much from the start, for the images of its containers.
    diskMiB: within("diskMiB", room.diskMiB * (kind === "worker" ? share : share / 2), MIB_PER_GIB),
  };
}

/** Three controllers if three hosts have room for one, else one. A worker wherever one fits. */
export function cluster(all: readonly NewHost[], storage?: StorageKind): Vm[] | undefined {
  // Members must reach each other, and a nat network ends at its host.
  const inLan = all.filter(({ uplink }) => uplink.nat === undefined);
  const hosts = inLan.length > 0 ? inLan : all.slice(0, 1);
  const others = all.filter((host) => !hosts.includes(host));
  const large = members(hosts, true);
  const replicas = large?.filter((vm) => isLargeWorker(vm) && leavesRoom(vm.host)).length ?? 0;
  const hasCeph = storage === undefined ? replicas >= CEPH_SAFE_HOSTS : storage === "ceph";
  return (hasCeph ? large : members(hosts, false))?.concat(
    others.flatMap((host) => oneOn(host, "vm")),
  );
}

const isLargeWorker = ({ kind, memoryMiB }: Vm): boolean =>
  kind === "worker" && memoryMiB >= CEPH_WORKER_MIB;

/** Whether Ceph on this host would leave other stacks their room to grow. */
const leavesRoom = (host: NewHost): boolean =>
  !isUsedByOtherStacks(host) || shareOf(host).memoryMiB - spareMiB(host) >= CEPH_WORKER_MIB;

/** Beside a worker that can be large, no controller is too small for the add-ons, or for Ceph. */
function members(hosts: readonly NewHost[], allowsCeph: boolean): Vm[] | undefined {
  const vms = membersWith(hosts, SIZES.controller.least.memoryMiB, true);
  if (vms?.some(isLargeWorker) !== true) return vms;
  return membersWith(hosts, allowsCeph ? CEPH_CONTROLLER_MIB : ADD_ON_CONTROLLER_MIB, allowsCeph);
}

/** The controllers and the workers. `leastMiB`: the least memory of a controller. */
function membersWith(
  hosts: readonly NewHost[],
  leastMiB: number,
  allowsCeph: boolean,
): Vm[] | undefined {
  const able = hosts
    .filter((host) => fits("controller", shareOf(host)) && shareOf(host).memoryMiB >= leastMiB)
    .map((host) => ({ host, vms: roomyControllerOn(host, leastMiB, allowsCeph) }));
  // A controller goes first where it does not displace a worker, and then where it has room.
  const cost = ({ host, vms }: (typeof able)[number]): number =>
    oneOn(host, "worker").length + 1 - vms.length;
  const tight = ({ vms }: (typeof able)[number]): number => vms.filter(isTightController).length;
  able.sort((a, b) => cost(a) - cost(b) || tight(a) - tight(b));
  return recipeOn(hosts[0])
    .controllerCounts.filter((count) => count <= able.length)
    .map((count) =>
      hosts.flatMap(
        (host) =>
          able.slice(0, count).find((one) => one.host === host)?.vms ??
          oneOn(host, "worker", allowsCeph),
      ),
    )
    .find((vms) => vms.some(({ kind }) => kind === "worker"));
}

const isTightController = ({ kind, memoryMiB }: Vm): boolean =>
  kind === "controller" && memoryMiB < ADD_ON_CONTROLLER_MIB;

/** Gives the controller room for add-ons, unless the host lacks it or would lose its worker. */
function roomyControllerOn(host: NewHost, leastMiB: number, allowsCeph: boolean): Vm[] {
  const tight = controllerOn(host, leastMiB, allowsCeph);
  const roomy = controllerOn(host, Math.max(leastMiB, ADD_ON_CONTROLLER_MIB), allowsCeph);
  const hasRoom = shareOf(host).memoryMiB >= ADD_ON_CONTROLLER_MIB;
  return hasRoom && roomy.length === tight.length ? roomy : tight;
}

/** A controller, and a worker if one fits beside it. */
function controllerOn(host: NewHost, leastMiB: number, allowsCeph: boolean): Vm[] {
  const room = shareOf(host);
  const controllerWith = (share: number): Vm => {
    const vm = vmIn(host, "controller", room, allowsCeph, share);
    return { ...vm, memoryMiB: Math.max(leastMiB, vm.memoryMiB) };
  };
  const controller = controllerWith(1 / 3);
  const rest = {
    vcpu: room.vcpu,
    memoryMiB: room.memoryMiB - controller.memoryMiB,
    diskMiB: room.diskMiB - controller.diskMiB,
  };
  if (!fits("worker", rest)) return [controllerWith(1)];
  return [controller, vmIn(host, "worker", rest, allowsCeph)];
}

function oneOn(host: NewHost, kind: ProposedRole, allowsCeph = true): Vm[] {
  const room = shareOf(host);
  return fits(kind, room) ? [vmIn(host, kind, room, allowsCeph)] : [];
}

export function oneEach(hosts: readonly NewHost[], kind: ProposedRole): Vm[] {
  const vms = hosts.flatMap((host) => oneOn(host, kind));
  if (vms.length === 0) throw tooSmall(hosts, kind);
  return vms;
}

/** The error for hosts without room for VMs of these kinds. */
export function tooSmall(hosts: readonly NewHost[], ...kinds: ProposedRole[]): CliError {
  const amounts = ({ memoryMiB, diskMiB }: VmSize): string =>
    `${memoryMiB} MiB of memory and ${diskMiB / MIB_PER_GIB} GiB of disk`;
  const needs = kinds.map(
    (kind) => `a ${kind === "vm" ? "VM" : kind} needs ${amounts(SIZES[kind].least)}`,
  );
  const has = hosts.map(({ name, facts }) =>
    [`${name} can spare ${amounts(roomOf(facts))}`, ...facts.tenancies.stacks].join(" beside "),
  );
  const hasRoomForVm = hosts.some((host) => fits("vm", shareOf(host)));
  const { texts } = recipeOn(hosts[0]);
  const each = texts?.inEachStack ?? "";
  const other = kinds.length > 1 && hasRoomForVm ? ", or pass --no-cluster" : "";
  const remedies = [
    `Free some memory or disk space, or use a larger host${other}.`,
    texts?.fewerStacks,
    hosts.some(isUsedByOtherStacks) &&
      "To free memory of another stack, lower `memory` of its VMs, and run up there.",
    notShared(hosts)?.remedy,
  ];
  return new CliError(
    `the hosts are too small: ${needs.join(", ")}${each}; ${has.join(", ")}`,
    EXIT.usage,
    remedies.filter(Boolean).join(" "),
  );
}

const needsVirtualIp = (vms: readonly Vm[]): boolean =>
  vms.filter(({ kind }) => kind === "controller").length > 1;

export const lanAddressesNeeded = (vms: readonly Vm[]): number =>
  vms.filter(({ host }) => host.uplink.nat === undefined).length + Number(needsVirtualIp(vms));

/** Names the VMs, and gives them the free addresses. `taken`: the names that the site has. */
export function buildSiteProposal(
  hosts: readonly NewHost[],
  vms: readonly Vm[],
  free: readonly string[],
  taken: readonly string[],
  spread?: AddressSpread,
): Proposal {
  const names = [
    ...taken,
    ...hosts.flatMap(({ name, facts }) => [name, ...facts.vmNames, ...facts.tenancies.names]),
  ];
  const used = hosts.flatMap(({ facts }) => [...facts.vmAddresses, ...facts.tenancies.addresses]);
  const addresses = [...free];
  const virtualIp = needsVirtualIp(vms) ? addresses.shift() : undefined;
  const named = [...vms]
    .sort((a, b) => a.kind.localeCompare(b.kind))
    .map((vm) => {
      const name = nextFreeName(names, (number) => `${PREFIX[vm.kind]}${number}`);
      names.push(name);
      const { nat } = vm.host.uplink;
      const ip = nat ? freeBehind(nat, used, spread) : (addresses.shift() ?? "");
      if (nat) used.push(...addressInEachStack(ip, spread));
      return { ...vm, name, ip };
    });
  return { hosts, vms: named, virtualIp, spread };
}

export const describeVmSize = ({ vcpu, memoryMiB, diskMiB }: VmSize): string =>
  `${vcpu} vCPU, ${formatSize(memoryMiB)} memory, ${formatSize(diskMiB)} disk`;
