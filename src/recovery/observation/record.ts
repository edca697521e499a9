/**
 * Keeps two records on each hypervisor: that of an open recovery, so that any machine can continue
 * it, and the marks of the VMs that recoveries have replaced.
 */
import { sha256 } from "../../base/hash";
import { refuseNewerRecord } from "../../base/record";
import { urnStackPrefix } from "../../base/urn";
import type { HostFacts } from "../../clients/host/facts/hostFacts";
import { recoveryRecord } from "../contract/recovery";
import type { RecoveryRecord } from "../contract/recovery";
import { formatVmMarksOfHost, parseVmMarks } from "../contract/vmMarks";
import type { ReadContext } from "../../observation/connections";
import { contactableHosts } from "../../observation/guests";
import type { KnownVmMark } from "./namesakes/verdict";

type Action = "read" | "write" | "remove";

/** The ends of the two file names. */
const openRecoveryKey = (urn: string): string => sha256(urnStackPrefix(urn));
const vmMarksKey = (urn: string): string => `${openRecoveryKey(urn)}.vms`;

/** Returns the record of each host that has one. */
async function askHosts(
  context: ReadContext,
  parameters: { stack: string; action: Action; record?: string },
  hosts = contactableHosts(context),
): Promise<string[]> {
  const answers = hosts.map((host) =>
    context.pool.get(host).ask(context, "recovery-record", { record: "", ...parameters }),
  );
  const lines = (await Promise.all(answers)).flat();
  return lines.flatMap((line) => /^record\t(.*)/.exec(line)?.[1] ?? []);
}

/** Undefined unless a recovery was interrupted. */
export async function readRecoveryRecord(
  context: ReadContext,
): Promise<RecoveryRecord | undefined> {
  const [text] = await askHosts(context, { stack: openRecoveryKey(context.urn), action: "read" });
  if (text === undefined) return undefined;
  refuseNewerRecord("the record of an interrupted recovery", text);
  return recoveryRecord.parse(JSON.parse(text));
}

export async function writeRecoveryRecord(
  context: ReadContext,
  record: RecoveryRecord,
): Promise<void> {
  const stack = openRecoveryKey(context.urn);
  await askHosts(context, { stack, action: "write", record: JSON.stringify(record) });
}

export async function removeRecoveryRecord(context: ReadContext): Promise<void> {
  await askHosts(context, { stack: openRecoveryKey(context.urn), action: "remove" });
}

export const hasRecoveryRecord = ({ recoveries = [] }: HostFacts, urn: string): boolean =>
  recoveries.includes(openRecoveryKey(urn));

export async function readVmMarksOfHost(
  context: ReadContext,
  host: string,
  { recoveries = [] }: HostFacts,
): Promise<KnownVmMark[]> {
  const stack = vmMarksKey(context.urn);
  if (!recoveries.includes(stack)) return [];
  const texts = await askHosts(context, { stack, action: "read" }, [host]);
  return texts.flatMap(parseVmMarks).map((mark) => ({ ...mark, host }));
}

export async function readVmMarks(context: ReadContext): Promise<KnownVmMark[]> {
  const marks = contactableHosts(context).map(async (host) =>
    readVmMarksOfHost(context, host, await context.pool.get(host).read(context)),
  );
  return (await Promise.all(marks)).flat();
}

export async function writeVmMarks(
  context: ReadContext,
  marks: readonly KnownVmMark[],
): Promise<void> {
  const stack = vmMarksKey(context.urn);
  const writes = contactableHosts(context).map(async (host) => {
    const record = formatVmMarksOfHost(marks, host);
    if (record !== "") await askHosts(context, { stack, action: "write", record }, [host]);
  });
  await Promise.all(writes);
}

/** Removes both records from a host that leaves the stack, if its facts show them. */
export async function removeRecoveryRecordsFrom(
  context: ReadContext,
  host: string,
  { recoveries = [] }: HostFacts,
): Promise<void> {
  for (const stack of [openRecoveryKey(context.urn), vmMarksKey(context.urn)]) {
    if (recoveries.includes(stack)) await askHosts(context, { stack, action: "remove" }, [host]);
  }
}
