/**
 * `FluxHandOver`: waits until Flux has applied the pushed commit. It changes nothing that Flux
 * owns, except that it requests a reconciliation, like `flux reconcile`, and guards new CRDs of
 * Flux. It fails only if Flux does not apply the root Kustomization, which Pulumi creates. If the
 * tree states the objects that start Flux, it applies them first. Meanwhile, renames.ts gives
 * renamed PVCs their volumes.
 */
import { isDeepStrictEqual } from "node:util";
import { ownCommand } from "../../../contract/commands";
import type { Inputs, State } from "../../../contract/resources/fluxHandOver";
import { declaration } from "../../../contract/resources/fluxHandOver";
import { ProviderError, isConnectionLost } from "../../../base/errors";
import { followHeldObjects } from "../../../clients/apps/held";
import type { HeldObjects, HeldReader } from "../../../clients/apps/held";
import { readSubstitutionMask } from "../../../clients/apps/secretValues";
import { REQUESTED_AT, commitIn, isRequested, whyUnready } from "../../../clients/flux/fluxObjects";
import type { FluxObject } from "../../../clients/flux/fluxObjects";
import { fluxTroubles, isAtHealthCheck } from "../../../clients/flux/health";
import { readFlux, indexFluxObjects } from "../../../clients/flux/view";
import type { ObjectApi } from "../../../clients/kube/objectClient";
import { PodWaitLimit, stuckPodError } from "../../../clients/kube/podWaitLimit";
import { awaitGates } from "../../../clients/readiness/gate";
import type { Gate } from "../../../clients/readiness/gate";
import type { NotReadySubject } from "../../../clients/readiness/reasons";
import { PULUMI, fluxWriterIn } from "../../../clients/flux/writers";
import { within } from "../../../base/wait";
import { printable } from "../../../base/printable";
import type { Context, ResourceDefinition } from "../../lifecycle/resource";
import { UNKNOWN_VALUE } from "../../../base/wire";
import { nodesExpectedDown } from "../member/view";
import { applyFluxBootstrap, observeFluxBootstrap } from "./bootstrap";
import { awaitFluxChildren } from "./children";
import { guardFromPruning } from "./pruneGuard";
import { completeRenames, settledRenames } from "../../../pvcs/provider";
import { fluxKubeApi, reportFlux, reportFluxAfterUp, describeFluxTrouble } from "./report";
import {
  fluxSyncParts,
  fluxSyncApiPaths,
  readFluxSync,
  suspendedError,
  withFluxApiErrors,
} from "./sync";
import type { SyncObjects } from "./sync";

const LOOK_SECONDS = 60;

/** Pulumi applies both objects. If the GitOps tree contains them too, they have two writers. */
function writersIn(
  wanted: Inputs,
  { gitRepository, kustomization }: SyncObjects,
): State["writers"] {
  const writer = (object: FluxObject | undefined): string =>
    [PULUMI, ...[fluxWriterIn(object?.metadata.labels ?? {}) ?? []].flat()].join(", and ");
  const { namespace } = wanted;
  return {
    [`GitRepository ${namespace}/${wanted.gitRepository}`]: writer(gitRepository),
    [`Kustomization ${namespace}/${wanted.kustomization}`]: writer(kustomization),
  };
}

/** What Flux still has to do. Undefined if Flux has applied a revision. */
function pending(wanted: Inputs, requestedAt: string, objects: SyncObjects): string | undefined {
  const parts = [
    ["GitRepository", wanted.gitRepository, objects.gitRepository],
    ["Kustomization", wanted.kustomization, objects.kustomization],
  ] as const;
  for (const [kind, name, object] of parts) {
    const why = object === undefined ? "it does not exist" : whyUnready(object, requestedAt);
    if (why !== undefined) return `${kind} ${wanted.namespace}/${name}: ${printable(why)}`;
  }
  const { artifact } = objects.gitRepository?.status ?? {};
  const applied = objects.kustomization?.status.lastAppliedRevision ?? "";
  if (artifact?.revision === applied) return undefined;
  return `Kustomization ${wanted.namespace}/${wanted.kustomization}: it has applied ${applied}`;
}

function refuseSuspended(wanted: Inputs, objects: SyncObjects): void {
  const suspension = suspendedError(wanted, objects);
  if (suspension !== undefined) throw suspension;
}

/** Flux would build the same files again only after its whole interval. */
function refuseUnbuildable(
  wanted: Inputs,
  requestedAt: string,
  objects: SyncObjects,
  mask: (text: string) => string,
): void {
  const root = objects.kustomization;
  if (root === undefined || root.spec["retryInterval"] !== undefined) return;
  if (whyUnready(root, requestedAt)?.startsWith("BuildFailed") !== true) return;
  const [trouble] = fluxTroubles(indexFluxObjects(fluxSyncParts(wanted, objects)));
  if (trouble?.state !== "failing") return;
  throw new ProviderError("operation", mask(describeFluxTrouble(trouble)), trouble.remedy);
}

