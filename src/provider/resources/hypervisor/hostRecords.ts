/**
 * The ownership records of a host itself. An exclusive tenancy is hosts/host.json. A shared tenancy
 * is one record per stack, hosts/shared-HASH.json, with what that stack wants on the host. Pure.
 */
import { z } from "zod";
import { sha256 } from "../../../base/hash";
import { printable } from "../../../base/printable";
import { urnStackPrefix } from "../../../base/urn";
import { ProviderError } from "../../../base/errors";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import { parseRecord } from "../../../base/record";
import type { OwnershipRecord } from "../../../base/record";
import { makeOwnershipRecord } from "../../../base/ownership";
import type { Inputs } from "../../../contract/resources/hypervisor";
import { sortVmWants } from "./reservations";
import { fromJson } from "../../../contract/json";
import { nameField } from "../../../contract/resources/fields";
import { vmReservationSchema } from "../../../contract/resources/vm";
import type { ClusterAddresses, StackReservations } from "./reservations";
import type { VmWants } from "../../../contract/resources/vm";
import { isOfStack, hasOwnVmRecord } from "../../../observation/stackRecords";

export const EXCLUSIVE_TENANCY_NAME = "host";
const SHARED = "shared-";

/** The name of a stack's shared record. It is a hash: some stack names are not valid file names. */
export function sharedTenancyName(urn: string): string {
  return `${SHARED}${sha256(urnStackPrefix(urn)).slice(0, 16)}`;
}

export function tenancyText(facts: HostFacts, name: string): string | undefined {
  return facts.records.get(`hosts/${name}`);
}

const reservationsSchema = z.object({
  wants: z.array(vmReservationSchema),
  /** VMs that left the site but were still on the host when the record was written. */
  leaving: z.array(vmReservationSchema).default([]),
  /** Empty if the site has no cluster. Tenancies of older versions lack it. */
  cluster: z.string().optional(),
  /** The range for Services. Older releases ignore it. */
  serviceAddresses: z.array(z.ipv4()).optional(),
  virtualIp: z.ipv4().optional(),
  /**
   * The memory that all stacks leave to the host. Temporary clusters and older releases do not
   * write it.
   */
  reserveMiB: z.int().optional(),
  copy: z
    .object({
      of: z.string(),
      /** Each name that its cluster has had. Backups have no record of their own. */
      clusters: z.array(nameField),
      /** Holder and expiry for messages, in base64: scripts search records for text. */
      lease: z.string(),
      /** The same for decisions. Tenancies of 0.7.0 lack them. */
      holderSha256: z.string().optional(),
      expires: z.string().optional(),
    })
    .optional(),
});
type Reservations = z.infer<typeof reservationsSchema>;
export type TenancyTerms = Pick<Reservations, "reserveMiB" | "copy"> &
  Pick<OwnershipRecord, "onDestroy"> & { takeovers?: number };

/** Both tenancies exist if a run was killed while it replaced one of them. */
function ownTenancyTexts(facts: HostFacts, urn: string): string[] {
  return [EXCLUSIVE_TENANCY_NAME, sharedTenancyName(urn)]
    .flatMap((name) => tenancyText(facts, name) ?? [])
    .filter((text) => isOfStack(text, urn));
}

const takeoverCount = z.object({ takeovers: z.int() });

/** How often a state that lacked the host has taken over its VMs. */
export function recordedTakeovers(facts: HostFacts, urn: string): number {
  const counts = ownTenancyTexts(facts, urn).map(
    (text) => fromJson(takeoverCount, text)?.takeovers,
  );
  return Math.max(0, ...counts.map((count) => count ?? 0));
}

/**
 * `onDestroy` of the stack's tenancy. A state can be older, so it must not erase against `keep`.
 */
export function recordedOnDestroy(facts: HostFacts, urn: string): string | undefined {
  const values = ownTenancyTexts(facts, urn).flatMap((text) => parseRecord(text)?.onDestroy ?? []);
  return values.includes("keep") ? "keep" : values[0];
}

function reservationsOf(text: string | undefined): Reservations | undefined {
  if (parseRecord(text) === undefined) return undefined;
  return reservationsSchema.safeParse(JSON.parse(text ?? "")).data;
}

export function ownSharedTenancy(facts: HostFacts, urn: string): Reservations | undefined {
  return reservationsOf(tenancyText(facts, sharedTenancyName(urn)));
}

/**
 * The record of a shared tenancy. A VM that leaves the site is removed at the end of an `up`, after
 * this record is written. Until its own record is gone, it counts as a VM of this stack.
 */
export function makeSharedTenancy(
  facts: HostFacts,
  urn: string,
  vms: readonly VmWants[],
  cluster = "",
  { reserveMiB, copy, onDestroy, takeovers }: TenancyTerms = {},
  addresses: ClusterAddresses = {},
): string {
  const wants = sortVmWants(vms);
  const leaving = leavingVms(facts, urn, vms);
  const terms = {
    ...(reserveMiB !== undefined && { reserveMiB }),
    ...(copy && { copy }),
    ...(onDestroy && { onDestroy }),
    ...(takeovers && { takeovers }),
  };
  const claimed = claimedAddresses(addresses);
  return makeOwnershipRecord(urn, { shared: true, wants, leaving, cluster, ...terms, ...claimed });
}

