/** Gives the disks of a VM their identity, and refuses to take over or start abandoned ones. */
import { randomBytes } from "node:crypto";
import { ProviderError, errorText, isUnanswered } from "../../../base/errors";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import { CLUSTER_REPOSITORY_END } from "../../../backups/contract";
import { getOrCreate } from "../../../contract/collections";
import { ownCommand } from "../../../contract/commands";
import { makeVmIdentity, parseVmMarks } from "../../../recovery/contract";
import type { VmIdentity, VmMark } from "../../../recovery/contract";
import { contactableHosts } from "../../../observation/guests";
import {
  VM_REASONS,
  listFoundVms,
  judgeFoundVms,
  hasRecoveryRecord,
  readVmMarksOfHost,
} from "../../../recovery/observation";
import type { FoundVm, KnownVmMark, VmEvidence } from "../../../recovery/observation";
import type { HostPool } from "../../lifecycle/pool";
import type { Context } from "../../lifecycle/resource";
import { listEarlierBackups } from "../../../backups/provider";

export interface VmOnHost {
  host: string;
  name: string;
}

export const drawVmId = (): Pick<VmIdentity, "vmId" | "since"> => ({
  vmId: randomBytes(6).toString("hex"),
  since: Math.floor(Date.now() / 1000),
});

/** The identities that this run has made, by HOST/VM. The volumes of a VM are made in parallel. */
const madeInRun = new WeakMap<HostPool, Map<string, Promise<VmIdentity>>>();

const findVm = (
  { urn }: Context,
  facts: HostFacts,
  { host, name }: VmOnHost,
): FoundVm | undefined =>
  listFoundVms(host, facts, { urn, running: [] }).find((one) => one.name === name);

/** The identity for the record of a volume. `former`: the one that the state has for it. */
export function chooseVmIdentity(
  context: Context,
  facts: HostFacts,
  place: VmOnHost,
  former: VmIdentity | undefined,
): VmIdentity | Promise<VmIdentity> {
  const vm = { name: place.name, host: context.pool.nameOf(place.host) };
  const found = findVm(context, facts, vm);
  if (found?.identity !== undefined) return found.identity;
  const make = async (): Promise<VmIdentity> => {
    const { marks, found: all, hasLostHost } = await readTraces(context, vm, []);
    const others = [...marks, ...all.filter(({ host }) => host !== vm.host)];
    // Disks of an earlier release may be the successors of others, but never of an identity.
    if (found !== undefined)
      return makeVmIdentity(others.length > 0 ? [undefined] : [], drawVmId());
    const inBucket = await readMarksAfterDestroy(context, vm, marks);
    const known = [...others, ...inBucket].map(({ identity }) => identity);
    if (former !== undefined) known.push(former);
    const mayReplace = hasLostHost || hasRecoveryRecord(facts, context.urn);
    return makeVmIdentity(known.length === 0 && mayReplace ? [undefined] : known, drawVmId());
  };
  const made = getOrCreate(madeInRun, context.pool, () => new Map<string, Promise<VmIdentity>>());
  return getOrCreate(made, `${vm.host}/${vm.name}`, make);
}

/**
 * A destroy removes the marks from the hosts, but not from the bucket. New disks must outrank them.
 * The guard of a new cluster refuses a bucket that does not answer, so a further VM need not.
 */
async function readMarksAfterDestroy(
  context: Context,
  vm: VmOnHost,
  onHosts: readonly VmMark[],
): Promise<VmMark[]> {
  if (onHosts.length > 0 || context.run?.isRecovery) return [];
  const marks = await readVmMarksInBucket(context, vm).catch((error: unknown) => {
    if (context.signal.aborted) throw error;
    const cause = errorText(error).split("\n")[0] ?? "";
    context.log.warning(context.urn, `${cause}. Its new disks are made without that knowledge`);
    return [];
  });
  return marks.filter((mark) => mark.vm === vm.name);
}

/** What the hosts that answer know of the VMs of this name. */
async function readTraces(
  context: Context,
  vm: VmOnHost,
  running: readonly string[],
): Promise<Pick<VmEvidence, "found" | "marks" | "hasLostHost">> {
  const { pool, urn, signal } = context;
  const found: FoundVm[] = [];
  const marks: KnownVmMark[] = [];
  let hasLostHost = pool.names().some((host) => pool.closed(host) === "forgotten");
  const readHost = async (host: string): Promise<void> => {
    try {
      const facts = await pool.get(host).read(context);
      found.push(...listFoundVms(host, facts, { urn, running }));
      marks.push(...(await readVmMarksOfHost(context, host, facts)));
    } catch (error) {
      if (signal.aborted || host === vm.host || !isUnanswered(error)) throw error;
      hasLostHost = true;
    }
  };
  await Promise.all(contactableHosts(context).map(readHost));
  return {
    found: found.filter(({ name }) => name === vm.name),
    marks: marks.filter((mark) => mark.vm === vm.name),
    hasLostHost,
  };
}

/**
 * Throws if the site has, or may have, gone on without the disks that the host has for this VM.
 * `isInState`: the state has them there, which an old state does too.
 */
export async function refuseAbandonedVm(
  context: Context,
  place: VmOnHost,
  { isInState }: { isInState: boolean },
): Promise<void> {
  const { pool } = context;
  const vm = { name: place.name, host: pool.nameOf(place.host) };
  // `recover` has judged each VM, with the word of the owner.
  if (context.run?.isRecovery) return;
  if (madeInRun.get(pool)?.has(`${vm.host}/${vm.name}`) === true) return;
  const found = findVm(context, await pool.get(vm.host).read(context), vm);
  if (found === undefined) return;
  const isInUse = isInState && found.isRunning;
  if (isInUse && found.identity !== undefined) return;

  const traces = await readTraces(context, vm, [vm.name]);
  const needsBucket = !isInUse && (!isInState || traces.hasLostHost);
  const inBucket = needsBucket ? await readVmMarksInBucket(context, vm) : [];
  const judged = judgeFoundVms({
    ...traces,
    marks: [...traces.marks, ...inBucket],
    placed: { [vm.name]: vm.host },
    recorded: isInState ? { [vm.name]: { hosts: [vm.host] } } : undefined,
    hasUnlistedBackups: false,
    keep: [],
    abandon: [],
  }).find(({ host }) => host === vm.host);
  if (judged === undefined || ["own", "assumed"].includes(judged.verdict)) return;
  // The first `up` of this release gives such a VM its identity.
  const hasLiveNamesake = traces.found.some(({ host, isLive }) => host !== vm.host && isLive);
  if (isInUse && judged.reason === "no identity" && !hasLiveNamesake) return;
  const has = judged.verdict === "abandoned" ? "has" : "may have";
  throw new ProviderError(
    "data-loss",
    `${vm.host}: the site ${has} replaced this ${vm.name}: ${VM_REASONS[judged.reason]}; ` +
      "nothing was changed",
    `To go on with the newest data, run: ${ownCommand("recover")}`,
  );
}

async function readVmMarksInBucket(context: Context, { host, name }: VmOnHost): Promise<VmMark[]> {
  const snapshots = await listEarlierBackups(context, CLUSTER_REPOSITORY_END, {
    what: `${host}: only the bucket can tell whether the site has replaced this ${name}`,
    without:
      "If a host is only off, set maintenance: true for it. If you know that this is the right " +
      `${name}: ${ownCommand(`recover --keep ${name} --skip-unreadable`)}`,
  });
  return snapshots.flatMap(({ tags }) => parseVmMarks(tags?.join() ?? ""));
}
