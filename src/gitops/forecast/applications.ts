/**
 * Predicts what Flux creates and changes, for the preview. Nothing is applied.
 *
 * An example: a commit changes the storage class of a PersistentVolumeClaim.
 * 1. `findChangeCandidates` finds that the PVC differs from the commit that Flux runs.
 * 2. `dryRun` sends it to the API server, which answers that the field is immutable.
 * 3. `recordChange` notes that the Kustomization will fail. With `force`, Flux deletes the PVC
 *    and creates it again, so it records a loss of data instead.
 *
 * `label` is NAMESPACE/NAME of a Kustomization. `draft.unread` lists what the preview cannot tell.
 */
import { isDeepStrictEqual } from "node:util";
import { ApiFailure, isNamespaceEnding } from "../../clients/kube/failure";
import { plural, shortList } from "../../contract/plural";
import type { Build } from "../tree/build";
import { isTrueAt, textAt } from "../tree/json";
import type { JsonMap } from "../tree/json";
import { apiGroup, isIgnoredByFlux, hasMarker, isSecretAt, objectLabel } from "../tree/objects";
import type { ObjectContent } from "../tree/objects";
import { isSopsEncrypted } from "../tree/sops";
import { STATEFUL_SET } from "./workloads";
import { FLUX_RACE_NOTE, cascade, forecastScaleDown, forecastUninstall } from "./deletions";
import { dataAtRiskInUpgrade } from "./dependents";
import { explainPoolOrder, fieldDifferences, isVersionBump, dryRunChanges } from "./details";
import type { FluxDraft } from "./draft";
import { fluxIgnoredPaths, copyAtJsonPointers } from "./ignored";
import {
  CRD,
  HELM_RELEASE,
  KUSTOMIZE,
  NAMESPACE_KIND,
  RESOURCE_SET,
  isDataKind,
  idOf,
  fluxInventory,
  isKind,
  isCreateOnly,
  ownerOf,
  staysSuspended,
  isSuspended,
} from "./inventory";
import type { Ref } from "./inventory";
import { isReleaseDiff, helmReleaseChanges, liveTreeVersion, whyHelmReinstalls } from "./releases";
import { replacesPods } from "./restarts";
import { isBeingDeleted, warnOfPendingDeletion } from "./terminating";

/** Limits the time of a preview: each dry run costs two requests. */
export const MAX_DRY_RUNS = 100;
const MAX_MESSAGE_LENGTH = 300;

const OBJECT_REMEDY =
  "Correct the object. If the field cannot change, add an object with a new name, and move any " +
  "data to it before you remove the old one";

/** An object that Flux may create or change. */
export interface ChangeCandidate {
  label: string;
  kustomization: JsonMap;
  ref: Ref;
  content: ObjectContent;
  /** As the tree had it. Undefined: it is new, or that is unknown. */
  before: ObjectContent | undefined;
  /** The Kustomization that has it now. Undefined: none. */
  from: string | undefined;
  /** The change of a HelmRelease's chart and values. */
  ofRelease: string[];
  /** The JSON pointers of the fields that Flux does not change. */
  ignored: string[];
}

/**
 * Lists the objects of a new build that differ from what the Kustomization has applied, or may
 * differ. Only these need a dry run and a line in the plan.
 */
export async function findChangeCandidates(
  draft: FluxDraft,
  label: string,
  build: Build,
): Promise<ChangeCandidate[]> {
  const { applied, wanted, ahead } = draft.versions;
  const now = draft.running.get(label);
  const inventory = new Set(fluxInventory(now).map(idOf));
  const own = draft.appliedBy(label);
  // After a failure, the cluster can have parts of two commits.
  const isSettled =
    textAt(now, "status", "lastAppliedRevision") === textAt(now, "status", "lastAttemptedRevision");
  const all: ChangeCandidate[] = [];
  for (const [id, content] of draft.objectsOf(build)) {
    if (isIgnoredByFlux(content.object)) continue;
    const ref = draft.refOf(content.object);
    const from = inventory.has(id) ? label : draft.listed.get(id);
    const before =
      own?.get(id) ?? (from === label ? undefined : draft.appliedBy(from ?? "")?.get(id));
    const version = applied.get(from ?? "");
    const kustomization = build.kustomization.object;
    // A rule that this commit adds can come too late.
    const early = fluxIgnoredPaths(now ?? kustomization, content.object);
    const ignored = fluxIgnoredPaths(kustomization, content.object).filter((one) =>
      early.includes(one),
    );
    const old = before && withoutIgnored(before, content, ignored);
    const ofRelease =
      old && version && isKind(ref, HELM_RELEASE)
        ? await helmReleaseChanges({ content: old, version }, { content, version: wanted })
        : [];
    const isSame =
      ofRelease.length === 0 && isDeepStrictEqual(own?.get(id)?.object, content.object);
    if (isSame && (ahead !== undefined || (from === label && isSettled))) continue;
    all.push({ label, kustomization, ref, content, before, from, ofRelease, ignored });
  }
  return all;
}

