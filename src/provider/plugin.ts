/** The plugin: listens on a loopback port, prints it, and ends with the engine. */
import * as grpc from "@grpc/grpc-js";
import { NOTICES_FILE_ENV } from "../contract/notices";
import { watchEngineExit } from "./protocol/engineWatch";
import { pulumiEngineLogger } from "./protocol/engineLog";
import { deduplicateLog, silentLog, logWithNoticeFile, logWithStackName } from "../base/log";
import { PROVIDER_GRPC_SERVICE } from "./protocol/messages";
import { RegisteredResources } from "./protocol/registeredResources";
import { ProviderServer } from "./protocol/server";
import { readRunSettings } from "../base/runSettings";
import { packageVersion } from "../base/version";

/** The engine's message limit. The default of grpc-js is 4 MiB. */
const MAX_MESSAGE_BYTES = 400 * 1024 * 1024;

function main(): void {
  const engine = process.argv.slice(2).find((argument) => !argument.startsWith("-"));
  const log = engine === undefined ? silentLog : deduplicateLog(pulumiEngineLogger(engine));
  const provider = new ProviderServer(
    logWithStackName(logWithNoticeFile(log, process.env[NOTICES_FILE_ENV])),
    packageVersion(),
    new RegisteredResources(engine ?? ""),
    readRunSettings(),
  );
  const server = new grpc.Server({
    "grpc.max_receive_message_length": MAX_MESSAGE_BYTES,
    "grpc.max_send_message_length": MAX_MESSAGE_BYTES,
    // channelz would collect statistics of every call, and nothing reads them.
    "grpc.enable_channelz": 0,
  });
  server.addService(PROVIDER_GRPC_SERVICE, provider.service());
  server.bindAsync("127.0.0.1:0", grpc.ServerCredentials.createInsecure(), (error, port) => {
    if (error) {
      process.stderr.write(`pulumi-resource-microvm: ${error.message}\n`);
      process.exit(1);
    }
    process.stdout.write(`${port}\n`);
  });
  const stop = (): void => {
    provider.close();
    server.forceShutdown();
    process.exit(0);
  };
  // The engine starts plugins in their own process groups, so SIGINT comes from the engine.
  process.on("SIGINT", stop);
  process.on("SIGTERM", stop);
  if (engine !== undefined) watchEngineExit(engine, stop);
}

main();
