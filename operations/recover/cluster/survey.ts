/** Reads what has survived of a site: its hosts, its VMs and the data of k0s. Changes nothing. */
import { isUnanswered, errorText } from "../../../base/errors";
import { stackOwnership } from "../../../base/ownership";
import { isVmDown } from "../../../clients/host/facts/vmFacts";
import { vmMoveRecord } from "../../../clients/host/vmPlace";
import { isController } from "../../../contract/names";
import type { ClusterMember } from "../../../contract/resources/config";
import type { Inputs } from "../../../contract/resources/k0sCluster";
import { guestOf } from "../../../observation/guests";
import type { Context } from "../../../provider/lifecycle/resource";
import { readKeptK0sData } from "../../../provider/resources/k0sCluster/keptData";
import { isRestoreBegun } from "../../../provider/resources/k0sCluster/restore";
import { probeLanAddresses } from "../../../provider/resources/shared/lan";
import { hostHasStackRecords } from "../../../observation/stackRecords";

export interface SurveyedHost {
  name: string;
  machineId: string;
  clockSeconds: number;
  hasRecords: boolean;
  /** The VMs of the stack -> whether they run. */
  vms: Record<string, boolean>;
  /** The VMs of which a move has left an outdated or unfinished copy here. */
  outdated: string[];
}

export interface SurveyedMember extends ClusterMember {
  name: string;
  /** Whether it has data of k0s. `unknown`: its guest or its image could not be read. */
  data: "yes" | "no" | "unknown";
  caFingerprint?: string | undefined;
  /** Its API answers, and no restore is under way. */
  answers?: boolean;
  isBeingRestored?: boolean;
  /** Its guest runs, and has k0s. */
  isReachable?: boolean;
  /** The addresses of etcd's members, as this controller has recorded them. */
  peers?: string[] | undefined;
}

/** Returns why a host is silent. Throws any other error, such as that of a wrong key. */
export async function surveyHostForRecovery(
  context: Context,
  name: string,
): Promise<SurveyedHost | { name: string; silence: string }> {
  try {
    const facts = await context.pool.get(name).read(context);
    const { machineId, clockSeconds, records } = facts;
    const vms = [...facts.vms]
      .filter(([vm]) => stackOwnership(records.get(`vms/${vm}`), context) === "owned")
      .map(([vm, fact]) => [vm, !isVmDown(fact)] as const);
    const hasRecords = hostHasStackRecords(facts, context.urn);
    const outdated = [...records.keys()]
      .flatMap((key) => /^moves\/(.+)/.exec(key)?.[1] ?? [])
      .filter((vm) => ["left", "arriving"].includes(vmMoveRecord(facts, vm)?.phase ?? ""));
    return { name, machineId, clockSeconds, hasRecords, outdated, vms: Object.fromEntries(vms) };
  } catch (error) {
    if (context.signal.aborted || !isUnanswered(error)) throw error;
    return { name, silence: errorText(error).split("\n")[0] ?? "" };
  }
}

/** Reads each member's guest, or else its image. */
export function surveyMembers(
  context: Context,
  dataVolumes: Inputs["dataVolumes"],
): Promise<SurveyedMember[]> {
  const survey = async ([name, member]: [string, ClusterMember]): Promise<SurveyedMember> => {
    const seen = await readKeptK0sData(context, { dataVolumes }, [name, member]);
    const { k0s, absence, isForgotten, isUnread } = seen;
    if (k0s === undefined) {
      const isEmpty = isForgotten === true || (absence === "no VM" && isUnread !== true);
      return { name, ...member, data: isEmpty ? "no" : "unknown" };
    }
    const asksPeers = isController(member.role) && k0s.hasData && absence === undefined;
    const peers = asksPeers
      ? await guestOf(context, seen)
          .recordedMembers(context, member.address)
          // Only a running etcd lists them. The planner then counts the site's controllers.
          .catch(() => undefined)
      : undefined;
    return {
      name,
      ...member,
      data: k0s.hasData ? "yes" : "no",
      caFingerprint: k0s.hasData ? k0s.caFingerprint : undefined,
      answers: k0s.isApiReady && !k0s.isRestored,
      isReachable: absence === undefined,
      isBeingRestored: isRestoreBegun(seen),
      peers: peers && Object.values(peers).map((url) => new URL(url).hostname),
    };
  };
  return Promise.all(Object.entries(context.pool.config.cluster?.members ?? {}).map(survey));
}

/** Those of the addresses that answer in the networks of a host. */
export async function findAnsweringAddresses(
  context: Context,
  host: string,
  addresses: readonly string[],
): Promise<string[]> {
  if (addresses.length === 0) return [];
  const { answers } = await probeLanAddresses(context, host, addresses);
  return addresses.filter((address) => answers.some((one) => one.address === address));
}
