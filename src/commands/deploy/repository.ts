/** Checks after a run that Gitea has the repository, if that run could have left it without. */
import { pollUntilSettled } from "../../base/wait";
import type { OpenSite } from "../ending/baseline";
import { NO_CHANGE_OPS } from "../plan/plan";
import { listPlannedSteps } from "../pulumi/events";
import { isResource, ownResourceType } from "../pulumi/resources";
import { withOpenHosts } from "../stack/stackHosts";
import { asFault } from "../status/findings/finding";
import type { StackFinding } from "../status/findings/finding";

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
export async function findRepositoryLack({
  terminal,
  flags,
  state,
  hosts: { signal },
}: OpenSite): Promise<StackFinding | undefined> {
  const push = state.resources.find((one) => isResource(one, "GitSeed"));
  if (push === undefined) return undefined;
  const { observed, reason } = await terminal.during("looking at Gitea", () =>
    pollUntilSettled(
      { deadline: Date.now() + START_MS, signal, pauseMs: PAUSE_MS },
      () => withOpenHosts(state, signal, (hosts) => hosts.observeResource(push, flags.directory)),
      (status) => status.observed !== undefined,
    ),
  );
  if (observed === undefined) return asFault("read", "Gitea", `Gitea does not answer\n${reason}`);
  if (observed.status === "seeded") return undefined;
  return asFault("health", "Gitea", "Gitea lacks your commit");
}
