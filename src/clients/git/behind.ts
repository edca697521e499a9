/**
 * Finds out whether the user's checkout is known to be behind. Such a checkout lacks what a
 * colleague has added, so it must not remove anything: docs/ci-and-state.md. Contacts no server.
 *
 * A commit that is missing in the history does not prove that by itself. It may be hidden by a
 * shallow clone, or its content may have arrived by a squash or a rebase. What Git cannot tell
 * counts as not behind.
 */
import { basename, dirname } from "node:path";
import { z } from "zod";
import { tryGit } from "../../base/git";
import { COMPONENT_PREFIX } from "../../contract/components";
import type { FaultAndRemedy } from "../../contract/faults";
import { shortList } from "../../contract/plural";

/** The variable that allows the removals. It names the commit, so it is void for a newer one. */
export const ROLL_BACK_VARIABLE = "PULUMI_MICROVM_ROLL_BACK";

const SHORT_ID = 12;
const MAX_NAMES = 20;

const commitId = z.string().regex(/^[0-9a-f]{40,64}$/);
const checkoutSchema = z.object({ commit: commitId, committedAtSeconds: z.number() });
/** The HEAD of a checkout. Each `up` records it as the output `checkout` of its Site. */
export type CheckoutHead = z.infer<typeof checkoutSchema>;

const siteSchema = z.object({
  type: z.literal(`${COMPONENT_PREFIX}Site`),
  outputs: z.object({ checkout: checkoutSchema }),
});
const seedSchema = z.object({
  type: z.literal("microvm:index:GitSeed"),
  outputs: z.object({ seeded: commitId }),
});

export interface NewerCommit {
  commit: string;
  /** Who has it, as a clause: `which Flux follows`. */
  source: string;
}

/** Where a site is. Its file and its tree can be in different repositories. */
export interface SitePaths {
  siteFile: string | undefined;
  tree: string | undefined;
}

/** Reads the HEAD of the site file's repository. Undefined if Git does not track the file. */
export async function readCheckoutHead(siteFile: string): Promise<CheckoutHead | undefined> {
  const directory = dirname(siteFile);
  const [tracked, head = ""] = await Promise.all([
    tryGit(directory, "ls-files", "--", `:(literal)${basename(siteFile)}`),
    tryGit(directory, "rev-list", "--timestamp", "--max-count=1", "HEAD", "--"),
  ]);
  if (!tracked) return undefined;
  const [seconds, commit] = head.split(" ");
  return checkoutSchema.safeParse({ commit, committedAtSeconds: Number(seconds) }).data;
}

/**
 * Compares the checkout with the state, and with its upstream branch. `resources`: the type and the
 * outputs of each resource of the state.
 */
export async function findNewerCommit(
  { siteFile, tree }: SitePaths,
  resources: readonly unknown[],
): Promise<NewerCommit | undefined> {
  const isTracked = siteFile !== undefined && (await readCheckoutHead(siteFile)) !== undefined;
  const directory = isTracked ? dirname(siteFile) : undefined;
  for (const resource of resources) {
    const deployed = siteSchema.safeParse(resource).data?.outputs.checkout;
    if (directory && deployed && (await lacksDeployed(directory, deployed))) {
      return { commit: deployed.commit, source: "which the last up has deployed" };
    }
    const pushed = seedSchema.safeParse(resource).data?.outputs.seeded;
    if (tree && pushed && (await lacksPublishedCommit(tree, pushed))) {
      return { commit: pushed, source: "which the cluster's Git server has" };
    }
  }
  return directory === undefined ? undefined : findInUpstream(directory);
}

/** Whether the checkout lacks a commit of a branch that only grows, such as the one Flux reads. */
export async function lacksPublishedCommit(directory: string, commit: string): Promise<boolean> {
  const relation = await relate(directory, commit);
  if (relation === "contained" || relation === "ahead") return relation === "ahead";
  return (await tryGit(directory, "rev-parse", "--is-shallow-repository")) === "false";
}

/**
 * An `up` can run on any branch. A squash or a rebase of its commit is made later than that commit,
 * so a checkout with only older commits cannot have one.
 */
async function lacksDeployed(directory: string, deployed: CheckoutHead): Promise<boolean> {
  const relation = await relate(directory, deployed.commit);
  if (relation === "contained" || relation === "ahead") return relation === "ahead";
  const times = (...range: string[]) =>
    tryGit(directory, "rev-list", "--timestamp", ...range, "--");
  // The content of a commit that was never fetched can only be in commits of a remote.
  const shared = relation === "absent" && (await times("--boundary", "HEAD", "--not", "--remotes"));
  const seconds =
    (shared || "").match(/^\d+(?= -)/gm) ?? (await times("--max-count=1", "HEAD"))?.match(/^\d+/);
  return seconds?.every((one) => Number(one) < deployed.committedAtSeconds) === true;
}

/** A commit that this checkout once had is no news: the user has amended or rebased it. */
async function findInUpstream(directory: string): Promise<NewerCommit | undefined> {
  const found = await tryGit(directory, "rev-parse", "@{upstream}", "--abbrev-ref", "@{upstream}");
  if (found === undefined) return undefined;
  const [commit = "", name = ""] = found.split("\n");
  const newer = { commit, source: `which ${name} has` };
  if ((await relate(directory, commit)) === "ahead") return newer;
  const visited = await tryGit(directory, "rev-list", "--walk-reflogs", "HEAD", "--");
  if (visited?.includes(commit) === true) return undefined;
  return (await lacksPublishedCommit(directory, commit)) ? newer : undefined;
}

/**
 * How a commit stands to HEAD.
 * - `contained`: the history has it, or a squash of it with the same files.
 * - `ahead`: it descends from HEAD.
 * - `absent`: the repository does not have it.
 */
type Relation = "contained" | "ahead" | "diverged" | "absent";

async function relate(directory: string, commit: string): Promise<Relation> {
  const files = await tryGit(directory, "rev-parse", "--verify", `${commit}^{tree}`);
  if (files === undefined) return "absent";
  const isAncestor = async (older: string, newer: string): Promise<boolean> =>
    (await tryGit(directory, "merge-base", "--is-ancestor", older, newer)) !== undefined;
  if (await isAncestor(commit, "HEAD")) return "contained";
  if (await isAncestor("HEAD", commit)) return "ahead";
  const own = await tryGit(directory, "rev-list", "--format=%T", "HEAD", `^${commit}`, "--");
  return own?.includes(files) === true ? "contained" : "diverged";
}

/** Why these removals are refused, and the remedy. Undefined if the user has allowed them. */
export function staleCheckoutRefusal(
  { commit, source }: NewerCommit,
  removed: readonly string[],
): FaultAndRemedy | undefined {
  const short = commit.slice(0, SHORT_ID);
  if (process.env[ROLL_BACK_VARIABLE]?.startsWith(short) === true) return undefined;
  return {
    what:
      `the checkout is behind: it lacks the commit ${short}, ${source}. ` +
      `So it may not remove: ${shortList(MAX_NAMES, removed)}`,
    remedy:
      "Pull or merge that commit, and repeat the command. For a deliberate rollback, repeat it " +
      `with ${ROLL_BACK_VARIABLE}=${short} in the environment.`,
  };
}
