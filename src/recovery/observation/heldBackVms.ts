/** Finds the VMs that a host has not started at its boot, because their addresses were in use. */
import { within } from "../../base/wait";
import { isVmDown } from "../../clients/host/facts/vmFacts";
import type { ReadContext } from "../../observation/connections";
import { ownVms } from "../../observation/stackRecords";

export interface HeldBackVm {
  host: string;
  vm: string;
}

/** As long as `lookAtForgottenHost` waits for the same probe. */
const FORGOTTEN_HOST_SECONDS = 8;

/**
 * Also looks at forgotten hosts. It shares the probe of each host with the other reads, which
 * report a host that does not answer.
 */
export async function listHeldBackVms(context: ReadContext): Promise<HeldBackVm[]> {
  const found = await Promise.all(context.pool.names().map((host) => listOnHost(context, host)));
  return found.flat();
}

async function listOnHost(context: ReadContext, host: string): Promise<HeldBackVm[]> {
  const { pool, urn } = context;
  const closed = pool.closed(host);
  if (closed === "in maintenance") return [];
  const call = closed === "forgotten" ? within(context, FORGOTTEN_HOST_SECONDS) : context;
  const facts = await pool
    .get(host)
    .read(call)
    .catch(() => undefined);
  if (facts === undefined) return [];
  return ownVms(facts, urn)
    .filter((vm) => facts.vms.get(vm)?.isHeldBack === true && isVmDown(facts.vms.get(vm)))
    .map((vm) => ({ host, vm }));
}