/**
 * Gives the old object the new values of the fields in `spec.ignore`. Flux does not change these
 * fields, so a comparison must not report them. An entirely secret object stays so.
 */
function withoutIgnored(
  before: ObjectContent,
  after: ObjectContent,
  ignored: readonly string[],
): ObjectContent {
  const isHidden = Object.keys(before.redacted).length === 0;
  return {
    object: copyAtJsonPointers(after.object, ignored, before.object),
    redacted: isHidden ? {} : copyAtJsonPointers(after.redacted, ignored, before.redacted),
  };
}

/**
 * Records in the draft what Flux does with each candidate, with a dry run where possible, and notes
 * what stays unchecked. Without Flux (`hasFlux`), there are no dry runs: the cluster also lacks the
 * namespaces and kinds that they need.
 */
export async function forecastChanges(
  draft: FluxDraft,
  all: readonly ChangeCandidate[],
  hasFlux: boolean,
): Promise<void> {
  const redefinedGroups = all.flatMap(({ ref }) =>
    ref.kind === CRD ? ref.name.replace(/^[^.]*\./, "") : [],
  );
  const possible = all.filter(
    ({ ref, content }) => hasFlux && ref.kind !== CRD && !isSopsEncrypted(content.object),
  );
  const asked = selectForDryRun(possible);
  const answers = await Promise.all(
    all.map(async (one) => (asked.has(one) ? dryRun(draft, one, redefinedGroups) : undefined)),
  );
  for (const [index, one] of all.entries()) await recordChange(draft, one, answers[index]);
  const note = (some: readonly ChangeCandidate[], why: string): void => {
    const names = shortList(3, [...new Set(some.map(({ label }) => label))]);
    if (some.length > 0) draft.unread.push(`${plural(some.length, "object")} of ${names}: ${why}`);
  };
  note(
    all.filter((one) => !asked.has(one) && one.from !== undefined && one.before === undefined),
    "their changes are unknown, because the commit that Flux runs cannot be built from this clone",
  );
  note(
    possible.filter((one) => !asked.has(one)),
    `no dry run, because the API server is asked about ${MAX_DRY_RUNS} at most`,
  );
}

/**
 * Chooses the candidates that get a dry run. Up to the limit, edited objects come first, then new
 * ones, then the rest. Those whose change can delete data are added in any case.
 */
function selectForDryRun(possible: readonly ChangeCandidate[]): Set<ChangeCandidate> {
  const rank = ({ before, content, from }: ChangeCandidate): number => {
    if (from === undefined) return 1;
    const isEdited = before !== undefined && !isDeepStrictEqual(before, content);
    return isEdited ? 0 : 2;
  };
  const canDeleteData = (one: ChangeCandidate): boolean =>
    one.from !== undefined &&
    (isDataKind(one.ref) || isKind(one.ref, STATEFUL_SET) || isForced(one));
  const first = possible.toSorted((a, b) => rank(a) - rank(b)).slice(0, MAX_DRY_RUNS);
  return new Set([...first, ...possible.filter(canDeleteData)]);
}

/**
 * Asks the API server what the object is now, and what it would be after Flux has applied it.
 * `redefinedGroups`: the API groups whose definitions the commit changes. Undefined if the server
 * fails for this kind. Throws instead if `force` could delete data unnoticed.
 */
async function dryRun(
  draft: FluxDraft,
  one: ChangeCandidate,
  redefinedGroups: readonly string[],
): Promise<Answer | undefined> {
  const both = await Promise.all([
    draft.live.get(one.ref),
    draft.live.dryRun(one.content.object, one.kustomization),
  ]).catch((error: unknown) => {
    if (one.from !== undefined && isDataKind(one.ref) && isForced(one)) throw error;
    return draft.noteUnreadableKind(one.ref, error);
  });
  if (both === null) return undefined;
  const [found, result] = both;
  if (result instanceof ApiFailure) {
    // The same commit can create the namespace, or change the schema of the kind.
    const isTooEarly = result.code === 404 || redefinedGroups.includes(apiGroup(one.ref));
    return { found, result: isTooEarly ? undefined : result };
  }
  if (found === undefined || result === undefined) return { found, result };
  return { found, result: copyAtJsonPointers(found, one.ignored, result) };
}

/**
 * Records the changes that happen only in a race: a Kustomization applies the commit with its old
 * spec or variables, before its parent changes or deletes it. Objects of the new tree are skipped,
 * because `forecastChanges` has them.
 */
