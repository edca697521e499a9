/** Compares the user's checkout with the commit that Flux has fetched. Contacts no server. */
import { tryGit } from "../../base/git";

const COMMIT = /^[0-9a-f]{40,64}$/;

export interface CheckoutVersusFlux {
  /** The commit of the checkout. */
  head: string;
  /** `same`: in the GitOps tree. `lacking`: the fetched commit is not in the checkout's history. */
  relation: "same" | "ahead" | "lacking";
  /** Commits with the same GitOps tree as the fetched one, and that one. */
  equal: Set<string>;
}

export interface FluxCommits {
  fetched: string;
  applied: readonly string[];
  /** What Flux reads, from the root of the repository. It counts as part of the tree. */
  paths: readonly string[];
}

/** Compares HEAD with the fetched commit. Undefined without Git, the checkout or its history. */
export async function compareCheckoutToFlux(
  tree: string,
  { fetched, applied, paths }: FluxCommits,
): Promise<CheckoutVersusFlux | undefined> {
  if (!COMMIT.test(fetched)) return undefined;
  const found = await tryGit(tree, "rev-parse", "--is-shallow-repository", "HEAD");
  if (found === undefined) return undefined;
  const [isShallow, head = ""] = found.split("\n");
  const holds = async (...args: string[]) => (await tryGit(tree, ...args)) !== undefined;
  const read = [".", ...paths.map((path) => `:(top,literal)${path}`)];
  const equal = new Set([fetched]);
  for (const commit of new Set([head, ...applied])) {
    if (commit === fetched || !COMMIT.test(commit)) continue;
    const isEqual = await holds("diff-tree", "-r", "--quiet", fetched, commit, "--", ...read);
    if (isEqual) equal.add(commit);
  }
  if (equal.has(head)) return { head, relation: "same", equal };
  const isAhead = await holds("merge-base", "--is-ancestor", fetched, head);
  if (isAhead) return { head, relation: "ahead", equal };
  return isShallow === "true" ? undefined : { head, relation: "lacking", equal };
}
