/**
 * `GitSeed`: pushes the user's repository to a branch on the Git server in the cluster, only as a
 * fast-forward. After the hand-over, people push to the server themselves, so a branch that is
 * ahead is not drift.
 */
import { declaration } from "../../../contract/resources/gitSeed";
import { FLUX_NAMESPACE, FLUX_SYNC } from "../../../contract/gitops";
import { ProviderError, isUnanswered } from "../../../base/errors";
import { ScratchRepo, hasRevertedCommit } from "../../../clients/git/commits";
import type { ServerBranch, BranchRelation } from "../../../clients/git/commits";
import { parseRepositoryName } from "../../../clients/git/gitServer";
import { within } from "../../../base/wait";
import type { Context, ResourceDefinition } from "../../lifecycle/resource";
import { UNKNOWN_VALUE } from "../../../base/wire";
import { findLossByFluxPrune } from "../flux/loss";
import { beginRenames, completeRenames, settledRenames } from "../../../pvcs/provider";
import { requestFluxFetch, readFluxSync, suspendedError, withFluxApiErrors } from "../flux/sync";
import type { SyncObjects } from "../flux/sync";
import { LOOK_SECONDS, mayGitNodeBeDown } from "./node";
import {
  gitServerLacksObjects,
  changeGitPassword,
  branchHead,
  isGitServerDown,
  explainSkippedPush,
  withAwaitedGitServer,
  withNewOrOldPassword,
  withGitServer,
} from "./server";
import type { ServerCommits } from "./secrets";
import { isGitSeedComplete, pushSubmodules, readSubmoduleHeads } from "./submodules";
import type { Inputs, State } from "../../../contract/resources/gitSeed";

const SYNC = { namespace: FLUX_NAMESPACE, gitRepository: FLUX_SYNC, kustomization: FLUX_SYNC };

/**
 * The head that an observation has read from the server. A plan or an update gets that observation,
 * and need not ask again whether the server answers. It is no output, because people move it.
 */
const observedHeads = new WeakMap<State, string>();

/**
 * Reads the branch. If somebody has moved it, this also compares the commits. `seeded` is always
 * the recorded value, so that a plan does not depend on who has pushed the commit.
 */
async function stateOf(
  context: Context,
  to: ServerBranch,
  wanted: Inputs,
  recorded: State | undefined,
): Promise<State> {
  const { server, repository, branch } = to;
  const seeded = recorded?.seeded ?? "";
  const heads = await server.heads(repository);
  if (heads === undefined) return { status: "absent", seeded };
  const head = heads.get(branch);
  if (head === undefined) return { status: "empty", seeded };
  if (recorded?.status === "behind" && head !== wanted.commit) return recorded;
  const source = { directory: wanted.directory, commit: seeded };
  const isContained =
    [wanted.commit, seeded].includes(head) ||
    (seeded !== "" &&
      (await ScratchRepo.isInBranch(within(context, context.workSeconds), source, to, head)));
  // The revert of a push by hand has the recorded content, so no input shows it.
  const isReverted =
    head !== seeded && (await hasRevertedCommit(wanted.directory, head, wanted.content));
  if (!isContained || isReverted) return { status: "differs", seeded };
  const isComplete = await isGitSeedComplete(server, wanted);
  const state: State = { status: isComplete ? "seeded" : "incomplete", seeded };
  observedHeads.set(state, head);
  return state;
}

const hasAnswered = (observed: State | undefined): boolean =>
  observed !== undefined && observedHeads.has(observed);

async function observe(
  context: Context,
  wanted: Inputs,
  recorded: State | undefined,
  before: Inputs | undefined,
): Promise<State | undefined> {
  try {
    return await withNewOrOldPassword(wanted, before, (known) =>
      withGitServer(context, known, LOOK_SECONDS, (to) => stateOf(context, to, wanted, recorded)),
    );
  } catch (error) {
    if (!isUnanswered(error)) throw error;
    // The server may not exist before its creation.
    if (recorded === undefined) return undefined;
    if (await gitServerLacksObjects(context, wanted, error)) {
      return recorded.status === "behind" ? recorded : { ...recorded, status: "unavailable" };
    }
    // An update may have restarted the server's node. `converge` waits for the server.
    if (before !== undefined || (await mayGitNodeBeDown(context, wanted))) return recorded;
    throw error;
  }
}

interface Compared {
  /** Empty: the branch does not exist. */
  head: string;
  relation: BranchRelation;
  onServer: ServerCommits;
  /** Why an `up` must not continue. */
  loss: ProviderError | undefined;
  /** Why Flux would not apply the push. */
  suspension: ProviderError | undefined;
}

/** Compares the commit with the branch, and checks what Flux would do with the result. */
async function compare(
  context: Context,
  wanted: Inputs,
  commits: ScratchRepo,
  to: ServerBranch,
  head: string,
  { sync, suspension }: SeenFlux,
): Promise<Compared> {
  const relation = head === "" ? "behind" : await commits.relation(context, to, head);
  if (relation === "diverged") throw diverged(wanted, head);
  const followed = { head: relation === "ahead" ? head : wanted.commit, isNew: head === "" };
  const loss = await findLossByFluxPrune(context, wanted, commits, followed, sync);
  const onServer = {
    head: relation === "behind" ? head : wanted.commit,
    submodules: await readSubmoduleHeads(to.server, wanted),
  };
  return { head, relation, onServer, loss, suspension };
}

