/** The record of a recovery on one hypervisor. contract/recovery.ts has its content. */
import { sha256 } from "../../../base/hash";
import { urnStackPrefix } from "../../../base/urn";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import type { Context } from "../../lifecycle/resource";

export type RecoveryRecordAction = "read" | "write" | "remove";

const stackDigest = (urn: string): string => sha256(urnStackPrefix(urn));

export const hasRecoveryRecord = ({ recoveries = [] }: HostFacts, urn: string): boolean =>
  recoveries.includes(stackDigest(urn));

/** Returns the lines that the script has printed. */
export function accessRecoveryRecord(
  context: Context,
  host: string,
  action: RecoveryRecordAction,
  record = "",
): Promise<readonly string[]> {
  const parameters = { stack: stackDigest(context.urn), action, record };
  return context.pool.get(host).ask(context, "recovery-record", parameters);
}
