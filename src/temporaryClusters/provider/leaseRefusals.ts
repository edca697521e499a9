/** A temporary cluster inherits nothing, and writes no tenancy that blocks a lasting stack. */
import { z } from "zod";
import { ownProjectCommand } from "../../contract/commands";
import { fromJson } from "../../contract/json";
import type { Inputs } from "../../contract/resources/hypervisor";
import { ProviderError } from "../../base/errors";
import { checkOwnership } from "../../base/ownership";
import { parseRecord } from "../../base/record";
import { parseUrn, urnStackPrefix, describeStack } from "../../base/urn";
import type { HostFacts } from "../../clients/host/facts/hostFacts";
import type { Context, InputFault } from "../../provider/lifecycle/resource";
import { tenancyText, sharedTenancyName } from "../../provider/resources/hypervisor/hostRecords";
import { erasureScopeOfTenancy, listStack } from "../../provider/resources/hypervisor/stackObjects";
import { notTemporaryError } from "./erase";

/**
 * Requires that a temporary cluster shares its host, and that `copyOf` of a stack never changes.
 */
export function checkTenancyKind(
  { copyOf, shared }: Inputs,
  before: Inputs | undefined,
): InputFault[] {
  if (before !== undefined && before.copyOf !== copyOf) {
    const was =
      before.copyOf === undefined ? "a permanent stack" : `a temporary cluster of ${before.copyOf}`;
    const reason = `this stack was created as ${was}, which cannot change. Destroy it first.`;
    return [{ property: "", reason }];
  }
  if (copyOf === undefined || shared) return [];
  return [{ property: "shared", reason: "must be true for a temporary cluster." }];
}

/**
 * Refuses a temporary cluster whose VMs or backups exist already: its tenancy would mark them as
 * its own.
 */
export async function refuseLeaseOverOldData(
  context: Context,
  { host, wants, cluster }: Inputs,
  facts: HostFacts,
  before: Inputs | undefined,
): Promise<void> {
  const { urn } = context;
  const claimed = erasureScopeOfTenancy(facts, urn);
  const known = before === undefined ? [] : claimed.vms;
  const vms = wants.map(({ name }) => name).filter((name) => !known.includes(name));
  const isKnown = (name: string): boolean =>
    before !== undefined &&
    (claimed.hasLease ? claimed.clusters.includes(name) : name === before.cluster);
  const clusters = cluster === undefined || isKnown(cluster) ? [] : [cluster];
  if (before !== undefined && vms.length + clusters.length === 0) return;
  const { records, backups, foreign } = await listStack(context, host, {
    hasLease: true,
    vms,
    clusters,
  });
  if (before === undefined && records.length > 0) {
    if (!claimed.hasLease) throw notTemporaryError(urn, { host, paths: records });
    // An `up` that was killed before it could record the host has left only its tenancy.
    const isOurs = checkOwnership(tenancyText(facts, sharedTenancyName(urn)), context) === "owned";
    if (!isOurs || records.length + backups.length > 1) throw leftOver(urn, host);
  }
  const taken = [...foreign, ...backups];
  if (taken.length === 0) return;
  throw new ProviderError(
    "foreign",
    `${host}: a temporary cluster takes over no data, ` +
      `but these exist already: ${taken.join(", ")}`,
    "Give the VM or the cluster another name. If nobody needs the data, delete it on the host.",
  );
}

function leftOver(urn: string, host: string): ProviderError {
  const { stack } = parseUrn(urn);
  return new ProviderError(
    "owned",
    `${host} still has VMs or data of an earlier temporary cluster ${stack}; nothing was changed`,
    "If nobody uses that cluster, for example with another backend, erase it: " +
      ownProjectCommand(`purge ${stack} --stack ${stack}`),
  );
}

const anyTenancy = z.object({ urn: z.string() });

/** Refuses a temporary cluster that could block a lasting stack without a tenancy. Pure. */
export function refuseLeaseBlockingStack(
  urn: string,
  host: string,
  { records }: Pick<HostFacts, "records">,
): void {
  const texts = (kind: string): string[] =>
    [...records].flatMap(([key, text]) => (key.startsWith(`${kind}/`) ? text : []));
  const tenancies = texts("hosts").flatMap((text) => fromJson(anyTenancy, text) ?? []);
  // The memory and the addresses of such a stack are unknown, and it may not share the host.
  const known = new Set([urn, ...tenancies.map((one) => one.urn)].map(urnStackPrefix));
  const unclaimed = texts("vms")
    .flatMap((text) => parseRecord(text)?.urn ?? [])
    .find((owner) => !known.has(urnStackPrefix(owner)));
  if (unclaimed === undefined) return;
  throw new ProviderError(
    "owned",
    `${host} has VMs of ${describeStack(unclaimed)}, but no tenancy of it; nothing was changed`,
    "Set shared: true for the hypervisor in the site of that stack, and run up there first.",
  );
}
