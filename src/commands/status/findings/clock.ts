/** Finds a wrong clock of this machine, which would make hosts and backups look wrong. Pure. */
import { list } from "../../../contract/plural";
import { asFault } from "./finding";
import type { StackFinding } from "./finding";
import type { ObservedStack } from "./observedStack";

type OtherResource = ObservedStack["others"][number];

const CLOCK_CHECK = "verdicts.clock";

/** The time by the clocks of the site, which have written the times of its backups. */
export const siteTime = ({ clockOffsetMs = 0 }: ObservedStack, ownTime: number): number =>
  ownTime + clockOffsetMs;

/** The drifted properties of a resource, without the one that `findWrongClock` reports. */
export const driftBesidesClock = (
  { clockOffsetMs }: ObservedStack,
  { drifted }: OtherResource,
): string[] => drifted.filter((path) => clockOffsetMs === undefined || path !== CLOCK_CHECK);

/** No finding if the site does not require the check of the clocks. */
export function findWrongClock({ clockOffsetMs, others }: ObservedStack): StackFinding[] {
  const hosts = others
    .filter(({ drifted }) => drifted.includes(CLOCK_CHECK))
    .map(({ hypervisor }) => hypervisor);
  if (clockOffsetMs === undefined || hosts.length === 0) return [];
  const direction = clockOffsetMs < 0 ? "ahead of" : "behind";
  const seconds = Math.round(Math.abs(clockOffsetMs) / 1000);
  return [
    asFault(
      "host",
      "the clock of this machine",
      `The clock of this machine is ${seconds} s ${direction} that of ${list(hosts)}.`,
      "Synchronize the clock of this machine.",
      "If it is right, set networking.timeServers of the hosts to servers that they can reach.",
    ),
  ];
}
