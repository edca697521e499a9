/**
 * Objects of a member that a finalizer keeps after their deletion. A member that joined on such an
 * object would vanish with it.
 */
import { ProviderError, hasReason } from "../../../base/errors";
import type { Call } from "../../../clients/host/operation";
import type { K0sState } from "../../../clients/k0s/observed";
import { awaitClusterState } from "../../../clients/k0s/waiting";
import type { DeletionState } from "../../../clients/kube/objects";
import type { Context } from "../../lifecycle/resource";
import type { MemberAccess } from "../../rollout/gate";
import { ifClusterAnswers } from "../member/drainCheck";
import { listedOf } from "./state";
import type { Inputs } from "./state";

type Named = Pick<Inputs, "name" | "hostName">;
type Kept = DeletionState & { kind: "Node" | "EtcdMember"; name: string };

/** How long the controller of a finalizer may take before it is reported. */
const FINALIZE_SECONDS = 10;

export function objectsWithFinalizers(member: Named, observed: K0sState): Kept[] {
  const { node, etcd } = listedOf(member, observed);
  const all: Kept[] = [
    ...(node === undefined ? [] : [{ ...node, kind: "Node" as const }]),
    ...(etcd === undefined ? [] : [{ ...etcd, kind: "EtcdMember" as const }]),
  ];
  return all.filter(({ finalizers }) => finalizers !== undefined);
}

const deletedOf = (member: Named, observed: K0sState): Kept[] =>
  objectsWithFinalizers(member, observed).filter(({ isBeingDeleted }) => isBeingDeleted === true);

/** `the finalizer example.org/storage keeps the Node kw2` */
export function finalizerText({ kind, name, finalizers = [] }: Kept): string {
  const subject = finalizers.length === 1 ? "finalizer" : "finalizers";
  const verb = finalizers.length === 1 ? "keeps" : "keep";
  return `the ${subject} ${finalizers.join(", ")} ${verb} the ${kind} ${name}`;
}

function remedyOf(objects: readonly Kept[]): string {
  const names = objects.map(({ kind, name }) => `${kind.toLowerCase()}/${name}`).join(" ");
  return (
    "Wait until the controller of the finalizer has removed it. If there is no such controller, " +
    `run: kubectl patch ${names} --type merge -p '{"metadata":{"finalizers":null}}'`
  );
}

/** Refuses a member whose Node or EtcdMember is deleted, and kept only by a finalizer. */
export function refuseNodeBeingDeleted(member: Named, observed: K0sState): void {
  const deleted = deletedOf(member, observed);
  if (deleted.length === 0) return;
  throw new ProviderError(
    "checks",
    `${member.name} would vanish from the cluster: only ` +
      deleted.map((one) => `${finalizerText(one)}, which is being deleted`).join("; "),
    remedyOf(deleted),
  );
}

interface Deleting {
  call: Call & { workSeconds: number };
  cluster: Pick<MemberAccess, "observeAgain" | "imagePulls">;
  wanted: Named;
  pollMs?: number;
}

/** Reads the cluster again, and gives finalizers some time. The objects may still be there then. */
export async function awaitNodeFinalizers(deleting: Deleting): Promise<K0sState> {
  const { call, cluster, wanted, pollMs } = deleting;
  const until = (observed: K0sState): boolean => deletedOf(wanted, observed).length === 0;
  const first = await cluster.observeAgain(call);
  if (until(first)) return first;
  try {
    return await awaitClusterState(call, cluster, {
      name: wanted.name,
      what: "its old objects are deleted",
      seconds: Math.min(FINALIZE_SECONDS, call.workSeconds),
      pollMs,
      until,
    });
  } catch (error) {
    if (!hasReason(error, "deadline")) throw error;
    return cluster.observeAgain(call);
  }
}

/** Warns if finalizers keep the objects of a member that has left. */
export function warnOfStuckFinalizers(context: Context, wanted: Named): Promise<void> {
  const { pool, log, urn, workSeconds } = context;
  return ifClusterAnswers(context, wanted.name, "whether its node is gone", async (call) => {
    const deleting = { call: { ...call, workSeconds }, cluster: pool.cluster(), wanted };
    const deleted = deletedOf(wanted, await awaitNodeFinalizers(deleting));
    if (deleted.length === 0) return;
    const what = `${wanted.name} has left, but ${deleted.map(finalizerText).join(", and ")}`;
    log.warning(urn, `${what}. No member of this name can join yet\n  ${remedyOf(deleted)}`);
  });
}
