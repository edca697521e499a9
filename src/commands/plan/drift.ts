/** Drift: what differs from the recorded state, apart from what the change intends. Pure. */
import { z } from "zod";
import { parseUrn } from "../../base/urn";
import { shortList } from "../../contract/plural";
import type { ResourceType } from "../../contract/resources";
import { RESOURCE_DECLARATIONS } from "../../contract/resources/declarations";
import type { State as VmState } from "../../contract/resources/microVm";
import type { PulumiLog, ResourceState, EngineStep } from "../pulumi/events";
import { isResource, ownResourceType } from "../pulumi/resources";
import { urnLabel } from "../pulumi/urn";
import { HiddenSecret, fieldAt, splitPropertyPath } from "../pulumi/values";
import type { EngineValueMap } from "../pulumi/values";
import { MAX_FINDING_NAMES, asFault, isFaultFinding } from "../status/findings/finding";
import type { StackFinding } from "../status/findings/finding";
import { DRIFT_REMEDY } from "../status/findings/resources";
import { diffPropertyValues, siteKeyField } from "./differences";
import type { PreviewModel, Drift } from "./model";
import { isChangeStep, valueText, changedStepValues } from "./plan";

/**
 * Lists what has changed outside of Pulumi, from the refresh and from the planned repairs.
 * `isWhole`: the plan is complete, so its updates repair the drift that they touch.
 */
export function findDrift(log: PulumiLog, isWhole: boolean): Drift[] {
  const steps = log.steps.filter(canDrift);
  const refreshes = log.refreshes.filter(canDrift);
  const planned = new Map(steps.map((step) => [step.urn, step]));
  const read = refreshes.flatMap((refresh) => {
    const step = planned.get(refresh.urn);
    const isUpdated = step !== undefined && step.op !== "same" && isChangeStep(step);
    const found = ofRefresh(refresh, isWhole && isUpdated).filter(
      ({ path }) => !(CHANGED_BY_BOOT.includes(path) && hasBootedRecorded(refresh)),
    );
    if (!isRecordedByNode(refresh, refreshes)) return found;
    return found.filter(({ path }) => !CHANGED_BY_NODE.includes(splitPropertyPath(path)[0] ?? ""));
  });
  const reported = steps.flatMap((step) => ofStep(step, isWhole));
  const isUnseen = (drift: Found): boolean => !read.some((one) => isPartOf(one, drift));
  return [...read, ...reported.filter(isUnseen)]
    .map((drift) => ({ ...drift, isConsequence: isConsequence(drift, reported) }))
    .sort((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1));
}

/** A new PVC is work for the next `up`, but nothing has gone wrong. */
const canDrift = (step: EngineStep): boolean => !isResource(step, "VolumeRetention");

/** The outputs that change when a VM boots a system that it had only installed, or switched to. */
const CHANGED_BY_BOOT: readonly string[] = [
  "booted",
  "bootedHardware",
  "system",
  "address",
  "hostName",
  "stale",
] satisfies (keyof VmState)[];

/** Whether a VM has restarted into the runner that the last `up` installed, as `restart` does. */
function hasBootedRecorded({ urn, before, after }: EngineStep): boolean {
  if (before === undefined || after === undefined) return false;
  const type = ownResourceType({ urn });
  const { runner, booted } = before.outputs;
  const now = after.outputs;
  if (now.runner !== runner || now.running !== true || now.stale !== false) return false;
  if (type === "K0sNode") return true;
  return type === "MicroVm" && booted !== runner && now.booted === runner;
}

/** The outputs of a member's `MicroVm` that a rolling change by its `K0sNode` outdates. */
const CHANGED_BY_NODE: readonly unknown[] = [
  "runner",
  "toplevel",
  "restart",
  "running",
  "autostart",
  "stale",
  "status",
  "member",
  "booted",
  "bootedHardware",
  "system",
  "address",
  "hostName",
  "taps",
] satisfies (keyof VmState)[];

/**
 * Whether this refresh found a VM just as its `K0sNode` has recorded it. `K0sNode` cannot write the
 * state of `MicroVm`, so that is stale after each change of a member. Faults that `MicroVm` repairs
 * itself are steps of the plan.
 */
function isRecordedByNode({ urn, after }: EngineStep, refreshes: readonly EngineStep[]): boolean {
  if (!isResource({ urn }, "MicroVm") || after === undefined) return false;
  const { name } = parseUrn(urn);
  const node = refreshes.find(
    (one) => isResource(one, "K0sNode") && parseUrn(one.urn).name === name,
  );
  const recorded = node?.before?.outputs;
  if (recorded === undefined || node?.after?.outputs.pending !== "") return false;
  return (["runner", "running", "stale"] as const).every(
    (key) => recorded[key] === after.outputs[key],
  );
}

type Found = Omit<Drift, "isConsequence">;

/**
 * Whether the drift only follows from other drift that the provider names. `reported`: the drift
 * that the provider names. Its paths can be lists or maps.
 */
function isConsequence(drift: Found, reported: readonly Found[]): boolean {
  const ofResource = reported.filter(({ resource }) => resource === drift.resource);
  return ofResource.length > 0 && !ofResource.some((named) => isPartOf(drift, named));
}

