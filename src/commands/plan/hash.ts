/**
 * The canonical hash of a plan. Equal plans have the same hash on any machine and at any time. It
 * covers URNs, operations, changed paths, their new values, the data that a push makes Flux delete,
 * the PVCs that go with their pods, and each case that needs consent. Secrets are included as a
 * keyed hash. It does not cover drift, times, messages, or differences between checkouts with the
 * same content.
 * docs/design.md#reviewed-plans explains why. Pure.
 */
import { isIgnoredPath, joinPropertyPath } from "../../base/diff";
import { sha256 } from "../../base/hash";
import { parseUrn } from "../../base/urn";
import { CHECKOUT_SPECIFIC_INPUTS } from "../../contract/checkouts";
import type { DeletedPvc } from "../../contract/deletedPvcs";
import type { FluxLoss } from "../../contract/fluxPlan";
import type { Notice } from "../../contract/notices";
import type { ResourceType } from "../../contract/resources";
import type { EngineStep } from "../pulumi/events";
import { ownResourceType } from "../pulumi/resources";
import type { ResourceProperty } from "../pulumi/resources";
import { canonicalJson, isEngineValueMap } from "../pulumi/values";
import type { LogValue, EngineValueMap } from "../pulumi/values";
import {
  deletionOutcome,
  isChangeStep,
  isCreateStep,
  isDeletion,
  isImportStep,
  plannedOperation,
  changedStepValues,
} from "./plan";

/** Must change if the same plan gets another hash. All plans must then be reviewed again. */
const VERSION = "2";

/** Inputs that decide only about a warning or a refusal. Plans of older releases lack them. */
const WARNING_INPUTS: { [T in ResourceType]?: ResourceProperty<T>[] } = {
  Hypervisor: ["memoryLimitMiB", "stoppedVms", "virtualIp"],
  K0sCluster: ["dataVolumes"],
  K0sNode: ["nameservers", "mounts"],
};

export interface PlanHash {
  hash: string;
  /** Short hash of a URN -> short hash of its change. Shows how two plans differ. */
  entries: Record<string, string>;
}

export function planHash(
  steps: readonly EngineStep[],
  flux: readonly Notice<"flux">[],
  pvcs: readonly DeletedPvc[] = [],
  questions: readonly Notice<"question">[] = [],
): PlanHash {
  const lines = steps
    .flatMap((step) => {
      const what = whatHappens(step);
      const words = questions.filter(({ urn }) => urn === step.urn).map(({ word }) => word);
      return what === undefined ? [] : [[step.urn, [what, ...words].join(" ")] as const];
    })
    .concat(flux.flatMap(lossesOf), pvcs.map(lossOfPvc))
    .sort(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0));
  const text = lines.map(([urn, what]) => `${JSON.stringify(urn)} ${what}\n`).join("");
  return {
    hash: sha256(`pulumi-microvm plan ${VERSION}\n${text}`),
    entries: Object.fromEntries(lines.map(([urn, what]) => [short(urn), short(what)])),
  };
}

/**
 * Covers the data that a push deletes or releases. The same commit can delete a PVC that was made
 * after the review, or whose volume would no longer stay. With another Git server, the merge causes
 * the deletion, which may be over before `apply` runs.
 */
function lossesOf({ urn, isPushed, losses, released = [] }: Notice<"flux">): [string, string][] {
  const part = (verb: string, all: readonly FluxLoss[]): string[] =>
    all.length === 0 ? [] : [`${verb} ${canonicalJson(all.map(({ object }) => object).sort())}`];
  const parts = [...part("loses", losses), ...part("releases", released)];
  return isPushed && parts.length > 0 ? [[urn, parts.join(" ")]] : [];
}

/** Takes the place of a URN in the entry of a PVC. */
export const pvcEntryKey = ({ uid }: DeletedPvc): string => `PVC ${uid}`;

/** No step has these words, so they identify the entries of PVCs in a comment. */
const PVC_FATES = { erased: "erases", released: "releases" };

/** Somebody may delete a PVC after the review. */
const lossOfPvc = (pvc: DeletedPvc): [string, string] => [
  pvcEntryKey(pvc),
  pvc.isErased ? PVC_FATES.erased : PVC_FATES.released,
];

/** Undefined if the hash does not cover the step: it changes nothing, or only repairs drift. */
function whatHappens(step: EngineStep): string | undefined {
  if (!isChangeStep(step)) return undefined;
  const { after } = step;
  const op = plannedOperation(step);
  const { type } = parseUrn(step.urn);
  const own = ownResourceType(step);
  const ofWarnings: string[] = (own && WARNING_INPUTS[own]) ?? [];
  const left = [...(CHECKOUT_SPECIFIC_INPUTS[type] ?? []), ...ofWarnings];
  if (isCreateStep(step) || isImportStep(step)) {
    const inputs = without(left, after?.inputs ?? {});
    return `${op} ${canonicalJson(after?.options)} ${canonicalJson(inputs)}`;
  }
  // Includes the fate of the data, because the site may have changed it since the review.
  if (isDeletion(step)) return `${op} ${deletionOutcome(step).fate}`;
  if (op !== "update") return op;
  const intended = changedStepValues(step).filter(
    ({ isIntended, path }) =>
      isIntended && !left.includes(path) && !isIgnoredPath(path, ofWarnings),
  );
  if (intended.length === 0) return undefined;
  const paths = intended.map(({ path, kind, after: value }) => {
    const covered = isEngineValueMap(value) ? without(left, value, path) : value;
    return `${JSON.stringify(path)} ${kind} ${canonicalJson(covered)}`;
  });
  return [op, ...paths].join(" ");
}

function without(paths: readonly string[], values: EngineValueMap, prefix = ""): EngineValueMap {
  const rest = Object.entries(values).flatMap(([key, value]): [string, LogValue][] => {
    const path = joinPropertyPath(prefix, key);
    if (paths.includes(path)) return [];
    return [[key, isEngineValueMap(value) ? without(paths, value, path) : value]];
  });
  return Object.fromEntries(rest);
}

interface PlanDifference {
  added: string[];
  changed: string[];
  removed: string[];
  /** How many more were removed. Their URNs are unknown, because a comment has only hashes. */
  unnamed: number;
  /** How many losses of PVCs were removed. Their names are unknown too. */
  unnamedPvcs: number;
}

/** `urns`: those of the present plan, and the keys of its PVCs. */
export function diffReviewedPlan(
  reviewed: Record<string, string>,
  now: PlanHash,
  urns: readonly string[],
): PlanDifference {
  const names = new Map(urns.map((urn) => [short(urn), urn]));
  const named = (keys: string[]): string[] => keys.flatMap((key) => names.get(key) ?? []);
  const keys = Object.keys(now.entries);
  const removed = Object.keys(reviewed).filter((key) => now.entries[key] === undefined);
  const unknown = removed.filter((key) => !names.has(key));
  const fates = Object.values(PVC_FATES).map(short);
  const unnamedPvcs = unknown.filter((key) => fates.includes(reviewed[key] ?? "")).length;
  return {
    added: named(keys.filter((key) => reviewed[key] === undefined)),
    changed: named(
      keys.filter((key) => reviewed[key] !== undefined && reviewed[key] !== now.entries[key]),
    ),
    removed: named(removed),
    unnamed: unknown.length - unnamedPvcs,
    unnamedPvcs,
  };
}

const short = (text: string): string => sha256(text).slice(0, 10);
