/** Asks the API server whether it would accept objects. Changes nothing. */
import { printable } from "../../base/printable";
import type { Limits } from "../../base/wait";
import { Applier } from "../kube/apply";
import type { ObjectToApply } from "../kube/apply";
import { redactRejectedValues } from "../kube/failure";
import type { ApiFailure } from "../kube/failure";
import { KubeRestClient } from "../kube/objectClient";
import type { KubeRequestSender } from "../kube/objectClient";
import { leafStrings, classifyApiRefusal, redactSecrets } from "./failures";
import type { ApiRefusalCause } from "./failures";
import { hasCrdForGroup, toManifest, kubeTitle } from "./manifests";

const MAX_LENGTH = 400;

export interface ApiRefusal {
  /** The object and the reason, without values. */
  text: string;
  cause: ApiRefusalCause | undefined;
  /** False if an earlier step of the same `up` may remove the cause. */
  isCertain: boolean;
}

export interface DryRunRequest {
  objects: readonly ObjectToApply[];
  /** The manager that has the fields now. Fields that it no longer applies are removed. */
  manager: string;
  secrets: readonly string[];
}

/**
 * Applies the objects as a dry run, and returns what the API rejects. Skips objects whose kind is
 * missing, or is defined by another of the objects.
 */
export async function dryRunObjects(
  api: KubeRequestSender,
  call: Limits,
  { objects, manager, secrets }: DryRunRequest,
): Promise<ApiRefusal[]> {
  const applier = new Applier(api, call, manager);
  const all = objects.map((one) => toManifest(one, ""));
  const hidden = [...secrets, ...secretValuesIn(objects)];
  const refusals: ApiRefusal[] = [];
  for (const object of objects.filter((one) => !hasCrdForGroup(all, one))) {
    const path = await applier.pathOf(object);
    if (path === undefined) continue;
    const first = await applier.refusalOf(object, path);
    const lacksNamespace = first?.code === 404;
    const failure = lacksNamespace
      ? await refusalElsewhere(applier, new KubeRestClient(api, call), object)
      : first;
    if (failure === undefined) continue;
    const { kind, name, namespace } = toManifest(object, "");
    const isScoped = path.includes(`/namespaces/${namespace}/`);
    const label = kubeTitle({ kind, name, namespace: isScoped ? namespace : "" });
    const cause = classifyApiRefusal(failure.message);
    const text = `${label}: ${redactedApiReason(failure, hidden)}`;
    refusals.push({ text, cause, isCertain: isCertain(cause, object, objects) });
  }
  return refusals;
}

/** The namespace does not exist yet. Invalid fields are invalid in any other one too. */
async function refusalElsewhere(
  applier: Applier,
  objects: KubeRestClient,
  object: ObjectToApply,
): Promise<ApiFailure | undefined> {
  const moved = { ...object, metadata: { ...object.metadata, namespace: "default" } };
  const path = await applier.pathOf(moved);
  if (path === undefined) return undefined;
  const failure = await applier.refusalOf(moved, path);
  const isInvalid = failure !== undefined && classifyApiRefusal(failure.message) === "invalid";
  return isInvalid && (await objects.get(path)) === undefined ? failure : undefined;
}

function isCertain(
  cause: ApiRefusalCause | undefined,
  { kind }: ObjectToApply,
  all: readonly ObjectToApply[],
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
export function secretValuesIn(objects: readonly ObjectToApply[]): string[] {
  return objects
    .filter(({ kind }) => kind === "Secret")
    .flatMap(({ data, stringData }) => [
      ...leafStrings([data, stringData]),
      ...leafStrings(data).map((text) => Buffer.from(text, "base64").toString()),
    ]);
}

export function redactedApiReason({ message }: ApiFailure, secrets: readonly string[]): string {
  const reason = redactRejectedValues(message).replace(
    /^\S+ "[^"]*" is (invalid|forbidden): |^failed to create typed patch .*?\): /,
    "",
  );
  return printable(redactSecrets(reason, secrets).replace(/\s+/g, " ")).slice(0, MAX_LENGTH);
}
