/** The members of a k0s cluster, as the site wants them and as they are. Pure. */
import type { UpdatePolicyName } from "../../contract/changes/effects";
import { isController, isWorker } from "../../contract/names";
import type { K0sRole } from "../../contract/names";
import type { NodeTaint } from "../kube/objects";

/** How the reason ends for a controller whose k0s runs, or should. */
export const NO_API_TEXT = "its API does not answer";

/** What a member runs. For the wanted state, the evaluation provides these values. */
export interface Runs {
  /** Hash of the machine's closure. */
  closure: string;
  /** Hash of the k0s unit with its configuration. k0s restarts if it changes. */
  k0s: string;
  /** The version of k0s: `1.36.3+k0s.2`. */
  version: string;
  /** Hash of the VMM's configuration. Absent: not known. */
  hardware?: string | undefined;
  /** The text of `restart` in the site. Absent: not known. */
  restart?: string | undefined;
  /** False: the site stops the VM. */
  running?: boolean | undefined;
  /** How the member gets a new system. Absent: live. */
  updatePolicy?: UpdatePolicyName | undefined;
}

export interface WantedMember {
  name: string;
  role: K0sRole;
  /** The hypervisor. */
  host: string;
  runs: Runs;
}

export interface ObservedMember {
  name: string;
  role: K0sRole;
  /** Only controllers that etcd lists. A learner has no vote yet. */
  etcd?: "voter" | "learner";
  /** A controller's API answers, a worker's node is Ready. */
  isHealthy: boolean;
  /** Its node is Ready, but these have not worked since its last change. Absent: all work. */
  missingDuties?: readonly string[] | undefined;
  /** Its hypervisor, if an operator has drained it. The member may then go down at any time. */
  drainedHost?: string | undefined;
  /** Its hypervisor is in maintenance. The provider does not contact controllers there. */
  isInMaintenance?: boolean;
  /** The login to a controller has failed, so its health is unknown. */
  isSilent?: true;
  /** Its node takes no more pods. */
  isCordoned?: boolean;
  /** Its node takes only pods that tolerate these taints. Absent: it has none. */
  barriers?: readonly NodeTaint[];
  /**
   * A controller has lost its disk, and with it the data of its membership. Always false for
   * workers.
   */
  hasLostData: boolean;
  /** As in `KubeNode`. */
  hasDiskPressure?: true;
  /** The site says that its hypervisor is gone for good. */
  isForgotten?: boolean;
  /** The hypervisor that has it, if it must still move to that of the site. */
  movesFrom?: string | undefined;
  /** It is down because the site stops it. */
  isStopped?: boolean;
  /** The version of its kubelet: `v1.36.3+k0s`. Absent: it has no node. */
  kubelet?: string;
  /** Undefined if it is unknown. */
  runs: Runs | undefined;
}

export interface EtcdQuorum {
  voters: number;
  healthy: number;
}

/** How many healthy voters etcd needs. */
export function quorumSize(voters: number): number {
  return Math.floor(voters / 2) + 1;
}

export function hasQuorum({ voters, healthy }: EtcdQuorum): boolean {
  return voters > 0 && healthy >= quorumSize(voters);
}

export function etcdVoters(members: readonly ObservedMember[]): ObservedMember[] {
  return members.filter(({ etcd }) => etcd === "voter");
}

export function countEtcdVoters(members: readonly ObservedMember[]): EtcdQuorum {
  const voters = etcdVoters(members);
  return { voters: voters.length, healthy: voters.filter(({ isHealthy }) => isHealthy).length };
}

export function controllerMembers<T extends { role: K0sRole }>(members: readonly T[]): T[] {
  return members.filter(({ role }) => isController(role));
}

export function pureWorkers<T extends { role: K0sRole }>(members: readonly T[]): T[] {
  return members.filter(({ role }) => !isController(role));
}

/** Whether it is healthy, and has the pod network and the storage that it had before a change. */
export const isMemberUsable = ({ isHealthy, missingDuties }: ObservedMember): boolean =>
  isHealthy && missingDuties === undefined;

/** The other members whose nodes take pods now. Each pod must also tolerate their `barriers`. */
export function otherSchedulableNodes(
  own: readonly Pick<ObservedMember, "name">[],
  members: readonly ObservedMember[],
): ObservedMember[] {
  return members.filter(
    ({ name, role, isHealthy, isCordoned }) =>
      findMember(own, name) === undefined && isWorker(role) && isHealthy && isCordoned !== true,
  );
}

export function nameList(members: readonly { name: string }[]): string[] {
  return members.map(({ name }) => name);
}

export function findMember<T extends { name: string }>(
  members: readonly T[],
  name: string,
): T | undefined {
  return members.find((member) => member.name === name);
}

/**
 * Counts members on drained hypervisors as down, except those in `names`. Somebody works on these
 * hypervisors, so their members may go down at any time.
 */
export function markDrainedAsDown(
  members: readonly ObservedMember[],
  names: readonly string[],
): ObservedMember[] {
  return members.map((member) =>
    member.drainedHost !== undefined && !names.includes(member.name)
      ? { ...member, isHealthy: false }
      : member,
  );
}

/** The minor version of `1.36.3+k0s.2`: 36. */
export function minorOf(version: string): number {
  return Number(/^v?1\.([0-9]+)(?:\.|$)/.exec(version)?.[1] ?? Number.NaN);
}
