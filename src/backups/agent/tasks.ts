/** Performs one request of a command or of the timer. */
import type { Writable } from "node:stream";
import type { AgentRequest } from "../clients/agent";
import { resticSnapshot } from "../rules/receipts";
import { pvcTitle } from "../../clients/kube/volumes";
import { backUpWorkerPvcs } from "./backup";
import { putBackIntoPvc } from "./putBack";
import { restoreSnapshot } from "./restore";
import { checkNow, runWhatIsDue } from "./tick";
import type { Worker } from "./worker";

/** Writes the answer to `output`, and leaves that open. */
export async function performTask(
  worker: Worker,
  request: AgentRequest,
  output: Writable,
): Promise<void> {
  const answer = await perform(worker, request);
  if (answer !== undefined) output.write(JSON.stringify(answer));
}

/** Returns the answer, or undefined if the task has none. */
async function perform(worker: Worker, request: AgentRequest): Promise<unknown> {
  switch (request.task) {
    case "tick":
      return runWhatIsDue(worker);
    case "list": {
      const listed = await worker.restic.require(["snapshots", "--json", "--no-lock"]);
      return resticSnapshot.array().parse(JSON.parse(listed));
    }
    case "backup":
      return backUpWorkerPvcs(worker, request.run, ({ pvc }) =>
        request.claims.includes(pvcTitle(pvc.metadata)),
      );
    case "check":
      return checkNow(worker);
    case "restore":
      return restoreSnapshot(worker, request);
    case "putBack":
      return putBackIntoPvc(worker, request);
  }
}
