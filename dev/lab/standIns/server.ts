/** Small HTTP servers on the operator's loopback. Each runs until the lab is removed. */
import { spawn } from "node:child_process";
import { join } from "node:path";
import { attempt, failure } from "../../support/command";
import { waitFor } from "../../support/progress";
import { inOperator } from "../machines/network";
import { recordProcess, runningProcess } from "../machines/state";
import { labSource } from "../paths";

/** Starts a script of this folder, unless it runs, and waits until `url` answers. */
export async function ensureServer(
  name: string,
  [script = "", ...args]: readonly string[],
  url: string,
): Promise<void> {
  if (runningProcess(name) !== undefined) return;
  const command = [process.execPath, join(labSource, "standIns", script), ...args];
  const [program = "", ...words] = inOperator(command);
  const started = spawn(program, words, { detached: true, stdio: "ignore" });
  started.unref();
  recordProcess(name, started.pid);
  const ask = inOperator(["curl", "--fail", "--silent", "--noproxy", "*", url]);
  await waitFor(`the lab's ${name}`, 60, async () => {
    const answer = await attempt(ask);
    return answer.code === 0 ? undefined : failure(ask, answer);
  });
}
