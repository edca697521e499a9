/**
 * Checks the way from a Service of the type LoadBalancer to its clients: a pool has free addresses,
 * the Service gets one, and a node announces it. Pure.
 */
import type { ValueFault } from "../../releases/fault";
import type { FitSubject } from "../facts";
import { ipAnnouncementFaults } from "./announcement";
import { ipAssignmentFaults } from "./assignment";
import type { IpInventory, ServiceFault } from "./inventory";
import { metalLbFaults, ipPoolFaults, ipPoolRangeFaults } from "./pools";

/**
 * Runs the checks of pools, Services and announcements. It leaves out what only follows from
 * another fault, also from one of `known`: the faults of single values, with their own warnings.
 */
export function serviceFaults(
  inventory: IpInventory,
  known: ReadonlyMap<FitSubject, readonly ValueFault[]>,
): ServiceFault[] {
  const isSound = (subject: FitSubject | undefined): boolean =>
    subject === undefined || (known.get(subject) ?? []).length === 0;
  const soundPools = inventory.pools.filter(({ subject }) => isSound(subject));
  const ofBlocks = ipPoolFaults(soundPools, inventory);
  const hasWrongBlocks = ofBlocks.length > 0 || soundPools.length < inventory.pools.length;
  const ofPools = hasWrongBlocks
    ? ofBlocks
    : [...ipPoolRangeFaults(inventory), ...metalLbFaults(inventory)].slice(0, 1);
  // The addresses of a faulty pool will change, and with them what the Services get.
  const ofServices = hasWrongBlocks || ofPools.length > 0 ? [] : ipAssignmentFaults(inventory);
  const ofNodes = ipAnnouncementFaults({ ...inventory, pools: soundPools });
  const isNew = ({ subject, path }: ServiceFault): boolean =>
    (subject && known.get(subject))?.every(
      (other) => !path.every((key, index) => other.path[index] === key),
    ) ?? true;
  return [...ofPools, ...ofServices, ...ofNodes].filter(isNew);
}
