/**
 * The ownership of a host in `Hypervisor`: one stack has it exclusively, or several stacks share
 * it. The records are on the host (hostRecords.ts, scripts/hosts/host-claim.sh).
 * docs/design.md#ownership explains the reasons.
 *
 * - Only tenancies on one host are compared. An unreadable one is refused, never taken as absent.
 * - The host's system has one owner.
 * - `parallelism` holds across stacks. "One host at a time" holds only within one `up`.
 * - The disk check fails only where a volume is new or grows, so a full disk blocks no removal. It
 *   follows no links, counts ZFS datasets separately, and skips remote file systems, which can
 *   hang.
 *
 * A temporary cluster is erased without a question, so the host must show which data is temporary,
 * even after a crash. The tenancy says so, with its expiry and a hash of its holder. It is written
 * first and removed last. These rules keep a temporary cluster from harming the permanent stacks of
 * a host:
 *
 * - A new one is refused if data with its names exists already, because its end would erase that.
 * - It cannot relax the checks `memory` and `disk`, because an overfull host fails them for all.
 * - It may use the memory of a stopped cluster.
 * - It is refused beside a stack that has VMs but no tenancy.
 * - It sets no reserve, which would bind other stacks, and defines no network. It only restores the
 *   networks of the host's system.
 */
import type { State, Inputs } from "../../../contract/resources/hypervisor";
import { OWNERSHIP_UNCLAIMED } from "../../../contract/resources/hypervisor";
import { ProviderError, hasReason } from "../../../base/errors";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import {
  STACK_RENAME_HINT,
  makeOwnershipRecord,
  otherOwnerUrn,
  ownerNameInStack,
  checkOwnership,
  refuseOtherOwners,
  stackOwnership,
} from "../../../base/ownership";
import type { Owner, Ownership } from "../../../base/ownership";
import type { Context } from "../../lifecycle/resource";
import {
  EXCLUSIVE_TENANCY_NAME,
  tenanciesDigest,
  tenancyCoversCluster,
  tenancyText,
  recordedOnDestroy,
  recordedTakeovers,
  otherTenancies,
  sharedTenancyName,
  makeSharedTenancy,
  tenancyMatchesWants,
  leaseTerms,
  recordedTerms,
} from "./hostRecords";
import type { TenancyTerms } from "./hostRecords";
import { hostReserveMiB } from "./demand";
import type { MemoryReserveKeys } from "./demand";
import { hostHasStackRecords, lostRecordsError } from "../../../observation/stackRecords";
import { renameHint } from "../shared/renamed";
import { findTenancyConflicts, tenantText, ipRangeClashes } from "./reservations";
import type { ClusterAddresses, StackReservations } from "./reservations";
import { PollAgain, poll } from "../../../base/wait";

/**
 * How often this stack decides again because another stack changed its tenancy. One stack wins each
 * round, and all temporary clusters of a site can come up at once.
 */
const CLAIM_ATTEMPTS = 70;

type TenancyState = Pick<State, "ownership">;

/** The tenancy that a stack wants on the host. */
export type Tenancy = MemoryReserveKeys &
  ClusterAddresses &
  Pick<Inputs, "host" | "wants" | "cluster" | "lease" | "leaseHolderSha256" | "leaseExpires">;

/** A tenancy to write. `hadErase`: the last update had `onDestroy: erase`. */
type NewTenancy = Tenancy & Pick<Inputs, "erase"> & { hadErase: boolean; takeovers: number };

/** `onDestroy` for the tenancy. A stack that has never asked for an erasure records none. */
function onDestroyOfTenancy(facts: HostFacts, urn: string, wanted: NewTenancy): string | undefined {
  if (wanted.erase !== undefined) return "erase";
  // Older releases have recorded `erase` only in the state.
  return wanted.hadErase || recordedOnDestroy(facts, urn) !== undefined ? "keep" : undefined;
}

/** A stack with a lease records no reserve, which would bind the other stacks. */
const termsOf = (facts: HostFacts, urn: string, wanted: Tenancy): TenancyTerms =>
  leaseTerms(facts, urn, wanted) ?? { reserveMiB: hostReserveMiB(facts, wanted) };

/** Other terms are no drift, because older tenancies have none. Each update writes them. */
function hasTerms(facts: HostFacts, urn: string, wanted: NewTenancy): boolean {
  if (recordedOnDestroy(facts, urn) !== onDestroyOfTenancy(facts, urn, wanted)) return false;
  if (recordedTakeovers(facts, urn) !== wanted.takeovers) return false;
  if (!wanted.shared) return true;
  return JSON.stringify(recordedTerms(facts, urn)) === JSON.stringify(termsOf(facts, urn, wanted));
}

