/**
 * What a host has of a stack, and its erasure: scripts/hosts/remains.sh. The records on the host
 * decide, so neither needs Pulumi's state.
 */
import { ProviderError, hasReason } from "../../../base/errors";
import { printable } from "../../../base/printable";
import { parseRecord } from "../../../base/record";
import { retry } from "../../../base/wait";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import type { Context } from "../../lifecycle/resource";
import { untilInTime, withLimit } from "../shared/slots";
import { stackField } from "../vm/rename";
import { STOP_SECONDS, slotParameters } from "../vm/start";
import { leaseOf, ownClaim, sharedName, vmsOf } from "./hostRecords";
import { describeStack } from "./reservations";

const ERASE_SECONDS = 3600;
/** Operations of a killed `up` can still create VMs. */
const ATTEMPTS = 3;

/** What the records of a stack do not say. */
export interface Scope {
  isCopy: boolean;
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
}

/** Paths on the host. */
export interface Listing {
  records: string[];
  /** The names of the VMs that these records name, within the scope. */
  vms: string[];
  /** Images, /etc shares and backups that an erasure deletes. */
  data: string[];
  /** What it keeps, each with the reason. */
  kept: string[];
  /** Directories of the scope's VMs that are not the stack's. */
  foreign: string[];
  /** Directories with backups of the scope's clusters, regardless of their owner. */
  backups: string[];
}

export interface Remains {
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
}

function parametersOf(urn: string, scope: Scope) {
  const { isCopy, vms, clusters, spared = [], isRemoved, only } = scope;
  return {
    stack: stackField(urn),
    claim: sharedName(urn),
    copy: isCopy ? "yes" : "no",
    removed: isRemoved === true ? "yes" : "no",
    vms: vms.join(" "),
    clusters: clusters.join(" "),
    spared: spared.join(" "),
    ...(scope.isReleased === true && { released: "yes" }),
    ...(only !== undefined && { only }),
  };
}

export async function listStack(context: Context, host: string, scope: Scope): Promise<Listing> {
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
    kept: of("kept"),
    foreign: of("foreign"),
    backups: of("backups"),
  };
}

/** Also releases the host, unless the scope has only one VM. */
export async function eraseStack(context: Context, name: string, scope: Scope): Promise<void> {
  const host = context.pool.get(name);
  const { machineId } = await host.read(context);
  const parameters = parametersOf(context.urn, scope);
  const operation = { script: "stack-erase", machineId, parameters, seconds: ERASE_SECONDS };
  await untilInTime(context, () => host.operate(context, operation));
}

/** A copy writes its claim before anything else, and removes it last. */
export function claimedScope(facts: HostFacts, urn: string): Scope {
  const { copy, wants = [], leaving = [] } = ownClaim(facts, urn) ?? {};
  const vms = [...wants, ...leaving].map(({ name }) => name);
  return { isCopy: copy !== undefined, vms, clusters: copy?.clusters ?? [] };
}

/** Undefined if the host has nothing of the context's stack. */
export async function remainsOn(context: Context, host: string): Promise<Remains | undefined> {
  const facts = await context.pool.get(host).readAgain(context);
  const scope = claimedScope(facts, context.urn);
  const { data, records } = await listStack(context, host, scope);
  const paths = [...data, ...records];
  if (paths.length === 0) return undefined;
  const lease = leaseOf(facts, context.urn) ?? "";
  const { holderSha256, expires } = ownClaim(facts, context.urn)?.copy ?? {};
  const { machineId } = facts;
  return { host, machineId, isCopy: scope.isCopy, lease, holderSha256, expires, paths };
}

export function notACopy(
  urn: string,
  { host, paths }: Pick<Remains, "host" | "paths">,
): ProviderError {
  return new ProviderError(
    "foreign",
    `${host} has objects of ${describeStack(urn)} that were not created as a copy; nothing was ` +
      `changed: ${paths.join(", ")}`,
    "Give the site with `copies` another name. If nobody needs these objects, destroy their " +
      "stack, and delete what remains of them on the host.",
  );
}

/** Stops the VMs of a copy, and erases all of it. Does nothing without the claim of a copy. */
export async function eraseCopy(context: Context, host: string): Promise<void> {
  const attempt = async (): Promise<void> => {
    const facts = await context.pool.get(host).read(context);
    const scope = claimedScope(facts, context.urn);
    if (!scope.isCopy) return;
    await Promise.all(vmsOf(facts, context.urn).map((vm) => removeVm(context, host, facts, vm)));
    await eraseStack(context, host, scope);
  };
  await retry({ attempts: ATTEMPTS }, attempt, (error): error is ProviderError =>
    hasReason(error, "stale"),
  );
}

async function removeVm(context: Context, host: string, facts: HostFacts, name: string) {
  const { pool } = context;
  const owner = { ...context, urn: parseRecord(facts.records.get(`vms/${name}`))?.urn ?? "" };
  const operation = {
    script: "microvm-remove",
    machineId: facts.machineId,
    parameters: { name, ...slotParameters(context, { host }) },
    seconds: STOP_SECONDS,
  };
  await withLimit(context, pool.limitsOf(host).vms, host, name, () =>
    untilInTime(context, () => pool.get(host).operate(owner, operation)),
  );
}
