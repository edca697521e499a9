/** Checks after a run that Gitea has the repository, if that run could have left it without. */
import { pollUntilSettled } from "../../base/wait";
import { NO_CHANGE_OPS } from "../plan/plan";
import { listPlannedSteps } from "../pulumi/events";
import { isResource, ownResourceType } from "../pulumi/resources";
import { withOpenHosts } from "../stack/stackHosts";
import { readStackState } from "../stack/state";
import type { StackState } from "../stack/state";
import { errorText } from "../terminal/errors";
import { runInterruptibly } from "../terminal/interrupt";
import type { StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";

/** Gitea needs a moment after a restart of its worker. */
const START_MS = 90_000;
const PAUSE_MS = 2_000;

/**
 * Why the run needs the check. A hand-over proves by itself that Flux reads the repository. Without
 * one, a push was skipped or has filled a new volume, and a changed member may have lost it. Pure.
 */
export function doubtAboutRepository(eventLog: string): "push" | "member" | undefined {
  const steps = listPlannedSteps(eventLog);
  if (!steps.some((step) => isResource(step, "GitSeed"))) return undefined;
  const changed = steps
    .filter(({ op }) => ![...NO_CHANGE_OPS, "refresh"].includes(op))
    .map(ownResourceType);
  if (changed.includes("FluxHandOver")) return undefined;
  if (changed.includes("GitSeed")) return "push";
  return changed.includes("K0sNode") ? "member" : undefined;
}

/** Says what is wrong with Gitea. Undefined if it has the commit, or may be down. */
export async function findRepositoryLack(
  terminal: Terminal,
  flags: StackFlags,
  known?: StackState,
): Promise<string | undefined> {
  const look = async (state: StackState, signal: AbortSignal): Promise<string | undefined> => {
    const push = state.resources.find((one) => isResource(one, "GitSeed"));
    if (push === undefined) return undefined;
    const { observed } = await pollUntilSettled(
      { deadline: Date.now() + START_MS, signal, pauseMs: PAUSE_MS },
      () => withOpenHosts(state, signal, (hosts) => hosts.observeResource(push, flags.directory)),
      (status) => status.observed !== undefined,
    );
    if (observed === undefined) return "Gitea does not answer";
    return observed.status === "seeded" ? undefined : "Gitea lacks your commit";
  };
  try {
    const state = known ?? (await readStackState(terminal, flags));
    return await terminal.during("looking at Gitea", () =>
      runInterruptibly((signal) => look(state, signal)),
    );
  } catch (error) {
    terminal.note(errorText(error));
    return "Gitea was not read";
  }
}
