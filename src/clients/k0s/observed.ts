/** Finds the members of the cluster in the objects that its API lists. Pure. */
import { isController, isWorker } from "../../contract/names";
import type { K0sRole } from "../../contract/names";
import type { ClosedHostReason } from "../../base/configSchema";
import { vmNameLookup } from "../../base/clusterConfig";
import type { ClusterConfig } from "../../contract/resources/config";
import { blockingTaints } from "../kube/objects";
import type { EtcdMember, KubeNode } from "../kube/objects";
import type { ObservedMember } from "./members";

/** The keys are host names of VMs: their names in Kubernetes and etcd. */
export interface K0sState {
  nodes: ReadonlyMap<string, KubeNode>;
  etcd: ReadonlyMap<string, EtcdMember>;
  /** Controllers whose API answers. */
  answering: ReadonlySet<string>;
  /** VM -> when the certificate of its API expires. Has only APIs that have answered. */
  certificates: ReadonlyMap<string, Date>;
}

/**
 * Annotation of members whose hypervisor an operator has drained. Its value is the name that the
 * hypervisor had then. A pure controller has no Node, so the EtcdMember has the annotation too.
 */
export const DRAINED = "pulumi-microvm/drained";

/**
 * Annotation that these members also have until all pods on their hypervisor are evicted. If the
 * drain was killed, it stays.
 */
export const DRAINING_KEY = "pulumi-microvm/draining";

/** The present name of a member's hypervisor, if an operator has drained it. */
export function drainedHypervisor(
  config: Pick<ClusterConfig, "members">,
  { name, annotations }: Pick<KubeNode | EtcdMember, "name" | "annotations">,
): string | undefined {
  const marked = annotations[DRAINED];
  const member = marked === undefined ? undefined : config.members[vmNameLookup(config)(name)];
  return member === undefined || member.movedFrom === marked ? marked : member.host;
}

/** The label that k0s sets on the node of a controller. */
const CONTROL_PLANE = "node-role.kubernetes.io/control-plane";

/**
 * All members that the cluster lists, including those that are not in the site. The API does not
 * show what they run, or whether they have lost their data. `closed`: why a hypervisor must not be
 * contacted.
 */
export function listedMembers(
  config: Pick<ClusterConfig, "members">,
  observed: K0sState,
  closed: (host: string) => ClosedHostReason | undefined = () => undefined,
): ObservedMember[] {
  const { members: configured } = config;
  const nameOf = vmNameLookup(config);
  const objects = [...observed.nodes.values(), ...observed.etcd.values()];
  const drained = new Set(objects.map((object) => drainedHypervisor(config, object)));
  const joined = [...observed.etcd].filter(([, { isJoined }]) => isJoined);
  const hostNames = new Set([...joined.map(([one]) => one), ...observed.nodes.keys()]);
  return [...hostNames].map((hostName): ObservedMember => {
    const name = nameOf(hostName);
    const role = roleOf(hostName, observed, configured[name]?.role);
    const isVoter = observed.etcd.get(hostName)?.isJoined === true;
    const isStopped = configured[name]?.running === false;
    const host = configured[name]?.host ?? "";
    return {
      name,
      role,
      ...(isVoter && { etcd: "voter" as const }),
      ...(isStopped && { isStopped }),
      ...ofNode(observed.nodes.get(hostName)),
      // Nobody will repair a member that has left the site.
      ...(configured[name] === undefined && { missingDuties: undefined }),
      isHealthy: isMemberHealthy(hostName, role, observed),
      ...(drained.has(host) && { drainedHost: host }),
      ...(closed(host) === "in maintenance" && { isInMaintenance: true }),
      hasLostData: false,
      runs: undefined,
    };
  });
}

function ofNode(
  node: KubeNode | undefined,
): Pick<
  ObservedMember,
  "kubelet" | "isCordoned" | "barriers" | "missingDuties" | "hasDiskPressure"
> {
  if (node === undefined) return {};
  const barriers = blockingTaints(node);
  return {
    kubelet: node.version,
    ...(node.isUnschedulable && { isCordoned: true }),
    ...(node.hasDiskPressure && { hasDiskPressure: true }),
    ...(barriers.length > 0 && { barriers }),
    ...(node.missingDuties && { missingDuties: node.missingDuties }),
  };
}

/**
 * A controller is healthy if its API answers, and a worker if its node is Ready. A
 * controller+worker requires both.
 */
export function isMemberHealthy(hostName: string, role: K0sRole, observed: K0sState): boolean {
  const { nodes, etcd, answering } = observed;
  const controls = etcd.get(hostName)?.isJoined === true && answering.has(hostName);
  const works = nodes.get(hostName)?.isReady === true;
  return (!isController(role) || controls) && (!isWorker(role) || works);
}

/** Whether the cluster lists the whole membership: a controller in etcd, a worker as a node. */
export function isK0sMember(hostName: string, role: K0sRole, { nodes, etcd }: K0sState): boolean {
  const controls = etcd.get(hostName)?.isJoined === true;
  return (!isController(role) || controls) && (!isWorker(role) || nodes.has(hostName));
}

/** The host name of the member with this address. Undefined if the cluster lists none. */
export function hostNameByAddress(address: string, { etcd, nodes }: K0sState): string | undefined {
  const members = [...etcd.values()].filter((one) => one.isJoined && one.peerAddress === address);
  const found = [
    ...members,
    ...[...nodes.values()].filter((one) => one.addresses.includes(address)),
  ];
  return found[0]?.name;
}

/**
 * The present role of a member. It can differ from the role in the site: the node of a controller
 * may not exist yet, and a controller that came back as a worker may still have a vote.
 */
function roleOf(hostName: string, { nodes, etcd }: K0sState, wanted?: K0sRole): K0sRole {
  const node = nodes.get(hostName);
  if (etcd.get(hostName)?.isJoined === true) {
    return node === undefined || wanted === "controller" ? "controller" : "controller+worker";
  }
  if (wanted !== undefined) return wanted;
  return node?.labels[CONTROL_PLANE] === undefined ? "worker" : "controller+worker";
}
