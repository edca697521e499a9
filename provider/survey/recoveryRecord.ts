/** Keeps the record of a recovery on each hypervisor, so that any machine can continue it. */
import { refuseNewerRecord } from "../../base/record";
import { recoveryRecord } from "../../contract/recovery";
import type { RecoveryRecord } from "../../contract/recovery";
import type { Context } from "../lifecycle/resource";
import { accessRecoveryRecord } from "../resources/hypervisor/recoveryRecord";
import type { RecoveryRecordAction } from "../resources/hypervisor/recoveryRecord";
import { contactableHosts } from "../resources/member/view";

async function askHosts(
  context: Context,
  action: RecoveryRecordAction,
  record = "",
): Promise<string[]> {
  const answers = contactableHosts(context).map((host) =>
    accessRecoveryRecord(context, host, action, record),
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
