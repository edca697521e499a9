/** Keeps the record of a recovery on each hypervisor, so that any machine can continue it. */
import { sha256 } from "../../base/hash";
import { refuseNewerRecord } from "../../base/record";
import { urnStackPrefix } from "../../base/urn";
import type { HostFacts } from "../../clients/host/facts/hostFacts";
import { recoveryRecord } from "../../contract/recovery";
import type { RecoveryRecord } from "../../contract/recovery";
import type { Context } from "../lifecycle/resource";
import { contactableHosts } from "../resources/member/view";

const stackDigest = (urn: string): string => sha256(urnStackPrefix(urn));

export const hasRecoveryRecord = ({ recoveries = [] }: HostFacts, urn: string): boolean =>
  recoveries.includes(stackDigest(urn));

async function askHosts(context: Context, action: string, record = ""): Promise<string[]> {
  const parameters = { stack: stackDigest(context.urn), action, record };
  const answers = contactableHosts(context).map((host) =>
    context.pool.get(host).ask(context, "recovery-record", parameters),
  );
  return (await Promise.all(answers)).flat();
}

/** Undefined unless a recovery was interrupted. */
export async function readRecoveryRecord(context: Context): Promise<RecoveryRecord | undefined> {
  const lines = await askHosts(context, "read");
  const text = lines.find((line) => line.startsWith("record\t"))?.split("\t")[1];
  if (text === undefined) return undefined;
  refuseNewerRecord("the record of an interrupted recovery", text);
  return recoveryRecord.parse(JSON.parse(text));
}

export async function writeRecoveryRecord(context: Context, record: RecoveryRecord): Promise<void> {
  await askHosts(context, "write", JSON.stringify(record));
}

export async function removeRecoveryRecord(context: Context): Promise<void> {
  await askHosts(context, "remove");
}
