/** Asks the API server whether it would accept objects. Changes nothing. */
import { printable } from "../../base/printable";
import type { Limits } from "../../base/wait";
import { Applier } from "../kube/apply";
import type { Applied } from "../kube/apply";
import { withoutValues } from "../kube/failure";
import type { ApiFailure } from "../kube/failure";
import { ObjectClient } from "../kube/objectClient";
import type { KubeRequests } from "../kube/objectClient";
import { leavesOf, refusalCause, withoutSecrets } from "./failures";
import type { RefusalCause } from "./failures";
import { definesGroupOf, manifestOf, objectName } from "./manifests";

const MAX_LENGTH = 400;

export interface Refusal {
  /** The object and the reason, without values. */
  text: string;
  cause: RefusalCause | undefined;
  /** False if an earlier step of the same `up` may remove the cause. */
  isCertain: boolean;
}

export interface DryRun {
  objects: readonly Applied[];
  /** The manager that has the fields now. Fields that it no longer applies are removed. */
  manager: string;
  secrets: readonly string[];
}

/**
 * Applies the objects as a dry run, and returns what the API rejects. Skips objects whose kind is
 * missing, or is defined by another of the objects.
 */
export async function refusalsOf(
  api: KubeRequests,
  call: Limits,
  { objects, manager, secrets }: DryRun,
): Promise<Refusal[]> {
  const applier = new Applier(api, call, manager);
  const all = objects.map((one) => manifestOf(one, ""));
  const hidden = [...secrets, ...secretsIn(objects)];
  const refusals: Refusal[] = [];
  for (const object of objects.filter((one) => !definesGroupOf(all, one))) {
    const path = await applier.pathOf(object);
    if (path === undefined) continue;
    const first = await applier.refusalOf(object, path);
    const lacksNamespace = first?.code === 404;
    const failure = lacksNamespace
      ? await refusalElsewhere(applier, new ObjectClient(api, call), object)
      : first;
    if (failure === undefined) continue;
    const { kind, name, namespace } = manifestOf(object, "");
    const isScoped = path.includes(`/namespaces/${namespace}/`);
    const label = objectName({ kind, name, namespace: isScoped ? namespace : "" });
    const cause = refusalCause(failure.message);
    const text = `${label}: ${reasonOf(failure, hidden)}`;
    refusals.push({ text, cause, isCertain: isCertain(cause, object, objects) });
  }
  return refusals;
}

/** The namespace does not exist yet. Invalid fields are invalid in any other one too. */
async function refusalElsewhere(
  applier: Applier,
  objects: ObjectClient,
  object: Applied,
): Promise<ApiFailure | undefined> {
  const moved = { ...object, metadata: { ...object.metadata, namespace: "default" } };
  const path = await applier.pathOf(moved);
  if (path === undefined) return undefined;
  const failure = await applier.refusalOf(moved, path);
  const isInvalid = failure !== undefined && refusalCause(failure.message) === "invalid";
  return isInvalid && (await objects.get(path)) === undefined ? failure : undefined;
}

function isCertain(
  cause: RefusalCause | undefined,
  { kind }: Applied,
  all: readonly Applied[],
): boolean {
  switch (cause) {
    case "claim":
    case "invalid":
      return true;
    case "immutable":
      // The name of a Job often has the revision, which is always 1 in a preview.
      return kind !== "Job";
    case "denied":
      return !all.some(({ apiVersion }) => apiVersion.startsWith("admissionregistration."));
    case "quota":
      return !all.some((one) => one.kind === "ResourceQuota");
    default:
      return false;
  }
}

/** Collects the values of all Secrets, encoded and decoded, so that messages can hide them. */
export function secretsIn(objects: readonly Applied[]): string[] {
  return objects
    .filter(({ kind }) => kind === "Secret")
    .flatMap(({ data, stringData }) => [
      ...leavesOf([data, stringData]),
      ...leavesOf(data).map((text) => Buffer.from(text, "base64").toString()),
    ]);
}

export function reasonOf({ message }: ApiFailure, secrets: readonly string[]): string {
  const reason = withoutValues(message).replace(
    /^\S+ "[^"]*" is (invalid|forbidden): |^failed to create typed patch .*?\): /,
    "",
  );
  return printable(withoutSecrets(reason, secrets).replace(/\s+/g, " ")).slice(0, MAX_LENGTH);
}