export function forecastRaceChanges(draft: FluxDraft, all: readonly ChangeCandidate[]): void {
  for (const { label, ref, from, before } of all) {
    if (draft.wanted.has(idOf(ref)) || (from !== undefined && before === undefined)) continue;
    const known = draft.changes.get(label)?.get(idOf(ref));
    const action = from === undefined ? "create" : from === label ? "change" : "move";
    if (known === undefined) draft.add(label, action, ref, [FLUX_RACE_NOTE]);
    else if (known.action === "abandon") known.details.push(`it changes ${FLUX_RACE_NOTE}`);
  }
}

interface Answer {
  /** The object in the cluster. */
  found: JsonMap | undefined;
  /** Undefined: its namespace or its kind comes later. */
  result: JsonMap | ApiFailure | undefined;
}

/**
 * Records one object in the plan as created, changed or moved, with the deletions that follow. If
 * the dry run was refused, it notes that the Kustomization fails, or records that `force` replaces
 * the object. `answer`: undefined without a dry run.
 */
async function recordChange(
  draft: FluxDraft,
  one: ChangeCandidate,
  answer: Answer | undefined,
): Promise<void> {
  const { label, ref, content, from } = one;
  const { found, result } = answer ?? {};
  if (found !== undefined && isBeingDeleted(found)) warnOfPendingDeletion(draft, found);
  const exists = found !== undefined || (result === undefined && from !== undefined);
  if (exists && (isCreateOnly(content.object) || isIgnoredByFlux(found ?? {}))) return;
  const fields = detailsOf(one, answer).toSorted(
    (a, b) => Number(isVersionBump(b)) - Number(isVersionBump(a)),
  );
  const details = exists ? [...(await recordHelmEffects(draft, one)), ...fields] : [];
  if (result instanceof ApiFailure) {
    if (found !== undefined && isForced(one, found) && isImmutable(result)) {
      const said = safeMessageOf(one, result);
      draft.add(label, "delete", ref, [`force creates it again: ${said}`, ...details]);
      return cascade(draft, ref, { by: label, within: [], how: "replaces" });
    }
    details.unshift("the API server refuses this");
    draft.refused.set(label, objectLabel(ref));
    if (!isBeingDeleted(found)) await explainRefusal(draft, one, result);
  } else if (found !== undefined && result !== undefined) {
    await forecastScaleDown(draft, label, found, result);
  }
  const [was, willBe] =
    found && result && !(result instanceof ApiFailure)
      ? [found, result]
      : [one.before && withoutIgnored(one.before, content, one.ignored).object, content.object];
  if (exists && was && replacesPods(was, willBe)) draft.restarted.push({ by: label, ref });
  if (isKind(ref, RESOURCE_SET) && details.length > 0) {
    draft.unread.push(
      `the objects of ${objectLabel(ref)}: only the cluster evaluates its templates`,
    );
  }
  const owner = from === label ? label : found === undefined ? from : ownerOf(found);
  if (!exists) draft.add(label, "create", ref, details);
  else if (owner === "") draft.add(label, "change", ref, ["Flux takes it over", ...details]);
  else if (owner !== label) draft.add(label, "move", ref, [`from ${owner ?? ""}`, ...details]);
  else if (details.length > 0) draft.add(label, "change", ref, details);
}

/** Records why the API server has refused a dry run: as a warning, or as a certain failure. */
async function explainRefusal(
  draft: FluxDraft,
  one: ChangeCandidate,
  failure: ApiFailure,
): Promise<void> {
  const { label, ref } = one;
  if (isNamespaceEnding(failure)) {
    const found = await draft.live.get({ ...NAMESPACE_KIND, namespace: "", name: ref.namespace });
    if (found !== undefined) warnOfPendingDeletion(draft, found);
    return;
  }
  const why = `the API server refuses ${objectLabel(ref)}: ${safeMessageOf(one, failure)}`;
  if (isCertainRefusal(draft, one, failure)) {
    const what = `Kustomization ${label} will fail, because ${why}`;
    draft.invalid.push({ what, remedy: `${OBJECT_REMEDY}.` });
  } else {
    draft.warnings.push(`Kustomization ${label} may fail, because ${why}. ${OBJECT_REMEDY}`);
  }
}

/**
 * The lines that tell a reviewer which fields of the object change. It prefers the differences
 * between the two commits, whose secrets are known, and omits them if the dry run changes nothing.
 * Without such differences, it shows those between the cluster and the dry run.
 */
