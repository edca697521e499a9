/** The difference between a resource and its new inputs, as the engine shows it. Pure. */
import { diffProperties, dropIgnoredChanges, isIgnoredPath } from "../../base/diff";
import type { PathChanges } from "../../base/diff";
import type { ResourceDefinition } from "./resource";
import type { ResourceValueCodec } from "./resourceValues";
import { containsUnknown, pickProperties } from "../../base/wire";
import type { WireMap } from "../../base/wire";

interface DiffRequest {
  state: WireMap;
  oldInputs: WireMap;
  news: WireMap;
  /** The paths of ignoreChanges. */
  ignored: readonly string[];
}

/** The changed inputs and the drift. Empty if only inputs without effect have changed. */
export function diffResource<I extends object, S extends object>(
  resource: ResourceDefinition<I, S>,
  values: ResourceValueCodec<I, S>,
  { state, oldInputs, news, ignored }: DiffRequest,
): PathChanges {
  const changes = inputChanges(values, oldInputs, news);
  const observed = pickProperties(state, resource.mirrored);
  // The state of an older release lacks the outputs that were added since.
  const wanted = pickProperties(news, Object.keys(observed));
  for (const [path, change] of diffProperties(observed, wanted, false)) {
    if (!changes.has(path)) changes.set(path, change);
  }
  const typed = values.parseState(state);
  const inputs = containsUnknown(news) ? undefined : values.parse(news);
  const before = values.recordedInputs.parseIfValid(oldInputs);
  const silent = silentIn(resource, inputs, typed, before);
  if (typed !== undefined && inputs !== undefined) {
    const compared = { inputs, before, state: typed };
    for (const path of driftOf(resource, compared, changes, [...silent, ...ignored])) {
      if (!changes.has(path)) changes.set(path, { inputDiff: false, kind: "update" });
    }
  }
  dropIgnoredChanges(changes, ignored);
  if ([...changes.keys()].every((path) => isIgnoredPath(path, silent))) changes.clear();
  return changes;
}

/** Converts the old inputs to the current schema, so that a new version alone changes nothing. */
function inputChanges<I extends object, S extends object>(
  { recordedInputs }: ResourceValueCodec<I, S>,
  oldInputs: WireMap,
  news: WireMap,
): PathChanges {
  const changes = diffProperties(oldInputs, news, true);
  if (changes.size === 0) return changes;
  const names = [...Object.keys(oldInputs), ...Object.keys(news)];
  return diffProperties(pickProperties(recordedInputs.upgrade(oldInputs), names), news, true);
}

interface Compared<I, S> {
  inputs: I;
  /** The inputs of the last update. Undefined if they cannot be parsed. */
  before: I | undefined;
  state: S;
}

/**
 * The paths that have drifted. Outputs that differ only because the site has changed are not drift.
 * The engine would show them in addition to that change, and as deletions, because it looks for
 * their new values in the inputs.
 */
function driftOf<I extends object, S extends object>(
  resource: ResourceDefinition<I, S>,
  { inputs, before, state }: Compared<I, S>,
  changes: PathChanges,
  silent: readonly string[],
): string[] {
  const isChanged = [...changes].some(
    ([path, { inputDiff }]) => inputDiff && !isIgnoredPath(path, silent),
  );
  const all = resource.drift(inputs, state);
  if (before === undefined || !isChanged) return all;
  const drifted = resource.drift(before, state);
  return all.filter((path) => drifted.includes(path));
}

/** Inputs that cause no diff in this state. */
function silentIn<I extends object, S extends object>(
  resource: ResourceDefinition<I, S>,
  inputs: I | undefined,
  state: S | undefined,
  before: I | undefined,
): readonly string[] {
  const settled =
    inputs === undefined || state === undefined
      ? []
      : (resource.settled?.(inputs, state, before) ?? []);
  return [...(resource.incidental ?? []), ...settled];
}
