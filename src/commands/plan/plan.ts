/** The planned changes: of resources, of volumes, and what is deleted. Pure. */
import { parseUrn } from "../../base/urn";
import { CHECKOUT_SPECIFIC_INPUTS } from "../../contract/checkouts";
import { parseJson } from "../../contract/json";
import type { ResourceType } from "../../contract/resources";
import { releaseRemovalText } from "../../contract/resources/seed";
import { formatSize } from "../../contract/sizes";
import type { StepProperties, ResourceState, EngineStep } from "../pulumi/events";
import { isResource, ownResourceType } from "../pulumi/resources";
import { isComponentUrn, urnLabel } from "../pulumi/urn";
import {
  HiddenSecret,
  PreviewUnknown,
  SecretHidingReader,
  fieldAt,
  canonicalJson,
  isEngineValueMap,
} from "../pulumi/values";
import type { LogValue, EngineValueMap } from "../pulumi/values";
import { diffPropertyValues, siteKeyField } from "./differences";
import type { ResourceChange, ChangedPath, ResourceCounts, Deletion, VolumeChange } from "./model";

/** Operations that change nothing. `discard` forgets an object that an earlier run has read. */
export const NO_CHANGE_OPS: readonly string[] = ["same", "read", "discard"];
const DELETING: readonly string[] = ["delete", "delete-replaced", "discard-replaced"];
const CREATING: readonly string[] = ["create", "create-replacement"];
const IMPORTING: readonly string[] = ["import", "import-replacement"];

/**
 * The planned operation. If only options change, the engine reports `same`. But the state gets the
 * new options only by an `up`, so this counts as an update.
 */
export const plannedOperation = (step: EngineStep): string =>
  step.op === "same" && changedOptions(step).length > 0 ? "update" : step.op;

function changedOptions({ before, after }: EngineStep): string[] {
  if (before === undefined || after === undefined) return [];
  return diffPropertyValues(before.options, after.options).map(({ path }) => path);
}

export const isChangeStep = (step: EngineStep): boolean =>
  !NO_CHANGE_OPS.includes(plannedOperation(step));
export const isDeletion = ({ op }: { op: string }): boolean => DELETING.includes(op);
export const isCreateStep = ({ op }: { op: string }): boolean => CREATING.includes(op);
export const isImportStep = ({ op }: EngineStep): boolean => IMPORTING.includes(op);

/** Counts the steps by operation, without components: nothing happens to them. */
export function countOperations(steps: readonly EngineStep[]): ResourceCounts {
  const counts: ResourceCounts = { create: 0, update: 0, delete: 0, same: 0, other: 0 };
  for (const step of steps.filter(({ urn }) => !isComponentUrn(urn))) {
    const op = plannedOperation(step);
    if (op === "update") counts.update += 1;
    else if (op === "same") counts.same += 1;
    else if (isCreateStep(step)) counts.create += 1;
    else if (isDeletion(step)) counts.delete += 1;
    else counts.other += 1;
  }
  return counts;
}

interface ValueChange {
  /** Empty: all inputs, because the provider names no path. */
  path: string;
  kind: string;
  isIntended: boolean;
  before: LogValue | undefined;
  after: LogValue | undefined;
}

/** The changed paths of an update, sorted. Empty for other operations. */
export function changedStepValues(step: EngineStep): ValueChange[] {
  const { before, after, changes } = step;
  if (plannedOperation(step) !== "update" || before === undefined || after === undefined) return [];
  const options = changedOptions(step).map((path) => {
    const values = { before: before.options[path], after: after.options[path] };
    return { path, kind: "update", isIntended: true, ...values };
  });
  const inputs = changedPaths(step, before).map((path) => {
    const { kind = "update", inputDiff = true } = changes?.[path] ?? {};
    const was = fieldAt(before.inputs, path);
    const is = fieldAt(after.inputs, path);
    // Many providers never report an `inputDiff`.
    const isIntended = inputDiff || canonicalJson(was) !== canonicalJson(is);
    const old = isIntended ? was : fieldAt(before.outputs, path);
    return { path, kind, isIntended, before: old, after: is };
  });
  return [...options, ...inputs];
}

