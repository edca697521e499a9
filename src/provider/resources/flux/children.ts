/**
 * Waits for the Kustomizations below the root Kustomization. The root is Ready as soon as they
 * exist, but they contain the add-ons and workloads. They belong to Flux, which retries failures,
 * so the wait never fails. It leaves out those that wait for a stuck pod.
 */
import { endsInTime, within } from "../../../base/wait";
import { followHeldObjects } from "../../../clients/apps/held";
import type { HeldObjects } from "../../../clients/apps/held";
import {
  REQUESTED_AT,
  fluxObjectSchema,
  isRequested,
  kustomizationPath,
} from "../../../clients/flux/fluxObjects";
import { isAtHealthCheck } from "../../../clients/flux/health";
import type { Trouble } from "../../../clients/flux/health";
import { readFlux, sourceTitle, fluxObjectTitle } from "../../../clients/flux/view";
import type { FluxView, Part } from "../../../clients/flux/view";
import type { ObjectApi } from "../../../clients/kube/objectClient";
import { PodWaitLimit } from "../../../clients/kube/podWaitLimit";
import { awaitGates } from "../../../clients/readiness/gate";
import type { Gate } from "../../../clients/readiness/gate";
import { capList } from "../../../contract/plural";
import type { Context } from "../../lifecycle/resource";
import { fluxTroublesOfRun } from "./report";

const GROUP = "kustomize.toolkit.fluxcd.io";
/** How many Kustomizations the status line names. */
const NAMED = 5;
/** Enough to see a failure. A tree asks for a longer wait with `wait: true`. */
const NESTED_SECONDS = 30;
/** A chart makes its namespace only after its download. */
const NAMESPACE_SECONDS = 90;
/** While one Kustomization is polled, the failure of another one shows after at most this time. */
const RELIST_MS = 10_000;

const parentOf = ({ metadata: { labels } }: Part): string | undefined =>
  labels[`${GROUP}/name`] &&
  `Kustomization ${labels[`${GROUP}/namespace`] ?? ""}/${labels[`${GROUP}/name`] ?? ""}`;

/**
 * Waits for the Kustomizations below the root Kustomization, whose title is `root`. Returns what it
 * has given up on because of stuck pods.
 */
export async function awaitFluxChildren(
  context: Context,
  shared: PodWaitLimit,
  root: string,
): Promise<HeldObjects> {
  const cluster = context.pool.cluster();
  const retry = {
    requestedAt: new Date().toISOString(),
    deadline: within(context, NAMESPACE_SECONDS).deadline,
  };
  let held: HeldObjects = new Map();
  const wait = (limit: PodWaitLimit, isChild: (part: Part) => boolean): Promise<void> => {
    const readHeld = followHeldObjects(limit);
    const isAwaited = (part: Part): boolean => isChild(part) && !held.has(fluxObjectTitle(part));
    let listUnfinished = followUnfinishedChildren(context, root, isAwaited, retry);
    const gate: Gate = {
      what: "Flux applies the tree",
      async look(api) {
        const found = await readHeld(api);
        if ([...found.keys()].some((title) => !held.has(title))) {
          held = new Map([...held, ...found]);
          listUnfinished = followUnfinishedChildren(context, root, isAwaited, retry);
        }
        const left = await listUnfinished(api);
        return left.length === 0 ? undefined : { why: capList(NAMED, left).join("; "), about: [] };
      },
    };
    return awaitGates(context, cluster, { name: "Flux", gates: [gate], limit });
  };
  if (!(await endsInTime(wait(shared, (part) => parentOf(part) === root)))) return held;
  // Pulls do not extend this wait, because it only looks for early failures.
  const deadline = Math.min(shared.deadline, within(context, NESTED_SECONDS).deadline);
  const brief = new PodWaitLimit({ ...context, deadline }, cluster, NESTED_SECONDS);
  await endsInTime(wait(brief, (part) => parentOf(part) !== undefined));
  return held;
}

