/** Proposes VMs that fit the hosts. Pure. */
import { formatSize } from "../../site/parse/units";
import { CliError, EXIT } from "../errors";
import type { Facts } from "./facts";
import type { Host } from "./hosts";
import { firstFree } from "./lan";
import { natAddress } from "./nat";

export type Kind = "controller" | "worker" | "vm";

export interface Size {
  vcpu: number;
  memoryMiB: number;
  diskMiB: number;
}

export interface Vm extends Size {
  kind: Kind;
  host: Host;
}

export interface Proposal {
  hosts: readonly Host[];
  vms: (Vm & { name: string; ip: string })[];
  virtualIp: string | undefined;
}

const GIB = 1024;
const PREFIX = { controller: "kc", worker: "kw", vm: "vm" };

/** k0s documents 1 GB for a controller and 0.5 GB for a worker. Cilium and NixOS need the rest. */
const SIZES: Record<Kind, { least: Size; most: Size }> = {
  controller: { least: size(2, 1, 4), most: size(2, 4, 20) },
  worker: { least: size(1, 1.5, 8), most: size(4, 16, 100) },
  vm: { least: size(1, 0.5, 1), most: size(2, 4, 20) },
};

function size(vcpu: number, memoryGiB: number, diskGiB: number): Size {
  return { vcpu, memoryMiB: memoryGiB * GIB, diskMiB: diskGiB * GIB };
}

/**
 * What the VMs may use. The host keeps the memory that it uses now and some more, and at least a
 * quarter. It keeps a fifth of the free disk, and at least 5 GiB for the systems of the VMs.
 */
export function roomOf({ processors, memoryMiB, availableMiB, volumes }: Facts): Size {
  const free = volumes?.freeMiB ?? 0;
  return {
    vcpu: processors,
    memoryMiB: roundDown(Math.min(memoryMiB * 0.75, availableMiB - GIB / 2), GIB / 2),
    diskMiB: roundDown(Math.min(free * 0.8, free - 5 * GIB), GIB),
  };
}

/** To whole GiB. Small amounts of memory have halves. */
function roundDown(mib: number, smallStep: number): number {
  const step = mib < 4 * GIB ? smallStep : GIB;
  return Math.max(0, Math.floor(mib / step) * step);
}

const fits = (kind: Kind, room: Size): boolean =>
  SIZES[kind].least.memoryMiB <= room.memoryMiB && SIZES[kind].least.diskMiB <= room.diskMiB;

/** A VM that takes this share of the room, within the limits of its kind. */
function vmIn(host: Host, kind: Kind, room: Size, share = 1): Vm {
  const { least, most } = SIZES[kind];
  const part = (key: "memoryMiB" | "diskMiB", step: number): number =>
    Math.max(least[key], Math.min(most[key], roundDown(room[key] * share, step)));
  const memoryMiB = part("memoryMiB", GIB / 2);
  return {
    ...{ kind, host },
    vcpu: Math.min(most.vcpu, room.vcpu),
    // QEMU hangs with exactly 2 GiB.
    memoryMiB: memoryMiB === 2 * GIB ? memoryMiB - 128 : memoryMiB,
    diskMiB: part("diskMiB", GIB),
  };
}

/** Three controllers if three hosts have room for one, else one. A worker wherever one fits. */
export function cluster(all: readonly Host[]): Vm[] | undefined {
  // Members must reach each other, and a nat network ends at its host.
  const inLan = all.filter(({ uplink }) => uplink.nat === undefined);
  const hosts = inLan.length > 0 ? inLan : all.slice(0, 1);
  const others = all.filter((host) => !hosts.includes(host));
  return members(hosts)?.concat(others.flatMap((host) => oneOn(host, "vm")));
}

