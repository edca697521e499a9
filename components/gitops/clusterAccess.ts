/** The program's way to the cluster: functions of the provider, which goes through hypervisors. */
import type { HttpAnswer } from "../../src/clients/kube/connection";
import { ApiFailure } from "../../src/clients/kube/failure";
import type { KubeRequestSender } from "../../src/clients/kube/objectClient";
import { ASK_CLUSTER_TOKEN, KEEP_FIELDS, kubeResponseSchema } from "../../src/contract/askCluster";
import type { KeepFieldsRequest } from "../../src/contract/askCluster";
import { importMarkedText } from "../../src/contract/commands";
import { textAt } from "../../src/gitops/tree/json";
import { askEngine, unwrapPulumiSecrets, asPulumiSecret } from "../sdk/lastState";
import * as pulumi from "../sdk/pulumi";

/** Each method rejects with an ApiFailure if the API refuses. `request` changes nothing. */
export interface KubeApiViaProvider extends KubeRequestSender {
  keep(fields: KeepFieldsRequest): Promise<unknown>;
}

/** Undefined if `parent` has no provider of ours. */
export function kubeApiForResource(parent: pulumi.Resource): KubeApiViaProvider | undefined {
  const provider = parent.getProvider(ASK_CLUSTER_TOKEN);
  return provider && kubeApiViaProvider(provider);
}

export function kubeApiViaProvider(provider: pulumi.ProviderResource): KubeApiViaProvider {
  return {
    request: (_limits, request) => call(provider, ASK_CLUSTER_TOKEN, request),
    keep: (fields) => call(provider, KEEP_FIELDS, fields),
  };
}

/** Calls a function of our provider. Empty if the provider has no configuration yet. */
export async function askProvider(
  resource: pulumi.ProviderResource,
  token: string,
  question: object,
): Promise<string> {
  const provider = (await pulumi.ProviderResource.register(resource)) ?? "";
  const args = { question: asPulumiSecret(JSON.stringify(question)) };
  const result = unwrapPulumiSecrets((await askEngine(token, args, { provider }))?.toJavaScript());
  return textAt(result, "answer");
}

async function call(
  provider: pulumi.ProviderResource,
  token: string,
  question: object,
): Promise<HttpAnswer> {
  const text = await askProvider(provider, token, question);
  if (text === "") throw new Error("the configuration of the provider is not known yet");
  const said = kubeResponseSchema.parse(JSON.parse(text));
  if ("silence" in said) throw new Error(importMarkedText(said.silence));
  if ("code" in said) throw new ApiFailure(said.code, said.reason, said.message);
  return said;
}