interface SeenFlux {
  sync: SyncObjects;
  suspension: ProviderError | undefined;
}

async function lookAtFlux(context: Context, wanted: Inputs): Promise<SeenFlux> {
  const api = context.pool.cluster().objects(within(context, LOOK_SECONDS));
  const names = { ...SYNC, ...wanted.sync };
  const sync = await withFluxApiErrors(context, () => readFluxSync(api, names));
  return { sync, suspension: suspendedError(names, sync) };
}

/** Whether `FluxHandOver` will wait for the commit. Its own refusal would come after the push. */
const isHandedOver = ({ managesFlux, commit }: Inputs, state: State | undefined): boolean =>
  managesFlux === true && commit !== state?.seeded;

/** Refuses new Secrets in plain text. The check loads late, because it needs the YAML parser. */
async function checkSecrets(
  context: Context,
  wanted: Inputs,
  state: State | undefined,
  onServer?: ServerCommits,
): Promise<void> {
  const { refusePlainSecrets } = await import("./secrets.js");
  await refusePlainSecrets(context, wanted, state?.seeded ?? "", onServer);
}

function diverged({ repository, branch, commit }: Inputs, head: string): ProviderError {
  return new ProviderError(
    "foreign",
    `${repository}: its branch ${branch} at ${head} and the site's repository at ${commit} ` +
      "have diverged; nothing was pushed",
    `Fetch ${branch} from the Git server, merge it with a merge commit, and run up again. ` +
      "Nothing is pushed by force.",
  );
}

/**
 * Explains what an `up` does with the branch. Throws what `refuse` would throw, so that the branch
 * is compared only once.
 */
async function explain(
  context: Context,
  wanted: Inputs,
  observed: State | undefined,
  before: Inputs | undefined,
): Promise<string> {
  const { repository, branch } = wanted;
  if (observed?.status === "unavailable") return explainRefill(context, wanted, observed);
  if (before?.node !== undefined && before.node !== wanted.node) {
    await refuseLeavingCommits(context, wanted, before);
    return explainRefill(context, wanted, observed);
  }
  const { left, found } = await withNewOrOldPassword(wanted, before, (known) =>
    withGitServer(context, known, LOOK_SECONDS, async (to) => {
      const seen =
        observed &&
        (await Promise.all([
          observedHeads.get(observed) ?? branchHead(to),
          lookAtFlux(context, wanted),
        ]));
      return ScratchRepo.with(context, known, to.server.account, async (commits) => ({
        left: await commits.leftOut(context, wanted.submodules !== undefined),
        found: seen && (await compare(context, wanted, commits, to, ...seen)),
      }));
    }),
  );
  await checkSecrets(context, wanted, observed, found?.onServer);
  for (const line of left) context.log.warning(context.urn, `${repository}: ${line}`);
  if (wanted.isPublic === true && before?.isPublic !== true) {
    const why = "its GitRepository has no secretRef";
    context.log.warning(context.urn, `${repository}: every pod can read it, because ${why}`);
  }
  if (found?.suspension !== undefined && isHandedOver(wanted, observed)) throw found.suspension;
  if (found?.loss !== undefined) {
    if (found.head !== "") throw found.loss;
    // Only a warning: this `up` creates the repository, and people can then push to it by hand.
    context.log.warning(context.urn, `the up will fail: ${found.loss.message}`);
    return `${repository}: nothing is pushed`;
  }
  const short = wanted.commit.slice(0, 12);
  switch (found?.relation) {
    case "equal":
      return `${repository}: ${branch} is at ${short} already`;
    case "ahead":
      return aheadOf(wanted, found.head);
    default:
      return `${repository}: up will push ${short} to ${branch}`;
  }
}

/** Explains the push to a server that its seed restores first, maybe with an empty volume. */
async function explainRefill(
  context: Context,
  wanted: Inputs,
  observed: State | undefined,
): Promise<string> {
  const { repository, branch, commit, user, password } = wanted;
  const { sync, suspension } = await lookAtFlux(context, wanted);
  if (suspension !== undefined && isHandedOver(wanted, observed)) throw suspension;
  const loss = await ScratchRepo.with(context, wanted, { user, password }, (commits) =>
    findLossByFluxPrune(context, wanted, commits, { head: commit, isNew: true }, sync),
  );
  await checkSecrets(context, wanted, observed);
  // Only a warning: its remedy may need the server that this `up` restores.
  if (loss !== undefined) {
    context.log.warning(context.urn, `if Gitea starts empty, the up will fail: ${loss.message}`);
  }
  return `${repository}: when Gitea is restored, up will push the commit unless ${branch} has it`;
}

