/**
 * One V8 context for all test files of a worker. V8 ties compiled and optimized code to a context,
 * so with a new one for each file, each file would compile and warm up the same code again.
 */
const { Buffer } = require("node:buffer");
const { constants, createContext, runInContext } = require("node:vm");
const { ModernFakeTimers } = require("@jest/fake-timers");
const { ModuleMocker } = require("jest-mock");
const { installCommonGlobals } = require("jest-util");

// Without this option, each use of a global name would call an interceptor.
const context = createContext(constants.DONT_CONTEXTIFY);
const shared = runInContext("globalThis", context);

/** Passes a global name of Node on. Its value is read at its use, because some load a module. */
function inherit(name) {
  const set = (value) => {
    Object.defineProperty(shared, name, { value, configurable: true, writable: true });
    return value;
  };
  Object.defineProperty(shared, name, {
    get: () => set(globalThis[name]),
    set,
    configurable: true,
  });
}

// The same names as in Jest's own environment.
Object.assign(shared, { global: shared, Buffer, ArrayBuffer, Uint8Array });
shared.Symbol.dispose ??= Symbol.dispose;
shared.Symbol.asyncDispose ??= Symbol.asyncDispose;
for (const name of Object.getOwnPropertyNames(globalThis)) {
  const { value } = Object.getOwnPropertyDescriptor(globalThis, name);
  if (name in shared) continue;
  if (value === undefined) inherit(name);
  else shared[name] = value;
}
shared.Error.stackTraceLimit = 100;
installCommonGlobals(shared, {});

/** Returns a function that gives the object its present properties back. */
function remember(object) {
  const properties = Object.getOwnPropertyDescriptors(object);
  return () => {
    for (const key of Reflect.ownKeys(object)) {
      if (!Object.hasOwn(properties, key)) Reflect.deleteProperty(object, key);
    }
    Object.defineProperties(object, properties);
  };
}

const resets = [shared, shared.Error].map(remember);

/** Moves a new environment into the context, and removes the globals of the previous file. */
exports.enterSharedContext = (environment, config) => {
  for (const reset of resets) reset();
  shared.process = environment.global.process;
  shared.console = environment.global.console;
  environment.context = context;
  environment.global = shared;
  environment.moduleMocker = new ModuleMocker(shared);
  environment.fakeTimersModern = new ModernFakeTimers({ config, global: shared });
};
