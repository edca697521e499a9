/**
 * `pulumi-microvm queue`: waits for earlier jobs of some workflows. It does the work of
 * `concurrency`, which Gitea up to 1.25 ignores.
 */
import { PollAgain, poll } from "../../base/wait";
import { CliError, EXIT, failUsage } from "../terminal/errors";
import type { Terminal } from "../terminal/terminal";
import type { Forge } from "./api";
import { openForge, giteaRunNumber } from "./environment";
import { listRunningCiJobs } from "./jobs";
import type { ForgeJob } from "./jobs";

const POLL_SECONDS = 10;

export interface QueueFlags {
  /** Jobs of other pull requests and branches may run at the same time. */
  sameRef?: boolean;
}

/** Waits for the earlier jobs. Only the time limit of this job cuts the wait short. */
export async function queue(
  terminal: Terminal,
  workflows: readonly string[],
  flags: QueueFlags,
): Promise<void> {
  const run = giteaRunNumber(process.env);
  await awaitEarlierCiJobs(openForge(process.env, undefined, terminal), run, workflows, flags);
}

/** Waits for the jobs that have started before this one, so two never wait for each other. */
export async function awaitEarlierCiJobs(
  forge: Forge,
  run: number,
  workflows: readonly string[],
  { sameRef = false }: QueueFlags = {},
): Promise<void> {
  await poll({}, async () => {
    const running = await listRunningCiJobs(forge);
    const own = ownJob(running, run, workflows);
    const rivals = sameRef ? running.filter(({ ref }) => ref === own.ref) : running;
    const earlier = rivals.find(
      (job) => job.id < own.id && job.run !== run && workflows.includes(job.workflow),
    );
    if (earlier === undefined) return;
    const why = `run ${earlier.run} of ${earlier.workflow} has not ended`;
    return new PollAgain(new CliError(why, EXIT.failed), () => forge.wait(POLL_SECONDS, why));
  });
}

function ownJob(running: readonly ForgeJob[], run: number, workflows: readonly string[]): ForgeJob {
  const own = running.find((job) => job.run === run);
  if (own === undefined) {
    throw new CliError(
      `the forge lists no running job of this run, number ${run}`,
      EXIT.failed,
      "The run may have been cancelled. Start it again.",
    );
  }
  // Finds a renamed file, for which the other workflows would not wait.
  if (!workflows.includes(own.workflow)) {
    failUsage(
      `this job belongs to ${own.workflow}, which is not among ${workflows.join(", ")}`,
      "Name the files of all workflows that change the stack, in each of them.",
    );
  }
  return own;
}