/** Refuses to move a server that still answers, and whose branch has more than the checkout. */
async function refuseLeavingCommits(
  context: Context,
  wanted: Inputs,
  before: Inputs,
): Promise<void> {
  const { repository, branch } = wanted;
  const check = async (to: ServerBranch): Promise<void> => {
    const head = await branchHead(to);
    if (head === "") return;
    const relation = await ScratchRepo.with(context, wanted, to.server.account, (commits) =>
      commits.relation(context, to, head),
    );
    if (relation === "equal" || relation === "behind") return;
    throw new ProviderError(
      "stale",
      `${repository}: Gitea would move without the commit ${head}, which the checkout lacks`,
      `Fetch ${branch} from the Git server, merge it, and run up again.`,
    );
  };
  try {
    await withNewOrOldPassword(wanted, before, (known) =>
      withGitServer(context, known, LOOK_SECONDS, check),
    );
  } catch (error) {
    if (!isUnanswered(error)) throw error;
  }
}

function aheadOf({ repository, branch, commit }: Inputs, head: string): string {
  return (
    `${repository}: ${branch} at ${head.slice(0, 12)} is ahead of the site's repository at ` +
    `${commit.slice(0, 12)}: nothing is pushed. Merge ${branch} into the site's repository`
  );
}

async function converge(
  context: Context,
  wanted: Inputs,
  observed: State | undefined,
  recorded: State | undefined,
  before: Inputs | undefined,
): Promise<State> {
  const { commit, content, node, branch, password } = wanted;
  if (
    recorded !== undefined &&
    !hasAnswered(observed) &&
    (await isGitServerDown(context, wanted))
  ) {
    context.log.warning(context.urn, explainSkippedPush(context, wanted));
    const isSame = before?.content === content && before.node === node;
    return isSame ? recorded : { ...recorded, status: "behind" };
  }
  if (before !== undefined && before.password !== password) {
    await changeGitPassword(context, wanted, before);
  }
  const state = await withAwaitedGitServer(context, wanted, async (to, heads) => {
    const limits = within(context, context.workSeconds);
    const [flux] = await Promise.all([
      lookAtFlux(limits, wanted),
      to.server.ensureRepository(to.repository, branch, wanted.isPublic, heads !== undefined),
    ]);
    const head = heads === undefined ? await branchHead(to) : (heads.get(branch) ?? "");
    await ScratchRepo.with(limits, wanted, to.server.account, async (commits) => {
      const compared = await compare(limits, wanted, commits, to, head, flux);
      const { relation, onServer, loss, suspension } = compared;
      if (suspension !== undefined && isHandedOver(wanted, recorded)) throw suspension;
      if (loss !== undefined) throw loss;
      if (relation === "ahead") context.log.warning(context.urn, aheadOf(wanted, head));
      await checkSecrets(limits, wanted, recorded, onServer);
      await beginRenames(limits, wanted.renames);
      // Flux fetches the submodules with the commit.
      await pushSubmodules(limits, wanted, to.server);
      if (relation === "behind") await commits.push(limits, to);
    });
    if (before?.isPublic === true && wanted.isPublic !== true) {
      for (const { repository } of [before, ...(before.submodules ?? [])]) {
        await to.server.makePrivate(parseRepositoryName(repository));
      }
    }
    await to.server.setWebhook(to.repository, wanted.webhook, before?.webhook);
    // No hand-over follows for the same commit, and Flux pauses for minutes after many failures.
    if (head === "" && recorded?.seeded === commit) {
      await requestFluxFetch(within(context, LOOK_SECONDS), { ...SYNC, ...wanted.sync });
    }
    return { status: "seeded", seeded: commit };
  });
  // With our Flux, the hand-over completes them.
  if (wanted.renames !== undefined && wanted.managesFlux !== true) {
    await requestFluxFetch(within(context, LOOK_SECONDS), { ...SYNC, ...wanted.sync });
    await completeRenames(context, wanted.renames);
  }
  return state;
}

export const gitSeedResource: ResourceDefinition<Inputs, State> = {
  ...declaration,
  timeoutSeconds: 900,
  immutable: {},
  /** They differ between machines, and between commits with the same content. */
  incidental: ["directory", "commit"],
  // On another node, the server has another volume. Older versions did not record these inputs.
  settled: (wanted, _state, before) => [
    ...(["node", "notApplied", "managesFlux"] as const).filter(
      (key) => before?.[key] === undefined,
    ),
    ...settledRenames(wanted),
  ],
  mirrored: [],
  id: ({ namespace, service, repository }) => `${namespace}/${service}/${repository}`,

  drift: (_wanted, { status }) => (status === "seeded" ? [] : ["status"]),

  /** The commit may change between the review of a plan and its run, but its content may not. */
  predict: ({ commit }, state) => ({
    status: "seeded",
    seeded: state?.seeded === commit ? commit : UNKNOWN_VALUE,
  }),

  explain: async (context, { inputs: wanted, observed, before }) =>
    observed !== undefined && !hasAnswered(observed) && (await isGitServerDown(context, wanted))
      ? explainSkippedPush(context, wanted)
      : explain(context, wanted, observed, before),

  isInCluster: true,

  observe,

  converge,

  remove: () => Promise.resolve(),
};