/** Only a site with a range claims its virtual IP, so that the tenancies of other sites stay. */
function claimedAddresses({ serviceAddresses, virtualIp }: ClusterAddresses): object {
  if (serviceAddresses === undefined) return {};
  return { serviceAddresses, ...(virtualIp !== undefined && { virtualIp }) };
}

/** The VMs of the stack's tenancy that are still on the host, but not among `wants`. */
export function leavingVms(facts: HostFacts, urn: string, wants: readonly VmWants[]): VmWants[] {
  const before = ownSharedTenancy(facts, urn);
  const known = new Set(wants.map(({ name }) => name));
  return [...(before?.wants ?? []), ...(before?.leaving ?? [])].filter(
    ({ name }) => !known.has(name) && hasOwnVmRecord(facts, urn, name),
  );
}

/** The terms that a stack with a lease records. Undefined for any other stack. */
export function leaseTerms(
  facts: HostFacts,
  urn: string,
  wanted: Pick<Inputs, "copyOf" | "cluster" | "lease" | "leaseHolderSha256" | "leaseExpires">,
): TenancyTerms | undefined {
  const { copyOf: of, cluster, lease: text } = wanted;
  if (of === undefined) return undefined;
  const before = ownSharedTenancy(facts, urn)?.copy;
  const clusters = [...new Set([before?.clusters ?? [], cluster ?? []].flat())];
  if (text === undefined) return { copy: { ...before, of, clusters, lease: before?.lease ?? "" } };
  const lease = Buffer.from(text).toString("base64");
  const { leaseHolderSha256: holderSha256, leaseExpires: expires } = wanted;
  return {
    copy: {
      of,
      clusters,
      lease,
      ...(holderSha256 && { holderSha256 }),
      ...(expires && { expires }),
    },
  };
}

/** The reserve and the lease in the stack's own shared tenancy. */
export function recordedTerms(facts: HostFacts, urn: string): TenancyTerms {
  const { reserveMiB, copy } = ownSharedTenancy(facts, urn) ?? {};
  return { reserveMiB, copy };
}

/**
 * The holder and the expiry of a temporary cluster, for messages. Undefined for a lasting stack.
 */
export function recordedLeaseText(facts: HostFacts, urn: string): string | undefined {
  const temporary = ownSharedTenancy(facts, urn)?.copy;
  return temporary && printable(Buffer.from(temporary.lease, "base64").toString());
}

/** Whether the stack's own shared tenancy states these wants. */
export function tenancyMatchesWants(
  facts: HostFacts,
  urn: string,
  vms: readonly VmWants[],
  cluster = "",
  addresses: ClusterAddresses = {},
): boolean {
  const recorded = ownSharedTenancy(facts, urn);
  if (recorded === undefined || (recorded.cluster ?? "") !== cluster) return false;
  return (
    JSON.stringify([recorded.wants, claimedAddresses(recorded)]) ===
    JSON.stringify([sortVmWants(vms), claimedAddresses(addresses)])
  );
}

/**
 * Whether the stack's own shared tenancy covers this cluster. A tenancy of an older version covers
 * any cluster, because it does not show whether the stack had one. Without a tenancy, for example
 * after `pulumi stack rename`, the last update counts: `before` is its cluster.
 */
export function tenancyCoversCluster(
  facts: HostFacts,
  urn: string,
  cluster: string | undefined,
  before: string | undefined,
): boolean {
  const recorded = ownSharedTenancy(facts, urn);
  if (recorded === undefined) return before !== undefined && before === cluster;
  return (recorded.cluster ?? cluster) === cluster;
}

/**
 * The wants of the other stacks of a shared host. A record that cannot be read is an error. After
 * `pulumi stack rename`, a record of this stack can still have its old file name.
 */
export function otherTenancies(
  hostName: string,
  facts: HostFacts,
  urn: string,
): StackReservations[] {
  const own = `hosts/${sharedTenancyName(urn)}`;
  return [...facts.records]
    .filter(([key, text]) => key.startsWith(`hosts/${SHARED}`) && !isOfStack(text, urn))
    .filter(([key]) => key !== own)
    .map(([key, text]) => {
      const record = parseRecord(text);
      const claimed = reservationsOf(text);
      if (record === undefined || claimed === undefined) {
        throw new ProviderError(
          "foreign",
          `${hostName}: the tenancy of another stack cannot be read: ` +
            `/var/lib/pulumi-microvm/${key}.json`,
          "Run up in that stack with this version of pulumi-microvm. " +
            "Remove the file only if that stack will never be used again.",
        );
      }
      const leaving = claimed.leaving.filter(({ name }) => hasOwnVmRecord(facts, record.urn, name));
      const vms = [...claimed.wants, ...leaving];
      const { cluster, reserveMiB } = claimed;
      const lease = recordedLeaseText(facts, record.urn);
      return { urn: record.urn, vms, cluster, reserveMiB, lease, ...claimedAddresses(claimed) };
    });
}

/** The digest of all tenancies. host-claim.sh computes the same digest under the lock. */
export function tenanciesDigest(facts: Pick<HostFacts, "records">): string {
  const lines = [...facts.records]
    .filter(([key]) => key.startsWith("hosts/"))
    .map(([key, text]): [string, string] => [`${key.slice("hosts/".length)}.json`, text])
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([file, text]) => `${file}\t${text}\n`);
  return sha256(lines.join(""));
}
