/** The functions of contract/askCluster.ts. */
import { z } from "zod";
import { keepFieldsRequestSchema, kubeRequestSchema } from "../../contract/askCluster";
import type { AskClusterResponse } from "../../contract/askCluster";
import { errorText } from "../../base/errors";
import { SecretValue, revealSecrets } from "../../base/wire";
import type { WireMap } from "../../base/wire";
import type { KubeApiRequest } from "../../clients/kube/connection";
import { ApiFailure } from "../../clients/kube/failure";
import { KEPT_MANAGER } from "../../clients/kube/managedFields";
import type { KubeRequestSender } from "../../clients/kube/objectClient";
import { exportMarkedText } from "../../contract/commands";

const ANSWER_MS = 45_000;

export const questionIn = (args: WireMap): unknown =>
  JSON.parse(z.string().parse(revealSecrets(args)["question"]));

/** Sends a request of the program to the API. Each method but GET becomes a dry run. */
export async function proxyKubeDryRun(
  api: KubeRequestSender,
  signal: AbortSignal,
  args: WireMap,
): Promise<WireMap> {
  const request = kubeRequestSchema.parse(questionIn(args));
  if (request.method !== "GET")
    request.path += `${request.path.includes("?") ? "&" : "?"}dryRun=All`;
  return send(api, signal, request);
}

/** Gives fields of an object to `KEPT_MANAGER`, so that an apply does not remove them. */
export async function protectManagedFields(
  api: KubeRequestSender,
  signal: AbortSignal,
  args: WireMap,
): Promise<WireMap> {
  const { path, apiVersion, fields } = keepFieldsRequestSchema.parse(questionIn(args));
  const value = {
    manager: KEPT_MANAGER,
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
  api: KubeRequestSender,
  signal: AbortSignal,
  request: KubeApiRequest,
): Promise<WireMap> {
  const answer = await api
    .request({ signal, deadline: Date.now() + ANSWER_MS }, request)
    .catch((error: unknown): AskClusterResponse => {
      if (!(error instanceof ApiFailure)) return { silence: exportMarkedText(errorText(error)) };
      return { code: error.code, reason: error.reason, message: error.message };
    });
  return { answer: new SecretValue(JSON.stringify(answer)) };
}