/** `changed[0]` is part of `changed`, and each path is part of itself. */
function isPartOf(part: Found, whole: Found): boolean {
  if (part.resource !== whole.resource) return false;
  const isInside = ["[", "."].some((mark) => part.path.startsWith(whole.path + mark));
  return isInside || part.path === whole.path;
}

const keyOf = ({ resource, path }: Found): string => JSON.stringify([resource, path]);

/** Our resources in the cluster that Flux takes over. */
const IN_CLUSTER: readonly ResourceType[] = ["Seed", "GitSeed", "FluxControllers", "FluxHandOver"];

/**
 * The values that show drift. Controllers change the outputs of objects in the cluster all the
 * time, such as their status or the owner of a Helm release. For these objects the inputs count,
 * for which a plugin reads the live values.
 */
function valuesOf({ urn }: EngineStep, { inputs, outputs }: ResourceState): EngineValueMap {
  const own = ownResourceType({ urn });
  return own === undefined || IN_CLUSTER.includes(own) ? inputs : outputs;
}

/**
 * Differences between the recorded state and the refresh. A component has no id, and is not read.
 */
function ofRefresh(refresh: EngineStep, isRepaired: boolean): Found[] {
  const { urn, before, after } = refresh;
  if (before === undefined || before.id === "") return [];
  const resource = urnLabel(urn);
  if (after === undefined || after.id === "") {
    return [{ resource, path: "", recorded: before.id, observed: "gone", isRepaired }];
  }
  const was = valuesOf(refresh, before);
  const is = valuesOf(refresh, after);
  // The log contains no secrets, so only the provider knows whether a secret differs.
  const changedPaths = Object.keys(refresh.changes ?? {});
  const secrets = changedPaths.filter((path) => fieldAt(was, path) instanceof HiddenSecret);
  const found = diffPropertyValues(was, is).filter(
    ({ path }) => !isAddedOutput(refresh, before, path) && !isEcho(refresh, after, path),
  );
  const hidden = secrets
    .filter((path) => !found.some((one) => one.path === path))
    .map((path) => ({ path, named: path, before: fieldAt(was, path), after: fieldAt(is, path) }));
  return [...found, ...hidden].map(({ path, named, ...values }) => {
    const recorded = valueText(values.before);
    const observed = valueText(values.after);
    const key = siteKeyField(refresh, path, named);
    return { resource, path, ...key, recorded, observed, isRepaired };
  });
}

/**
 * Whether the recorded outputs lack this property, because an older release wrote them. A new
 * element of a list or of a map is a difference.
 */
function isAddedOutput(refresh: EngineStep, before: ResourceState, path: string): boolean {
  const { outputs } = before;
  if (valuesOf(refresh, before) !== outputs || fieldAt(outputs, path) !== undefined) return false;
  const [output = ""] = splitPropertyPath(path);
  if (!Object.hasOwn(outputs, output)) return true;
  return !/\[\d+\]$/.test(path) && !isMapOfObjects(refresh, output);
}

/**
 * Whether this output only repeats an input. An input can change without an update, and the next
 * refresh copies it to the outputs.
 */
function isEcho(refresh: EngineStep, after: ResourceState, path: string): boolean {
  const type = ownResourceType(refresh);
  if (type === undefined || valuesOf(refresh, after) !== after.outputs) return false;
  const [key = ""] = splitPropertyPath(path);
  // It is also an output during a move, which the plan has as a step.
  if (key === "movedFrom") return true;
  const { inputs, outputs } = RESOURCE_DECLARATIONS[type];
  return key in inputs.shape && !(key in outputs.shape);
}

/** Whether the keys of this output name real objects. Those of `verdicts` name our own checks. */
function isMapOfObjects(step: EngineStep, output: string): boolean {
  const type = ownResourceType(step);
  const shape: Record<string, unknown> = type ? RESOURCE_DECLARATIONS[type].outputs.shape : {};
  const schema = shape[output];
  const plain = schema instanceof z.ZodDefault ? schema.unwrap() : schema;
  return plain instanceof z.ZodRecord && output !== "verdicts";
}

/** Drift that the plan repairs. An earlier refresh may have recorded it. */
function ofStep(step: EngineStep, isRepaired: boolean): Found[] {
  return changedStepValues(step)
    .filter(({ isIntended }) => !isIntended)
    .map(({ path, before, after }) => {
      const recorded = valueText(after);
      const observed = valueText(before);
      const key = siteKeyField(step, path);
      return { resource: urnLabel(step.urn), path, ...key, recorded, observed, isRepaired };
    });
}

/** A whole plan knows the drift better: it also reads other packages, and compares all outputs. */
export function listFaultsWithDrift(
  findings: readonly StackFinding[],
  { drift, isWhole }: Pick<PreviewModel, "drift" | "isWhole">,
): StackFinding[] {
  const faults = findings.filter(isFaultFinding);
  if (drift.length === 0) return faults;
  const resources = [...new Set(drift.map(({ resource }) => resource))];
  const what = `Not as recorded: ${shortList(MAX_FINDING_NAMES, resources)}`;
  const others = faults.filter(({ topic }) => !isWhole || topic !== "drift");
  return [...others, asFault("drift", "drift", what, DRIFT_REMEDY)];
}
