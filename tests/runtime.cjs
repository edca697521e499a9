/**
 * Jest's loader of modules, which here compiles each module once for all files of a worker. Each
 * file still runs the modules anew, so it has its own state and its own mocks.
 */
const { join } = require("node:path");
const { compileFunction } = require("node:vm");
const { default: Runtime } = require("jest-runtime");
const { enterSharedContext } = require("./sharedContext.cjs");

/** These run only once, which keeps them optimized. No test changes or mocks a part of them. */
const KEPT = new Set(["fast-check", "yaml", "zod"]);

const checkout = join(module.path, "../");
const keptExports = new Map();
/** Path -> the source of a module, and the function that runs it. */
const compiled = new Map();

/** Path -> text. Jest clears it after each file, but the checkout does not change during a run. */
class Sources extends Map {
  clear() {
    for (const path of this.keys()) if (!path.startsWith(checkout)) this.delete(path);
  }
}
const sources = new Sources();

module.exports = class extends Runtime {
  constructor(config, environment, resolver, transformer, texts, coverage, path, globalConfig) {
    enterSharedContext(environment, config);
    const known = globalConfig.watch || globalConfig.watchAll ? texts : sources;
    super(config, environment, resolver, transformer, known, coverage, path, globalConfig);
    // Jest has no public hook for this step.
    const parameters = this.executor.injectedModuleParameters;
    this.executor.compile = (source, filename) => {
      const parsingContext = environment.getVmContext();
      if (parsingContext === null) return null;
      if (compiled.get(filename)?.source !== source) {
        const run = compileFunction(source, parameters, { filename, parsingContext });
        compiled.set(filename, { source, run });
      }
      return compiled.get(filename).run;
    };
  }

  requireModule(from, name, ...others) {
    if (!KEPT.has(name)) return super.requireModule(from, name, ...others);
    if (!keptExports.has(name)) keptExports.set(name, super.requireModule(from, name, ...others));
    return keptExports.get(name);
  }
};
