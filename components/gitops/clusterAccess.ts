/** The program's way to the cluster: functions of the provider, which goes through hypervisors. */
import type { ApiAnswer } from "../../clients/kube/connection";
import { ApiFailure } from "../../clients/kube/failure";
import type { KubeRequests } from "../../clients/kube/objectClient";
import { ASK_CLUSTER, KEEP_FIELDS, answer } from "../../contract/askCluster";
import type { KeptFields } from "../../contract/askCluster";
import { textAt } from "../../gitops/tree/json";
import { askEngine, revealed, secretText } from "../sdk/lastState";
import * as pulumi from "../sdk/pulumi";

/** Each method rejects with an ApiFailure if the API refuses. `request` changes nothing. */
export interface ClusterAccess extends KubeRequests {
  keep(fields: KeptFields): Promise<unknown>;
}

/** Undefined if `parent` has no provider of ours. */
export function clusterAccessOf(parent: pulumi.Resource): ClusterAccess | undefined {
  const provider = parent.getProvider(ASK_CLUSTER);
  return provider && clusterAccessThrough(provider);
}

export function clusterAccessThrough(provider: pulumi.ProviderResource): ClusterAccess {
  return {
    request: (_limits, request) => call(provider, ASK_CLUSTER, request),
    keep: (fields) => call(provider, KEEP_FIELDS, fields),
  };
}

async function call(
  resource: pulumi.ProviderResource,
  token: string,
  question: object,
): Promise<ApiAnswer> {
  const provider = (await pulumi.ProviderResource.register(resource)) ?? "";
  const args = { question: secretText(JSON.stringify(question)) };
  const result = revealed((await askEngine(token, args, { provider }))?.toJavaScript());
  const text = textAt(result, "answer");
  if (text === "") throw new Error("the configuration of the provider is not known yet");
  const said = answer.parse(JSON.parse(text));
  if ("silence" in said) throw new Error(said.silence);
  if ("code" in said) throw new ApiFailure(said.code, said.reason, said.message);
  return said;
}
