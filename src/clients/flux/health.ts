/** Judges whether Flux does what its sources say. Previews, `up` and `status` share this. Pure. */
import { z } from "zod";
import { printable } from "../../base/printable";
import type { FaultAndRemedy } from "../../contract/faults";
import { DOCS } from "../../contract/manual";
import { redactRejectedValues } from "../kube/failure";
import type { KubeObject } from "../kube/objectClient";
import { commitIn } from "./fluxObjects";
import { FLUX_KIND_TABLE, sourceTitle, fluxObjectTitle } from "./view";
import type { FluxView, Part } from "./view";

/**
 * In the order of a report.
 * - `pending`: Flux works on it.
 * - `blocked`: it waits for an object that is missing or not ready.
 * - `parked`: the tree itself suspends it.
 */
const STATES = ["suspended", "failing", "pending", "blocked", "parked"] as const;

/** An object of Flux that is not ready. `what` continues the title to a sentence. */
export interface Trouble extends FaultAndRemedy {
  /** `KIND NAMESPACE/NAME`. */
  title: string;
  state: (typeof STATES)[number];
}
type Verdict = Omit<Trouble, "title">;

/** With these reasons, Ready is False although nothing has failed in the object itself. */
const WAITING = ["DependencyNotReady", "HealthCheckCanceled", "SourceNotReady", "NoSourceArtifact"];
const MAX_CAUSE_LENGTH = 500;

/** Flux has these errors only after it has opened the key of a file, or before it looks for one. */
const DAMAGED_FILE = /error decrypting sops tree|failed to (load|emit) encrypted/;

export const REPAIR_SOPS_FILE_REMEDY =
  "Take the last working version of the encrypted file from Git, repeat your change with " +
  `sops edit FILE, and commit: ${DOCS}/gitops.md#edit-an-encrypted-file`;

/** Lists what is suspended, failing or late. Commits in `equal` have the same GitOps tree. */
export function fluxTroubles(view: FluxView, equal: ReadonlySet<string> = new Set()): Trouble[] {
  return [...view.values()]
    .flatMap((part) => suspensionOf(part) ?? troubleOf(part, view, equal) ?? [])
    .sort((a, b) => STATES.indexOf(a.state) - STATES.indexOf(b.state));
}

function troubleOf(part: Part, view: FluxView, equal: ReadonlySet<string>): Trouble | undefined {
  const verdict = failureOf(part, view) ?? delayOf(part, view, equal);
  return verdict && { title: fluxObjectTitle(part), ...verdict };
}

export const fluxCommand = (verb: string, { kind, metadata }: Part): string =>
  `flux ${verb} ${FLUX_KIND_TABLE[kind].words} ${metadata.name} --namespace ${metadata.namespace}`;

const events = ({ kind, metadata }: Part): string =>
  `flux events --for ${kind}/${metadata.name} --namespace ${metadata.namespace}`;

const isSource = ({ kind }: Part): boolean =>
  FLUX_KIND_TABLE[kind].controller === "source-controller";

const conditionOf = ({ status }: Part, wanted: string) =>
  status.conditions.find(({ type }) => type === wanted);

function causeOf({ reason, message }: { reason: string; message: string }): string {
  const text = printable(`${reason}: ${redactRejectedValues(message)}`)
    .replace(/ +/g, " ")
    .trim();
  return text.length > MAX_CAUSE_LENGTH ? `${text.slice(0, MAX_CAUSE_LENGTH)}…` : text;
}

const suspendedByTree = z.object({
  manager: z.literal("kustomize-controller"),
  fieldsV1: z.object({ "f:spec": z.object({ "f:suspend": z.object({}) }) }),
});

function suspensionOf(part: Part): Trouble | undefined {
  if (!part.spec.suspend) return undefined;
  const title = fluxObjectTitle(part);
  const effect = isSource(part) ? "it fetches nothing new" : "its objects do not follow the tree";
  // Flux would undo a `flux resume`.
  if (part.metadata.managedFields.some((one) => suspendedByTree.safeParse(one).success)) {
    const remedy = "To resume it, remove spec.suspend from the tree, and commit.";
    return { title, state: "parked", what: `is suspended by the tree, so ${effect}`, remedy };
  }
  const remedy = `Run ${fluxCommand("resume", part)}.`;
  return { title, state: "suspended", what: `is suspended, so ${effect}`, remedy };
}

