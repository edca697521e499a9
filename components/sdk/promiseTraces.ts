/**
 * Pulumi's SDK records a stack trace for each property of each resource, and maps it to its
 * sources. It prints these traces only with PULUMI_DEBUG_PROMISE_LEAKS. Without that variable they
 * are left empty, which halves the processor time of the program. Imported for its effect.
 */
import { requireLazily } from "./pulumi";

let debuggable = {};
try {
  debuggable = requireLazily("@pulumi/pulumi/runtime/debuggable");
} catch {
  // The file is internal. Without it, the program is only slower.
}
const track: unknown = Reflect.get(debuggable, "debuggablePromise");

if (typeof track === "function" && Reflect.get(debuggable, "debugPromiseLeaks") === false) {
  Reflect.set(debuggable, "debuggablePromise", (...args: unknown[]): unknown => {
    const { stackTraceLimit } = Error;
    Error.stackTraceLimit = 0;
    try {
      const promise: unknown = Reflect.apply(track, undefined, args);
      return promise;
    } finally {
      Error.stackTraceLimit = stackTraceLimit;
    }
  });
}