/** The name of the stack's record, and the name that its record must not have. */
function names(wanted: Tenancy, urn: string): { name: string; outdated: string } {
  const shared = sharedTenancyName(urn);
  return wanted.shared
    ? { name: shared, outdated: EXCLUSIVE_TENANCY_NAME }
    : { name: EXCLUSIVE_TENANCY_NAME, outdated: shared };
}

function tenancyOwnership(facts: HostFacts, owner: Owner, wanted: Tenancy): Ownership {
  const { urn } = owner;
  const { name, outdated } = names(wanted, urn);
  const found = checkOwnership(tenancyText(facts, name), owner);
  if (wanted.shared) {
    const exclusive = checkOwnership(tenancyText(facts, EXCLUSIVE_TENANCY_NAME), owner);
    if (otherOwnerUrn(exclusive) !== undefined) return exclusive;
    const isStated = tenancyMatchesWants(facts, urn, wanted.wants, wanted.cluster, wanted);
    if (found === "owned" && !isStated) return "altered";
  }
  // Both exist if a run was killed while it replaced one of them.
  const isHalfDone = found === "owned" && tenancyText(facts, outdated) !== undefined;
  return isHalfDone ? "altered" : found;
}

/** The output `ownership`. A host that an older release has not claimed stays `unclaimed`. */
export function tenancyState(
  facts: HostFacts,
  owner: Owner,
  wanted: Tenancy,
  recorded: TenancyState | undefined,
): TenancyState {
  const ownership = tenancyOwnership(facts, owner, wanted);
  const asBefore = ownership === "missing" && recorded?.ownership === OWNERSHIP_UNCLAIMED;
  return { ownership: asBefore ? OWNERSHIP_UNCLAIMED : ownership };
}

export function tenancyDrift(state: TenancyState): string[] {
  return ["owned", OWNERSHIP_UNCLAIMED].includes(state.ownership) ? [] : ["ownership"];
}

/**
 * Refuses a machine that is in the site under two names, and a host of another stack. `before`: the
 * tenancy of the last update.
 */
export function refuseTakenHost(
  context: Context,
  wanted: Tenancy,
  facts: HostFacts,
  before: Tenancy | undefined,
): void {
  const { host } = wanted;
  const twin = context.pool.registerMachine(host, facts.machineId);
  if (twin !== undefined) {
    // The name that the stack knows must stay: it owns what the host has.
    const [added, known] = before === undefined ? [host, twin] : [twin, host];
    throw new ProviderError(
      "owned",
      `${host} is the same machine as ${twin}: both have the machine-id ${facts.machineId}`,
      `${renameHint(added, known)} Otherwise remove ${added} from the site. ` +
        "If the machines are clones, give each its own machine-id.",
    );
  }
  refuseOtherNames(context, wanted, tenancyOwnership(facts, context, wanted));
  const others = otherTenancies(host, facts, context.urn);
  if (!wanted.shared) {
    refuseShared(host, others);
    return;
  }
  const { wants, cluster } = wanted;
  const isKnown = tenancyCoversCluster(facts, context.urn, cluster, before?.cluster);
  refuseConflicts(host, [
    ...findTenancyConflicts(wants, others, isKnown ? undefined : cluster),
    ...ipRangeClashes({ ...wanted, vms: wants }, others),
  ]);
}

/**
 * Warns if another stack on a shared host has a cluster of the same name. Older versions allowed
 * that, and a cluster cannot change its name. `before`: the tenancy of the last update.
 */
export function warnOfSameClusterName(
  { log, urn }: Context,
  wanted: Tenancy,
  facts: HostFacts,
  before: Tenancy | undefined,
): void {
  const { host, shared, cluster } = wanted;
  if (!shared || !tenancyCoversCluster(facts, urn, cluster, before?.cluster)) return;
  for (const line of findTenancyConflicts([], otherTenancies(host, facts, urn), cluster)) {
    log.warning(
      urn,
      `${host}: ${line}. The host keeps the backups of both clusters in one directory, and ` +
        "removes the oldest ones. Copy the backups that you need to another machine",
    );
  }
}

function refuseShared(host: string, others: readonly StackReservations[]): void {
  if (others.length === 0) return;
  throw new ProviderError(
    "owned",
    `${host}: this host is shared by ${others.map(tenantText).join(", ")}`,
    "Set shared: true for the hypervisor in this site too, " +
      `or remove the host from the sites of the other stacks. ${STACK_RENAME_HINT}`,
  );
}

/** `found`: the ownership of the tenancy. */
function refuseOtherNames({ urn }: Context, { host, shared }: Tenancy, found: string): void {
  const former = ownerNameInStack(found, urn);
  const ofThisStack =
    former === undefined
      ? undefined
      : `This stack knows the host as ${former}. ${renameHint(host, former)} ` +
        `Otherwise give ${host} the address of another machine.`;
  refuseOtherOwners(found, `${host}: this host`, ofThisStack ?? remedyOfExclusive(shared));
}

