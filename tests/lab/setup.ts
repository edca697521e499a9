/**
 * Chooses the lab of a Jest worker, before a test file reads the environment. Workers run at the
 * same time, so each has a lab and a stack of its own. dev/lab/suites/suite.ts starts them.
 */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import "../commandMarks";

const worker = Number(process.env["JEST_WORKER_ID"] ?? "1");
if (worker > 1) {
  const directory = process.env["PULUMI_MICROVM_LAB_DIRS"]?.split(":")[worker - 1];
  if (directory === undefined) throw new Error("one lab is up: run Jest with --runInBand");
  process.env["PULUMI_MICROVM_LAB_DIR"] = directory;
  process.env["PULUMI_MICROVM_LAB_STACK"] = `lab${worker}`;
}

// Tests never read the SSH configuration or the keys of the user.
process.env["PULUMI_MICROVM_SSH_CONFIG"] = "none";

// More than the time limit of a command in lab.ts, so that a command that hangs shows its output.
jest.setTimeout(1_200_000);

// Each file begins with empty hosts and without a stack. In another process, because the lab's
// modules read the environment, which a test may change before it loads them.
beforeAll(async () => {
  // A recorder, such as gitops/readme.record.ts, works in the lab of `npm run lab`.
  if (expect.getState().testPath?.endsWith(".test.ts") !== true) return;
  const cli = join(__dirname, "..", "..", "bin", "dev", "lab", "cli.js");
  await promisify(execFile)(process.execPath, [cli, "reset"], { env: process.env });
});
