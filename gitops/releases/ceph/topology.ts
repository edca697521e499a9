/**
 * How Rook reads the failure domains of a node from its labels:
 * pkg/operator/ceph/cluster/osd/topology/topology.go. Pure.
 */
import { nodeLabels } from "../../../site/vm/nodeLabels";
import { SPEC } from "../cephDisks";
import type { DiskOwner } from "../cephDisks";
import type { Misfit } from "../fault";

/** The largest first. */
export const LEVELS = [
  "region",
  "zone",
  "datacenter",
  "room",
  "pod",
  "pdu",
  "row",
  "rack",
  "chassis",
];

export const labelOf = (level: string): string =>
  `topology.${["zone", "region"].includes(level) ? "kubernetes" : "rook"}.io/${level}`;

/** Empty: the node is in none. An imported node may have a label that the site does not state. */
export function placeOf(vm: DiskOwner, domain: string): string {
  if (!LEVELS.includes(domain)) return vm.hostName;
  const place = nodeLabels(vm)[labelOf(domain)];
  if (place === undefined) return vm.import ? vm.hostName : "";
  // Rook drops a label that repeats the host name.
  return place === vm.hostName ? "" : place;
}

/** Only warnings, because a setting of the operator skips this check. */
export function labelMisfits(workers: readonly DiskOwner[]): Misfit[] {
  const places = workers.flatMap((vm) =>
    LEVELS.flatMap((level) => {
      const name = nodeLabels(vm)[labelOf(level)];
      return name === undefined ? [] : [{ level, name }];
    }).map((place, index, own) => ({ ...place, parent: own[index - 1]?.name })),
  );
  return [...new Set(places.map(({ name }) => name))].flatMap((name) => {
    const same = places.filter((one) => one.name === name);
    const levels = [...new Set(same.map(({ level }) => level))];
    const parents = [...new Set(same.flatMap(({ parent }) => parent ?? []))];
    if (levels.length < 2 && parents.length < 2) return [];
    const conflict =
      levels.length > 1 ? `a ${levels.join(" and a ")}` : `in ${parents.join(" and in ")}`;
    const what = `by the labels of the VMs, ${name} is ${conflict}, so a new Ceph gets no OSD`;
    const remedy = "give each of these places its own name";
    return [{ path: [SPEC, "storage"], what, remedy, isFatal: false }];
  });
}
