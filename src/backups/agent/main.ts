/**
 * The agent of the backups. It runs as root on a worker: `node agent.js REQUEST`.
 *
 * - The agent is one file of JavaScript. The provider puts it into the /etc share of each member,
 *   with the settings and the keys: backups/provider/resources/files.ts. So a new agent or key
 *   changes no system, and no right in the cluster reaches them.
 * - The agent reads PVCs, volumes and pods as a user of its own. It can create only *holders*: pods
 *   without an image, which make the kubelet mount a volume of the network. An admission policy
 *   enforces that.
 * - Only the provider and `backup setup` create a repository, and they record its ID. So a wiped
 *   bucket is noticed, and no two `restic init` run at once.
 * - A receipt also says when its PVC was made, and each change of the volume makes the PVC again.
 *   `pvc accept` records a later time. The agent refuses a volume if another one with a backup has
 *   a later time.
 */
import { writeFileSync } from "node:fs";
import { ProviderError } from "../../base/errors";
import { withPrivateDirectory } from "../../base/privateDirectory";
import { agentRequest } from "../clients/agent";
import { toScriptAdvice } from "../../clients/ssh/scriptAdvice";
import { withoutCommandMarks } from "../../contract/commands";
import { errorText } from "../../contract/errors";
import { performTask } from "./tasks";
import { AGENT_RUN_DIRECTORY, openWorker } from "./worker";

/** Only a command sets it. It marks the lines that clients/ssh/exec.ts reads. */
const nonce = process.env["SCRIPT_NONCE"];

function report(kind: "status" | "fail", ...fields: string[]): void {
  // The marks of a command mean nothing to another process.
  const unmark = nonce === undefined ? withoutCommandMarks : toScriptAdvice;
  const line = fields.map((field) => unmark(field).replace(/\s+/g, " ")).join("\t");
  process.stderr.write(nonce === undefined ? `${line}\n` : `${nonce} ${kind} ${line}\n`);
}

async function main(): Promise<void> {
  const request = agentRequest.parse(JSON.parse(process.argv[2] ?? ""));
  // If the worker runs out of memory, the kernel ends the agent or restic, and no app.
  writeFileSync("/proc/self/oom_score_adj", "1000");
  const cancel = new AbortController();
  // The next line of progress fails if the command has lost its connection.
  for (const stream of [process.stdout, process.stderr]) stream.on("error", () => cancel.abort());
  for (const name of ["SIGTERM", "SIGHUP", "SIGINT"]) process.on(name, () => cancel.abort());
  const status = (text: string): void => report("status", text);
  // restic's temporary files are in memory, so that a full disk does not prevent a backup.
  await withPrivateDirectory(async (scratch) => {
    await performTask(openWorker(scratch, cancel.signal, status), request, process.stdout);
  }, AGENT_RUN_DIRECTORY);
}

main().catch((error: unknown) => {
  if (error instanceof ProviderError) report("fail", error.reason, error.what, error.remedy ?? "");
  else report("fail", "operation", errorText(error), "");
  process.exitCode = 1;
});
