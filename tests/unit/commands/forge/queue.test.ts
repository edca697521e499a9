/** `queue`: `apply` and `destroy` run one after the other on a forge without `concurrency`. */
import { awaitEarlierCiJobs } from "../../../../src/commands/forge/queue";
import { Forge } from "../../../../src/commands/forge/api";
import { FakeForge } from "./fakeForge";
import type { FakeTask } from "./fakeForge";
import { run, useStandIns } from "../../cli/standIns";

useStandIns();

const WORKFLOWS = ["apply.yml", "destroy.yml"];
const MINUTE_MS = 60_000;

let server: FakeForge;
beforeEach(async () => {
  server = await FakeForge.start("gitea");
});
afterEach(() => server.stop());

/** A runner takes a job, a minute after the previous one. */
function start(workflow: string, number: number, status = "running"): FakeTask {
  const id = server.tasks.length + 1;
  const created = new Date(id * MINUTE_MS).toISOString();
  const task = { id, run_number: number, workflow_id: workflow, status, created_at: created };
  server.tasks.push(task);
  return task;
}

/** The reasons for which a run waits. During each wait, one of `ending` ends. */
async function waitsOf(number: number, ...ending: FakeTask[]): Promise<string[]> {
  const reasons: string[] = [];
  const wait = (_: number, why: string): Promise<void> => {
    const task = ending.shift();
    if (task === undefined) throw new Error(`it still waits: ${why}`);
    task.status = "failure";
    reasons.push(why);
    return Promise.resolve();
  };
  const options = { apiUrl: server.apiUrl, repository: "me/site", token: "t", wait };
  await awaitEarlierCiJobs(
    new Forge({ ...options, account: "", fallbackAccount: "" }),
    number,
    WORKFLOWS,
  );
  return reasons;
}

test("destroy waits for a running apply, which does not wait for it", async () => {
  const apply = start("apply.yml", 1);
  start("destroy.yml", 2);
  expect(await waitsOf(1)).toEqual([]);
  expect(await waitsOf(2, apply)).toEqual(["run 1 of apply.yml has not ended"]);
});

test("the order is that of the starts: a repeated run has an old number", async () => {
  start("apply.yml", 1, "failure");
  const destroy = start("destroy.yml", 2);
  start("apply.yml", 1);
  expect(await waitsOf(2)).toEqual([]);
  expect(await waitsOf(1, destroy)).toEqual(["run 2 of destroy.yml has not ended"]);
});

test("it finds a job behind many previews, and does not read the whole history", async () => {
  for (let number = 1; number <= 3_000; number += 1) start("apply.yml", number, "success");
  const apply = start("apply.yml", 3_001);
  for (let number = 3_002; number < 3_120; number += 1) start("preview.yml", number);
  start("destroy.yml", 3_120);
  expect(await waitsOf(3_120, apply)).toHaveLength(1);
  expect(server.requests.length / 2).toBeLessThan(3_000 / 50);
});

describe("the command", () => {
  beforeEach(() => {
    const gitea = { GITHUB_API_URL: server.apiUrl, GITEA_ACTIONS: "true", GITHUB_RUN_NUMBER: "5" };
    Object.assign(process.env, gitea);
  });

  test("succeeds if no earlier job runs", async () => {
    start("apply.yml", 5);
    expect((await run("queue", ...WORKFLOWS)).code).toBe(0);
  });

  test("with --same-ref, it does not wait for another pull request", async () => {
    start("copy.yml", 4).head_branch = "#16";
    start("copy.yml", 5).head_branch = "#17";
    expect((await run("queue", "--same-ref", "copy.yml")).code).toBe(0);
  });

  test("fails if the run was cancelled", async () => {
    start("apply.yml", 5, "cancelled");
    expect((await run("queue", ...WORKFLOWS)).failure).toMatchObject({ exitCode: 1 });
  });

  test("refuses a list without the own workflow", async () => {
    start("deploy.yml", 5);
    const { failure } = await run("queue", ...WORKFLOWS);
    expect(failure).toMatchObject({ exitCode: 2 });
    expect(String(failure)).toContain("belongs to deploy.yml");
  });

  test("is refused outside a job of Gitea or Forgejo", async () => {
    delete process.env["GITEA_ACTIONS"];
    expect((await run("queue", ...WORKFLOWS)).failure).toMatchObject({ exitCode: 2 });
    expect(server.requests).toEqual([]);
  });
});
