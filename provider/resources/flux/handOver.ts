/**
 * `FluxHandOver`: waits until Flux has applied the pushed commit. It changes nothing that Flux
 * owns, except that it requests a reconciliation, like `flux reconcile`. It fails only if Flux does
 * not apply the root Kustomization, which Pulumi creates. If the tree states the objects that start
 * Flux, it applies them first.
 */
import { isDeepStrictEqual } from "node:util";
import type { Inputs, State } from "../../../contract/resources/fluxHandOver";
import { declaration } from "../../../contract/resources/fluxHandOver";
import { ProviderError, isLinkLost } from "../../../base/errors";
import { REQUESTED_AT, commitIn, isRequested, unready } from "../../../clients/flux/fluxObjects";
import type { FluxObject } from "../../../clients/flux/fluxObjects";
import { troublesIn } from "../../../clients/flux/health";
import { readFlux, viewOf } from "../../../clients/flux/view";
import { awaitGates } from "../../../clients/readiness/gate";
import type { Gate } from "../../../clients/readiness/gate";
import type { Subject } from "../../../clients/readiness/reasons";
import { PULUMI, fluxWriterIn } from "../../../clients/flux/writers";
import { within } from "../../../base/wait";
import { printable } from "../../../base/printable";
import type { Context, Resource } from "../../lifecycle/resource";
import { UNKNOWN } from "../../../base/wire";
import { stoppedNodes } from "../member/view";
import { applyBootstrap, lookAtBootstrap } from "./bootstrap";
import { awaitChildren } from "./children";
import { apiOf, reportFlux, reportResult, sentenceOf } from "./report";
import { partsOf, pathsOf, readSync, suspensionOf, translatingForFlux } from "./sync";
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
    const why = object === undefined ? "it does not exist" : unready(object, requestedAt);
    if (why !== undefined) return `${kind} ${wanted.namespace}/${name}: ${printable(why)}`;
  }
  const { artifact } = objects.gitRepository?.status ?? {};
  const applied = objects.kustomization?.status.lastAppliedRevision ?? "";
  if (artifact?.revision === applied) return undefined;
  return `Kustomization ${wanted.namespace}/${wanted.kustomization}: it has applied ${applied}`;
}

function refuseSuspended(wanted: Inputs, objects: SyncObjects): void {
  const suspension = suspensionOf(wanted, objects);
  if (suspension !== undefined) throw suspension;
}

/** Flux would build the same files again only after its whole interval. */
function refuseUnbuildable(wanted: Inputs, requestedAt: string, objects: SyncObjects): void {
  const root = objects.kustomization;
  if (root === undefined || root.spec["retryInterval"] !== undefined) return;
  if (unready(root, requestedAt)?.startsWith("BuildFailed") !== true) return;
  const [trouble] = troublesIn(viewOf(partsOf(wanted, objects)));
  if (trouble?.state !== "failing") return;
  throw new ProviderError("operation", sentenceOf(trouble), trouble.remedy);
}

async function handOver(context: Context, wanted: Inputs): Promise<State> {
  const limits = within(context, context.workSeconds);
  const cluster = context.pool.cluster();
  refuseSuspended(wanted, await readSync(cluster.objects(context), wanted));
  await applyBootstrap(limits, wanted);
  await awaitGates(context, cluster, {
    name: "Flux",
    gates: [applied(wanted)],
    seconds: context.workSeconds,
    remedy: "pulumi-microvm status shows what fails, with a remedy. Follow it, and run up.",
    place: `cluster ${cluster.config.name}`,
  });
  const objects = await readSync(cluster.objects(context), wanted);
  // The children get the remaining time of the same limit.
  await awaitChildren(limits, `Kustomization ${wanted.namespace}/${wanted.kustomization}`);
  await reportResult(context);
  const state = reached(context, wanted, objects);
  const { writers } = await lookAtBootstrap(within(context, LOOK_SECONDS), wanted);
  return { ...state, writers: { ...state.writers, ...writers } };
}

/**
 * Requests a reconciliation of both objects, and waits until Flux has handled the requests. Flux
 * handles only the latest request, so this repeats a request that somebody else has replaced.
 */
