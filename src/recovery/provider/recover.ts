/** What `recover` reads of the members, and its steps for them. Each step can be repeated. */
import { amendOwnershipRecord } from "../../base/ownership";
import { parseRecord } from "../../base/record";
import { KubeRestClient } from "../../clients/kube/objectClient";
import { podApiPath } from "../../clients/kube/podPaths";
import { isController, isWorker } from "../../contract/names";
import type { ClusterMember } from "../../contract/resources/config";
import type { Inputs } from "../../contract/resources/k0sCluster";
import type { VmIdentity } from "../contract/vmMarks";
import { guestOf } from "../../observation/guests";
import { listVolumeRecords } from "../observation/namesakes/survey";
import type { Context } from "../../provider/lifecycle/resource";
import { probeAndLeaveCluster } from "../../provider/resources/k0sNode/leave";
import { retryWhileLate } from "../../provider/resources/shared/slots";
import { readKeptK0sData } from "../../provider/resources/k0sCluster/keptData";
import { keepVolumesOfLostNode } from "../../provider/rollout/endingPods";
import { isRestoreBegun } from "./restore";
import { probeLanAddresses } from "../../provider/resources/shared/lan";
import type { VmOnHost } from "../../provider/resources/vm/identity";
import { recordUrnPrefix } from "../../provider/resources/vm/rename";

export { owePlannedData, storeDataOfRecovery } from "./plannedData";
export { drawVmId } from "../../provider/resources/vm/identity";

const ABANDON_SECONDS = 600;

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

/**
 * Uninstalls a stopped VM, and gives its images other names. For a controller, it also renames the
 * backups on its host, except the `chosen` one.
 */
export function setAbandonedVmAside(context: Context, vm: VmOnHost, chosen = ""): Promise<void> {
  const { cluster } = context.pool.config;
  return operateOnVm(context, vm, "microvm-abandon", {
    cluster: cluster && isController(cluster.members[vm.name]?.role) ? cluster.name : "",
    chosen,
  });
}

/** Uninstalls a stopped VM, and removes the records of these volumes, whose images are missing. */
export const giveUpImages = (context: Context, vm: VmOnHost, keys: string[]): Promise<void> =>
  operateOnVm(context, vm, "volume-give-up", { keys: keys.join(" ") });

/** Gives the disks of a VM another identity. */
export async function writeVmIdentity(
  context: Context,
  vm: VmOnHost & { identity: VmIdentity },
): Promise<void> {
  const facts = await context.pool.get(vm.host).read(context);
  for (const [key, former] of listVolumeRecords(facts, context.urn)) {
    if (!key.startsWith(`${vm.name}.`)) continue;
    const whole = amendOwnershipRecord(former, vm.identity);
    const image = parseRecord(former)?.image ?? "";
    await operateOnVm(context, vm, "volume-identify", { key, image, vm: vm.name, former, whole });
  }
}

async function operateOnVm(
  context: Context,
  { name, host }: VmOnHost,
  script: string,
  more: Record<string, string>,
): Promise<void> {
  const client = context.pool.get(host);
  const { machineId } = await client.read(context);
  const parameters = { name, stack: recordUrnPrefix(context.urn), ...more };
  const operation = { script, machineId, parameters, seconds: ABANDON_SECONDS };
  await retryWhileLate(context, () => client.operate(context, operation));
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

/**
 * Removes the nodes and the pods of members whose disks are lost. Kubernetes would wait five
 * minutes before it starts those pods elsewhere, and a new VM of the same name would inherit them.
 */
export async function removeLostMembers(
  context: Context,
  lost: readonly SurveyedMember[],
): Promise<void> {
  const cluster = context.pool.cluster();
  const objects = new KubeRestClient(cluster, context);
  for (const { name, hostName = name } of lost.filter(({ role }) => isWorker(role))) {
    context.status(`removing the lost node ${hostName} and its pods`);
    const api = await cluster.api(context);
    await keepVolumesOfLostNode(context, api, hostName);
    await api.deleteNode(hostName);
    const fieldSelector = `spec.nodeName=${hostName}`;
    for (const pod of await objects.list("/api/v1/pods", { fieldSelector })) {
      await objects.delete(podApiPath(pod), pod.metadata.uid, 0);
    }
  }
  // The join of a new VM removes its former vote itself.
  const unreplaced = lost.filter(({ host }) => context.pool.closed(host) === "forgotten");
  for (const member of unreplaced.filter(({ role }) => isController(role))) {
    const { name, hostName = name } = member;
    const leaving = { ...member, hostName, cluster: cluster.config.name };
    await retryWhileLate(context, () => probeAndLeaveCluster(context, leaving));
  }
}

/** Moves the data of the lost cluster to /var/lib/k0s/left-TIME. The volumes of PVCs stay. */
export async function setLostClusterAside(
  context: Context,
  members: readonly SurveyedMember[],
): Promise<void> {
  for (const member of members.filter(({ data }) => data === "yes")) {
    context.status(`setting the data of the lost cluster aside on ${member.name}`);
    const guest = guestOf(context, member);
    await retryWhileLate(context, () => guest.endMembership(context));
    await retryWhileLate(context, () => guest.setAside(context, "its cluster is lost"));
  }
}
