/** Reads what has survived on a host: its records and its VMs. Changes nothing. */
import { isUnanswered, errorText } from "../../../../base/errors";
import { stackOwnership } from "../../../../base/ownership";
import { isClockSkew } from "../../../../clients/host/facts/hostFacts";
import { isVmDown } from "../../../../clients/host/facts/vmFacts";
import { vmMoveRecord } from "../../../../clients/host/vmPlace";
import type { Context } from "../../../../provider/lifecycle/resource";
import { hostHasStackRecords } from "../../../../observation/stackRecords";
import { listFoundVms } from "../../../observation/namesakes/survey";
import type { FoundVm } from "../../../observation/namesakes/survey";

export interface SurveyedHost {
  name: string;
  machineId: string;
  /** Its clock, or that of this machine if they differ much. */
  clockSeconds: number;
  hasRecords: boolean;
  /** The VMs of the stack -> whether they run. */
  vms: Record<string, boolean>;
  /** The VMs of which a move has left an outdated or unfinished copy here. */
  outdated: string[];
  found: FoundVm[];
}

/**
 * Returns why a host is silent. Throws any other error, such as that of a wrong key. `running`: the
 * VMs that the site wants to run.
 */
export async function surveyHostForRecovery(
  context: Context,
  name: string,
  running: readonly string[],
): Promise<SurveyedHost | { name: string; silence: string }> {
  try {
    const facts = await context.pool.get(name).read(context);
    const { machineId, records, clockSeconds, readAtSeconds } = facts;
    const vms = [...facts.vms]
      .filter(([vm]) => stackOwnership(records.get(`vms/${vm}`), context) === "owned")
      .map(([vm, fact]) => [vm, !isVmDown(fact)] as const);
    const hasRecords = hostHasStackRecords(facts, context.urn);
    const outdated = [...records.keys()]
      .flatMap((key) => /^moves\/(.+)/.exec(key)?.[1] ?? [])
      .filter((vm) => ["left", "arriving"].includes(vmMoveRecord(facts, vm)?.phase ?? ""));
    const found = listFoundVms(name, facts, { urn: context.urn, running });
    return {
      name,
      machineId,
      clockSeconds: isClockSkew(clockSeconds - readAtSeconds) ? readAtSeconds : clockSeconds,
      hasRecords,
      outdated,
      found,
      vms: Object.fromEntries(vms),
    };
  } catch (error) {
    if (context.signal.aborted || !isUnanswered(error)) throw error;
    return { name, silence: errorText(error).split("\n")[0] ?? "" };
  }
}
