/**
 * Refuses a push that would send a Secret in plain text, in any file below a `.sops.yaml`.
 *
 * An example: the server has commit A. B adds the plain text, and C encrypts it. A push of C also
 * sends B, so it is refused until one commit replaces both. The rules are those of C. A value that
 * A already has is no reason to refuse: the reader of the tree warns of it.
 */
import { join } from "node:path";
import { ProviderError } from "../../../base/errors";
import { shownPath } from "../../../base/project";
import { printableShellWord } from "../../../base/shell";
import { checkoutRoot } from "../../../clients/git/commits";
import { GitHistory } from "../../../clients/git/history";
import type { CommittedFile } from "../../../clients/git/history";
import {
  SopsCoverage,
  decidesSopsCoverage,
  isSopsConfig,
} from "../../../clients/sops/plainSecrets";
import type { FileWithText, PlainSecretFile } from "../../../clients/sops/plainSecrets";
import { withRemedyBelow } from "../../../contract/faults";
import { DOCS } from "../../../contract/manual";
import { capList } from "../../../contract/plural";
import type { Inputs } from "../../../contract/resources/gitSeed";
import type { Context } from "../../lifecycle/resource";

/** The push of the repository, or of one of its submodules. */
interface Push {
  history: GitHistory;
  commit: string;
  /** The commit of the last `up`, if the repository knows it. */
  seeded: string | undefined;
  /** Commits that the cluster has got before. */
  deployed: string[];
}

/** What the Git server has. A push by hand can bring a commit there without its submodules. */
export interface ServerCommits {
  /** The newest commit of the checkout on the branch. Empty without a branch. */
  head: string;
  /** By the path of the submodule. */
  submodules: ReadonlyMap<string, readonly string[]>;
}

type Finding = PlainSecretFile & { commit: string };

/** How many files one message names. */
const NAMED = 10;

/**
 * Checks what is new to the cluster. `seeded`: the commit of the last `up`, or empty. It counts
 * also if the server lacks it, because a server with a new volume gets it again.
 */
export async function refusePlainSecrets(
  context: Context,
  wanted: Inputs,
  seeded: string,
  onServer?: ServerCommits,
): Promise<void> {
  // The rules of a repository also cover its submodules.
  const settings: FileWithText[] = [];
  for (const push of await listPushes(context, wanted, seeded, onServer)) {
    const files = await push.history.files(push.commit);
    if (![...settings, ...files].some(({ path }) => isSopsConfig(path))) continue;
    const own = files.filter(({ path }) => decidesSopsCoverage(path));
    settings.push(...(await push.history.read(own, (file) => [file])));
    await checkPush(context, push, files, settings);
  }
}

/** The repository, and then each submodule after its parent. */
async function listPushes(
  { signal }: Context,
  wanted: Inputs,
  seeded: string,
  onServer: ServerCommits | undefined,
): Promise<Push[]> {
  const site = new GitHistory(await checkoutRoot(wanted.directory), signal);
  const top = await describePush(site, wanted.commit, seeded, [onServer?.head ?? ""]);
  const pushes: Push[] = [top];
  const submodules = (wanted.submodules ?? []).toSorted((a, b) => a.path.length - b.path.length);
  for (const { path, commit } of submodules) {
    const root = join(site.root, path);
    const parent = pushes.findLast((one) => root.startsWith(`${one.history.root}/`)) ?? top;
    const pinned = parent.seeded ? await parent.history.pinnedCommit(parent.seeded, root) : "";
    const history = new GitHistory(root, signal);
    // The server keeps a branch for each earlier pin, whose plain text must not excuse a new one.
    const shared = await history.sharedCommits(commit, onServer?.submodules.get(path) ?? []);
    pushes.push(await describePush(history, commit, pinned, shared));
  }
  return pushes;
}

/** Makes a `Push`, without the earlier commits that the repository lacks. */
async function describePush(
  history: GitHistory,
  commit: string,
  seeded: string,
  heads: readonly string[],
): Promise<Push> {
  const deployed = await history.known([...heads, seeded]);
  return { history, commit, seeded: deployed.find((one) => one === seeded), deployed };
}

