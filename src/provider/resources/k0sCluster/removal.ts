/**
 * Removes a cluster by stopping k0s on all members. Does not change disks, and does not use the
 * API.
 */
import { ProviderError, asError, isUnanswered, errorText } from "../../../base/errors";
import { isVmDown } from "../../../clients/host/facts/vmFacts";
import { stackOwnership } from "../../../base/ownership";
import { PollAgain, poll } from "../../../base/wait";
import type { Context } from "../../lifecycle/resource";
import { retryWhileLate } from "../shared/slots";
import { isMemberImported } from "./plan";
import { readK0sMember } from "../member/view";
import type { MemberInputs } from "../member/view";
import { STOPPED_BY_DESTROY } from "../member/data";
import type { Inputs } from "../../../contract/resources/k0sCluster";
import { guestOf, contactableHosts } from "../../../observation/guests";
import { onAllMembers } from "./stop";

const RELEASE_SECONDS = 60;
/** More than the time after which systemd kills a VMM. */
const STOP_MS = 330_000;

/** Stops k0s on all members, and removes the record of the founder. All data stays. */
export async function removeCluster(context: Context, { name, members }: Inputs): Promise<void> {
  const all = Object.entries(members);
  // If one member fails, the others still stop.
  await onAllMembers(all, ([vm, member]) =>
    retryWhileLate(context, () => stopMember(context, vm, member)),
  );
  await releaseFounders(context, name, new Set(all.map(([, { host }]) => host)));
  // The earlier observation has votes that no longer count.
  if (context.pool.config.cluster !== undefined) context.pool.cluster().forget();
}

/**
 * Removes the record of the founder from all hypervisors, because the founder may have left the
 * site. A silent hypervisor without members only causes a warning.
 */
async function releaseFounders(
  context: Context,
  name: string,
  own: ReadonlySet<string>,
): Promise<void> {
  const { pool, urn, log } = context;
  const hosts = [...own].filter((host) => pool.closed(host) === undefined);
  await Promise.all(
    [...new Set([...hosts, ...contactableHosts(context)])].map(async (host) => {
      try {
        await releaseFounder(context, host, name);
      } catch (error) {
        if (own.has(host) || !isUnanswered(error)) throw error;
        log.warning(urn, `${host} may still have the record of the cluster: ${errorText(error)}`);
      }
    }),
  );
}

/** Stops k0s on a member. There is nothing to do if the VM is gone or is being removed. */
async function stopMember(context: Context, name: string, member: MemberInputs): Promise<void> {
  if (isMemberImported(member)) {
    context.log.info(context.urn, `${name} was imported and is not changed: its k0s keeps running`);
    return;
  }
  const seen = await readK0sMember(context, name, member);
  switch (seen.absence) {
    case "no VM":
    case "stopped":
    case "no k0s":
      return;
    case "not contacted":
      context.log.info(
        context.urn,
        `${name}: ${member.host} is not contacted; k0s was not stopped`,
      );
      return;
    case "silent":
      return requireGone(context, name, member, seen.error);
    case undefined:
      if (seen.k0s?.stopped !== undefined && seen.k0s.unit !== "active") return;
      try {
        await guestOf(context, seen).stopWithCluster(context, STOPPED_BY_DESTROY);
      } catch (error) {
        await requireGone(context, name, member, error);
      }
  }
}

/** Throws if the VM runs, because its k0s may still run too. Waits for a VM that is stopping. */
async function requireGone(
  context: Context,
  name: string,
  { host }: MemberInputs,
  error: unknown,
): Promise<void> {
  if (context.signal.aborted) throw error;
  const pace = { signal: context.signal, deadline: Date.now() + STOP_MS, pauseMs: 1000 };
  const vm = await poll(pace, async () => {
    const found = (await context.pool.get(host).readAgain(context)).vms.get(name);
    return found?.active === "deactivating" ? new PollAgain(asError(error)) : found;
  });
  if (isVmDown(vm)) return;
  if (!(error instanceof ProviderError)) throw error;
  const { reason, what, remedy } = error;
  throw new ProviderError(
    reason,
    `${name} runs, and k0s could not be stopped there: ${what}`,
    remedy ?? `Repair it, or stop microvm@${name} on ${host}, then run again.`,
  );
}

async function releaseFounder(context: Context, host: string, name: string): Promise<void> {
  const hypervisor = context.pool.get(host);
  const { records, machineId } = await hypervisor.read(context);
  // Another stack may have a cluster with this name.
  const found = stackOwnership(records.get(`clusters/${name}`), context);
  if (found !== "owned" && found !== "altered") return;
  const operation = { script: "cluster-release", machineId, seconds: RELEASE_SECONDS };
  await hypervisor.operate(context, { ...operation, parameters: { name } });
}