function changedPaths({ op, changes, keys }: EngineStep, before: ResourceState): string[] {
  if (changes !== undefined) return Object.keys(changes).sort();
  // A component has no id and no provider that could name paths. The engine also updates a resource
  // if the refresh could not read it.
  const isRead = before.id !== "" && before.initErrors.length === 0;
  const isUnnamed = op === "update" && keys.length === 0 && isRead;
  return isUnnamed ? [""] : [...keys].sort();
}

/** A value as text: `"live"`, `[secret]`. Empty for none. */
export function valueText(value: LogValue | undefined): string {
  if (value === undefined) return "";
  if (typeof value === "string") return value;
  if (value instanceof HiddenSecret || value instanceof PreviewUnknown) return value.toJSON();
  return JSON.stringify(value);
}

/** The resources that the plan changes, each with its changed properties as text. */
export function listResourceChanges(steps: readonly EngineStep[]): ResourceChange[] {
  const ofCheckout = CHECKOUT_SPECIFIC_INPUTS["microvm:index:SiteBackup"] ?? [];
  return steps
    .filter(isChangeStep)
    .map((step) => {
      const paths = changedStepValues(step)
        // It repeats what the volumes show.
        .filter(({ path }) => !path.startsWith("dataVolumes"))
        // `Backups` shows a change of the bucket.
        .filter(({ path }) => !["backupRepository", "backupCredentials"].includes(path))
        // The model has them in `uncoveredClaims`, and they are no drift.
        .filter(({ isIntended }) => isIntended || !isResource(step, "VolumeRetention"))
        // The digest of the repository's files tells a reader nothing.
        .filter(({ path }) => !(isResource(step, "SiteBackup") && ofCheckout.includes(path)))
        .flatMap((change) => displayed(step, change));
      return { urn: step.urn, resource: urnLabel(step.urn), op: plannedOperation(step), paths };
    })
    .sort((a, b) => (a.resource < b.resource ? -1 : 1));
}

/** Lists and maps may be long: only their differences are shown. */
function displayed(step: EngineStep, change: ValueChange): ChangedPath[] {
  const { kind, isIntended } = change;
  const was = decoded(step, change.before);
  const is = decoded(step, change.after);
  const found =
    isContainer(was) && isContainer(is)
      ? diffPropertyValues(was, is, change.path)
      : [{ ...change, named: change.path }];
  return found.map(({ path, named, before, after }) => {
    const isNewSecret = before instanceof HiddenSecret && after instanceof HiddenSecret;
    const texts = {
      before: valueText(before),
      after: isNewSecret ? "[another secret]" : valueText(after),
    };
    return { path, kind, isIntended, ...texts, ...siteKeyField(step, path, named) };
  });
}

/** Our provider gets its maps and lists as JSON. */
function decoded({ urn }: EngineStep, value: LogValue | undefined): LogValue | undefined {
  const isJson = typeof value === "string" && parseUrn(urn).type === "pulumi:providers:microvm";
  return isJson ? new SecretHidingReader(undefined).value(parseJson(value)) : value;
}

function isContainer(value: LogValue | undefined): value is LogValue[] | EngineValueMap {
  return Array.isArray(value) || isEngineValueMap(value);
}

/** Each deletion with its effect. Lost data comes first, then volumes, then VMs. */
export function listPlannedDeletions(steps: readonly EngineStep[]): Deletion[] {
  return steps
    .filter((step) => isDeletion(step) && !isComponentUrn(step.urn))
    .map((step) => ({
      step,
      resource: urnLabel(step.urn),
      ...(takeoverOf(step, steps) ?? endWithCluster(step, steps) ?? deletionOutcome(step)),
    }))
    .sort((a, b) => rankOf(a) - rankOf(b) || (a.resource < b.resource ? -1 : 1))
    .map(({ resource, fate, losesData }) => ({ resource, fate, losesData }));
}