interface Retry {
  /** Marks our request for another attempt. */
  requestedAt: string;
  /** Until then, a missing namespace may appear although no Kustomization is at work. */
  deadline: number;
}

/**
 * Returns a function that names the unfinished Kustomizations. It lists all of them, and then polls
 * only one that Flux works on, because the wait goes on at least until that one is done.
 */
export function followUnfinishedChildren(
  context: Context,
  root: string,
  isAwaited: (part: Part) => boolean,
  retry: Retry,
): (api: ObjectApi) => Promise<string[]> {
  let last: { view: FluxView; left: Trouble[]; until: number } | undefined;
  return async (api) => {
    if (
      !last ||
      Date.now() >= last.until ||
      !(await isStillPending(context, api, last.view, last.left))
    ) {
      const view = await readFlux(api, ["GitRepository", "Kustomization"]);
      const left = await findUnfinished(context, api, view, root, isAwaited, retry);
      last = { view, left, until: Date.now() + RELIST_MS };
    }
    return last.left.map(({ title, what }) => `${title} ${what}`);
  };
}

/** Reads the last pending Kustomization again. Flux tends to finish that one last. */
async function isStillPending(
  context: Context,
  api: ObjectApi,
  view: FluxView,
  left: Trouble[],
): Promise<boolean> {
  const part = view.get(left.findLast(({ state }) => state === "pending")?.title ?? "");
  if (part === undefined) return false;
  const found = await api.get(kustomizationPath(part.metadata.namespace, part.metadata.name));
  if (found === undefined) return false;
  const title = fluxObjectTitle(part);
  const now = new Map(view).set(title, { ...fluxObjectSchema.parse(found), kind: part.kind });
  return fluxTroublesOfRun(context, now).some(
    (one) => one.title === title && one.state === "pending",
  );
}

/** Empty also if waiting is useless: one has failed, or Flux works on none. */
async function findUnfinished(
  context: Context,
  api: ObjectApi,
  view: FluxView,
  root: string,
  isAwaited: (part: Part) => boolean,
  retry: Retry,
): Promise<Trouble[]> {
  const top = view.get(root);
  if (top === undefined) return [];
  const awaited = [...view.values()]
    .filter((one) => !one.spec.suspend && sourceTitle(one) === sourceTitle(top) && isAwaited(one))
    .map(fluxObjectTitle);
  const troubles = await Promise.all(
    fluxTroublesOfRun(context, view).map(async (one) =>
      awaited.includes(one.title) ? retryIfEarly(api, view, one, retry) : one,
    ),
  );
  if (!troubles.some(({ state }) => state === "pending")) return [];
  const left = troubles.filter(({ title }) => awaited.includes(title));
  return left.some(({ state }) => state === "failing") ? [] : left;
}

/**
 * Gives a new Kustomization a second attempt once its target namespace exists. It can start before
 * another one, or a chart, has made that namespace. The backups of a new app often do.
 */
async function retryIfEarly(
  api: ObjectApi,
  view: FluxView,
  trouble: Trouble,
  { requestedAt, deadline }: Retry,
): Promise<Trouble> {
  const part = view.get(trouble.title);
  if (part === undefined || trouble.state !== "failing" || isAtHealthCheck(part, view))
    return trouble;
  const { metadata, spec, status } = part;
  const target = spec["targetNamespace"];
  const hasHadChance =
    status.lastAppliedRevision !== "" || status.lastHandledReconcileAt === requestedAt;
  if (typeof target !== "string" || hasHadChance) return trouble;
  if ((await api.get(`/api/v1/namespaces/${encodeURIComponent(target)}`)) === undefined) {
    const state = Date.now() < deadline ? "pending" : "blocked";
    return { ...trouble, state, what: "waits for its namespace" };
  }
  if (!isRequested(part, requestedAt)) {
    const request = { metadata: { annotations: { [REQUESTED_AT]: requestedAt } } };
    await api.patch(kustomizationPath(metadata.namespace, metadata.name), request);
  }
  return { ...trouble, state: "pending", what: "tries again" };
}
