/**
 * Repairs two faults in the diagnostics of Pulumi's SDK. Imported for its effect, before any
 * resource is created. Each patch depends on internals of the SDK, so it goes when no supported
 * version has its fault. 3.259 has both faults, and 3.279 has only that of the source maps.
 */
// Not `import *`: a bundle would copy the module, and it is changed.
import log = require("@pulumi/pulumi/log");
import { WIRE_SIG_KEY } from "../../src/base/wire";

/** `@pulumi/resource.ts:1`, which is a file of `@pulumi/pulumi`. */
const PATH_WITHOUT_PACKAGE = /@pulumi([/\\])(?=[^/\\:\s]+\.ts:)/g;

/**
 * The SDK has stack traces mapped to its TypeScript sources. Its source maps lack one directory:
 * they name `node_modules/@pulumi/resource.ts` instead of
 * `node_modules/@pulumi/pulumi/resource.ts`. The SDK reports errors with util.inspect and colors,
 * which does not terminate for such a path (Node 20 and 22): the program of a user that threw an
 * error ran for a minute more, until a string reached its maximum length. So the missing
 * directory is inserted.
 */
function correctPathsOfSdk(): void {
  const prepare: unknown = Reflect.get(Error, "prepareStackTrace");
  if (typeof prepare !== "function") return;
  Error.prepareStackTrace = (error, frames) => {
    const stack: unknown = Reflect.apply(prepare, Error, [error, frames]);
    if (typeof stack !== "string") return stack;
    return stack.replace(PATH_WITHOUT_PACKAGE, "@pulumi$1pulumi$1");
  };
}

/** In `RegisterResource RPC finished: ...; err: null, resp: ANSWER`. */
const ANSWER = /resp: .*$/s;

/**
 * Version 3.259 has a debug message for each answer of the engine, with all values, also secret
 * ones: `pulumi up --debug` would print the kubeconfig. Such an answer is left out of its message.
 * Version 3.279 logs no answers.
 */
function showNoSecretAnswers(): void {
  const { debug } = log;
  const withoutSecrets: typeof debug = (message, ...more) =>
    debug(
      message.includes(WIRE_SIG_KEY) ? message.replace(ANSWER, "resp: [secret]") : message,
      ...more,
    );
  Reflect.set(log, "debug", withoutSecrets);
}

correctPathsOfSdk();
showNoSecretAnswers();
