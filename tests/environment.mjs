/**
 * Jest's environment for Node. It also disables each AsyncLocalStorage at the end of its file.
 * Jest makes one for each file, and Node 22 updates all enabled ones for each new promise, so a
 * worker would get slower with each file. It adds the processor time of each file to the file in
 * TEST_COSTS, if that variable is set.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { appendFileSync } from "node:fs";
import { relative } from "node:path";
import { setFlagsFromString } from "node:v8";
import { TestEnvironment } from "jest-environment-node";
import { measureProcessorTime } from "./processorTime.mjs";

// Each file loads its modules anew, so most optimized code would be dropped before it pays off.
// V8's default is 3000.
setFlagsFromString("--invocation-count-for-turbofan=30000");

// This setting of dev/lab/suites/tuning.ts is for the worker, and not for the programs that it
// starts.
delete process.env.GLIBC_TUNABLES;

const enabled = new Set();
const { run } = AsyncLocalStorage.prototype;

AsyncLocalStorage.prototype.run = function (...args) {
  enabled.add(this);
  return run.apply(this, args);
};

const { TEST_COSTS, TEST_LAB_NAMES = "", JEST_WORKER_ID = "1" } = process.env;
// A test that runs Jest has that time already, as the time of a child process.
delete process.env.TEST_COSTS;

export default class extends TestEnvironment {
  #recordCost;

  constructor(config, context) {
    super(config, context);
    if (TEST_COSTS === undefined) return;
    const { displayName, rootDir } = config.projectConfig;
    const file = { project: displayName.name, path: relative(rootDir, context.testPath) };
    const lab = TEST_LAB_NAMES.split(" ")[JEST_WORKER_ID - 1];
    const end = measureProcessorTime(file.project === "lab" ? lab : undefined);
    this.#recordCost = () =>
      appendFileSync(TEST_COSTS, `${JSON.stringify({ ...file, ...end() })}\n`);
  }

  async teardown() {
    this.#recordCost?.();
    await super.teardown();
    for (const storage of enabled) storage.disable();
    enabled.clear();
  }
}
