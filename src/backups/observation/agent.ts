/** Runs tasks of the backups on a worker, which has the keys and reaches the bucket. */
import { PassThrough, Writable } from "node:stream";
import { finished } from "node:stream/promises";
import type { z } from "zod";
import { ProviderError, hasReason } from "../../base/errors";
import { within } from "../../base/wait";
import { ANSWER_SECONDS } from "../../clients/host/guest";
import type { AgentRequest } from "../clients/agent";
import { listReadyNodes } from "../clients/placement";
import { resticSnapshotList } from "../rules/receipts";
import type { StoredSnapshot } from "../rules/receipts";
import type { BucketAccess } from "../clients/restic";
import { ownCommand } from "../../contract/commands";
import { fromJson } from "../../contract/json";
import { isWorker } from "../../contract/names";
import type { ReadContext } from "../../observation/connections";

/** The agents of a cluster. Tests replace them. */
export interface BackupAgents {
  /** Writes the answer to `output`. `node`: the worker's name in Kubernetes. Default: any. */
  run(request: AgentRequest, output: Writable, node?: string): Promise<void>;
  /** The address and the keys of their bucket. Undefined if they have none. */
  readAccess(): Promise<BucketAccess | undefined>;
}

export function openBackupAgents(context: ReadContext): BackupAgents {
  return {
    readAccess: () => context.readBucket?.() ?? Promise.resolve(undefined),
    async run(request, output, node) {
      const { pool } = context;
      // A stopped app may wait for the list, and restic would try a silent bucket for 15 minutes.
      const limits = request.task === "list" ? within(context, ANSWER_SECONDS) : context;
      const workers = Object.entries(pool.cluster().config.members)
        .filter(([, { role, host }]) => isWorker(role) && pool.closed(host) === undefined)
        .map(([name, member]) => ({ ...member, name, node: member.hostName ?? name }));
      const ready = node === undefined ? await listReadyNodes(pool.cluster().objects(limits)) : [];
      const wanted = [node, ...ready.map(({ metadata }) => metadata.name)];
      const what = node === undefined ? "no worker is ready" : `${node} is out of reach`;
      let failure = new ProviderError("operation", what, `For the cause: ${ownCommand("status")}`);
      const parameters = { request: JSON.stringify(request) };
      // A failed write rejects below.
      output.on("error", () => undefined);
      for (const worker of workers.filter((one) => wanted.includes(one.node))) {
        const data = {
          output: new Writable({ write: (bytes, _, done) => output.write(bytes, done) }),
        };
        try {
          await pool.guest(worker.host, worker).transfer(limits, "backup-task", parameters, data);
          await finished(output.end(), { readable: false });
          return;
        } catch (error) {
          // This worker lacks the agent or its programs, and has answered nothing.
          if (!hasReason(error, "foreign")) throw error;
          failure = error;
        }
      }
      throw failure;
    },
  };
}

/** Runs a task whose answer is JSON. */
export async function askBackupAgent<T>(
  agents: BackupAgents,
  request: AgentRequest,
  schema: z.ZodType<T>,
  node?: string,
): Promise<T> {
  let text = "";
  const output = new PassThrough().setEncoding("utf8").on("data", (part: string) => (text += part));
  await agents.run(request, output, node);
  const answer = fromJson(schema, text);
  if (answer !== undefined) return answer;
  throw new ProviderError(
    "operation",
    "the answer of the worker's backup agent has an unexpected form",
    `To give it the agent of this release: ${ownCommand("up")}`,
  );
}

/** The snapshots of all PVCs, as the bucket has them now. */
export const listBucketSnapshots = (agents: BackupAgents): Promise<StoredSnapshot[]> =>
  askBackupAgent(agents, { task: "list" }, resticSnapshotList);
