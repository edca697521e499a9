/** Keeps the record of a recovery on each hypervisor, so that any machine can continue it. */
import { sha256 } from "../base/hash";
import { refuseNewerRecord } from "../base/record";
import { urnStackPrefix } from "../base/urn";
import type { HostFacts } from "../clients/host/facts/hostFacts";
import { recoveryRecord } from "../contract/recovery";
import type { RecoveryRecord } from "../contract/recovery";
import type { ReadContext } from "./connections";
import { contactableHosts } from "./guests";

async function askHosts(
  context: ReadContext,
  action: RecoveryRecordAction,
  record = "",
): Promise<string[]> {
  const answers = contactableHosts(context).map((host) =>
    accessRecoveryRecord(context, host, action, record),
  );
  return (await Promise.all(answers)).flat();
}

/** Undefined unless a recovery was interrupted. */
export async function readRecoveryRecord(
  context: ReadContext,
): Promise<RecoveryRecord | undefined> {
  const lines = await askHosts(context, "read");
  const text = lines.find((line) => line.startsWith("record\t"))?.split("\t")[1];
  if (text === undefined) return undefined;
  refuseNewerRecord("the record of an interrupted recovery", text);
  return recoveryRecord.parse(JSON.parse(text));
}

export async function writeRecoveryRecord(
  context: ReadContext,
  record: RecoveryRecord,
): Promise<void> {
  await askHosts(context, "write", JSON.stringify(record));
}

export async function removeRecoveryRecord(context: ReadContext): Promise<void> {
  await askHosts(context, "remove");
}

export type RecoveryRecordAction = "read" | "write" | "remove";

const stackDigest = (urn: string): string => sha256(urnStackPrefix(urn));

export const hasRecoveryRecord = ({ recoveries = [] }: HostFacts, urn: string): boolean =>
  recoveries.includes(stackDigest(urn));

/** Returns the lines that the script has printed. */
export function accessRecoveryRecord(
  context: ReadContext,
  host: string,
  action: RecoveryRecordAction,
  record = "",
): Promise<readonly string[]> {
  const parameters = { stack: stackDigest(context.urn), action, record };
  return context.pool.get(host).ask(context, "recovery-record", parameters);
}