function rankOf({ step, losesData }: { step: EngineStep; losesData: boolean }): number {
  if (losesData) return 0;
  if (isResource(step, "Volume")) return 1;
  return isResource(step, "MicroVm") ? 2 : 3;
}

type Fate = Omit<Deletion, "resource">;

const INSIDE_CLUSTER: readonly ResourceType[] = [
  "Seed",
  "GitSeed",
  "FluxControllers",
  "FluxHandOver",
  "FluxWatch",
  "LoadBalancer",
  "VolumeRetention",
  "Backups",
];

function endWithCluster(step: EngineStep, steps: readonly EngineStep[]): Fate | undefined {
  const isInside = isResource(step, ...INSIDE_CLUSTER);
  const ends = (one: EngineStep): boolean =>
    isResource(one, "K0sCluster") && isDeletion(one) && !isRetainedStep(one);
  const fate = "it ends with the cluster; its data is on the volumes of the members";
  return isInside && steps.some(ends) ? { fate, losesData: false } : undefined;
}

/** The fate of a removed volume whose image a new volume gets. */
function takeoverOf({ before }: EngineStep, steps: readonly EngineStep[]): Fate | undefined {
  const { host, image, onDelete } = before?.inputs ?? {};
  if (onDelete !== "retain") return undefined;
  const heir = steps.find(
    ({ found, after }) =>
      found === "kept" && after?.inputs.host === host && after?.inputs.image === image,
  );
  return heir && { fate: `${urnLabel(heir.urn)} takes over its image`, losesData: false };
}

/** Whether a deletion only leaves the state: the engine does not call the provider for it. */
export const isRetainedStep = ({ before }: EngineStep): boolean =>
  before?.options["retainOnDelete"] === true;

/** What remains of a deleted resource. */
export function deletionOutcome(step: EngineStep): Fate {
  const inputs = step.before?.inputs ?? {};
  const type = ownResourceType(step);
  if (isRetainedStep(step))
    return { fate: "it only leaves the state (retainOnDelete)", losesData: false };
  // A forgotten member is still removed from the cluster.
  if (step.isForgotten === true && type !== "K0sNode") {
    return { fate: "it leaves the state; the host is not contacted", losesData: false };
  }
  if (type === "Volume") return fateOfVolume(inputs);
  if (type !== "Seed") return { fate: (type && FATES[type]) ?? "", losesData: false };
  const then = releaseRemovalText(step.before?.outputs.owner, inputs.adopter !== undefined);
  return { fate: `the release leaves the state; ${then}`, losesData: false };
}

const FLUX_STAYS = "Flux is not uninstalled, and still applies its source";

/** The plan hash covers these texts, so another wording would void the reviewed plans. */
const FATES: Partial<Record<ResourceType, string>> = {
  MicroVm: "the VM is stopped and removed",
  NixosSystem: "the host keeps its system",
  HypervisorReboot: "nothing changes on the host",
  Hypervisor: "the host is released",
  NixClosure: "its store paths may be collected",
  K0sNode: "the member leaves the cluster",
  K0sCluster: "k0s stops on all members",
  VolumeRetention: "retained volumes stay so; new ones go with their claims",
  Backups: "no further backups go to the bucket; those in it stay",
  SiteBackup: "its backups stay in the bucket",
  FirstBackups: "its backups stay in the bucket",
  LoadBalancer: "the pool and the policy go, unless Flux applies them",
  GitSeed: "the repository stays in Gitea",
  FluxControllers: FLUX_STAYS,
  FluxHandOver: FLUX_STAYS,
};

