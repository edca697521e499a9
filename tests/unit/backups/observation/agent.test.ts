/** The time limits of the tasks that a command gives to a worker. */
import { PassThrough } from "node:stream";
import { openBackupAgents } from "../../../../src/backups/observation/agent";

async function deadlineOf(request: { task: string }) {
  let deadline: number | undefined;
  const transfer = (limits: { deadline: number }) => {
    deadline = limits.deadline;
    return Promise.resolve();
  };
  const pool = {
    cluster: () => ({ config: { members: { kw1: { role: "worker", host: "hv1" } } } }),
    closed: () => undefined,
    guest: () => ({ transfer }),
  };
  const context = { pool, signal: new AbortController().signal, deadline: Infinity };
  await openBackupAgents(context).run(request, new PassThrough(), "kw1");
  return deadline;
}

test("only the list of the bucket has a limit, also if the command has none", async () => {
  expect(await deadlineOf({ task: "list" })).toBeLessThan(Infinity);
  expect(await deadlineOf({ task: "check" })).toBe(Infinity);
});