function detailsOf(one: ChangeCandidate, answer?: Answer): string[] {
  const { ref, content, ofRelease, ignored } = one;
  const before = one.before && withoutIgnored(one.before, content, ignored);
  const { found, result } = answer ?? {};
  const isTried = found !== undefined && result !== undefined && !(result instanceof ApiFailure);
  const real = isTried ? dryRunChanges(found, result, content) : undefined;
  const stated = before === undefined ? [] : fieldDifferences(before, content);
  if (stated.length === 0) {
    // Flux adds its labels to each object.
    return [
      ...ofRelease,
      ...(real ?? []).filter(
        (line) => line !== "metadata.labels changes" && line !== "metadata changes",
      ),
    ];
  }
  if (real?.length === 0) return ofRelease;
  if (isSopsEncrypted(content.object)) return ["its encrypted content changes"];
  const isSaid = (line: string) =>
    isKind(ref, HELM_RELEASE) && ofRelease.length > 0 && isReleaseDiff(line);
  const lines = stated.filter((line) => !isSaid(line)).map((line) => explainPoolOrder(ref, line));
  return [...ofRelease, ...lines];
}

/**
 * Records what the change of a HelmRelease does to its data: the deletions of a reinstallation, or
 * a note about the data that an upgrade may delete. Returns lines for the plan if Helm reinstalls
 * the release or waits until it is resumed. Does nothing for other kinds.
 */
async function recordHelmEffects(draft: FluxDraft, one: ChangeCandidate): Promise<string[]> {
  const { label, ref, content, from = "" } = one;
  const object = isKind(ref, HELM_RELEASE) ? await draft.live.find(ref, "whole") : undefined;
  if (object === undefined) return [];
  const { applied, wanted } = draft.versions;
  const version = applied.get(from) ?? (await liveTreeVersion(draft.live, object));
  const running = { content: { object, redacted: {} }, version };
  const field = whyHelmReinstalls(running, { content, version: wanted });
  const isIdle = isSuspended(content.object) || staysSuspended(object, content.object);
  const lines = isIdle && one.ofRelease.length > 0 ? ["Helm acts only when it is resumed"] : [];
  if (field === undefined) {
    const data = one.ofRelease.length > 0 ? await dataAtRiskInUpgrade(draft, object) : [];
    const names = data.map(objectLabel).join(", ");
    const why = "Helm deletes what the changed chart or values no longer make";
    if (names !== "") draft.unread.push(`whether ${objectLabel(ref)} keeps ${names}: ${why}`);
    return lines;
  }
  await forecastUninstall(draft, object, {
    by: label,
    within: [ref],
    how: "reinstalls",
    neededBy: objectLabel(ref),
  });
  return [`the release is uninstalled and installed again, because its ${field} changes`, ...lines];
}

/**
 * Whether Flux deletes the object and creates it again if an immutable field changes, which loses
 * its data. The Kustomization, the new object or the one in the cluster can ask for that.
 */
function isForced({ kustomization, content }: ChangeCandidate, found: JsonMap = {}): boolean {
  const isMarkedSo = (object: JsonMap): boolean =>
    hasMarker(object, `${KUSTOMIZE}/force`, "enabled");
  return isTrueAt(kustomization, "spec", "force") || [content.object, found].some(isMarkedSo);
}

/** The API groups of Kubernetes and of Flux. A chart in the commit can change any other schema. */
const FIXED_GROUP =
  /^(\w*|(networking|rbac\.authorization|storage)\.k8s\.io|\w+\.toolkit\.fluxcd\.io)$/;

/**
 * Whether Flux gets the same answer, whatever else the commit changes: the object itself is
 * invalid. A policy, a quota or the holder of a port may be gone by then.
 */
function isCertainRefusal(draft: FluxDraft, one: ChangeCandidate, failure: ApiFailure): boolean {
  const { code, message } = failure;
  const isInvalid = code === 422 || message.includes("typed patch");
  const dependsOnOthers = /denied|already allocated/.test(message);
  const isApplied = !staysSuspended(draft.running.get(one.label), one.kustomization);
  return isInvalid && !dependsOnOthers && isApplied && FIXED_GROUP.test(apiGroup(one.ref));
}

/**
 * Whether this refusal makes Flux replace a forced object. Flux takes each invalid object for one
 * with an immutable field (IsImmutableError).
 */
const isImmutable = ({ code, message }: ApiFailure): boolean =>
  [409, 422].includes(code) || /is immutable|immutable field/.test(message);

/**
 * The API server's reason for refusing a dry run, short enough for the plan. The server quotes old
 * and new values, so a general text replaces it if either may be secret.
 */
function safeMessageOf({ content, before, from }: ChangeCandidate, failure: ApiFailure): string {
  const mayBeSecret = isSecretAt(content) || (before ? isSecretAt(before) : from !== undefined);
  const [line = ""] = failure.message.split("\n");
  if (!mayBeSecret) return line.slice(0, MAX_MESSAGE_LENGTH);
  const what = failure.message.includes("immutable") ? "a field is immutable" : "it is not valid";
  return `${what} (the message may have a secret, and is not shown)`;
}