function fateOfVolume({ onDelete, image }: StepProperties): Fate {
  const path = valueText(image);
  switch (onDelete) {
    case "delete":
      return { fate: `the image ${path} is deleted with its data`, losesData: true };
    case "trash":
      return { fate: `the image ${path} moves to the trash`, losesData: false };
    default:
      return { fate: `the image ${path} stays on the host`, losesData: false };
  }
}

/** The volumes that only leave the state: their images stay where they are. */
export function listKeptVolumes(steps: readonly EngineStep[]): string[] {
  return steps
    .filter((step) => isResource(step, "Volume") && isDeletion(step))
    .filter(
      (step) =>
        step.isForgotten === true ||
        isRetainedStep(step) ||
        step.before?.inputs.onDelete === "retain",
    )
    .map(({ urn }) => urnLabel(urn));
}

/** The PVCs that the refresh has found with a volume that is not retained yet. */
export function uncoveredField(steps: readonly EngineStep[]): { uncoveredClaims?: string[] } {
  const uncoveredClaims = steps
    .filter((step) => isResource(step, "VolumeRetention") && step.op === "update")
    .flatMap(({ before }) => before?.outputs.uncovered ?? [])
    .map(valueText);
  return uncoveredClaims.length === 0 ? {} : { uncoveredClaims };
}

export function listVolumeChanges(steps: readonly EngineStep[]): VolumeChange[] {
  return steps
    .filter((step) => isResource(step, "Volume") && isChangeStep(step))
    .flatMap((step) => {
      const inputs = step.after?.inputs ?? step.before?.inputs ?? {};
      const text = volumeText(step, inputs);
      if (text === "") return [];
      const isDeleted = isDeletion(step);
      const losesData = isDeleted ? deletionOutcome(step).losesData : isWiped(step);
      const volume = `${valueText(inputs.vm)}.${valueText(inputs.name)}`;
      const isNew = isCreateStep(step) || isImportStep(step);
      const host = valueText(inputs.host);
      return [{ volume, host, text, isDeleted, losesData, ...(isNew && { isNew }) }];
    });
}

/** Whether an existing image is erased. Unless the provider has looked, a new `wipe` counts. */
export function isWiped(step: EngineStep): boolean {
  if (step.found !== undefined) return step.found === "erased";
  if (isCreateStep(step)) return step.after?.inputs.wipe !== undefined;
  return changedStepValues(step).some(({ path, after }) => path === "wipe" && after !== undefined);
}

function newVolumeText(step: EngineStep, size: string): string {
  if (isWiped(step)) return `a disk of ${size}; all of its data is erased`;
  if (step.found === "kept") return `the existing image with its data, as a disk of ${size}`;
  const doubt = step.found === undefined ? ", unless the host has kept its image" : "";
  return `a new empty disk of ${size}${doubt}`;
}

const sizeText = (mib: LogValue | undefined): string =>
  typeof mib === "number" ? formatSize(mib) : valueText(mib);

function volumeText(step: EngineStep, inputs: StepProperties): string {
  if (isDeletion(step)) return deletionOutcome(step).fate;
  const size = sizeText(inputs.sizeMiB);
  if (isCreateStep(step)) return newVolumeText(step, size);
  if (isImportStep(step)) return `the existing image ${valueText(inputs.image)} is taken over`;
  const parts = changedStepValues(step).flatMap(({ path, before, after, isIntended }) => {
    if (!isIntended || INCIDENTAL.includes(path) || path === "wipe") return [];
    // The line of the VM describes its move.
    if (path === "host" && inputs.movedFrom !== undefined) return [];
    if (path === "sizeMiB") return [`grows from ${sizeText(before)} to ${size}`];
    const key = siteKeyField(step, path).siteKey ?? path;
    return [`${key} changes from ${valueText(before) || "none"} to ${valueText(after) || "none"}`];
  });
  return [...parts, ...(isWiped(step) ? ["all of its data is erased"] : [])].join("; ");
}

/** Inputs of a volume that affect only how a change is applied. */
const INCIDENTAL: readonly string[] = ["address", "renamedFrom", "movedFrom", "machineId"];