function applied(wanted: Inputs): Gate {
  const requestedAt = new Date().toISOString();
  return {
    what: `Flux has applied ${wanted.revision.slice(0, 12)}`,
    async look(api) {
      const objects = await readSync(api, wanted);
      for (const [kind, path] of Object.entries(pathsOf(wanted))) {
        const object = kind === "kustomization" ? objects.kustomization : objects.gitRepository;
        if (object === undefined || isRequested(object, requestedAt)) continue;
        // The Kustomization must be reconciled after the GitRepository has the new commit.
        if (kind === "kustomization" && !isFetched(objects, requestedAt)) continue;
        await api.patch(path, { metadata: { annotations: { [REQUESTED_AT]: requestedAt } } });
      }
      refuseSuspended(wanted, objects);
      refuseUnbuildable(wanted, requestedAt, objects);
      const why = pending(wanted, requestedAt, objects);
      return why === undefined ? undefined : { why, about: podsBehind(wanted) };
    },
  };
}

/**
 * Pods that Flux needs to apply anything. They include the DNS, which it needs to find the Git
 * server.
 */
function podsBehind({ namespace }: Inputs): Subject[] {
  return [
    { kind: "pods", namespace: "kube-system", selector: { "k8s-app": "kube-dns" } },
    { kind: "pods", namespace, selector: { app: "source-controller" } },
    { kind: "pods", namespace, selector: { app: "kustomize-controller" } },
  ];
}

function isFetched({ gitRepository }: SyncObjects, requestedAt: string): boolean {
  return gitRepository !== undefined && unready(gitRepository, requestedAt) === undefined;
}

/** Warns if Flux has applied another commit. Somebody may have pushed to the branch since. */
function reached(context: Context, wanted: Inputs, objects: SyncObjects): State {
  const applied = commitIn(objects.kustomization?.status.lastAppliedRevision ?? "");
  if (applied !== wanted.revision) {
    context.log.warning(context.urn, `Flux has applied ${applied}, not ${wanted.revision}`);
  }
  return { status: "ready", revision: wanted.revision, writers: writersIn(wanted, objects) };
}

export const fluxHandOver: Resource<Inputs, State> = {
  ...declaration,
  timeoutSeconds: 900,
  immutable: {
    kustomization: "Keep its name. Two root Kustomizations would apply the same objects.",
  },
  incidental: ["tree"],
  // The engine records it without an update. Its removal is one, which waits for Flux.
  settled: ({ stopped }) => (stopped === true ? ["stopped"] : []),
  mirrored: [],
  id: ({ namespace, kustomization }) => `${namespace}/${kustomization}`,

  drift: (_wanted, { status }) => (status === "ready" ? [] : ["status"]),

  predict: ({ revision }, state) => ({
    status: "ready",
    revision,
    writers: state?.writers ?? UNKNOWN,
  }),

  isInCluster: true,

  /** What fails after the hand-over is a warning and no drift, because `up` cannot repair it. */
  async observe(context, wanted, recorded, before) {
    if (recorded === undefined || before?.stopped === true) return recorded;
    const objects = await look(context, wanted);
    // An update reports at its end.
    if (before === undefined) await translatingForFlux(context, () => report(context, wanted));
    const exists = objects.gitRepository !== undefined && objects.kustomization !== undefined;
    const { status, writers } = await translatingForFlux(context, () =>
      lookAtBootstrap(within(context, LOOK_SECONDS), wanted),
    );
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
      if (!isLinkLost(error)) throw error;
    }
  },

  explain: (_context, { inputs: { revision }, observed, before }) =>
    observed?.revision === revision && before?.stopped !== true
      ? undefined
      : `requests a reconciliation, and waits until Flux has applied ${revision.slice(0, 12)}`,

  async converge(context, wanted, _observed, recorded, before) {
    const isOptional = recorded?.status === "ready" && onlyStarts(wanted, before);
    if (isOptional && (await mayRest(context, wanted))) return recorded;
    return translatingForFlux(context, () => handOver(context, wanted));
  },

  remove: () => Promise.resolve(),
};

const onlyStarts = (wanted: Inputs, before: Inputs | undefined): boolean =>
  isDeepStrictEqual({ ...wanted, stopped: true }, before);

/** Whether Flux may do nothing on purpose: it is suspended, or a node that it needs may be off. */
async function mayRest(context: Context, wanted: Inputs): Promise<boolean> {
  if (stoppedNodes(context).size > 0) return true;
  return suspensionOf(wanted, await look(context, wanted)) !== undefined;
}

async function report(context: Context, { tree, namespace, gitRepository }: Inputs): Promise<void> {
  const source = `GitRepository ${namespace}/${gitRepository}`;
  await reportFlux(context, await readFlux(apiOf(context)), { tree, source, isPushed: true });
}

function look(context: Context, wanted: Inputs): Promise<SyncObjects> {
  return translatingForFlux(context, async () => readSync(apiOf(context), wanted));
}