function members(hosts: readonly Host[]): Vm[] | undefined {
  const able = hosts
    .filter(({ facts }) => fits("controller", roomOf(facts)))
    .map((host) => ({ host, vms: controllerOn(host) }));
  // A controller goes first where it does not displace a worker.
  const cost = ({ host, vms }: (typeof able)[number]): number =>
    oneOn(host, "worker").length + 1 - vms.length;
  able.sort((a, b) => cost(a) - cost(b));
  return [3, 1]
    .filter((count) => count <= able.length)
    .map((count) =>
      hosts.flatMap(
        (host) =>
          able.slice(0, count).find((one) => one.host === host)?.vms ?? oneOn(host, "worker"),
      ),
    )
    .find((vms) => vms.some(({ kind }) => kind === "worker"));
}

/** A controller, and a worker if one fits beside it. */
function controllerOn(host: Host): Vm[] {
  const room = roomOf(host.facts);
  const controller = vmIn(host, "controller", room, 1 / 3);
  const rest = {
    vcpu: room.vcpu,
    memoryMiB: room.memoryMiB - controller.memoryMiB,
    diskMiB: room.diskMiB - controller.diskMiB,
  };
  if (!fits("worker", rest)) return [vmIn(host, "controller", room)];
  return [controller, vmIn(host, "worker", rest)];
}

function oneOn(host: Host, kind: Kind): Vm[] {
  const room = roomOf(host.facts);
  return fits(kind, room) ? [vmIn(host, kind, room)] : [];
}

/** One VM on each host that has room for it. */
export function oneEach(hosts: readonly Host[], kind: Kind): Vm[] {
  const vms = hosts.flatMap((host) => oneOn(host, kind));
  if (vms.length === 0) throw tooSmall(hosts, kind);
  return vms;
}

export function tooSmall(hosts: readonly Host[], ...kinds: Kind[]): CliError {
  const amounts = ({ memoryMiB, diskMiB }: Size): string =>
    `${memoryMiB} MiB of memory and ${diskMiB / GIB} GiB of disk`;
  const needs = kinds.map(
    (kind) => `a ${kind === "vm" ? "VM" : kind} needs ${amounts(SIZES[kind].least)}`,
  );
  const has = hosts.map(({ name, facts }) => `${name} can spare ${amounts(roomOf(facts))}`);
  const other = kinds.length > 1 ? ", or pass --no-cluster" : "";
  return new CliError(
    `the hosts are too small: ${needs.join(", ")}; ${has.join(", ")}`,
    EXIT.usage,
    `Free some memory or disk space, or use a larger host${other}.`,
  );
}

const needsVirtualIp = (vms: readonly Vm[]): boolean =>
  vms.filter(({ kind }) => kind === "controller").length > 1;

export const addressesNeeded = (vms: readonly Vm[]): number =>
  vms.filter(({ host }) => host.uplink.nat === undefined).length + Number(needsVirtualIp(vms));

/** Names the VMs, and gives them the free addresses. `taken`: the names that the site has. */
export function propose(
  hosts: readonly Host[],
  vms: readonly Vm[],
  free: readonly string[],
  taken: readonly string[],
): Proposal {
  const names = [...taken, ...hosts.flatMap(({ name, facts }) => [name, ...facts.vmNames])];
  const addresses = [...free];
  const virtualIp = needsVirtualIp(vms) ? addresses.shift() : undefined;
  const named = [...vms]
    .sort((a, b) => a.kind.localeCompare(b.kind))
    .map((vm, index, all) => {
      const name = firstFree(names, (number) => `${PREFIX[vm.kind]}${number}`);
      names.push(name);
      const { nat } = vm.host.uplink;
      const before = all.slice(0, index).filter(({ host }) => host === vm.host).length;
      return { ...vm, name, ip: nat ? natAddress(nat, before) : (addresses.shift() ?? "") };
    });
  return { hosts, vms: named, virtualIp };
}

export const describeSize = ({ vcpu, memoryMiB, diskMiB }: Size): string =>
  `${vcpu} vCPU, ${formatSize(memoryMiB)} memory, ${formatSize(diskMiB)} disk`;
