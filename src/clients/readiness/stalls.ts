/**
 * Finds the programs of Kubernetes that have stopped working, and whose last word the API still
 * serves: the controller manager, the scheduler and the kubelets. Each renews a lease.
 *
 * For example, the API server wrote its own lease at 12:05:00, and that of the scheduler at
 * 12:01:00. That is only a suspicion: the cluster may just have started, or two controllers may
 * disagree about the time. So the lease is watched, and the scheduler is stalled if it stays as it
 * is. A program without a lease is not judged: it has not started yet, or elects no leader.
 */
import { z } from "zod";
import { pause } from "../../base/wait";
import { ONE_PAGE, isConditionTrue } from "../kube/objectClient";
import type { KubeObject, ObjectApi } from "../kube/objectClient";

const LEASES = "/apis/coordination.k8s.io/v1/leases";
const LEADERS = ["kube-controller-manager", "kube-scheduler"] as const;

/** A kubelet and an API server renew their leases every 10 s, and a leader every 2 s. */
const OVERDUE_MS = 40_000;
/** 45 s in all. After its start, a leader waits 15 s for the lease of its predecessor to end. */
const FURTHER_LOOKS = 15;
const PAUSE_MS = 3_000;

export interface StalledProgram {
  program: (typeof LEADERS)[number] | "kubelet";
  /** The machine that has renewed the lease last. Empty if a leader has given it up. */
  hostName: string;
}

export interface StallSearch {
  /** Each call has a time limit of its own. */
  list: ObjectApi["list"];
  signal: AbortSignal;
  /** Whether the kubelet of this node is to be judged. */
  shouldReport: (node: string) => boolean;
}

/**
 * Takes one request if all leases are fresh. It leaves out a node that is not Ready, because the
 * API already tells the truth about that one.
 */
export async function findStalledPrograms(search: StallSearch): Promise<StalledProgram[]> {
  const { list, signal, shouldReport } = search;
  const overdue = selectOverdue(await list(LEASES, ONE_PAGE)).filter(
    (lease) => isOfLeader(lease) || (isOfKubelet(lease) && shouldReport(lease.metadata.name)),
  );
  let suspects = await withoutUnreadyNodes(search, overdue);
  for (let look = 0; look < FURTHER_LOOKS && suspects.length > 0; look++) {
    await pause(PAUSE_MS, signal);
    signal.throwIfAborted();
    const current = new Set((await list(LEASES, ONE_PAGE)).map(identifyRenewal));
    const unchanged = suspects.filter((lease) => current.has(identifyRenewal(lease)));
    suspects = await withoutUnreadyNodes(search, unchanged);
  }
  return suspects.map(identifyProgram);
}

const leaseSpec = z
  .object({ holderIdentity: z.string().default(""), renewTime: z.string().default("") })
  .prefault({});
const writes = z.array(z.object({ time: z.string().default("") })).default([]);

/** Prefers the time that the API server has noted. `renewTime` is by the clock of the holder. */
function lastWriteMs({ metadata, spec }: KubeObject): number {
  const noted = writes.parse(metadata["managedFields"]).map(({ time }) => time);
  return Date.parse(noted.sort().at(-1) ?? leaseSpec.parse(spec).renewTime) || 0;
}

/** The newest write stands for the present, because the API server renews a lease too. */
function selectOverdue(leases: readonly KubeObject[]): KubeObject[] {
  const now = Math.max(...leases.map(lastWriteMs));
  return leases.filter((lease) => now - lastWriteMs(lease) > OVERDUE_MS);
}

const identifyRenewal = ({ metadata, spec }: KubeObject): string =>
  `${metadata.namespace}/${metadata.name} ${leaseSpec.parse(spec).renewTime}`;

const isOfLeader = ({ metadata }: KubeObject): boolean =>
  metadata.namespace === "kube-system" && LEADERS.some((name) => name === metadata.name);

const isOfKubelet = ({ metadata }: KubeObject): boolean => metadata.namespace === "kube-node-lease";

async function withoutUnreadyNodes(
  { list }: StallSearch,
  leases: readonly KubeObject[],
): Promise<KubeObject[]> {
  const nodes = leases.some(isOfKubelet) ? await list("/api/v1/nodes", ONE_PAGE) : [];
  const isReady = (name: string): boolean =>
    nodes.some((node) => node.metadata.name === name && isConditionTrue(node, "Ready"));
  return leases.filter((lease) => isOfLeader(lease) || isReady(lease.metadata.name));
}

function identifyProgram(lease: KubeObject): StalledProgram {
  const { name } = lease.metadata;
  const program = LEADERS.find((leader) => leader === name);
  if (program === undefined) return { program: "kubelet", hostName: name };
  // A leader calls itself HOSTNAME_UUID.
  const [hostName = ""] = leaseSpec.parse(lease.spec).holderIdentity.split("_");
  return { program, hostName };
}
