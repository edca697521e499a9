/** Checks after a run that Gitea has the repository, if that run could have left it without. */
import { parseUrn } from "../../base/urn";
import { pause } from "../../base/wait";
import { NO_CHANGE_OPS } from "../plan/plan";
import { parseEngineEvents } from "../pulumi/events";
import { StackHosts } from "../stack/stackHosts";
import { readStackState } from "../stack/state";
import type { StackFlags, StackState } from "../stack/state";
import { errorText } from "../terminal/errors";
import { runInterruptibly } from "../terminal/interrupt";
import type { Terminal } from "../terminal/terminal";

const PUSH = "microvm:index:GitSeed";
/** Gitea needs a moment after a restart of its worker. */
const START_MS = 90_000;
const PAUSE_MS = 2_000;

/**
 * Why the run needs the check. A hand-over proves by itself that Flux reads the repository. Without
 * one, a push was skipped or has filled a new volume, and a changed member may have lost it. Pure.
 */
export function doubtAboutRepository(eventLog: string): "push" | "member" | undefined {
  const steps = [...parseEngineEvents(eventLog)].flatMap(
    (one) => one.resourcePreEvent?.metadata ?? [],
  );
  if (!steps.some(({ urn }) => parseUrn(urn).type === PUSH)) return undefined;
  const changed = steps
    .filter(({ op }) => ![...NO_CHANGE_OPS, "refresh"].includes(op))
    .map(({ urn }) => parseUrn(urn).type);
  if (changed.includes("microvm:index:FluxHandOver")) return undefined;
  if (changed.includes(PUSH)) return "push";
  return changed.includes("microvm:index:K0sNode") ? "member" : undefined;
}

/** Says what is wrong with Gitea. Undefined if it has the commit, or may be down. */
export async function findRepositoryLack(
  terminal: Terminal,
  { directory, stack }: StackFlags,
  known?: StackState,
): Promise<string | undefined> {
  const look = async (state: StackState, signal: AbortSignal): Promise<string | undefined> => {
    const push = state.resources.find(({ type }) => type === PUSH);
    if (push === undefined) return undefined;
    const deadline = Date.now() + START_MS;
    for (;;) {
      const hosts = new StackHosts(state, signal);
      const { observed } = await hosts
        .observeResource(push, directory)
        .finally(() => hosts.close());
      if (observed?.["status"] === "seeded") return undefined;
      if (observed !== undefined) return "Gitea lacks your commit";
      if (signal.aborted || Date.now() >= deadline) return "Gitea does not answer";
      await pause(PAUSE_MS, signal);
    }
  };
  try {
    const state = known ?? (await readStackState(terminal, directory, stack));
    return await terminal.during("looking at Gitea", () =>
      runInterruptibly((signal) => look(state, signal)),
    );
  } catch (error) {
    terminal.note(errorText(error));
    return "Gitea was not read";
  }
}