/** A root Kustomization with health checks cannot become ready while they wait for a stuck pod. */
async function refuseHeld(api: ObjectApi, wanted: Inputs, held: HeldObjects): Promise<void> {
  const title = rootTitle(wanted);
  const stuck = held.get(title);
  if (stuck === undefined) return;
  const { what, remedy } = stuckPodError(`Flux: ${title} cannot become ready`, stuck);
  const mask = await readSubstitutionMask(api, [`Pod ${stuck.pod.namespace}/${stuck.pod.name}`]);
  throw new ProviderError("operation", mask(what), remedy);
}

/** Leaves out the pods that fail already: this run may repair them, in ways that we cannot see. */
async function followNewlyHeld(
  context: Context,
  limit: PodWaitLimit,
  { kustomization }: SyncObjects,
): Promise<HeldReader> {
  const hasHealthChecks =
    kustomization?.spec["wait"] === true || kustomization?.spec["healthChecks"] !== undefined;
  const pulls = hasHealthChecks ? await context.pool.cluster().imagePulls(context) : [];
  const failing = pulls.filter(({ failure }) => failure !== undefined).map(({ pod }) => pod.uid);
  const readHeld = followHeldObjects(limit);
  return async (api) =>
    new Map([...(await readHeld(api))].filter(([, { pod }]) => !failing.includes(pod.uid)));
}

const rootTitle = ({ namespace, kustomization }: Inputs): string =>
  `Kustomization ${namespace}/${kustomization}`;

/**
 * Waits until Flux has applied the revision. Returns the source and the root Kustomization, and
 * what stuck pods hold up.
 */
async function awaitFlux(context: Context, wanted: Inputs): Promise<[SyncObjects, HeldObjects]> {
  const cluster = context.pool.cluster();
  const limit = new PodWaitLimit(context, cluster, context.workSeconds);
  const before = await readFluxSync(cluster.objects(context), wanted);
  refuseSuspended(wanted, before);
  const readHeld = await followNewlyHeld(context, limit, before);
  await applyFluxBootstrap(limit.bind(context), wanted);
  await awaitGates(context, cluster, {
    name: "Flux",
    gates: [applied(context, wanted, readHeld)],
    limit,
    remedy: `${ownCommand("status")} shows what fails, with a remedy. Follow it, and run up.`,
    place: `cluster ${cluster.config.name}`,
  });
  return Promise.all([
    readFluxSync(cluster.objects(context), wanted),
    // The children get the remaining time of the same limit.
    awaitFluxChildren(context, limit, rootTitle(wanted)),
  ]);
}

async function handOver(context: Context, wanted: Inputs): Promise<State> {
  // Flux's health checks and Helm wait for the pods of a renamed PVC, so both must run together.
  const either = new AbortController();
  const call = { ...context, signal: AbortSignal.any([context.signal, either.signal]) };
  const applying = awaitFlux(call, wanted);
  const [[objects, held]] = await Promise.all([
    applying,
    completeRenames(call, wanted.renames, applying),
  ]).finally(() => either.abort());
  const [{ writers }] = await Promise.all([
    observeFluxBootstrap(within(context, LOOK_SECONDS), wanted),
    reportFluxAfterUp(context, held),
    // The commit may have added CRDs of Flux.
    guardFromPruning(fluxKubeApi(context), wanted.namespace),
  ]);
  const state = reached(context, wanted, objects);
  return { ...state, writers: { ...state.writers, ...writers } };
}

/**
 * Requests a reconciliation of both objects, and waits until Flux has handled the requests. Flux
 * handles only the latest request, so this repeats a request that somebody else has replaced.
 */
function applied(context: Context, wanted: Inputs, readHeld: HeldReader): Gate {
  const requestedAt = new Date().toISOString();
  return {
    what: `Flux has applied ${wanted.revision.slice(0, 12)}`,
    async look(api) {
      const objects = await readFluxSync(api, wanted);
      for (const [kind, path] of Object.entries(fluxSyncApiPaths(wanted))) {
        const object = kind === "kustomization" ? objects.kustomization : objects.gitRepository;
        if (object === undefined || isRequested(object, requestedAt)) continue;
        // The Kustomization must be reconciled after the GitRepository has the new commit.
        if (kind === "kustomization" && !isFetched(objects, requestedAt)) continue;
        await api.patch(path, { metadata: { annotations: { [REQUESTED_AT]: requestedAt } } });
      }
      refuseSuspended(wanted, objects);
      const why = pending(wanted, requestedAt, objects);
      if (why === undefined) return undefined;
      if (isFetched(objects, requestedAt)) {
        if (waitsForRecovery(context, wanted, objects)) return undefined;
        await refuseHeld(api, wanted, await readHeld(api));
      }
      // The message of a failure can quote the secret variables of the tree.
      const mask = hasFailed(objects) ? await readSubstitutionMask(api, []) : String;
      refuseUnbuildable(wanted, requestedAt, objects, mask);
      return { why: mask(why), about: podsBehind(wanted) };
    },
  };
}

/**
 * Pods that Flux needs to apply anything. They include the DNS, which it needs to find the Git
 * server.
 */