/** The revision that a Kustomization must apply. Undefined if that is unknown. */
const targetOf = (part: Part, view: FluxView): string | undefined =>
  part.kind === "Kustomization"
    ? view.get(sourceTitle(part))?.status.artifact?.revision
    : undefined;

/** Whether a Kustomization has applied its revision, and only its objects are not ready. */
export const isAtHealthCheck = (part: Part, view: FluxView): boolean =>
  part.status.lastAttemptedRevision === targetOf(part, view) &&
  (conditionOf(part, "Healthy")?.status === "Unknown" ||
    conditionOf(part, "Ready")?.reason === "HealthCheckFailed");

function failureOf(part: Part, view: FluxView): Verdict | undefined {
  const failure = currentFailure(part, view) ?? retriedFailure(part, view);
  if (failure === undefined) return undefined;
  const cause = causeOf(failure);
  return { state: "failing", what: `fails: ${cause}`, remedy: remedyOf(part, cause) };
}

/** A failure of an earlier spec or revision does not count: the new one may repair it. */
function currentFailure(part: Part, view: FluxView) {
  const fetch = conditionOf(part, "FetchFailed");
  const ready = conditionOf(part, "Ready");
  const failure = fetch?.status === "True" ? fetch : ready?.status === "False" ? ready : undefined;
  if (failure === undefined || WAITING.includes(failure.reason)) return undefined;
  const { generation } = part.metadata;
  if ((failure.observedGeneration ?? generation) !== generation) return undefined;
  // These occur before the controller records the revision that it attempts.
  if (conditionOf(part, "Stalled")?.status === "True") return failure;
  if (failure.reason === "ArtifactFailed") {
    return failure.message.includes("artifact not found, retrying") ? undefined : failure;
  }
  const { lastAttemptedRevision: attempted } = part.status;
  return (targetOf(part, view) ?? attempted) === attempted ? failure : undefined;
}

/** Ready is Unknown during a retry, which is most of the time if a health check fails. */
function retriedFailure(part: Part, view: FluxView) {
  const [last] = part.status.history ?? [];
  const reason = last?.lastReconciledStatus ?? "";
  if (!reason.endsWith("Failed") || conditionOf(part, "Ready")?.status !== "Unknown") {
    return undefined;
  }
  if (last?.metadata["revision"] !== (targetOf(part, view) ?? part.status.lastAttemptedRevision)) {
    return undefined;
  }
  return { reason, message: "this was the result of the last attempt, and Flux tries again" };
}

function remedyOf(part: Part, cause: string): string {
  const retry = fluxCommand("reconcile", part);
  if (isSource(part)) {
    const wanted = "Check that its server runs, accepts the login and has what the spec names.";
    return `${wanted} Then run ${retry}.`;
  }
  if (part.kind === "HelmRelease") {
    return `Correct its chart or values, and commit. For another cause, run ${retry} --reset.`;
  }
  if (DAMAGED_FILE.test(cause)) return REPAIR_SOPS_FILE_REMEDY;
  if (/decrypt|"sops-age" not found/.test(cause)) {
    return (
      "The Secret in its spec.decryption must have a key for each encrypted file: " +
      `${DOCS}/operations.md#the-age-key-of-the-gitops-tree`
    );
  }
  if (cause.startsWith("HealthCheckFailed")) {
    return `Repair the objects that are not ready. This names them: ${events(part)}`;
  }
  const target = part.spec["targetNamespace"];
  if (typeof target === "string" && cause.includes(`namespaces "${target}" not found`)) {
    return "Add its targetNamespace to the tree, or remove this Kustomization, and commit.";
  }
  const path = printable(part.spec.path || "./");
  return `Correct it or the files in ${path}, and commit. For another cause, run ${retry}.`;
}

