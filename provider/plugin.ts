/** The plugin: listens on a loopback port, prints it, and ends with the engine. */
import * as grpc from "@grpc/grpc-js";
import { NOTICES_FILE } from "../contract/notices";
import { watchEngine } from "./protocol/engineWatch";
import { engineLog } from "./protocol/engineLog";
import { onceEach, silentLog, withNotices, withStack } from "../base/log";
import { SERVICE } from "./protocol/messages";
import { RegisteredResources } from "./protocol/registeredResources";
import { Provider } from "./protocol/server";
import { version } from "../base/version";

/** The engine's message limit. The default of grpc-js is 4 MiB. */
const MAX_MESSAGE_BYTES = 400 * 1024 * 1024;

function main(): void {
  const engine = process.argv.slice(2).find((argument) => !argument.startsWith("-"));
  const log = engine === undefined ? silentLog : onceEach(engineLog(engine));
  const provider = new Provider(
    withStack(withNotices(log, process.env[NOTICES_FILE])),
    version(),
    new RegisteredResources(engine ?? ""),
  );
  const server = new grpc.Server({
    "grpc.max_receive_message_length": MAX_MESSAGE_BYTES,
    "grpc.max_send_message_length": MAX_MESSAGE_BYTES,
    // channelz would collect statistics of every call, and nothing reads them.
    "grpc.enable_channelz": 0,
  });
  server.addService(SERVICE, provider.service());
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
  if (engine !== undefined) watchEngine(engine, stop);
}

main();