/** `shared`: this site has shared: true for the host. */
function remedyOfExclusive(shared: boolean): string {
  const first = shared
    ? "Set shared: true for the hypervisor in the site of that stack, and run up there first."
    : "Remove the host from one of the two sites, and run up there first. " +
      "Or set shared: true for it in both.";
  return (
    `${first} ${STACK_RENAME_HINT} If that stack will never be used again, ` +
    "remove /var/lib/pulumi-microvm/hosts/host.json on the host."
  );
}

/**
 * Refuses the host of another stack to `NixosSystem`, which changes the host before `Hypervisor`
 * claims it. scripts/hosts/system-switch.sh checks the same under its lock.
 */
export function refuseOtherStacksHost(
  { urn }: Owner,
  { host, shared }: Pick<Tenancy, "host" | "shared">,
  facts: HostFacts,
): void {
  const found = stackOwnership(tenancyText(facts, EXCLUSIVE_TENANCY_NAME), { urn });
  refuseOtherOwners(found, `${host}: this host`, remedyOfExclusive(shared));
  if (!shared) refuseShared(host, otherTenancies(host, facts, urn));
}

function refuseConflicts(host: string, lines: readonly string[]): void {
  if (lines.length === 0) return;
  throw new ProviderError(
    "owned",
    `${host}: other stacks use resources that this site wants; nothing was changed:\n` +
      `  - ${lines.join("\n  - ")}`,
    "Change it in one of the sites. If it is free in the other site already, run up there first. " +
      STACK_RENAME_HINT,
  );
}

/**
 * Refuses a host that has lost all records of this stack. If /var/lib is a disk that is not
 * mounted, `up` would create empty volumes.
 */
export function refuseEmptiedHost(
  { urn }: Owner,
  wanted: Tenancy,
  facts: HostFacts,
  recorded: TenancyState | undefined,
): void {
  const held = recorded !== undefined && recorded.ownership !== OWNERSHIP_UNCLAIMED;
  const hasVolumes = wanted.wants.some(({ volumes }) => volumes.length > 0);
  if (held && hasVolumes && !hostHasStackRecords(facts, urn)) throw lostRecordsError(wanted.host);
}

/**
 * Records the tenancy. `decide` throws if the facts do not allow it. Under the lock, the host
 * compares the current tenancies with the tenancies that `decide` saw. If another stack was faster,
 * this stack decides again.
 */
export async function writeTenancy(
  context: Context,
  wanted: NewTenancy,
  decide: (facts: HostFacts) => void,
): Promise<HostFacts> {
  const host = context.pool.get(wanted.host);
  return poll({ attempts: CLAIM_ATTEMPTS }, async () => {
    const facts = await host.read(context);
    decide(facts);
    if (
      tenancyOwnership(facts, context, wanted) === "owned" &&
      hasTerms(facts, context.urn, wanted)
    ) {
      return facts;
    }
    return host.operate(context, claimOperation(context, wanted, facts)).catch((error: unknown) => {
      if (!hasReason(error, "stale")) throw error;
      return new PollAgain(error);
    });
  });
}

function claimOperation(context: Context, wanted: NewTenancy, facts: HostFacts) {
  const { urn, workSeconds: seconds } = context;
  const { name, outdated } = names(wanted, urn);
  const onDestroy = onDestroyOfTenancy(facts, urn, wanted);
  const { takeovers } = wanted;
  const terms = { ...termsOf(facts, urn, wanted), onDestroy, takeovers };
  const record = wanted.shared
    ? makeSharedTenancy(facts, urn, wanted.wants, wanted.cluster, terms, wanted)
    : makeOwnershipRecord(urn, {
        ...(onDestroy && { onDestroy }),
        ...(takeovers > 0 && { takeovers }),
      });
  const parameters = { record, name, outdated, seen: tenanciesDigest(facts) };
  return { script: "host-claim", machineId: facts.machineId, parameters, seconds };
}

export function hasOwnTenancy(owner: Owner, facts: HostFacts): boolean {
  return [EXCLUSIVE_TENANCY_NAME, sharedTenancyName(owner.urn)].some((name) =>
    ["owned", "renamed", "altered"].includes(checkOwnership(tenancyText(facts, name), owner)),
  );
}

/** Removes the stack's tenancy from the host. A reinstalled machine has none. */
export async function releaseTenancy(context: Context, hostName: string): Promise<void> {
  const host = context.pool.get(hostName);
  const facts = await host.read(context);
  const shared = sharedTenancyName(context.urn);
  if (!hasOwnTenancy(context, facts)) return;
  const { machineId } = facts;
  const seconds = context.workSeconds;
  const parameters = { shared };
  await host.operate(context, { script: "host-release", machineId, parameters, seconds });
}
