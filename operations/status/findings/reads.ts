/** A read that has failed is a fault, because it may hide one. Each cause is said once. Pure. */
import type { FailedRead } from "../../../base/partialReads";
import { getOrCreate } from "../../../contract/collections";
import { shortList } from "../../../contract/plural";
import { knownRows } from "../../stack/stack";
import { asFault, asNote } from "./finding";
import type { StackFinding } from "./finding";
import type { ObservedStack } from "./observedStack";
import { traceHostOutage } from "./outage";

const MAX_PARTS = 4;
const APPS = "the apps and their claims";
const REPEAT = "Correct that, and repeat this command.";

type Failure = FailedRead & { remedy?: string | undefined };

export function findFailedReads(stack: ObservedStack): StackFinding[] {
  const outage = traceHostOutage(stack);
  const stopped = knownRows(stack.vms).filter(
    (one) => one.running === false && one.condition === "drifted",
  );
  const down = [...outage.vms, ...stopped.map(({ name }) => name)];
  const failures = [
    ...listFailuresOnHosts(stack, outage.hosts),
    ...(outage.hidesCluster ? [] : listFailuresInCluster(stack)),
    ...stack.failedReads,
  ].filter(({ reason, vm = "" }) => !outage.explains(reason) && !down.includes(vm));

  const byReason = new Map<string, Failure[]>();
  for (const one of failures) getOrCreate(byReason, one.reason, () => []).push(one);
  const found = [...byReason].map(([reason, same]) => {
    const parts = [...new Set(same.map(({ part }) => part))];
    const what = `Not read: ${shortList(MAX_PARTS, parts)}\n${reason}`;
    return asFault("read", parts[0] ?? "", what, same[0]?.remedy ?? REPEAT);
  });
  if (stack.apps?.isSkipped !== true || outage.hidesCluster) return found;
  return [...found, asNote("read", "the apps", `Not read: ${APPS}\n${stack.apps.unread ?? ""}`)];
}

const isUnread = ({ condition }: { condition: string }): boolean => condition === "unread";

function listFailuresOnHosts(stack: ObservedStack, dead: readonly string[]): Failure[] {
  const { vms, others, hypervisors, clusterBackups } = stack;
  const ofResources = [
    ...knownRows(vms).map((one) => ({ ...one, part: one.name })),
    ...others.filter((one) => one.hypervisor !== "").map((one) => ({ ...one, part: one.resource })),
  ].filter((one) => isUnread(one) && !dead.includes(one.hypervisor));
  const ofBackups = knownRows(hypervisors).flatMap(({ name, state }) => {
    const reason = clusterBackups?.unread[name];
    return reason === undefined || state !== "ok" ? [] : { part: `the backups on ${name}`, reason };
  });
  return [...ofResources, ...ofBackups];
}

function listFailuresInCluster(stack: ObservedStack): Failure[] {
  const { members, others, servicesUnread, volumes, apps } = stack;
  const ifFailed = (part: string, reason: string | undefined): Failure[] =>
    reason === undefined ? [] : [{ part, reason }];
  return [
    ...knownRows(members)
      .filter(isUnread)
      .map((one) => ({ ...one, part: one.name })),
    ...others
      .filter((one) => isUnread(one) && one.hypervisor === "")
      .map((one) => ({ ...one, part: one.resource })),
    ...ifFailed("the Services", servicesUnread),
    ...ifFailed("the retained volumes", volumes?.unread),
    ...(apps?.isSkipped ? [] : (apps?.failedReads ?? ifFailed(APPS, apps?.unread))),
  ];
}