function podsBehind({ namespace }: Inputs): NotReadySubject[] {
  return [
    { kind: "pods", namespace: "kube-system", selector: { "k8s-app": "kube-dns" } },
    { kind: "pods", namespace, selector: { app: "source-controller" } },
    { kind: "pods", namespace, selector: { app: "kustomize-controller" } },
  ];
}

/** `recover` gives the PVCs their data after this run, so no health check of theirs can pass. */
function waitsForRecovery({ run }: Context, wanted: Inputs, objects: SyncObjects): boolean {
  if (!run?.areClaimsPending) return false;
  const parts = fluxSyncParts(wanted, objects);
  const root = parts.find(({ kind }) => kind === "Kustomization");
  return root !== undefined && isAtHealthCheck(root, indexFluxObjects(parts));
}

const hasFailed = ({ kustomization }: SyncObjects): boolean =>
  kustomization?.status.conditions.some(({ status }) => status === "False") === true;

function isFetched({ gitRepository }: SyncObjects, requestedAt: string): boolean {
  return gitRepository !== undefined && whyUnready(gitRepository, requestedAt) === undefined;
}

/** Warns if Flux has applied another commit. Somebody may have pushed to the branch since. */
function reached(context: Context, wanted: Inputs, objects: SyncObjects): State {
  const applied = commitIn(objects.kustomization?.status.lastAppliedRevision ?? "");
  if (applied !== wanted.revision && !waitsForRecovery(context, wanted, objects)) {
    context.log.warning(context.urn, `Flux has applied ${applied}, not ${wanted.revision}`);
  }
  return { status: "ready", revision: wanted.revision, writers: writersIn(wanted, objects) };
}

export const fluxHandOverResource: ResourceDefinition<Inputs, State> = {
  ...declaration,
  timeoutSeconds: 900,
  immutable: {
    kustomization: "Keep its name. Two root Kustomizations would apply the same objects.",
  },
  incidental: ["tree"],
  // The engine records it without an update. Its removal is one, which waits for Flux.
  settled: (wanted) => [
    ...(wanted.stopped === true ? (["stopped"] as const) : []),
    ...settledRenames(wanted),
  ],
  mirrored: [],
  id: ({ namespace, kustomization }) => `${namespace}/${kustomization}`,

  drift: (_wanted, { status }) => (status === "ready" ? [] : ["status"]),

  predict: ({ revision }, state) => ({
    status: "ready",
    revision,
    writers: state?.writers ?? UNKNOWN_VALUE,
  }),

  isInCluster: true,

  /** What fails after the hand-over is a warning and no drift, because `up` cannot repair it. */
  async observe(context, wanted, recorded, before) {
    if (recorded === undefined || before?.stopped === true) return recorded;
    const [objects, { status, writers }] = await withFluxApiErrors(context, () =>
      Promise.all([
        readFluxSync(fluxKubeApi(context), wanted),
        observeFluxBootstrap(within(context, LOOK_SECONDS), wanted),
        // An update reports at its end.
        before === undefined ? report(context, wanted) : undefined,
      ]),
    );
    const exists = objects.gitRepository !== undefined && objects.kustomization !== undefined;
    return {
      status: exists ? status : "absent",
      revision: recorded.revision,
      writers: { ...writersIn(wanted, objects), ...writers },
    };
  },

  async refuse(context, wanted, _observed, _recorded, before) {
    if (onlyStarts(wanted, before)) return;
    try {
      refuseSuspended(wanted, await look(context, wanted));
    } catch (error) {
      // The cluster does not exist yet, so this is a preview.
      if (!isConnectionLost(error)) throw error;
    }
  },

  explain: (_context, { inputs: { revision }, observed, before }) =>
    observed?.revision === revision && before?.stopped !== true
      ? undefined
      : `requests a reconciliation, and waits until Flux has applied ${revision.slice(0, 12)}`,

  async converge(context, wanted, _observed, recorded, before) {
    const isOptional = recorded?.status === "ready" && onlyStarts(wanted, before);
    if (isOptional && (await mayRest(context, wanted))) return recorded;
    return withFluxApiErrors(context, () => handOver(context, wanted));
  },

  remove: () => Promise.resolve(),
};

const onlyStarts = (wanted: Inputs, before: Inputs | undefined): boolean =>
  isDeepStrictEqual({ ...wanted, stopped: true }, before);

/** Whether Flux may do nothing on purpose: it is suspended, or a node that it needs may be off. */
async function mayRest(context: Context, wanted: Inputs): Promise<boolean> {
  if (nodesExpectedDown(context).size > 0) return true;
  return suspendedError(wanted, await look(context, wanted)) !== undefined;
}

async function report(context: Context, { tree, namespace, gitRepository }: Inputs): Promise<void> {
  const source = `GitRepository ${namespace}/${gitRepository}`;
  await reportFlux(context, await readFlux(fluxKubeApi(context)), { tree, source, isPushed: true });
}

function look(context: Context, wanted: Inputs): Promise<SyncObjects> {
  return withFluxApiErrors(context, async () => readFluxSync(fluxKubeApi(context), wanted));
}
