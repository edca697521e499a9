/**
 * Waits for the Kustomizations that the root Kustomization has applied. The root is Ready as soon
 * as they exist, but they contain the add-ons and workloads. They belong to Flux, which retries
 * failures, so `up` only warns if they have not applied the tree.
 */
import type { ObjectApi } from "../../../clients/kube/objectClient";
import { hasReason } from "../../../base/errors";
import { KUSTOMIZATIONS, fluxObject } from "../../../clients/flux/fluxObjects";
import type { FluxObject } from "../../../clients/flux/fluxObjects";
import { awaitGates } from "../../../clients/readiness/gate";
import type { Gate } from "../../../clients/readiness/gate";
import { printable } from "../../../base/printable";
import { atMost } from "../../../contract/plural";
import type { Context } from "../../lifecycle/resource";

const GROUP = "kustomize.toolkit.fluxcd.io";
/** Reasons of Kustomizations that wait for something else. */
const WAITING = ["DependencyNotReady", "HealthCheckCanceled"];
/** How many Kustomizations a message names. */
const NAMED = 5;

interface Root {
  namespace: string;
  name: string;
}

/** A Kustomization that has not applied the revision of the root Kustomization. */
interface Unapplied {
  hasFailed: boolean;
  /** The reason, with the name of the Kustomization. */
  why: string;
}

/** Waits until all have applied the revision, until one has failed, or until the call ends. */
export async function awaitChildren(context: Context, root: Root): Promise<void> {
  let left: Unapplied[] = [];
  const gate: Gate = {
    what: "Flux has applied the Kustomizations of the tree",
    async look(api) {
      left = await unappliedIn(api, root);
      if (left.length === 0 || left.some(({ hasFailed }) => hasFailed)) return undefined;
      return { why: firstReasons(left).join("; "), about: [] };
    },
  };
  try {
    const seconds = context.workSeconds;
    await awaitGates(context, context.pool.cluster(), { name: "Flux", gates: [gate], seconds });
  } catch (error) {
    if (!hasReason(error, "deadline")) throw error;
  }
  if (left.length === 0) return;
  const text = "Flux has the commit, but has not applied all of the tree yet. It tries again:";
  context.log.warning(context.urn, [text, ...firstReasons(left)].join("\n  "));
}

/** The first reasons: failures first, then Kustomizations that wait. */
function firstReasons(left: readonly Unapplied[]): string[] {
  const failedFirst = left.toSorted((a, b) => Number(b.hasFailed) - Number(a.hasFailed));
  const reasons = failedFirst.map(({ why }) => why);
  return atMost(NAMED, reasons);
}

async function unappliedIn(api: ObjectApi, { namespace, name }: Root): Promise<Unapplied[]> {
  const all = (await api.list(KUSTOMIZATIONS)).map((one) => fluxObject.parse(one));
  const root = all.find(
    ({ metadata }) => metadata.namespace === namespace && metadata.name === name,
  );
  if (root === undefined) return [];
  const children = all.filter(
    (one) =>
      // With `flux bootstrap`, the root Kustomization applies itself.
      one !== root &&
      one.metadata.labels[`${GROUP}/name`] === name &&
      one.metadata.labels[`${GROUP}/namespace`] === namespace &&
      !one.spec.suspend &&
      sourceOf(one) === sourceOf(root),
  );
  return children.flatMap((child) => unapplied(child, root.status.lastAppliedRevision) ?? []);
}

function sourceOf({ metadata, spec: { sourceRef } }: FluxObject): string {
  return [sourceRef.kind, sourceRef.namespace || metadata.namespace, sourceRef.name].join("/");
}

function unapplied({ metadata, status }: FluxObject, revision: string): Unapplied | undefined {
  const ready = status.conditions.find(({ type }) => type === "Ready");
  const isCurrent = status.observedGeneration === metadata.generation;
  if (ready?.status === "True" && isCurrent && status.lastAppliedRevision === revision) {
    return undefined;
  }
  const hasFailed =
    ready?.status === "False" &&
    status.lastAttemptedRevision === revision &&
    !WAITING.includes(ready.reason);
  const said = ready === undefined ? "not reconciled yet" : `${ready.reason}: ${ready.message}`;
  const why = `Kustomization ${metadata.namespace}/${metadata.name}: ${printable(said)}`;
  return { hasFailed, why };
}