/** A periodic reconciliation changes the conditions, also those of dependents, but not this. */
function isApplied(part: Part, view: FluxView, equal: ReadonlySet<string>): boolean {
  const { metadata, status } = part;
  if (isSource(part)) return true;
  const isSeen = status.observedGeneration === metadata.generation;
  if (part.kind === "HelmRelease") {
    const ready = conditionOf(part, "Ready");
    if (!WAITING.includes(ready?.reason ?? "")) return isSeen && ready?.status === "True";
    const isDeployed = status.history?.[0]?.status === "deployed";
    return isDeployed && status.lastAttemptedGeneration === metadata.generation;
  }
  const applied = status.lastAppliedRevision;
  const target = targetOf(part, view) ?? applied;
  const isEqual = applied === target || [applied, target].every((one) => equal.has(commitIn(one)));
  return isSeen && applied !== "" && isEqual;
}

function delayOf(part: Part, view: FluxView, equal: ReadonlySet<string>): Verdict | undefined {
  const ready = conditionOf(part, "Ready");
  const needs = ready?.reason === "DependencyNotReady" ? dependenciesOf(part) : [];
  const missing = needs.find((title) => !view.has(title));
  if (missing !== undefined) {
    const remedy = "Add that to the tree or correct spec.dependsOn, and commit.";
    return { state: "blocked", what: `waits for ${missing}, which does not exist`, remedy };
  }
  if (isApplied(part, view, equal)) return undefined;
  const blocker = needs.find((title) => !isReady(view.get(title), view));
  if (blocker !== undefined) {
    const remedy = "It continues when that is ready. If it must not wait, correct spec.dependsOn.";
    return { state: "blocked", what: `waits for ${blocker}`, remedy };
  }
  const target = targetOf(part, view);
  const isBehind = target !== undefined && target !== part.status.lastAppliedRevision;
  const goal = isBehind ? printable(commitIn(target)).slice(0, 12) : "its spec";
  const cause = ready === undefined || ready.status === "True" ? "" : `: ${causeOf(ready)}`;
  const remedy = `If this lasts, find the cause: ${events(part)}`;
  return { state: "pending", what: `has not applied ${goal} yet${cause}`, remedy };
}

export const dependenciesOf = ({ kind, metadata, spec }: Part): string[] =>
  spec.dependsOn.map((one) =>
    printable(`${kind} ${one.namespace || metadata.namespace}/${one.name}`),
  );

const isReady = (part: Part | undefined, view: FluxView): boolean =>
  part !== undefined && isApplied(part, view, new Set()) && failureOf(part, view) === undefined;

const deployment = z.object({
  spec: z.object({ replicas: z.number().default(1) }).prefault({}),
  status: z.object({ readyReplicas: z.number().default(0) }).prefault({}),
});

/** Finds required controllers that do not run. Their objects would still look Ready. */
export function downFluxControllers(view: FluxView, deployments: readonly KubeObject[]): Trouble[] {
  // Flux may have been installed with other labels.
  if (deployments.length === 0) return [];
  const needed = new Set([...view.values()].map(({ kind }) => FLUX_KIND_TABLE[kind].controller));
  return [...needed].flatMap((name): Trouble[] => {
    const trouble = (why: string, remedy: string): Trouble[] => [
      { title: name, state: "failing", what: `${why}, so nothing reconciles its objects`, remedy },
    ];
    const found = deployments.find(({ metadata }) => metadata.name === name);
    if (found === undefined) return trouble("does not exist", "Apply the manifests of Flux again.");
    const { spec, status } = deployment.parse(found);
    const kubectl = `kubectl -n ${found.metadata.namespace}`;
    if (spec.replicas === 0) {
      return trouble("is scaled to 0", `Run ${kubectl} scale deployment ${name} --replicas=1.`);
    }
    if (status.readyReplicas > 0) return [];
    return trouble("has no ready pod", `Find the cause: ${kubectl} describe pods -l app=${name}`);
  });
}
