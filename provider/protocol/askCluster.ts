/** The functions of contract/askCluster.ts. */
import { z } from "zod";
import { keptFields, question } from "../../contract/askCluster";
import type { Answer } from "../../contract/askCluster";
import { messageOf } from "../../base/errors";
import { Secret, reveal } from "../../base/wire";
import type { ValueMap } from "../../base/wire";
import type { ApiRequest } from "../../clients/kube/connection";
import { ApiFailure } from "../../clients/kube/failure";
import { KEEPER } from "../../clients/kube/managedFields";
import type { KubeRequests } from "../../clients/kube/objectClient";

const ANSWER_MS = 45_000;

const questionIn = (args: ValueMap): unknown =>
  JSON.parse(z.string().parse(reveal(args)["question"]));

/** Sends a request of the program to the API. Each method but GET becomes a dry run. */
export async function askCluster(
  api: KubeRequests,
  signal: AbortSignal,
  args: ValueMap,
): Promise<ValueMap> {
  const request = question.parse(questionIn(args));
  if (request.method !== "GET")
    request.path += `${request.path.includes("?") ? "&" : "?"}dryRun=All`;
  return send(api, signal, request);
}

/** Gives fields of an object to our manager `KEEPER`, so that an apply does not remove them. */
export async function keepFields(
  api: KubeRequests,
  signal: AbortSignal,
  args: ValueMap,
): Promise<ValueMap> {
  const { path, apiVersion, fields } = keptFields.parse(questionIn(args));
  const value = {
    manager: KEEPER,
    operation: "Update",
    apiVersion,
    fieldsType: "FieldsV1",
    fieldsV1: fields,
  };
  // Of two entries of one manager, the API keeps the last.
  const body = JSON.stringify([{ op: "add", path: "/metadata/managedFields/-", value }]);
  const headers = { "Content-Type": "application/json-patch+json" };
  return send(api, signal, { method: "PATCH", path, headers, body });
}

async function send(
  api: KubeRequests,
  signal: AbortSignal,
  request: ApiRequest,
): Promise<ValueMap> {
  const answer = await api
    .request({ signal, deadline: Date.now() + ANSWER_MS }, request)
    .catch((error: unknown): Answer => {
      if (!(error instanceof ApiFailure)) return { silence: messageOf(error) };
      return { code: error.code, reason: error.reason, message: error.message };
    });
  return { answer: new Secret(JSON.stringify(answer)) };
}
