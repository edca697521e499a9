/** What a preview says about the objects of a seed or of Flux: missing, failing or refused ones. */
import { warnOfFault } from "../../../base/log";
import { vmNameLookup } from "../../../base/clusterConfig";
import { ProviderError } from "../../../base/errors";
import type { ApiRefusal } from "../../../clients/helm/dryRun";
import { apiRefusalRemedy } from "../../../clients/helm/failures";
import type { ReleaseDamage, ObjectDrift } from "../../../clients/helm/inventory";
import { isPvc, kubeTitle } from "../../../clients/helm/manifests";
import type { Manifest } from "../../../clients/helm/manifests";
import type { KubeObject } from "../../../clients/kube/objectClient";
import { tryExplainNotReady } from "../../../clients/readiness/gate";
import type { Unmet } from "../../../clients/readiness/gate";
import { listSilentNodes } from "../../../clients/kube/imagePulls";
import { whyWorkloadNotReady } from "../../../clients/readiness/workloads";
import { capList, shortList } from "../../../contract/plural";
import type { Context } from "../../lifecycle/resource";

const MOST = 10;
/** Rook may have deleted their data with them. */
const WITH_POOLS = ["CephCluster", "CephBlockPool", "CephFilesystem", "CephObjectStore"];

const namesOf = (objects: readonly Manifest[]): string => shortList(MOST, objects.map(kubeTitle));

const are = (objects: readonly Manifest[], what: string): string[] =>
  objects.length === 0 ? [] : [`${namesOf(objects)} ${objects.length > 1 ? "are" : "is"} ${what}`];

export function warnLines({ log, urn }: Context, ...lines: string[]): void {
  log.warning(urn, lines.join("\n  "));
}

/** The explanation of an update that only restores objects. */
export const describeRestoredObjects = ({ missing, stopped }: ReleaseDamage): string =>
  `restores ${namesOf([...missing, ...stopped])}`;

/** Warns of objects that are missing, stopped or being deleted. `remedy`: for the first two. */
export function warnOfAddOnDamage(
  context: Context,
  name: string,
  { missing, stopped, ending, unserved, unread }: ObjectDrift,
  remedy: readonly string[],
): void {
  const say = (faults: string[], ...lines: string[]): void => {
    if (faults.length > 0) warnOfFault(context, `${name}: ${faults.join("; ")}`, ...lines);
  };
  const ofPvcs = (objects: readonly Manifest[], text: string): string[] =>
    objects.filter(isPvc).map((one) => `${kubeTitle(one)} ${text}`);
  say(
    [...are(missing, "missing"), ...are(stopped, "scaled to 0")],
    ...remedy,
    ...ofPvcs(missing, "comes back empty. If its volume was retained, bind a PVC to it first."),
    ...missing
      .filter(({ kind }) => WITH_POOLS.includes(kind))
      .map((one) => `${kubeTitle(one)} may come back without its data.`),
  );
  say(
    are(ending, "being deleted"),
    ...ofPvcs(ending, "goes with its data when its pod ends. Copy the data, then delete the pod."),
    "An object can be restored only when it is gone. kubectl describe shows its finalizers.",
  );
  say(
    are(unserved, "of a kind or an API version that the cluster no longer has"),
    "Install the CRDs again, or disable these objects.",
  );
  say(
    unread === undefined ? [] : [`not all objects were checked: ${unread}`],
    "If this repeats, check the webhook or the API service of that kind.",
  );
}

/** The workloads that are not ready, each with the reason. `down`: as in `whyWorkloadNotReady`. */
export function unreadyWorkloads(workloads: readonly KubeObject[], down = 0): Unmet[] {
  return workloads.flatMap((object) => {
    const unmet = whyWorkloadNotReady(object, down);
    const name = kubeTitle({ ...object.metadata, kind: object.kind });
    return unmet === undefined ? [] : [{ ...unmet, why: `${name}: ${unmet.why}` }];
  });
}

/**
 * Warns of unready workloads, with the causes from pods, PVCs and events. Does not wait. While a
 * node is down, it names that node instead: `remedy` would undo a change, or replace a PVC.
 * A recovery gets no warning: it has deleted the lost nodes, and its ending judges each workload.
 */
export async function warnOfUnready(
  context: Context,
  name: string,
  unready: readonly Unmet[],
  remedy: string,
): Promise<void> {
  if (unready.length === 0 || context.run?.isRecovery) return;
  const title = `${name} is not ready: ${unready.map(({ why }) => why).join("; ")}`;
  const down = await workersDown(context);
  if (down.length > 0) {
    const names = shortList(
      MOST,
      down.map(({ vm, host }) => `${vm} on ${host}`),
    );
    // The user knows of a closed host, which may never come back. A plan merges equal warnings.
    const isKnown = down.every(({ host }) => context.pool.closed(host) !== undefined);
    if (isKnown) warnLines(context, `pods of add-ons are not ready without ${names}`);
    else warnOfFault(context, title, `First bring back what is down: ${names}`);
    return;
  }
  const about = unready.flatMap((one) => one.about);
  const reasons = await tryExplainNotReady(context, context.pool.releases().cluster, about);
  warnOfFault(context, title, ...capList(MOST, reasons), remedy);
}

/** The workers that should run, and do not report. */
async function workersDown(context: Context): Promise<{ vm: string; host: string }[]> {
  const { cluster } = context.pool.releases();
  // Without the list, the warning has its usual causes.
  const silent = await listSilentNodes(cluster.objects(context)).catch((): string[] => []);
  return silent.map(vmNameLookup(cluster.config)).flatMap((vm) => {
    const member = cluster.config.members[vm];
    return member === undefined || member.running === false ? [] : { vm, host: member.host };
  });
}

/** Throws for the certain refusals, and warns of the others. */
export function reportRefusals(context: Context, name: string, all: readonly ApiRefusal[]): void {
  const errorOf = (verb: string, refusals: readonly ApiRefusal[]): ProviderError => {
    const texts = refusals.map(({ text }) => text);
    const remedies = new Set(refusals.map(({ cause }) => apiRefusalRemedy(cause)));
    const what = `${name}: Kubernetes ${verb} refuse ${capList(MOST, texts).join("\n  ")}`;
    return new ProviderError("input", what, [...remedies].join("\n  "));
  };
  const certain = all.filter(({ isCertain }) => isCertain);
  const others = all.filter(({ isCertain }) => !isCertain);
  if (others.length > 0) warnLines(context, errorOf("may", others).message);
  if (certain.length > 0) throw errorOf("would", certain);
}