async function checkPush(
  context: Context,
  push: Push,
  files: readonly CommittedFile[],
  settings: readonly FileWithText[],
): Promise<void> {
  const { history, commit, deployed } = push;
  const commits = await history.commits("--topo-order", "--reverse", commit, "--not", ...deployed);
  // An old mistake in a history that others share must not prevent every new cluster.
  const isFirst = deployed.length === 0;
  const guarded = new Set(isFirst ? await history.commits(commit, "--not", "--remotes") : commits);
  const changed = await history.changedFiles(commits);
  // An earlier commit can generate a Secret from a file that the last one no longer names.
  const kustomizations = changed
    .filter((file) => guarded.has(file.commit))
    .filter(({ path }) => decidesSopsCoverage(path) && !isSopsConfig(path));
  const earlier = await history.read(kustomizations, (file) => [file]);
  const coverage = new SopsCoverage([...settings, ...earlier]);
  const search = (all: readonly CommittedFile[]): Promise<Finding[]> =>
    history.read(
      all.filter(({ path }) => coverage.covers(path)),
      (file) => coverage.check(file).map((found) => ({ ...found, commit: file.commit })),
    );
  // The history of a remote gets only warnings, which are not worth reading all of its files.
  const sent = await search(
    changed.filter((file) => guarded.has(file.commit) || coverage.hasRuleFor(file.path)),
  );
  if (sent.length === 0 && !isFirst) return;

  const oldFiles = await Promise.all(deployed.map((one) => history.files(one)));
  const exposed = new Set((await search(oldFiles.flat())).flatMap(({ digests }) => digests));
  const isNew = ({ digests }: Finding): boolean => digests.some((one) => !exposed.has(one));
  const current = (await search(files)).filter(isNew);
  const refused = sent.filter((one) => isNew(one) && guarded.has(one.commit));
  // A recovery pushes what the lost cluster has had, and must not wait for a new history.
  const isRecovery = isFirst && context.run?.isRecovery;
  if (!isRecovery && current.length + refused.length > 0) {
    throw await refusal(push, current, refused);
  }
  for (const found of sent.filter(isNew).slice(0, NAMED)) {
    const remedy = "The push includes that commit. Change the values if they are still in use.";
    context.log.warning(context.urn, withRemedyBelow(withCommit(found), remedy));
  }
}

const short = (commit: string): string => commit.slice(0, 12);
const withCommit = ({ commit, what }: Finding): string => `in commit ${short(commit)}, ${what}`;

/** `current`: in the commit to push. `sent`: in all new commits, the oldest first. */
async function refusal(push: Push, current: Finding[], sent: Finding[]): Promise<ProviderError> {
  const faults = current.length > 0 ? current.map(({ what }) => what) : sent.map(withCommit);
  const steps = current.slice(0, NAMED).map(({ remedy }) => remedy);
  if (current.length > 0) steps.push("Commit that.");
  const [oldest] = sent;
  if (oldest !== undefined) {
    const command = await squashCommand(push, oldest.commit);
    steps.push(`A push also sends earlier commits, so squash those with plain text: ${command}`);
    const local = new Set(await push.history.commits(push.commit, "--not", "--remotes"));
    if (sent.some(({ commit }) => !local.has(commit))) {
      steps.push(
        "A remote has the plain text, so change the values. The squash then needs a force " +
          `push to that remote. To keep the history, push to Gitea by hand (${DOCS}/gitops.md).`,
      );
    }
  }
  const what = `nothing is pushed: ${capList(NAMED, faults).join("; ")}`;
  return new ProviderError("input", what, steps.join("\n  "));
}

/** Replaces the commits from `oldest` on by one. The push must remain a fast-forward. */
async function squashCommand({ history, deployed }: Push, oldest: string): Promise<string> {
  const git = `git -C ${printableShellWord(shownPath(history.root) || ".")}`;
  const [mergedLater] = await history.commits("--topo-order", "-1", ...deployed, `^${oldest}`);
  const how = mergedLater === undefined ? "--amend --no-edit" : `-C ${short(oldest)}`;
  const start = short(mergedLater ?? oldest);
  return `${git} reset --soft ${start} && ${git} commit --allow-empty ${how}`;
}
