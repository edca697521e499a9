/**
 * Finds the old VMs of a host that was given up and has come back. After a recovery, they have the
 * names, the addresses and the CA of VMs on other hosts, so an old controller could take the
 * cluster back.
 */
import { ProviderError } from "../base/errors";
import { LAST_WRITES_REMEDY } from "../base/remedies";
import { within } from "../base/wait";
import type { HostFacts } from "../clients/host/facts/hostFacts";
import { isVmDown } from "../clients/host/facts/vmFacts";
import { hasVmInService, vmMoveRecord } from "../clients/host/vmPlace";
import { ownCommand } from "../contract/commands";
import type { FaultAndRemedy } from "../contract/faults";
import { isController } from "../contract/names";
import { list } from "../contract/plural";
import { nameField } from "../contract/resources/fields";
import type { ReadContext } from "./connections";
import { ownVms } from "./stackRecords";

/** Each `status` waits this long for a forgotten host that drops packets. */
const LOOK_SECONDS = 8;

/** Whether the VM runs, or starts with its host. The record of a move keeps it from starting. */
export function isVmLive(facts: HostFacts, name: string): boolean {
  const vm = facts.vms.get(name);
  return !isVmDown(vm) || (vm?.autostart === true && vmMoveRecord(facts, name) === undefined);
}

/** The fault of old VMs that are live, with the command that keeps them off. */
export function describeOldVms(host: string, found: readonly string[]): FaultAndRemedy | undefined {
  // The host supplies the names, and the user pastes them into a shell.
  const vms = found.filter((vm) => nameField.safeParse(vm).success);
  if (vms.length === 0) return undefined;
  return {
    what: `${host} is back, and runs or will start the old ${list(vms)}`,
    remedy:
      "Keep these VMs off. Their data stays:\n  " +
      `${ownCommand(`keep-off ${host} ${vms.join(" ")}`)}\n${LAST_WRITES_REMEDY}`,
  };
}

/**
 * Takes one look at a host with `forget: true`. Undefined if it is harmless, or does not let us in,
 * as expected. `elsewhere`: the VMs that the state has on other hosts.
 */
export async function lookAtForgottenHost(
  context: ReadContext,
  host: string,
  elsewhere: readonly string[],
): Promise<FaultAndRemedy | undefined> {
  const { pool, urn } = context;
  const facts = await pool
    .get(host)
    .read(within(context, LOOK_SECONDS))
    .catch(() => undefined);
  if (facts === undefined) return undefined;
  const isRival = (vm: string): boolean =>
    elsewhere.includes(vm) || isController(pool.config.cluster?.members[vm]?.role);
  return describeOldVms(
    host,
    ownVms(facts, urn).filter((vm) => isRival(vm) && isVmLive(facts, vm)),
  );
}

/** Refuses to take the host in again. `strays`: its VMs that the site does not assign to it. */
export async function refuseOldTwins(
  context: ReadContext,
  host: string,
  facts: HostFacts,
  strays: readonly string[],
): Promise<void> {
  const { pool } = context;
  const live = strays.filter((vm) => isVmLive(facts, vm));
  if (live.length === 0) return;
  const open = pool.names().filter((name) => pool.closed(name) === undefined);
  const all = await Promise.all(open.map((name) => pool.get(name).read(context)));
  const others = all.filter(({ machineId }) => machineId !== facts.machineId);
  const hasTwin = (vm: string): boolean =>
    others.some((one) => hasVmInService(one, vm, context) && !vmMoveRecord(one, vm)) ||
    pool.closed(pool.config.cluster?.members[vm]?.host ?? "") === "in maintenance";
  const fault = describeOldVms(host, live.filter(hasTwin));
  if (fault !== undefined) throw new ProviderError("checks", fault.what, fault.remedy);
}
