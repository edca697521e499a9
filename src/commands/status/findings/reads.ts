/** A read that has failed is a fault, because it may hide one. Each cause is said once. Pure. */
import type { ClosedHostReason } from "../../../base/configSchema";
import { knownRows, listUnreadParts } from "../../../base/reading";
import type { FailedRead } from "../../../base/reading";
import { getOrCreate } from "../../../contract/collections";
import { shortList } from "../../../contract/plural";
import { asFault, asNote } from "./finding";
import type { StackFinding } from "./finding";
import type { ObservedStack } from "./observedStack";
import { traceHostOutage } from "./outage";
import type { HostOutage } from "./outage";

const MAX_PARTS = 4;
const REPEAT = "Correct that, and repeat this command.";
const IN_MAINTENANCE: ClosedHostReason = "in maintenance";

export function findFailedReads(stack: ObservedStack): StackFinding[] {
  const outage = traceHostOutage(stack);
  const failures = [
    ...listUnreadRows(stack, outage),
    ...listUnreadBackups(stack, outage),
    ...listUnreadParts(stack).filter(({ skipped }) => !(skipped && outage.hidesCluster)),
  ].filter(({ reason, vm }) => !outage.explains(reason) && !isKnownToBeDown(stack, outage, vm));

  const byReason = new Map<string, FailedRead[]>();
  for (const one of failures) getOrCreate(byReason, one.reason, () => []).push(one);
  return [...byReason].map(([reason, same]) => {
    const parts = [...new Set(same.map(({ part }) => part))];
    const what = `Not read: ${shortList(MAX_PARTS, parts)}\n${reason}`;
    // The site has asked for it, or the members have the fault.
    if (same.every(({ skipped }) => skipped)) return asNote("read", "the apps", what);
    return asFault("read", parts[0] ?? "", what, same[0]?.remedy ?? REPEAT);
  });
}

/** Whether another fault says why this VM does not answer. */
export function isKnownToBeDown({ vms }: ObservedStack, outage: HostOutage, vm = ""): boolean {
  const { running, condition } = knownRows(vms).find(({ name }) => name === vm) ?? {};
  const isStopped = running === false && condition === "drifted";
  return outage.vms.includes(vm) || isStopped || condition === "gone";
}

/** The resources whose read has failed, unless their host or their cluster is out of reach. */
function listUnreadRows({ vms, members, others }: ObservedStack, outage: HostOutage): FailedRead[] {
  const rows = [
    ...knownRows(vms).map((one) => ({ ...one, part: one.name })),
    ...knownRows(members).map((one) => ({ ...one, part: one.name, hypervisor: "" })),
    ...others.map((one) => ({ ...one, part: one.subject })),
  ];
  return rows
    .filter(({ condition }) => condition === "unread")
    .filter(({ hypervisor }) =>
      hypervisor === "" ? !outage.hidesCluster : !outage.hosts.includes(hypervisor),
    );
}

const listUnreadBackups = ({ clusterBackups }: ObservedStack, outage: HostOutage): FailedRead[] =>
  Object.entries(clusterBackups?.unread ?? {})
    .filter(([host, reason]) => reason !== IN_MAINTENANCE && !outage.hosts.includes(host))
    .map(([host, reason]) => ({ part: `the backups on ${host}`, reason }));
