/** Compares the user's checkout with the commit that Flux has fetched. Contacts no server. */
import { gitEnvironment, runGit } from "../../base/git";
import { isNotInstalled } from "../../base/process";

const COMMIT = /^[0-9a-f]{40,64}$/;
const GIT_MS = 30_000;

export interface Standing {
  /** The commit of the checkout. */
  head: string;
  /** `same`: in the GitOps tree. `lacking`: the fetched commit is not in the checkout's history. */
  relation: "same" | "ahead" | "lacking";
  /** Commits with the same GitOps tree as the fetched one, and that one. */
  equal: Set<string>;
}

export interface Commits {
  fetched: string;
  applied: readonly string[];
  /** What Flux reads, from the root of the repository. It counts as part of the tree. */
  paths: readonly string[];
}

/** Undefined if this machine cannot tell: it lacks Git, the checkout or its history. */
export async function standingOf(
  tree: string,
  { fetched, applied, paths }: Commits,
): Promise<Standing | undefined> {
  if (!COMMIT.test(fetched)) return undefined;
  const env = gitEnvironment({ GIT_NO_LAZY_FETCH: "1" });
  const git = (...args: string[]) => runGit(tree, args, { env, timeoutMs: GIT_MS });
  const found = await git("rev-parse", "--is-shallow-repository", "HEAD").catch(
    (error: unknown) => {
      if (isNotInstalled(error)) return undefined;
      throw error;
    },
  );
  if (found?.code !== 0) return undefined;
  const [isShallow, head = ""] = found.stdout.split("\n");
  const read = [".", ...paths.map((path) => `:(top,literal)${path}`)];
  const equal = new Set([fetched]);
  for (const commit of new Set([head, ...applied])) {
    if (commit === fetched || !COMMIT.test(commit)) continue;
    const { code } = await git("diff-tree", "-r", "--quiet", fetched, commit, "--", ...read);
    if (code === 0) equal.add(commit);
  }
  if (equal.has(head)) return { head, relation: "same", equal };
  const { code } = await git("merge-base", "--is-ancestor", fetched, head);
  if (code === 0) return { head, relation: "ahead", equal };
  return isShallow === "true" ? undefined : { head, relation: "lacking", equal };
}
