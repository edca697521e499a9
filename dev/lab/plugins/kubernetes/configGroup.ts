/** The component `yaml/v2:ConfigGroup`, only with `objs` of the core API. */
import * as grpc from "@grpc/grpc-js";
import { ConstructResponse } from "@pulumi/pulumi/proto/provider_pb";
import type { ConstructRequest } from "@pulumi/pulumi/proto/provider_pb";
import { ResourceMonitorClient } from "@pulumi/pulumi/proto/resource_grpc_pb";
import { RegisterResourceRequest } from "@pulumi/pulumi/proto/resource_pb";
import { z } from "zod";

const coreObject = z.object({
  apiVersion: z.literal("v1"),
  kind: z.string(),
  metadata: z.object({ name: z.string() }),
});

export async function constructConfigGroup(request: ConstructRequest): Promise<ConstructResponse> {
  const objects = request.getInputs()?.getFieldsMap().get("objs")?.getListValue();
  if (request.getType() !== "kubernetes:yaml/v2:ConfigGroup" || objects === undefined) {
    throw new Error("the lab's stand-in has only one component: a ConfigGroup with objs");
  }
  const monitor = new ResourceMonitorClient(
    request.getMonitorendpoint(),
    grpc.credentials.createInsecure(),
  );
  const register = (resource: RegisterResourceRequest): Promise<string> =>
    new Promise((resolve, reject) => {
      monitor.registerResource(resource, (error, answer) =>
        error ? reject(error) : resolve(answer.getUrn()),
      );
    });
  try {
    const group = new RegisterResourceRequest().setType(request.getType());
    const urn = await register(group.setName(request.getName()).setParent(request.getParent()));
    for (const object of objects.getValuesList()) {
      const { kind, metadata } = coreObject.parse(object.toJavaScript());
      await register(
        new RegisterResourceRequest()
          .setType(`kubernetes:core/v1:${kind}`)
          .setName(`${request.getName()}:${metadata.name}`)
          .setParent(urn)
          .setCustom(true)
          .setProvider(request.getProvidersMap().get("kubernetes") ?? "")
          .setObject(object.getStructValue()),
      );
    }
    return new ConstructResponse().setUrn(urn);
  } finally {
    monitor.close();
  }
}
