/**
 * Finds the host that has a VM. During a move, neither the site nor the state can tell: the site is
 * ahead, and a killed run leaves the state behind. So the records on the hosts decide.
 */
import { z } from "zod";
import type { ClosedHostReason, ProviderConfig } from "../../base/configSchema";
import { ProviderError } from "../../base/errors";
import { goneHostRemedy } from "../../base/remedies";
import { stackOwnership } from "../../base/ownership";
import { parseRecord } from "../../base/record";
import { fromJson } from "../../contract/json";
import { HOST_STATE_DIRECTORY } from "../../contract/names";
import type { HostFacts } from "./facts/hostFacts";
import type { HostClient } from "./host";
import type { Call } from "./operation";

const moveRecord = z.object({
  /** Of one attempt. Both hosts have the same. */
  id: z.string(),
  /** The name of the other host. */
  peer: z.string(),
  /** The source has the first two, and the target the others. */
  phase: z.enum(["leaving", "left", "arriving", "arrived"]),
});
export type VmMoveRecord = z.infer<typeof moveRecord>;

export const moveRecordPath = (vm: string): string => `${HOST_STATE_DIRECTORY}/held/${vm}/move`;

export function vmMoveRecord(
  { records }: Pick<HostFacts, "records">,
  vm: string,
): VmMoveRecord | undefined {
  return fromJson(moveRecord, records.get(`moves/${vm}`));
}

export interface VmPlace {
  host: string;
  facts: HostFacts;
  move: VmMoveRecord | undefined;
  /** False: no host has the VM, and this is the one that was asked first. */
  isFound: boolean;
}

/** The part of the pool of hosts that the search uses. */
export interface VmHosts {
  config: ProviderConfig;
  get(host: string): HostClient;
  nameOf(host: string): string;
  closed(host: string): ClosedHostReason | undefined;
}

/** A call without a URN accepts the records of any stack. */
const isOwn = (text: string | undefined, call: Pick<Call, "urn">): boolean =>
  call.urn === "" || stackOwnership(text, call) === "owned";

/** Whether the host has the VM or one of its volumes, apart from retained ones. */
export function hasVmInService(
  { records }: HostFacts,
  vm: string,
  call: Pick<Call, "urn">,
): boolean {
  return [...records].some(
    ([key, text]) =>
      (key === `vms/${vm}` || key.startsWith(`volumes/${vm}.`)) &&
      isOwn(text, call) &&
      parseRecord(text)?.phase !== "retained",
  );
}

/** Looks on `home`, then on the `others`, and then on the hosts that their records name. */
export async function locateVm(
  hosts: VmHosts,
  call: Call,
  vm: string,
  home: string,
  others: readonly (string | undefined)[] = [],
): Promise<VmPlace> {
  const read = async (host: string): Promise<VmPlace> => {
    const facts = await hosts.get(host).read(call);
    const move = isOwn(facts.records.get(`moves/${vm}`), call)
      ? vmMoveRecord(facts, vm)
      : undefined;
    return { host, facts, move, isFound: true };
  };
  const readOther = async (name: string): Promise<VmPlace | undefined> => {
    const host = hosts.nameOf(name);
    if (hosts.closed(host) === "in maintenance") throw maintenanceError(vm, host);
    const isOpen = Object.hasOwn(hosts.config.hosts, host) && hosts.closed(host) === undefined;
    return isOpen ? read(host) : undefined;
  };
  const first = await read(home);
  // A set also visits the names that the loop adds.
  const names = new Set([home, ...others.filter((name) => name !== undefined)]);
  for (const name of names) {
    const place = name === home ? first : await readOther(name);
    if (place === undefined) continue;
    const { move, facts } = place;
    if (move?.phase === "arriving") {
      const source = (await readOther(move.peer))?.move;
      if (source?.phase === "left" && source.id === move.id) return place;
    } else if (move?.phase !== "left" && hasVmInService(facts, vm, call)) return place;
    if (move?.phase === "arriving" || move?.phase === "left") names.add(move.peer);
  }
  return { ...first, isFound: false };
}

const maintenanceError = (vm: string, host: string): ProviderError =>
  new ProviderError(
    "maintenance",
    `${vm} may be on ${host}, which is in maintenance`,
    `A move needs both hosts. Remove maintenance: true, and run up when ${host} is back.\n  ` +
      goneHostRemedy(host),
  );

/** The host through which a member of the cluster is reached. Reads nothing unless it moves. */
export async function hostOfMember(
  hosts: VmHosts,
  call: Call,
  { name, host }: { name: string; host: string },
): Promise<string> {
  const member = hosts.config.cluster?.members[name];
  if (member?.movedFrom === undefined) return host;
  return (await locateVm(hosts, call, name, host, [member.movedFrom, member.host])).host;
}
