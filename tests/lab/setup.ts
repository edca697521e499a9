/**
 * Chooses the lab of a Jest worker, before a test file reads the environment. Workers run at the
 * same time, so each has a lab and a stack of its own. lab/suites/suite.ts starts them.
 */
import type * as Command from "../../support/command";
import type * as Network from "../../lab/machines/network";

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

// An earlier file may have used the same addresses with the MACs of another stack. The modules read
// the environment, which a test may change before it loads them, so this hook has its own copies.
beforeAll(() =>
  jest.isolateModulesAsync(async () => {
    const { attempt } = jest.requireActual<typeof Command>("../../support/command");
    const { inOperator } = jest.requireActual<typeof Network>("../../lab/machines/network");
    await attempt(inOperator(["ip", "neighbour", "flush", "all"]));
  }),
);
