/**
 * Labels of Helm's records that name the stack that created a release. Helm and helm-controller
 * copy the labels to each new record, so they remain when Flux adopts the release. Pure.
 */
import { sha256 } from "../../base/hash";
import { parseUrn } from "../../base/urn";
import type { KubeLabels } from "../kube/objects";

export const STACK_LABEL = "pulumi-microvm/stack";
const PROJECT_LABEL = "pulumi-microvm/project";

const MAX_LENGTH = 63;
const HASH = 10;
const VALID = /^[A-Za-z0-9]([A-Za-z0-9._-]*[A-Za-z0-9])?$/;

/** The labels that mark a release as created by the stack of `urn`. */
export function stackOwnerLabels(urn: string): KubeLabels {
  const { stack, project } = parseUrn(urn);
  return { [STACK_LABEL]: labelValue(stack), [PROJECT_LABEL]: labelValue(project) };
}

export function isOurs(labels: KubeLabels, urn: string): boolean {
  return Object.entries(stackOwnerLabels(urn)).every(([key, value]) => labels[key] === value);
}

/** The stack that created a release, as `PROJECT/STACK`. Undefined if no stack did. */
export function ownerStackInLabels(labels: KubeLabels): string | undefined {
  const stack = labels[STACK_LABEL];
  return stack && `${labels[PROJECT_LABEL] ?? ""}/${stack}`;
}

/** If the name is not a valid label, a hash replaces its end. */
function labelValue(name: string): string {
  if (name.length <= MAX_LENGTH && VALID.test(name)) return name;
  const hash = sha256(name).slice(0, HASH);
  const start = name.replace(/[^A-Za-z0-9._-]/g, "-").slice(0, MAX_LENGTH - HASH - 1);
  return `${start.replace(/^[^A-Za-z0-9]+/, "")}-${hash}`.replace(/^-/, "");
}
