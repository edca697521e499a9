/** The function of contract/askCluster.ts. */
import { z } from "zod";
import { question } from "../../contract/askCluster";
import type { Answer } from "../../contract/askCluster";
import { messageOf } from "../../base/errors";
import { Secret, reveal } from "../../base/wire";
import type { ValueMap } from "../../base/wire";
import { ApiFailure } from "../../clients/kube/failure";
import type { KubeRequests } from "../../clients/kube/objectClient";

const ANSWER_MS = 45_000;

export async function askCluster(
  api: KubeRequests,
  signal: AbortSignal,
  args: ValueMap,
): Promise<ValueMap> {
  const request = question.parse(JSON.parse(z.string().parse(reveal(args)["question"])));
  if (request.method !== "GET")
    request.path += `${request.path.includes("?") ? "&" : "?"}dryRun=All`;
  const answer = await api
    .request({ signal, deadline: Date.now() + ANSWER_MS }, request)
    .catch((error: unknown): Answer => {
      if (!(error instanceof ApiFailure)) return { silence: messageOf(error) };
      return { code: error.code, reason: error.reason, message: error.message };
    });
  return { answer: new Secret(JSON.stringify(answer)) };
}
