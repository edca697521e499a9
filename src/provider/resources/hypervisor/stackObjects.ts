/**
 * Lists and erases what a host has of a stack, with scripts/hosts/stack-objects.sh. The ownership
 * records on the host decide, so neither needs Pulumi's state.
 *
 * An example: the `up` of `dev-2`, a temporary copy of a site, was killed, and its state lacks a
 * VM.
 * 1. `erasureScopeOfTenancy` reads the stack's claim, the record that reserves its part of the
 *    host. The claim names the VM, and says that the stack is a copy.
 * 2. `objectsOn` lists the images and the records of the stack.
 * 3. `eraseTemporaryCluster` removes the VM, then the data, and the claim last. So it can be
 * repeated.
 */
import { ProviderError, UnconfirmedLoss, hasReason } from "../../../base/errors";
import { printable } from "../../../base/printable";
import { parseRecord } from "../../../base/record";
import { describeStack } from "../../../base/urn";
import { retry } from "../../../base/wait";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import { ownVms } from "../../../observation/stackRecords";
import type { Context } from "../../lifecycle/resource";
import { retryWhileLate } from "../shared/slots";
import { recordUrnPrefix } from "../vm/rename";
import { runVmStopScript } from "../vm/start";
import { recordedLeaseText, ownSharedTenancy, sharedTenancyName } from "./hostRecords";

const ERASE_SECONDS = 3600;
/** Operations of a killed `up` can still create VMs. */
const ATTEMPTS = 3;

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
  /** The claim on the host says that the stack was created as a copy. */
  isCopy: boolean;
  /** For messages: `held by "HOLDER" until TIME`, or empty. */
  lease: string;
  /** The fields of the lease. Absent without a holder, and in a claim of 0.7.0. */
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
 * The scope that the stack's claim on the host gives: its VMs, also those being removed, and its
 * clusters. It is complete for a copy, which writes its claim before anything else, and removes it
 * last.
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
  const isCopy = scope.hasLease;
  return { host, machineId, isCopy, lease, holderSha256, expires, paths, identities };
}

/** The error that protects the data of a lasting stack which has the name of a copy. */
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
 * Stops the VMs of a copy, and erases all of it. Does nothing without the claim of a copy. It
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
