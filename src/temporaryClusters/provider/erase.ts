/**
 * Erases a temporary cluster on a host. The ownership records there decide, not Pulumi's state.
 *
 * An example: the `up` of `dev-2` was killed, and its state lacks a VM.
 * 1. `erasureScopeOfTenancy` reads the stack's tenancy. It names the VM, and has a lease.
 * 2. `objectsOn` lists the images and the records of the stack.
 * 3. `eraseTemporaryCluster` removes the VM, then the data, and the tenancy last. So it can be
 *    repeated.
 */
import { ProviderError, UnconfirmedLoss, hasReason } from "../../base/errors";
import { parseRecord } from "../../base/record";
import { describeStack } from "../../base/urn";
import { retry } from "../../base/wait";
import type { HostFacts } from "../../clients/host/facts/hostFacts";
import { ownVms } from "../../observation/stackRecords";
import type { Context } from "../../provider/lifecycle/resource";
import {
  eraseStackData,
  erasureScopeOfTenancy,
  listStack,
} from "../../provider/resources/hypervisor/stackObjects";
import type { Scope, StackObjects } from "../../provider/resources/hypervisor/stackObjects";
import { runVmStopScript } from "../../provider/resources/vm/start";

/** Operations of a killed `up` can still create VMs. */
const ATTEMPTS = 3;

/**
 * The error that protects the data of a lasting stack which has the name of a temporary cluster.
 */
export function notTemporaryError(
  urn: string,
  { host, paths }: Pick<StackObjects, "host" | "paths">,
): ProviderError {
  return new ProviderError(
    "foreign",
    `${host} has objects of ${describeStack(urn)} that were not created as a temporary ` +
      `cluster; nothing was changed: ${paths.join(", ")}`,
    "Give the site with `copies` another name. If nobody needs these objects, destroy their " +
      "stack, and delete what remains of them on the host.",
  );
}

/**
 * Stops the VMs of a temporary cluster, and erases all of it. Does nothing without its tenancy. It
 * starts again if a VM has appeared meanwhile. `listed`: as in `Scope`.
 */
export async function eraseTemporaryCluster(
  context: Context,
  host: string,
  listed?: readonly string[],
): Promise<void> {
  const attempt = async (): Promise<void> => {
    const facts = await context.pool.get(host).read(context);
    const scope = erasureScopeOfTenancy(facts, context.urn);
    if (!scope.hasLease) return;
    if (listed !== undefined) await requireListed(context, host, scope, listed);
    await Promise.all(ownVms(facts, context.urn).map((vm) => removeVm(context, host, facts, vm)));
    await eraseStackData(context, host, { ...scope, listed });
  };
  await retry({ attempts: ATTEMPTS }, attempt, (error): error is ProviderError =>
    hasReason(error, "stale"),
  );
}

/** The host refuses other data too, but only after the VMs of a new holder were stopped. */
async function requireListed(
  context: Context,
  host: string,
  scope: Scope,
  listed: readonly string[],
): Promise<void> {
  const { data, identities } = await listStack(context, host, scope);
  // An identity has a further part once its VM is removed.
  const isListed = (identity: string): boolean =>
    listed.some((one) => `${identity}:`.startsWith(`${one}:`));
  const others = data.filter((_, index) => !isListed(identities[index] ?? ""));
  if (others.length === 0) return;
  throw new UnconfirmedLoss(
    `${host}: ${describeStack(context.urn)} stays: it has data that was not listed, or has ` +
      `changed since: ${others.join(", ")}`,
  );
}

/**
 * Stops and removes one VM before its data is erased, within the host's limit of parallel
 * operations. It acts as the resource in the VM's ownership record, because the host refuses
 * others.
 */
async function removeVm(context: Context, host: string, facts: HostFacts, name: string) {
  const owner = { ...context, urn: parseRecord(facts.records.get(`vms/${name}`))?.urn ?? "" };
  await runVmStopScript(owner, { host, machineId: facts.machineId, name }, "microvm-remove");
}
