/** Sends the provider's messages to the engine. */
import * as grpc from "@grpc/grpc-js";
import { EngineClient } from "@pulumi/pulumi/proto/engine_grpc_pb";
import { LogRequest, LogSeverity } from "@pulumi/pulumi/proto/engine_pb";
import type { EngineLog } from "../../base/log";
import { toEngineText } from "../../base/printable";

/** Logs to the engine at `address` (`127.0.0.1:PORT`). Ignores delivery errors. */
export function pulumiEngineLogger(address: string): EngineLog {
  const client = new EngineClient(address, grpc.credentials.createInsecure(), {
    // grpc-js uses the proxy of the environment also for 127.0.0.1.
    "grpc.enable_http_proxy": 0,
  });
  const send = (severity: LogSeverity, urn: string, message: string, ephemeral: boolean): void => {
    const request = new LogRequest();
    request.setSeverity(severity);
    request.setUrn(urn);
    request.setMessage(toEngineText(message));
    request.setEphemeral(ephemeral);
    client.log(request, () => undefined);
  };
  return {
    warning: (urn, message) => send(LogSeverity.WARNING, urn, message, false),
    info: (urn, message) => send(LogSeverity.INFO, urn, message, false),
    status: (urn, message) => send(LogSeverity.INFO, urn, message, true),
    notice: () => undefined,
  };
}
