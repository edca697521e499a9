/**
 * What the records of a host say about a stack: which VMs it has there, and whether all its records
 * are lost. Then the host's disk may not be mounted.
 */
import { ProviderError } from "../base/errors";
import { ownCommand } from "../contract/commands";
import type { HostFacts } from "../clients/host/facts/hostFacts";
import { stackOwnership } from "../base/ownership";
import { parseRecord } from "../base/record";
import { urnStackPrefix } from "../base/urn";
import type { ReadContext } from "./connections";

/**
 * Whether the host has the tenancy, a VM or a volume of this stack. Other records do not count.
 * `NixosSystem` writes its own before `Hypervisor` checks this, even on a host that has lost all
 * others.
 */
export function hostHasStackRecords({ records }: HostFacts, urn: string): boolean {
  return [...records].some(
    ([key, text]) =>
      /^(hosts|vms|volumes)\//.test(key) && stackOwnership(text, { urn }) === "owned",
  );
}

export function lostRecordsError(host: string): ProviderError {
  return new ProviderError(
    "data-loss",
    `${host}: /var/lib/pulumi-microvm has lost all records of this stack; nothing was changed`,
    "Check whether the disk of /var/lib is mounted. Then repeat the command.\n" +
      `  If its data is gone for good, run: ${ownCommand(`recover --lost-disk ${host}`)}`,
  );
}

/**
 * Throws if the host has no record of this stack, because its VMs and volumes may only seem to be
 * gone. The tenancy is removed last, so it proves that the disk is mounted.
 */
export async function requireRecords(
  context: ReadContext,
  { host }: { host: string },
): Promise<void> {
  const facts = await context.pool.get(host).read(context);
  if (!hostHasStackRecords(facts, context.urn)) throw lostRecordsError(host);
}

export function isOfStack(text: string | undefined, urn: string): boolean {
  const record = parseRecord(text);
  return record !== undefined && urnStackPrefix(record.urn) === urnStackPrefix(urn);
}

export function hasOwnVmRecord(facts: HostFacts, urn: string, vm: string): boolean {
  return isOfStack(facts.records.get(`vms/${vm}`), urn);
}

export function ownVms(facts: HostFacts, urn: string): string[] {
  return [...facts.records.keys()].flatMap((key) => {
    const vm = /^vms\/(.+)$/.exec(key)?.[1];
    return vm !== undefined && hasOwnVmRecord(facts, urn, vm) ? [vm] : [];
  });
}
