/**
 * Jest's environment for Node. It also disables each AsyncLocalStorage at the end of its file.
 * Jest makes one for each file, and Node 22 updates all enabled ones for each new promise, so a
 * worker would get slower with each file.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { setFlagsFromString } from "node:v8";
import { TestEnvironment } from "jest-environment-node";

// Each file loads its modules anew, so most optimized code would be dropped before it pays off.
// V8's default is 3000.
setFlagsFromString("--invocation-count-for-turbofan=30000");

// This setting of lab/suites/tuning.ts is for the worker, and not for the programs that it starts.
delete process.env.GLIBC_TUNABLES;

const enabled = new Set();
const { run } = AsyncLocalStorage.prototype;

AsyncLocalStorage.prototype.run = function (...args) {
  enabled.add(this);
  return run.apply(this, args);
};

export default class extends TestEnvironment {
  async teardown() {
    await super.teardown();
    for (const storage of enabled) storage.disable();
    enabled.clear();
  }
}
