/**
 * Compares the cluster after a command with how it was before. Pure.
 *
 * It knows no causes. For example, `restart kw2` ends the pod of shop/web. Whether a webhook, a
 * quota or a missing image keeps its replacement away, the Deployment was ready and now is not.
 */
import { isOfChangedApp } from "../../clients/apps/changed";
import type { ChangedObjects } from "../../clients/apps/changed";
import type { UnreadyApp } from "../../clients/apps/unready";
import { ownCommand } from "../../contract/commands";
import { ADD_ON_NAMESPACES } from "../../contract/names";
import type { RunFinding } from "./finding";
import type { ClusterSnapshot, VolumeIdentity } from "./snapshot";

export type PvcChange = "deleted" | "replaced";

/** What the plan of a command has announced. Anything else must be as before. */
export interface PlannedEffects {
  /** The apps that the command changes or brings back. They are awaited. */
  changed?: ChangedObjects | undefined;
  /** It changes objects of the cluster, so an app may be gone. */
  mayRemoveApps?: boolean;
  /** Present if a node stays down or leaves: the apps that stop with it, as NAMESPACE/NAME. */
  downWithNode?: readonly string[] | undefined;
  /** Each finding fails the command, also an app that was not ready before. */
  requiresHealthySite?: boolean;
  /** Whether the plan has said this of the PVC NAMESPACE/NAME. */
  isPvcChangePlanned?: (pvc: string, change: PvcChange) => boolean;
}

/** The effects of a command that gives volumes to PVCs. Their apps may have been down before. */
export const planToAttach = (pvcs: readonly { pvc: string }[]): PlannedEffects => ({
  changed: pvcs.map(({ pvc }) => `PersistentVolumeClaim ${pvc}`),
  isPvcChangePlanned: (one, change) => change === "replaced" && pvcs.some(({ pvc }) => pvc === one),
});

export interface JudgedApp extends UnreadyApp {
  /**
   * - `required`: it was ready, so it must be again.
   * - `awaited`: it is new or has changed, and may need time.
   * - `known`: it was not ready before either, or the plan leaves it down.
   */
  duty: "required" | "awaited" | "known";
  /** Present if the cause has one. */
  remedy?: string;
}

/** The apps that are not ready, or are gone. `before` is undefined if nothing was changed. */
export function compareApps(
  before: ClusterSnapshot | undefined,
  after: ClusterSnapshot,
  planned: PlannedEffects,
): JudgedApp[] {
  const { changed = [], downWithNode, requiresHealthySite = false } = planned;
  const judge = (app: UnreadyApp): JudgedApp["duty"] => {
    const { title, object } = app;
    if (requiresHealthySite) return "required";
    if (before?.ready.has(title))
      return downWithNode ? judgeWithoutNode(app, downWithNode) : "required";
    const isNew = before !== undefined && !before.unready.some((one) => one.title === title);
    return isNew || isOfChangedApp(changed, object) ? "awaited" : "known";
  };
  const gone = [...(before?.ready ?? [])]
    .filter(([title]) => !after.ready.has(title))
    .filter(([title]) => !after.unready.some((one) => one.title === title))
    .filter(([, object]) => planned.mayRemoveApps !== true && !isManagedWorkload(object))
    .map(([title, object]) => ({ title, object, state: "it has no pods any more", isDown: true }));
  return [...after.unready, ...gone].map((app) => ({ ...app, duty: judge(app) }));
}

/** The plan names the apps that stop with a node, but neither add-ons nor further replicas. */
function judgeWithoutNode(app: UnreadyApp, stopped: readonly string[]): JudgedApp["duty"] {
  const { title, object, isDown } = app;
  const isNamed = stopped.some((name) => title.endsWith(` ${name}`));
  if (isNamed || object.kind === "DaemonSet" || isManagedWorkload(object)) return "known";
  return isDown && !ADD_ON_NAMESPACES.includes(object.metadata.namespace) ? "required" : "awaited";
}

/** An operator such as Rook makes and removes its workloads as nodes come and go. */
const isManagedWorkload = ({ kind, metadata }: UnreadyApp["object"]): boolean =>
  kind !== "" && kind !== "Pod" && metadata["ownerReferences"] !== undefined;

/** A fault for each PVC that lacks the volume which it had, unless the plan has said so. */
export function comparePvcs(
  before: Pick<ClusterSnapshot, "pvcs">,
  after: ClusterSnapshot,
  { isPvcChangePlanned }: PlannedEffects,
): RunFinding[] {
  return [...before.pvcs].flatMap(([pvc, volume]): RunFinding[] => {
    const now = after.pvcs.get(pvc);
    const isFormer = ({ name, uid }: VolumeIdentity): boolean =>
      name === volume.name && uid === volume.uid;
    if (now !== undefined && isFormer(now)) return [];
    if (isPvcChangePlanned?.(pvc, now ? "replaced" : "deleted") === true) return [];
    const lack = now ? "has another volume than before" : "has no volume any more";
    const isKept = after.volumes.some(isFormer);
    const what =
      `The PVC ${pvc} ${lack}, which the plan did not say.\n` +
      `Its volume ${volume.name} ${isKept ? "still exists" : "is deleted"}.`;
    const remedy = isKept
      ? `To give it back: ${ownCommand(`reattach ${volume.name}`)}`
      : `If it has a backup: ${ownCommand(`pvc restore ${pvc}`)}`;
    return [{ object: `data of ${pvc}`, topic: "data", severity: "fault", what, remedy }];
  });
}
