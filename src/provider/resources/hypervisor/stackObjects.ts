/**
 * Lists and erases what a host has of a stack, with scripts/hosts/stack-objects.sh. The ownership
 * records on the host decide, so neither needs Pulumi's state.
 */
import { printable } from "../../../base/printable";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import type { Context } from "../../lifecycle/resource";
import { retryWhileLate } from "../shared/slots";
import { recordUrnPrefix } from "../vm/rename";
import { recordedLeaseText, ownSharedTenancy, sharedTenancyName } from "./hostRecords";

const ERASE_SECONDS = 3600;

/** What a listing or an erasure covers, beyond what the ownership records say. */
export interface Scope {
  /** The tenancy has a lease, so an erasure keeps nothing. */
  hasLease: boolean;
  vms: readonly string[];
  clusters: readonly string[];
  /** VMs whose data stays. */
  spared?: readonly string[];
  /** Pulumi has removed the VMs and volumes of its state. */
  isRemoved?: boolean;
  /** The stack has released the host. An erasure fails if it has claimed the host again. */
  isReleased?: boolean;
  /** Only the data of this VM. The stack keeps the host. */
  only?: string;
  /** The identities of the only data that an erasure may delete. Absent: nothing was listed. */
  listed?: readonly string[] | undefined;
}

export interface ErasePaths {
  records: string[];
  /** The names of the VMs that these records name, within the scope. */
  vms: string[];
  /** Images, /etc shares and backups that an erasure deletes. */
  data: string[];
  /** The identity of each of these: identity.sh. */
  identities: string[];
  /** What it keeps, each with the reason. */
  kept: string[];
  /** Directories of the scope's VMs that are not the stack's. */
  foreign: string[];
  /** Directories with backups of the scope's clusters, regardless of their owner. */
  backups: string[];
}

/** What one host has of a stack, and the facts that decide who may erase it. */
export interface StackObjects {
  host: string;
  machineId: string;
  /** As in `Scope`. */
  hasLease: boolean;
  /** For messages: `held by "HOLDER" until TIME`, or empty. */
  lease: string;
  /** The fields of the lease. Absent without a holder, and in a tenancy of 0.7.0. */
  holderSha256?: string | undefined;
  expires?: string | undefined;
  /** Its data and its records. Never empty. */
  paths: string[];
  /** As in `ErasePaths`. */
  identities: string[];
}

/**
 * Encodes a scope for the host's scripts. Listing and erasing share it, so both cover the same
 * files.
 */
function parametersOf(urn: string, scope: Scope) {
  const { hasLease, vms, clusters, spared = [], isRemoved, only } = scope;
  return {
    stack: recordUrnPrefix(urn),
    claim: sharedTenancyName(urn),
    copy: hasLease ? "yes" : "no",
    removed: isRemoved === true ? "yes" : "no",
    vms: vms.join(" "),
    clusters: clusters.join(" "),
    spared: spared.join(" "),
    ...(scope.isReleased === true && { released: "yes" }),
    ...(only !== undefined && { only }),
    ...(scope.listed !== undefined && { listed: scope.listed.join(" ") }),
  };
}

/** Asks the host what an erasure of this scope would delete and keep. Changes nothing. */
export async function listStack(context: Context, host: string, scope: Scope): Promise<ErasePaths> {
  const parameters = parametersOf(context.urn, scope);
  const lines = await context.pool.get(host).ask(context, "stack-list", parameters);
  const of = (kind: string): string[] =>
    lines.flatMap((line) =>
      line.startsWith(`${kind}\t`) ? printable(line.slice(kind.length + 1)) : [],
    );
  return {
    records: of("record"),
    vms: of("vm"),
    data: of("data"),
    identities: of("identity"),
    kept: of("kept"),
    foreign: of("foreign"),
    backups: of("backups"),
  };
}

/**
 * Deletes the stack's data and records in this scope on the host `name`. Also releases the host,
 * unless the scope has only one VM.
 */
export async function eraseStackData(context: Context, name: string, scope: Scope): Promise<void> {
  const host = context.pool.get(name);
  const { machineId } = await host.read(context);
  const parameters = parametersOf(context.urn, scope);
  const operation = { script: "stack-erase", machineId, parameters, seconds: ERASE_SECONDS };
  await retryWhileLate(context, () => host.operate(context, operation));
}

/**
 * The scope that the stack's tenancy on the host gives: its VMs, also those being removed, and its
 * clusters. It is complete for a temporary cluster, which writes its tenancy before anything else,
 * and removes it last.
 */
export function erasureScopeOfTenancy(facts: HostFacts, urn: string): Scope {
  const { copy, wants = [], leaving = [] } = ownSharedTenancy(facts, urn) ?? {};
  const vms = [...wants, ...leaving].map(({ name }) => name);
  return { hasLease: copy !== undefined, vms, clusters: copy?.clusters ?? [] };
}

/**
 * Reads afresh what the host has of the context's stack, with its lease, to decide on an erasure or
 * to verify one. Undefined if it has nothing.
 */
export async function objectsOn(context: Context, host: string): Promise<StackObjects | undefined> {
  const facts = await context.pool.get(host).readAgain(context);
  const scope = erasureScopeOfTenancy(facts, context.urn);
  const { data, identities, records } = await listStack(context, host, scope);
  const paths = [...data, ...records];
  if (paths.length === 0) return undefined;
  const lease = recordedLeaseText(facts, context.urn) ?? "";
  const { holderSha256, expires } = ownSharedTenancy(facts, context.urn)?.copy ?? {};
  const { machineId } = facts;
  const { hasLease } = scope;
  return { host, machineId, hasLease, lease, holderSha256, expires, paths, identities };
}
