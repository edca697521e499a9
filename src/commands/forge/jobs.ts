/**
 * The running jobs of Gitea and Forgejo Actions. Their API calls a job that a runner has taken a
 * task. The ids of tasks grow in the order of their starts, and the list begins with the newest.
 */
import { z } from "zod";
import type { Forge } from "./api";

const taskSchema = z.object({
  id: z.number(),
  run_number: z.number(),
  /** The name of the workflow's file. */
  workflow_id: z.string(),
  head_branch: z.string().optional(),
  status: z.string(),
  created_at: z.string(),
});
type Task = z.infer<typeof taskSchema>;
const pageSchema = z.object({ workflow_runs: z.array(taskSchema).nullable() });

export interface ForgeJob {
  /** A job that has started later has a greater id. */
  id: number;
  /** The number of its run in the repository. */
  run: number;
  /** `apply.yml`. */
  workflow: string;
  /** `main`, or `#17` for a pull request. Undefined for all jobs if the forge does not tell. */
  ref: string | undefined;
}

/** Bounds the search in a long history. The workflows of the template end after 6 hours. */
const MAX_JOB_MS = 24 * 3600 * 1000;

/** The jobs that run now, the newest first. */
export async function listRunningCiJobs(forge: Forge): Promise<ForgeJob[]> {
  const tasks: Task[] = [];
  for (let page = 1; spanMs(tasks) < MAX_JOB_MS; page += 1) {
    const path = forge.inRepository(`/actions/tasks?limit=50&page=${page}`);
    const found = (await forge.get(path, pageSchema)).workflow_runs ?? [];
    // A job that starts in the meantime moves the others to the next page.
    const older = found.filter(({ id }) => id < (tasks.at(-1)?.id ?? Infinity));
    if (older.length === 0) break;
    tasks.push(...older);
  }
  return tasks
    .filter(({ status }) => status === "running")
    .map(({ id, run_number: run, workflow_id: workflow, head_branch: ref }) => ({
      id,
      run,
      workflow,
      ref,
    }));
}

/** The time between the starts of the last and the first task. */
function spanMs(tasks: readonly Task[]): number {
  const first = tasks[0];
  const last = tasks.at(-1);
  if (first === undefined || last === undefined) return 0;
  return Date.parse(first.created_at) - Date.parse(last.created_at);
}
