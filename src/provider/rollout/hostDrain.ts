/**
 * Drains a hypervisor before an operator works on it, and undrains it afterwards. Its members get a
 * separate annotation. Until the undrain, `up` does not uncordon them, and counts them as down.
 */
import { errorText } from "../../base/errors";
import { warnCall } from "../../clients/host/operation";
import type { Call } from "../../clients/host/operation";
import { withCancelGrace, within } from "../../base/wait";
import { NOTHING_CONFIRMED } from "../../contract/confirmation";
import { announceAgain, moveServiceAddresses } from "./announcements";
import { hasLostClusterLock } from "./clusterLock";
import { drainCordonedNodes } from "./disruption";
import type { DisruptedMember } from "./disruption";
import { requireConfirmedPvcLosses, requirePodsMayEnd } from "./endingPods";
import { gateAll } from "./gate";
import type { MemberNames, MemberAccess } from "./gate";
import type { EtcdMember, KubeNode } from "../../clients/kube/objects";
import { DRAINED, DRAINING_KEY, drainedHypervisor } from "../../clients/k0s/observed";
import { CORDON_ANNOTATION, UNCORDON_SECONDS } from "./drain";
import type { MemberRollout } from "./rollout";

export interface HostDrain {
  call: Call;
  cluster: MemberAccess;
  rollout: MemberRollout;
  host: string;
  /** The members of the site on that hypervisor. */
  members: readonly DisruptedMember[];
  pollMs?: number;
}

/**
 * Drains the members and returns their names. Throws without any change if the cluster does not
 * allow it. After a later failure, it undoes its own changes and a killed drain's changes. Nodes
 * that were cordoned before keep their state. The caller holds the lock of the cluster.
 */
export async function drainHost(wanted: HostDrain): Promise<string[]> {
  const { cluster, members } = wanted;
  // The command asks no question.
  const call = { ...wanted.call, confirmation: NOTHING_CONFIRMED };
  const allowed = (): Promise<void> => gateAll({ ...wanted, wanted: members }, "reboot");
  await allowed();
  const { nodes, etcd } = await cluster.observeAgain(call);
  const own: Marked = { nodes: ownOf(members, nodes), etcd: ownOf(members, etcd) };
  await requirePodsMayEnd({ call, cluster }, { nodes: own.nodes });
  const undrained: Marked = {
    nodes: own.nodes.filter(
      ({ isUnschedulable, annotations }) =>
        !isUnschedulable ||
        [CORDON_ANNOTATION, DRAINING_KEY].some((key) => annotations[key] !== undefined),
    ),
    etcd: own.etcd.filter(
      ({ annotations }) =>
        annotations[DRAINED] === undefined || annotations[DRAINING_KEY] !== undefined,
    ),
  };
  try {
    const marked = await mark(wanted, undrained, "true");
    const others = own.nodes.filter(({ name }) => !marked.some((node) => node.name === name));
    const ready = [...marked, ...others].filter(({ isReady }) => isReady);
    await drainCordonedNodes({ ...wanted, call }, { nodes: ready });
    await moveServiceAddresses(call, await cluster.api(call), ready);
    // Another member may have failed meanwhile.
    await allowed();
    await requireConfirmedPvcLosses(call, await cluster.api(call), { nodes: ready });
    await mark(wanted, undrained, null);
  } catch (error) {
    if (hasLostClusterLock(call)) throw error;
    const limits = withCancelGrace(within(call, UNCORDON_SECONDS), UNCORDON_SECONDS);
    await release(limits, cluster, undrained).catch((reason: unknown) =>
      warnCall(call, `the nodes stay cordoned: ${errorText(reason)}`),
    );
    throw error;
  }
  return namesOf(own);
}

/**
 * The objects of the members that get the annotation. A controller+worker has a Node and an
 * EtcdMember with the same name.
 */
interface Marked {
  nodes: readonly KubeNode[];
  etcd: readonly EtcdMember[];
}

const namesOf = ({ nodes, etcd }: Marked): string[] =>
  [...new Set([...nodes, ...etcd].map(({ name }) => name))].sort();

const ownOf = <T>(members: readonly MemberNames[], objects: ReadonlyMap<string, T>): T[] =>
  members.flatMap(({ hostName }) => objects.get(hostName) ?? []);

/** Sets the annotations, cordons the nodes, and returns them. `draining` is null at the end. */
async function mark(
  { call, cluster, host }: HostDrain,
  { nodes, etcd }: Marked,
  draining: "true" | null,
): Promise<KubeNode[]> {
  const api = await cluster.api(call);
  const marks = { [DRAINED]: host, [DRAINING_KEY]: draining };
  await Promise.all(etcd.map(({ name }) => api.annotateEtcdMember(name, marks)));
  const annotations = { ...marks, [CORDON_ANNOTATION]: null };
  return Promise.all(
    nodes.map(({ name }) => api.patchNode(name, { unschedulable: true, annotations })),
  );
}

/** Uncordons the drained members of a hypervisor, and returns their names. */
export async function undrainHost({
  call,
  cluster,
  host,
}: Pick<HostDrain, "call" | "cluster" | "host">): Promise<string[]> {
  const { nodes, etcd } = await cluster.observeAgain(call);
  const drainedOf = <T extends KubeNode | EtcdMember>(objects: ReadonlyMap<string, T>): T[] =>
    [...objects.values()].filter((one) => drainedHypervisor(cluster.config, one) === host);
  const drained = { nodes: drainedOf(nodes), etcd: drainedOf(etcd) };
  await release(call, cluster, drained);
  return namesOf(drained);
}

/** Ends the drain of a member that has moved away from a drained hypervisor. */
export async function undrainMovedMember(
  call: Call,
  cluster: MemberAccess,
  member: MemberNames & { movedFrom?: string | undefined },
): Promise<void> {
  const { nodes, etcd } = await cluster.observe(call);
  const marked = <T extends KubeNode | EtcdMember>(objects: ReadonlyMap<string, T>): T[] =>
    ownOf([member], objects).filter(({ annotations }) => annotations[DRAINED] === member.movedFrom);
  await release(call, cluster, { nodes: marked(nodes), etcd: marked(etcd) });
}

const UNMARKED = { [DRAINED]: null, [DRAINING_KEY]: null };

/**
 * Removes the annotations and uncordons the nodes. A node that an `up` had cordoned before the
 * drain stays cordoned, because that `up` has not finished its change.
 */
async function release(call: Call, cluster: MemberAccess, { nodes, etcd }: Marked): Promise<void> {
  const api = await cluster.api(call);
  await Promise.all([
    ...nodes.map(async ({ name, annotations }) => {
      const cordoned = annotations[CORDON_ANNOTATION] ?? null;
      const node = await api.patchNode(name, {
        unschedulable: cordoned !== null,
        annotations: { ...UNMARKED, [CORDON_ANNOTATION]: cordoned },
      });
      if (cordoned === null) await announceAgain(api, node);
    }),
    ...etcd.map(({ name }) => api.annotateEtcdMember(name, UNMARKED)),
  ]);
}
